//! Copies referenced values from their Secrets to the one that the workers mount.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_connect_client::Config;
use barnabas_security::sasl::random_text;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use tokio::time::timeout;

use super::desired::CLASS;
use super::references::{Form, Reference};
use super::values::{REVISION, Values, files_in, is_allowed, provider_reference};
use crate::condition::Health;
use crate::connect::owned::{Parent, SecretData, secret_data};
use crate::connect::runtime::{Runtime, Worker, is_public};
use crate::event::error_text;
use crate::k8s::apply::annotate_pod;

/// How often a Secret is read. The operator may not watch Secrets.
const REFRESH: SignedDuration = SignedDuration::from_secs(9);
/// Maximum number of Secrets that one round reads again, and reads for the first time.
const REFRESHES_MAX: usize = 20;
const READS_MAX: usize = 200;
/// Pod annotation whose change makes the kubelet update the pod's volumes at once.
const REFRESHED: &str = "kafka.barnabas.dev/values-refreshed";
/// A class of Apache Kafka whose validation does no I/O.
const PROBE_CLASS: &str = "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector";
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// The values, and how far they have reached the workers.
pub(super) struct ValueSync {
    pub values: Values,
    parent: Parent,
    name: String,
    /// The content of the Secret, and when it was read.
    stored: (SecretData, Timestamp),
    read_at: BTreeMap<String, Timestamp>,
    /// The files that every worker was seen to have.
    visible: BTreeSet<String>,
}

impl ValueSync {
    /// Loads the Secret `name`, so that a restart of the operator changes no connector.
    pub(super) async fn load(
        client: &Client,
        parent: Parent,
        name: String,
        now: Timestamp,
    ) -> Result<Self, Health> {
        let data = parent.read_secret(client, &name).await?.unwrap_or_default();
        let (values, stored) = (Values::load(&data), (data, now));
        Ok(Self {
            values,
            parent,
            name,
            stored,
            read_at: BTreeMap::new(),
            visible: BTreeSet::new(),
        })
    }

    /// Reads the Secrets that are new or due. A Secret that is not allowed is never read.
    pub(super) async fn read(
        &mut self,
        client: &Client,
        wanted: &BTreeSet<&Reference>,
        runtime: &Runtime,
        now: Timestamp,
    ) {
        self.values.restrict(wanted, runtime);
        let version = random_text(&rand::random::<[u8; 8]>());
        let mut by_secret: BTreeMap<&str, Vec<&Reference>> = BTreeMap::new();
        for reference in wanted.iter().filter(|it| is_allowed(it, runtime)) {
            if reference.form != Form::Cluster {
                by_secret.entry(&reference.secret).or_default().push(reference);
            } else if let Some(value) = runtime.client.get(&reference.key)
                && !is_public(&reference.key)
            {
                let source = SecretData::from([(reference.key.clone(), value.clone().into())]);
                self.values.update(reference, Some(&source), &version);
            }
        }
        self.read_at.retain(|name, _| by_secret.contains_key(name.as_str()));
        let (mut known, new): (Vec<_>, Vec<_>) =
            by_secret.into_iter().partition(|(_, all)| all.iter().all(|it| self.values.knows(it)));
        let read_at = |name: &str| self.read_at.get(name).copied().unwrap_or(Timestamp::UNIX_EPOCH);
        known.retain(|(name, _)| now.duration_since(read_at(name)) >= REFRESH);
        known.sort_by_key(|(name, _)| read_at(name));
        known.truncate(REFRESHES_MAX);
        let api = Api::<Secret>::namespaced(client.clone(), &self.parent.namespace);
        for (name, references) in new.into_iter().take(READS_MAX).chain(known) {
            self.read_at.insert(name.to_owned(), now);
            match api.get_opt(name).await.map(|found| found.map(secret_data)) {
                Ok(source) => {
                    for reference in references {
                        self.values.update(reference, source.as_ref(), &version);
                    }
                }
                Err(error) => {
                    let (namespace, error) = (&self.parent.namespace, error_text(&error));
                    tracing::warn!(namespace, name, error, "failed to read a connector's Secret");
                    references.into_iter().for_each(|it| self.values.mark_unreadable(it));
                }
            }
        }
    }

    /// Writes the Secret if the values have changed, or if it was modified or deleted.
    pub(super) async fn write(&mut self, client: &Client, now: Timestamp) -> Result<(), Health> {
        let mut data = self.values.data();
        let is_stored = |stored: &SecretData, data: &SecretData| {
            stored.iter().filter(|(name, _)| *name != REVISION).eq(data)
                && (data.is_empty() || stored.contains_key(REVISION))
        };
        if is_stored(&self.stored.0, &data) && now.duration_since(self.stored.1) < REFRESH {
            return Ok(());
        }
        let found = self.parent.read_secret(client, &self.name).await?;
        self.visible.retain(|file| found.as_ref().is_some_and(|found| found.contains_key(file)));
        if let Some(found) = found.as_ref().filter(|found| is_stored(found, &data)) {
            self.stored = (found.clone(), now);
            return Ok(());
        }
        data.insert(REVISION.to_owned(), random_text(&rand::random::<[u8; 12]>()).into_bytes());
        self.parent.write_secret(client, &self.name, found.as_ref(), &data).await?;
        self.stored = (data, now);
        Ok(())
    }

    /// Whether all workers can resolve a config. Otherwise, a task would get a reference as text.
    pub(super) fn is_visible(&self, config: &Config) -> bool {
        files_in(config).all(|file| self.visible.contains(file))
    }

    /// Asks each worker which revision it sees, and hurries the kubelets of those that are behind.
    pub(super) async fn probe(&mut self, client: &Client, workers: &[Worker], now: Timestamp) {
        let Some(revision) = self.stored.0.get(REVISION) else { return };
        let namespace = self.parent.namespace.as_str();
        let checks = workers.iter().map(|worker| async move {
            if seen_revision(worker).await.is_some_and(|seen| seen.as_bytes() == revision) {
                return true;
            }
            let (pod, uid, time) = (&worker.pod, &worker.pod_uid, now.to_string());
            // Without the annotation, the kubelet updates the volume within a minute or two.
            let _ = annotate_pod(client, namespace, pod, uid, REFRESHED, &time).await;
            false
        });
        if !workers.is_empty() && join_all(checks).await.into_iter().all(|is_current| is_current) {
            self.visible = self.stored.0.keys().cloned().collect();
        }
    }
}

/// Validation resolves references on the worker that gets the request, and returns the values.
async fn seen_revision(worker: &Worker) -> Option<String> {
    let config = Config::from([
        (CLASS.to_owned(), PROBE_CLASS.to_owned()),
        ("name".to_owned(), provider_reference(REVISION)),
    ]);
    let fields = timeout(PROBE_TIMEOUT, worker.client.validate(PROBE_CLASS, &config)).await;
    fields.ok()?.ok()?.into_iter().find(|field| field.name == "name")?.value
}
