//! Selects the records of a backup that a restore copies, apart from topics and links.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::config::{Layers, Value, topic_synonyms};
use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::image::{
    ConfigResource, ConfigResourceType, Image, QuotaEntity, ResourceConfigs,
};
use barnabas_metadata::machines::COLOCATED_BROKERS;
use barnabas_metadata::record::{ConfigRecord, MetadataRecord};
use barnabas_metadata::reserved::{PLACEMENT_RESOURCE, StoredEntry};
use barnabas_metadata::restore::{HOLD_CONFIG, has_legacy_placement};

use crate::RECORDS_PER_OPERATION_MAX;
use crate::producer_ids::skip_producer_ids;
use crate::record_budget::BYTES_PER_OPERATION_MAX;

/// The next batch of records that `state` lacks. The extensions level, tenants and user owners
/// precede the ACLs.
///
/// A held restore omits delegation tokens: the tool that reviews users cannot know which tokens
/// were revoked after the backup.
pub(super) fn missing(state: &Image, backup: &Image, is_held: bool) -> Vec<MetadataRecord> {
    let is_missing = |record: &MetadataRecord| match record {
        MetadataRecord::AccessControlEntry(entry) => !state.acls.contains(entry),
        // The credentials that this cluster was formatted with are in use.
        MetadataRecord::UserScramCredential(credential) => {
            state.scram.get(credential.mechanism, &credential.name).is_none()
        }
        MetadataRecord::DelegationToken(token) => {
            !is_held && state.tokens.get(&token.token_id).is_none()
        }
        MetadataRecord::ClientQuota(quota) => {
            let parts = quota.entity.iter();
            let entity: QuotaEntity =
                parts.map(|part| (part.entity_type.clone(), part.entity_name.clone())).collect();
            state.quotas.get(&entity).is_none_or(|quotas| !quotas.contains_key(&quota.key))
        }
        MetadataRecord::Config(config) => match StoredEntry::of(config) {
            Some((StoredEntry::Tenant, name)) => state.tenants.get(name).is_none(),
            Some((StoredEntry::UserOwner, user)) => !state.user_owners.contains(user),
            Some((StoredEntry::SignOuts, user)) => !state.sign_outs.contains(user),
            Some((StoredEntry::Revocation, user)) => {
                backup.revocations.number(user) > state.revocations.number(user)
            }
            Some((StoredEntry::Block, user)) => state.revocations.block(user).is_none(),
            Some((StoredEntry::Link(_), _)) => false,
            None if config.name == EXTENSIONS_FEATURE => {
                backup.extensions_level() > state.extensions_level()
            }
            None => is_missing_config(state, config),
        },
        _ => false,
    };
    let mut bytes = 0;
    let fits = |record: &MetadataRecord| {
        let has_room = bytes < BYTES_PER_OPERATION_MAX / 2;
        bytes += record.encode(MetadataVersion::LATEST_PRODUCTION).map_or(0, |value| value.len());
        has_room
    };
    let copied = backup.records().into_iter().filter(is_missing);
    let all = producer_ids(state, backup).into_iter().chain(copied);
    all.take_while(fits).take(RECORDS_PER_OPERATION_MAX).collect()
}

/// Sets the `source`'s topic defaults cluster-wide where the static ones of this cluster would
/// delete records that the source kept.
pub(super) fn kept_defaults(layers: Layers<'_>, source: &ResourceConfigs) -> Vec<MetadataRecord> {
    let keep = |(name, old): (&String, &String)| {
        let synonym = topic_synonyms(name).next()?;
        let deletes_more = match layers.topic_default(name)? {
            Value::Integer(limit) => limit >= 0 && !(0..=limit).contains(&old.parse::<i64>().ok()?),
            policy => policy.to_string() != *old,
        };
        (deletes_more && !layers.default_broker.contains_key(synonym)).then(|| {
            MetadataRecord::Config(ConfigRecord {
                resource_type: ConfigResourceType::Broker.value(),
                resource_name: String::new(),
                name: synonym.to_owned(),
                value: Some(old.clone()),
            })
        })
    };
    source.iter().filter_map(keep).collect()
}

fn is_missing_config(state: &Image, config: &ConfigRecord) -> bool {
    let Some(resource_type) = ConfigResourceType::from_value(config.resource_type) else {
        return false;
    };
    let is_copied = match resource_type {
        ConfigResourceType::Topic => false,
        ConfigResourceType::Broker if config.resource_name == PLACEMENT_RESOURCE => {
            !has_legacy_placement(state)
        }
        // Configs of single brokers refer to the source's listeners, files and volumes.
        // The source's backup retention would override that of the new cluster.
        ConfigResourceType::Broker => {
            config.resource_name.is_empty()
                && ![HOLD_CONFIG, COLOCATED_BROKERS].contains(&config.name.as_str())
                && !config.name.starts_with("barnabas.backup.")
        }
        ConfigResourceType::ClientMetrics | ConfigResourceType::Group => true,
    };
    let resource = ConfigResource { resource_type, name: config.resource_name.clone() };
    let current = state.configs.get(&resource).and_then(|configs| configs.get(&config.name));
    is_copied && current != config.value.as_ref()
}

fn producer_ids(state: &Image, backup: &Image) -> Option<MetadataRecord> {
    let skip = skip_producer_ids(backup);
    let is_behind = state.producer_ids.next_producer_id < skip.next_producer_id
        && !is_seeded(Bug::ReuseRestoredProducerIds);
    is_behind.then(|| skip.into())
}
