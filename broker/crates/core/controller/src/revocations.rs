//! Stores users' revocations and blocks, as resources of IncrementalAlterConfigs.

use std::collections::BTreeMap;

use barnabas_metadata::MetadataRecord;
use barnabas_metadata::block::Block;
use barnabas_metadata::image::RevocationsImage;
use barnabas_metadata::record::RemoveDelegationTokenRecord;
use barnabas_metadata::revocation::Revocation;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use crate::{ApiError, Controller};

/// Beyond this, only users that have a password, an owner or an entry can be revoked.
const USERS_MAX: usize = 200_000;
const BLOCKS_MAX: usize = 10_000;
const NAME_BYTES_MAX: usize = 4_096;
/// Maximum expired entries that one request removes.
const REMOVALS_MAX: usize = 1_000;

impl Controller {
    /// Also removes the delegation tokens of each user whose number rises, and expired entries, so
    /// that these need no timer.
    pub(crate) fn revoke(
        &self,
        resource: &AlterConfigsResource,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let (users, stored) = (parse(resource)?, &self.state.revocations);
        let expired = stored.expired(self.wall_ms).filter(|user| !users.contains_key(user));
        let mut records: Vec<_> =
            expired.take(REMOVALS_MAX).map(RevocationsImage::removal).collect();
        if stored.count() - records.len() >= USERS_MAX
            && let Some(user) = users.keys().find(|user| !self.knows_user(user))
        {
            let message = format!(
                "{USERS_MAX} users have unexpired revocations, and {user} does not exist: retry \
                 when some have expired"
            );
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        records.extend(self.revocation_records(&users));
        Ok(records)
    }

    /// Sets or lifts one user's block. A block of its logins also revokes the user, which ends its
    /// connections, delegation tokens and REST consumer instances.
    pub(crate) fn alter_blocks(
        &self,
        resource: &AlterConfigsResource,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let Some((user, block)) = parse_block(resource) else {
            let message = "a block must set one USER to `login` or to QUOTA=VALUE pairs, or \
                           delete one USER";
            return Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        };
        let stored = &self.state.revocations;
        if stored.block(user) == block.as_ref() {
            return Ok(Vec::new());
        }
        if stored.block(user).is_none() && stored.block_count() >= BLOCKS_MAX {
            let message = format!("{BLOCKS_MAX} users are blocked or throttled: unblock some");
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        let mut records = vec![RevocationsImage::block_record(user, block.as_ref())];
        let number = Revocation::next_number(stored.number(user), self.wall_ms);
        // The highest number has no successor that nodes could replay.
        if block == Some(Block::Login)
            && let Some(revocation) = Revocation::parse(&format!("{number} 0 0"))
        {
            records.extend(self.revocation_records(&BTreeMap::from([(user, revocation)])));
        }
        Ok(records)
    }

    fn revocation_records(&self, users: &BTreeMap<&str, Revocation>) -> Vec<MetadataRecord> {
        let (mut records, stored) = (Vec::<MetadataRecord>::new(), &self.state.revocations);
        let is_raised = |principal: &str| {
            let user = principal.strip_prefix("User:").unwrap_or(principal);
            users.get(user).is_some_and(|it| it.number > stored.number(user))
        };
        let tokens = self.state.tokens.iter();
        for token in tokens.filter(|it| is_raised(&it.owner) || is_raised(&it.requester)) {
            records.push(RemoveDelegationTokenRecord { token_id: token.token_id.clone() }.into());
        }
        records
            .extend(users.iter().filter_map(|(user, it)| stored.record(user, *it, self.wall_ms)));
        records
    }

    fn knows_user(&self, user: &str) -> bool {
        self.state.revocations.get(user).is_some()
            || self.state.user_owners.contains(user)
            || self.state.scram.salts(user).next().is_some()
    }
}

fn parse(resource: &AlterConfigsResource) -> Result<BTreeMap<&str, Revocation>, ApiError> {
    let mut users = BTreeMap::<&str, Revocation>::new();
    for config in &resource.configs {
        let is_valid = resource.resource_name.is_empty()
            && config.config_operation == 0
            && (1..=NAME_BYTES_MAX).contains(&config.name.len());
        let value = config.value.as_deref().filter(|_| is_valid);
        let Some(revocation) = value.and_then(Revocation::parse) else {
            let message = "a revocation must set USER=NUMBER CERTIFICATES EXPIRES_MS";
            return Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        };
        let merged = users.entry(&config.name).or_default();
        *merged = merged.merge(revocation);
    }
    Ok(users)
}

/// The user and its new block. Returns `None` if the resource is malformed.
fn parse_block(resource: &AlterConfigsResource) -> Option<(&str, Option<Block>)> {
    let [config] = &resource.configs[..] else { return None };
    let block = match config.config_operation {
        0 => Some(Block::parse(config.value.as_deref()?)?),
        1 => None,
        _ => return None,
    };
    let is_valid =
        resource.resource_name.is_empty() && (1..=NAME_BYTES_MAX).contains(&config.name.len());
    is_valid.then_some((config.name.as_str(), block))
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Image;
    use barnabas_metadata::reserved::{BLOCKS_RESOURCE, REVOCATIONS_RESOURCE};
    use barnabas_metadata::revocation::serial_number;

    use super::*;
    use crate::tests::Cluster;

    const DAY_MS: i64 = 24 * 3_600_000;

    fn revoke(cluster: &mut Cluster, user: &str, value: &str) {
        cluster.configure(REVOCATIONS_RESOURCE, "", user, Some(value));
    }

    #[test]
    fn numbers_only_rise_and_survive_snapshots() {
        let mut cluster = Cluster::new(1);
        let configs = cluster.controller.state().configs.clone();
        revoke(&mut cluster, "app", "20 20 99");
        revoke(&mut cluster, "app", "10 10 5");
        revoke(&mut cluster, "app", "30 0 0");
        let state = cluster.controller.state();
        let image = Image::from_records(&state.records(), state.provenance).unwrap();
        assert_eq!(image.revocations.get("app"), Revocation::parse("30 20 99"));
        assert_eq!((&image.revocations, &image.configs), (&state.revocations, &configs));
        let rejects = |number| image.revocations.rejects("app", &serial_number(number, [1; 9]), 0);
        assert_eq!([0, 19, 20].map(rejects), [true, true, false]);
    }

    #[test]
    fn keeps_entry_until_its_certificates_expire() {
        let mut cluster = Cluster::new(1);
        let expires_ms = cluster.controller.wall_ms + 10 * DAY_MS;
        revoke(&mut cluster, "certificate", &format!("1 1 {expires_ms}"));
        revoke(&mut cluster, "password", "1 0 0");
        for (days, left) in [(0, 2), (2, 1), (9, 0)] {
            cluster.controller.wall_ms += days * DAY_MS;
            let records = cluster.controller.revoke(&AlterConfigsResource::default()).unwrap();
            assert_eq!(2 - records.len(), left, "{days}");
        }
    }

    #[test]
    fn block_revokes_once_and_stays_until_lifted() {
        let mut cluster = Cluster::new(1);
        cluster.configure(BLOCKS_RESOURCE, "", "slow", Some("producer_byte_rate=5"));
        cluster.configure(BLOCKS_RESOURCE, "", "app", Some("login"));
        let blocked = cluster.controller.state().revocations.clone();
        assert!(blocked.number("app") > 0 && blocked.is_locked_out("app"));
        assert!(blocked.number("slow") == 0 && !blocked.is_locked_out("slow"));

        cluster.configure(BLOCKS_RESOURCE, "", "app", Some("login"));
        let state = cluster.controller.state();
        let image = Image::from_records(&state.records(), state.provenance).unwrap();
        assert_eq!(image.revocations, blocked);

        revoke(&mut cluster, "app", "281474976710655 1 0");
        cluster.configure(BLOCKS_RESOURCE, "", "app", None);
        cluster.configure(BLOCKS_RESOURCE, "", "app", Some("login"));
        assert!(cluster.controller.state().revocations.is_locked_out("app"));
        cluster.configure(BLOCKS_RESOURCE, "", "app", None);
        let left = cluster.controller.state().revocations.clone();
        assert_eq!(Vec::from_iter(left.blocks().map(|(user, _)| user)), ["slow"]);
    }
}
