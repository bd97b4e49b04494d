//! The API server must accept valid manifests and reject invalid ones with an actionable message.

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::{ensure, fail, repository};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind, Request};
use kube::{Client, Resource};
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::scenario::context::Fixture;

/// Updates whose rejection depends on the status, which `kubectl apply` does not write. The CRD
/// tests, which run without an operator, verify their rejection.
const STATUS_RULES: [&str; 8] = [
    "pool-replaced-before-quorum.yaml",
    "schema-cluster-changed.yaml",
    "storage-class-added.yaml",
    "storage-class-changed.yaml",
    "storage-class-of-disks.yaml",
    "topic-cluster-changed.yaml",
    "topic-partitions-decreased.yaml",
    "user-cluster-changed.yaml",
];

/// Manifests that would grant more or keep less if the API server dropped their unknown field, as
/// it does for Helm.
const WIDER_IF_PRUNED: [&str; 8] = [
    "broker-config-misspelled.yaml",
    "listener-authentication-misspelled.yaml",
    "tenant-limit-misspelled.yaml",
    "tenant-selector-misspelled.yaml",
    "topic-unknown-field.yaml",
    "user-acl-effect-deny.yaml",
    "user-acl-pattern-type-prefix.yaml",
    "user-acl-type-deny.yaml",
];

/// Each corpus file starts with the expected message fragment. A file with two documents is an
/// update: the first is accepted and the second rejected.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let dry_run = DryRunClient::new(fixture)?;
    accepts_valid(&dry_run)?;
    let files = manifests("bad")?;
    ensure!(files.len() >= 60, "the corpus has only {} manifests", files.len());
    let mut accepted = Vec::new();
    let mut unclear = Vec::new();
    for file in &files {
        let text = fs::read_to_string(file)?;
        let (first, rest) = text.split_once('\n').context("an empty manifest")?;
        let expected = first.strip_prefix("# rejected: ").context("no expected message")?;
        let name = file.display().to_string();
        let rejection = match rest.split_once("\n---\n") {
            None => dry_run.rejection(rest).context(&name)?,
            Some((before, after)) => update(fixture, before, after).context(&name)?,
        };
        match rejection {
            None => accepted.push(file),
            Some(message) if !message.contains(expected) => {
                unclear.push(format!("{name}: {message}"));
            }
            Some(_) => {}
        }
    }
    fixture.log(&format!("{} of {} rejected at apply", files.len() - accepted.len(), files.len()));
    ensure!(unclear.is_empty(), "rejected with another message:\n{}", unclear.join("\n"));
    accepted.retain(|file| !STATUS_RULES.iter().any(|name| file.ends_with(name)));
    ensure!(accepted.is_empty(), "accepted: {accepted:#?}");
    check_helm_validation(&DryRunClient { validation: "Warn", ..dry_run })
}

fn check_helm_validation(dry_run: &DryRunClient<'_>) -> Result<()> {
    for name in WIDER_IF_PRUNED {
        let text = fs::read_to_string(repository().join("crds/tests/bad").join(name))?;
        ensure!(dry_run.rejection(&text)?.is_some(), "{name} is accepted with Helm's validation");
    }
    Ok(())
}

/// Only the first document of each file: the others are updates, some of which need a status.
fn accepts_valid(dry_run: &DryRunClient<'_>) -> Result<()> {
    let files = manifests("good")?;
    ensure!(files.len() >= 20, "there are only {} good manifests", files.len());
    for file in files {
        let text = fs::read_to_string(&file)?;
        let first = text.split("\n---\n").next().unwrap_or_default();
        if let Some(rejection) = dry_run.rejection(first).context(file.display())? {
            fail!("{} was rejected: {rejection}", file.display());
        }
    }
    Ok(())
}

/// Lists the files of a corpus directory.
fn manifests(dir: &str) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(repository().join("crds/tests").join(dir))?;
    let files = entries.map(|entry| entry.map(|entry| entry.path()));
    let mut files = files.collect::<std::io::Result<Vec<_>>>()?;
    files.sort();
    Ok(files)
}

/// Applies an update and returns the rejection message, if any.
fn update(fixture: &Fixture<'_>, before: &str, after: &str) -> Result<Option<String>> {
    fixture.apply(before)?;
    let rejection = fixture.apply(after).err().map(|error| error.to_string());
    // The next update may reuse the object name.
    let object: Value = serde_yaml::from_str(before)?;
    let kind = object["kind"].as_str().context("no kind")?;
    fixture.kubectl(&["delete", kind, "--all", "--timeout=120s"])?;
    Ok(rejection)
}

/// Sends the request of `kubectl apply --dry-run=server` directly, because one process per manifest
/// would take minutes.
struct DryRunClient<'a> {
    runtime: Runtime,
    client: Client,
    namespace: &'a str,
    /// `fieldValidation`: `Strict` as kubectl, or `Warn` as Helm.
    validation: &'static str,
}

impl<'a> DryRunClient<'a> {
    fn new(fixture: &'a Fixture<'_>) -> Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let client = runtime.block_on(fixture.kubernetes.client())?;
        Ok(Self { runtime, client, namespace: &fixture.namespace, validation: "Strict" })
    }

    /// Returns the API server's rejection message, if any.
    fn rejection(&self, manifest: &str) -> Result<Option<String>> {
        let object: Value = serde_yaml::from_str(manifest)?;
        let kind = object["kind"].as_str().context("no kind")?;
        let kind = GroupVersionKind::gvk("kafka.barnabas.dev", "v1alpha1", kind);
        let path = DynamicObject::url_path(&ApiResource::from_gvk(&kind), Some(self.namespace));
        let body = serde_json::to_vec(&object)?;
        let mut request = Request::new(path.as_str()).create(&Default::default(), body)?;
        let validation = self.validation;
        *request.uri_mut() = format!("{path}?fieldValidation={validation}&dryRun=All").parse()?;
        match self.runtime.block_on(self.client.request_text(request)) {
            Ok(_) => Ok(None),
            Err(kube::Error::Api(status)) => Ok(Some(status.message)),
            Err(error) => Err(Failure::from(error)),
        }
    }
}
