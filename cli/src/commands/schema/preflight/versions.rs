//! Checks that every version has arrived, is usable and can evolve.

use std::collections::BTreeMap;

use barnabas_registry_client::{Method, RegistryClient, SchemaContent, SubjectVersion};
use barnabas_schema::Format;
use serde_json::{Value, json};

use super::finding::{Finding, Kind, Severity};
use crate::commands::schema::config::broken_rule;
use crate::commands::schema::inventory::{Inventory, Stored, has_same_content};
use crate::error::{Error, Result};
use crate::output::progress::{READS, run_all};
use crate::registry::{context, dependencies, parse};

const TAGS: &str = "the schema has inline tags: a new version with propagate.schema.tags or \
    schemaTagsToAdd would be rejected; write the tags in the schema";

pub(super) struct Comparison<'a> {
    pub from: &'a RegistryClient,
    pub to: &'a RegistryClient,
    pub source: &'a Inventory,
    pub destination: &'a Inventory,
    /// Whether records may carry GUIDs of the source.
    pub has_guids: bool,
}

impl Comparison<'_> {
    pub(super) async fn run(&self) -> Result<Vec<Finding>> {
        let steps = self.source.values().map(|stored| async move {
            let mut findings = self.usability(stored).await?;
            findings.extend(self.arrival(stored).await?);
            Ok(findings)
        });
        let mut findings: Vec<Finding> =
            run_all("versions checked", READS, steps).await?.into_iter().flatten().collect();
        let extra = self.destination.keys().filter(|key| !self.source.contains_key(*key));
        for (subject, version) in extra {
            let message = format!("the source lacks version {version}, or its ACLs hide it");
            findings.push(Kind::Extra.at(subject, message));
        }
        let shared = self.source.iter().filter_map(|(key, Stored { entry, .. })| {
            (self.destination.get(key)?.entry.id == entry.id).then_some((context(&key.0), entry))
        });
        for (scope, entry) in shared.collect::<BTreeMap<_, _>>() {
            findings.extend(self.freed_ids(scope, entry).await?);
        }
        Ok(findings)
    }

    async fn arrival(&self, Stored { entry, is_deleted }: &Stored) -> Result<Option<Finding>> {
        let found = |kind: Kind, problem: &str| {
            Some(kind.at(&entry.subject, format!("version {} {problem}", entry.version)))
        };
        let Some(other) = self.destination.get(&(entry.subject.clone(), entry.version)) else {
            return Ok(found(Kind::Version, "is missing in the destination, or hidden by ACLs"));
        };
        Ok(if other.entry.id != entry.id {
            found(Kind::Version, &format!("has ID {} instead of {}", other.entry.id, entry.id))
        } else if other.is_deleted != *is_deleted {
            found(Kind::Version, "is soft-deleted in only one registry")
        } else if !has_same_content(self.from, entry, &other.entry).await? {
            found(Kind::Version, "has a different schema, references, metadata or rules")
        } else if self.has_guids && entry.content.schema != other.entry.content.schema {
            found(Kind::Guid, "is printed differently, so its GUID changes: take over the topic")
        } else {
            None
        })
    }

    async fn usability(&self, Stored { entry, is_deleted }: &Stored) -> Result<Vec<Finding>> {
        let SubjectVersion { subject, version, content, .. } = entry;
        let features = unsupported_features(content).map(|it| format!("{it} in version {version}"));
        let mut findings: Vec<_> =
            features.map(|it| Kind::Feature.unsupported(subject, &it)).collect();
        let parsed = match dependencies(self.from, subject, content).await {
            Err(Error::Registry(error)) if error.is_not_found() => Err(error.to_string()),
            found => parse(content, &found?).map_err(|error| error.to_string()),
        };
        let rest = self.source.range((subject.clone(), *version)..=(subject.clone(), i32::MAX));
        let is_latest = !*is_deleted && rest.skip(1).all(|(_, it)| it.is_deleted);
        match parsed {
            Err(error) => {
                let message = format!("version {version} cannot be parsed: {error}");
                findings.push(Kind::Invalid.at(subject, message));
            }
            Ok(schema) if is_latest => {
                if let Some(error) = broken_rule(self.to, subject, &schema).await {
                    let mut message = format!("the next version would be rejected: {error}");
                    if schema.format() == Format::Avro {
                        message.push_str(" (or set the config validateNewSchemas=false)");
                    }
                    findings.push(Kind::Evolution.at(subject, message));
                }
                findings.extend(schema.has_inline_tags().then(|| Kind::Tags.at(subject, TAGS)));
            }
            Ok(_) => {}
        }
        Ok(findings)
    }

    /// Records may still carry permanently deleted ids. Both registries have `entry`.
    async fn freed_ids(&self, scope: &str, entry: &SubjectVersion) -> Result<Option<Finding>> {
        Ok(match (max_id(self.from, entry).await?, max_id(self.to, entry).await?) {
            (Some(old), Some(new)) => (old > new).then(|| {
                let message = format!(
                    "the IDs after {new} would be assigned again: import a schema with ID {old}"
                );
                Kind::Ids.at(scope, message)
            }),
            _ => {
                let message = "the highest ID is unknown: erased IDs may be assigned again";
                Some(Kind::Ids.at(scope, message).with(Severity::Unchecked))
            }
        })
    }
}

async fn max_id(client: &RegistryClient, entry: &SubjectVersion) -> Result<Option<i64>> {
    let id = entry.id.to_string();
    let query = [("fetchMaxId", "true"), ("subject", entry.subject.as_str())];
    let body: Value = client.call(Method::GET, &["schemas", "ids", &id], &query, None).await?;
    Ok(body["maxId"].as_i64())
}

fn unsupported_features(content: &SchemaContent) -> impl Iterator<Item = &'static str> {
    let (metadata, rules) = (json!(content.metadata), json!(content.rule_set));
    let is_sensitive = metadata["sensitive"].as_array().is_some_and(|it| !it.is_empty());
    let lists = ["domainRules", "encodingRules"].into_iter().filter_map(|it| rules[it].as_array());
    let encrypts = lists
        .flatten()
        .any(|it| matches!(it["type"].as_str(), Some("ENCRYPT" | "ENCRYPT_PAYLOAD")));
    [is_sensitive.then_some("sensitive metadata"), encrypts.then_some("the DEK registry")]
        .into_iter()
        .flatten()
}
