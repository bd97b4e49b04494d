//! The values that connectors reference, as files of one Secret that all workers mount. No I/O.
//!
//! Each version of a value has its own file name, which the connector's config contains. A changed
//! value therefore changes, and restarts, exactly the connectors that use it. The workers keep
//! running, and a connector whose new config is invalid keeps its old value.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_connect_client::Config;
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;

use super::desired::{Problem, Template};
use super::references::{Form, Part, Reference, is_key_character};
use crate::condition::Health;
use crate::connect::owned::SecretData;
use crate::connect::redact::Redactor;
use crate::connect::runtime::{PROVIDER, Runtime, VALUES_MOUNT, is_public};
use crate::java::escape_jaas;
use crate::reason::Reason;

/// The file whose content changes with every write, and shows what a worker sees.
pub(super) const REVISION: &str = "revision";
/// Below the 1 MiB limit of a Secret.
const BYTES_MAX: usize = 900 << 10;
/// How long an unreferenced file is kept. Task configs and failure traces can still refer to it.
const GRACE: SignedDuration = SignedDuration::from_mins(2);
const FORMS: [(Form, char); 4] =
    [(Form::Text, 't'), (Form::Jaas, 'j'), (Form::File, 'f'), (Form::Cluster, 'c')];

/// Why a reference has no file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unresolved {
    NoSecret,
    Unreadable,
    NoKey,
    NotText,
    TooLarge,
}

/// The files, and the current file of each reference.
#[derive(Default)]
pub(super) struct Values {
    files: BTreeMap<String, File>,
    resolved: BTreeMap<Reference, Result<String, Unresolved>>,
}

struct File {
    reference: Reference,
    content: Vec<u8>,
    unused_since: Option<Timestamp>,
}

impl Values {
    /// Loads the content of the Secret.
    pub(super) fn load(data: &SecretData) -> Self {
        let files = data.iter().filter_map(|(name, content)| {
            let (reference, content) = (reference_of(name)?, content.clone());
            Some((name.clone(), File { reference, content, unused_since: None }))
        });
        Self { files: files.collect(), resolved: BTreeMap::new() }
    }

    /// The content of the Secret, without the revision.
    pub(super) fn data(&self) -> SecretData {
        self.files.iter().map(|(name, file)| (name.clone(), file.content.clone())).collect()
    }

    /// Whether [`Self::update`] was called for a reference.
    pub(super) fn knows(&self, reference: &Reference) -> bool {
        self.resolved.contains_key(reference)
    }

    /// Records a reference's value in `source`, which is `None` if the Secret does not exist.
    /// `version` must be random: a hash would let readers of the config topic guess the value.
    pub(super) fn update(
        &mut self,
        reference: &Reference,
        source: Option<&SecretData>,
        version: &str,
    ) {
        let file = content(reference, source).and_then(|content| {
            let current = self.resolved.get(reference).and_then(|name| name.as_ref().ok());
            let is_same = |it: &File| it.reference == *reference && it.content == content;
            let is_current = |name: &&String| self.files.get(*name).is_some_and(is_same);
            let any = || self.files.iter().find(|(_, file)| is_same(file)).map(|(name, _)| name);
            if let Some(name) = current.filter(is_current).or_else(any) {
                return Ok(name.clone());
            }
            let name = file_name(reference, version);
            let used = self.files.iter().map(|(name, file)| name.len() + file.content.len());
            if used.sum::<usize>() + name.len() + content.len() > BYTES_MAX {
                return Err(Unresolved::TooLarge);
            }
            let file = File { reference: reference.clone(), content, unused_since: None };
            self.files.insert(name.clone(), file);
            Ok(name)
        });
        self.resolved.insert(reference.clone(), file);
    }

    /// Records that a reference's Secret could not be read. A known value stays in use.
    pub(super) fn mark_unreadable(&mut self, reference: &Reference) {
        self.resolved.entry(reference.clone()).or_insert(Err(Unresolved::Unreadable));
    }

    /// Like [`Self::revoke`], and forgets other references than `wanted`.
    pub(super) fn restrict(&mut self, wanted: &BTreeSet<&Reference>, runtime: &Runtime) {
        self.revoke(runtime);
        self.resolved.retain(|reference, _| wanted.contains(reference));
    }

    /// Removes the files of Secrets that are no longer allowed.
    pub(super) fn revoke(&mut self, runtime: &Runtime) {
        self.files.retain(|_, file| is_allowed(&file.reference, runtime));
        self.resolved.retain(|reference, _| is_allowed(reference, runtime));
    }

    /// Removes the files that neither a resource nor a `live` config has referenced for a while.
    pub(super) fn expire<'a>(&mut self, live: impl Iterator<Item = &'a Config>, now: Timestamp) {
        let mut used: BTreeSet<&str> = live.flat_map(files_in).collect();
        used.extend(self.resolved.values().flatten().map(String::as_str));
        self.files.retain(|name, file| {
            let since = file.unused_since.unwrap_or(now);
            file.unused_since = (!used.contains(name.as_str())).then_some(since);
            file.unused_since.is_none_or(|since| now.duration_since(since) < GRACE)
        });
    }

    /// The config for Connect. Returns `None` while a Secret has not been read.
    pub(super) fn resolve(
        &self,
        template: &Template,
        runtime: &Runtime,
    ) -> Option<Result<Config, Problem>> {
        let mut config = Config::new();
        for (name, parts) in template {
            let mut text = String::new();
            for part in parts {
                match part {
                    Part::Literal(literal) => text.push_str(literal),
                    Part::Reference(reference) => match self.placeholder(reference, runtime)? {
                        Ok(placeholder) => text.push_str(&placeholder),
                        Err(mut health) => {
                            health.message = format!("{name}: {}", health.message);
                            return Some(Err(health.into()));
                        }
                    },
                }
            }
            config.insert(name.clone(), text);
        }
        Some(Ok(config))
    }

    fn placeholder(
        &self,
        reference: &Reference,
        runtime: &Runtime,
    ) -> Option<Result<String, Health>> {
        let Reference { secret, key, form } = reference;
        if !is_allowed(reference, runtime) {
            return Some(Err(not_allowed(secret, runtime)));
        }
        if *form == Form::Cluster && !runtime.client.contains_key(key) {
            let keys = Vec::from_iter(runtime.client.keys().map(String::as_str)).join(", ");
            let message = format!("the cluster has no client setting {key}: use one of {keys}");
            return Some(Err(Health::stalled(Reason::InvalidConfig, message)));
        }
        if *form == Form::Cluster && is_public(key) {
            return runtime.client.get(key).cloned().map(Ok);
        }
        let (reason, message) = match self.resolved.get(reference)? {
            Ok(file) if *form == Form::File => return Some(Ok(format!("{VALUES_MOUNT}/{file}"))),
            Ok(file) => return Some(Ok(provider_reference(file))),
            Err(Unresolved::NoSecret) => {
                (Reason::SecretNotFound, format!("Secret {secret} does not exist: create it"))
            }
            Err(Unresolved::Unreadable) => {
                let message = format!("the operator cannot read Secret {secret}; see its log");
                return Some(Err(Health::reconciling(Reason::TryingAgain, message)));
            }
            Err(Unresolved::NoKey) => {
                (Reason::SecretNotFound, format!("Secret {secret} has no key {key}: add it"))
            }
            Err(Unresolved::NotText) => (
                Reason::InvalidConfig,
                format!("{key} of Secret {secret} is not UTF-8: use secretFile"),
            ),
            Err(Unresolved::TooLarge) => (
                Reason::SecretsTooLarge,
                format!(
                    "the values that this KafkaConnect's connectors reference exceed {} KiB: move \
                     connectors to another KafkaConnect",
                    BYTES_MAX >> 10
                ),
            ),
        };
        Some(Err(Health::stalled(reason, message)))
    }

    /// The current text of a key, if a config references it in this form.
    pub(super) fn text(&self, secret: &str, key: &str, form: Form) -> Option<&str> {
        let reference = Reference { secret: secret.to_owned(), key: key.to_owned(), form };
        let file = self.files.get(self.resolved.get(&reference)?.as_ref().ok()?)?;
        str::from_utf8(&file.content).ok()
    }

    /// Hides all versions of the values in `config`. Returns `None` if one is no longer known.
    pub(super) fn redactor(&self, config: &Config) -> Option<Redactor> {
        let files = files_in(config).map(|name| Some(&self.files.get(name)?.reference));
        let references: BTreeSet<&Reference> = files.collect::<Option<_>>()?;
        let versions = self.files.values().filter(|file| references.contains(&file.reference));
        Some(Redactor::new(versions.map(|file| file.content.as_slice())))
    }
}

/// The reference through which Connect reads a file.
pub(super) fn provider_reference(file: &str) -> String {
    format!("${{{PROVIDER}:{VALUES_MOUNT}:{file}}}")
}

/// The files that a config for Connect refers to.
pub(super) fn files_in(config: &Config) -> impl Iterator<Item = &str> {
    let tails = config.values().flat_map(|text| text.split(VALUES_MOUNT).skip(1));
    tails.filter_map(|tail| tail.strip_prefix([':', '/'])?.split(|c| !is_key_character(c)).next())
}

/// The health of a connector whose live config uses a Secret that is no longer allowed.
pub(super) fn revocation(config: &Config, runtime: &Runtime) -> Option<Health> {
    let mut references = files_in(config).filter_map(reference_of);
    let revoked = references.find(|reference| !is_allowed(reference, runtime))?;
    Some(not_allowed(&revoked.secret, runtime))
}

/// Whether connectors may use a reference.
pub(super) fn is_allowed(reference: &Reference, runtime: &Runtime) -> bool {
    reference.form == Form::Cluster || runtime.allows_secret(&reference.secret)
}

fn not_allowed(secret: &str, runtime: &Runtime) -> Health {
    let tenant = runtime.scope.grant().map_or("", |_| ", which the KafkaTenant must allow");
    let message = format!(
        "connectors may not use Secret {secret}: add it to secrets of KafkaConnect {}{tenant}",
        runtime.connect.name_any()
    );
    Health::stalled(Reason::SecretNotAllowed, message)
}

fn content(reference: &Reference, source: Option<&SecretData>) -> Result<Vec<u8>, Unresolved> {
    let bytes = source.ok_or(Unresolved::NoSecret)?.get(&reference.key).ok_or(Unresolved::NoKey)?;
    if reference.form == Form::File {
        return Ok(bytes.clone());
    }
    // Editors and `echo` add a byte order mark or a line break that is not part of the value.
    let text = str::from_utf8(bytes).map_err(|_| Unresolved::NotText)?;
    let text = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    Ok(if reference.form == Form::Jaas { escape_jaas(text).into_bytes() } else { text.into() })
}

/// Ends with the key, so that a file keeps its extension. No Secret has `_` in its name.
fn file_name(reference: &Reference, version: &str) -> String {
    let form = FORMS.iter().find(|(form, _)| *form == reference.form).map_or('t', |it| it.1);
    format!("{form}{version}_{}_{}", reference.secret, reference.key)
}

fn reference_of(file: &str) -> Option<Reference> {
    let (form, _) = FORMS.into_iter().find(|(_, letter)| file.starts_with(*letter))?;
    let (secret, key) = file.split_once('_')?.1.split_once('_')?;
    Some(Reference { secret: secret.to_owned(), key: key.to_owned(), form })
}
