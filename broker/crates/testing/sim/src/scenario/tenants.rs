//! Seeds in which tenants reach their limits.

use std::ops::Range;

use super::disruption::SHORT_TIMEOUTS;
use super::{Member, Scenario};
use crate::client::TopicSpec;
use crate::workload::Workload;

/// Seeds with only tenants. They have three brokers and backups, and end with a restore. Of three
/// consecutive seeds, two have a backup key, and one of those restores without it.
pub const TENANT_SEEDS: Range<u64> = 400_000..500_000;

const BACKUP_KEY_FILE: &str = "barnabas.backup.key.file";

impl Scenario {
    /// Whether the cluster has tenants.
    #[must_use]
    pub fn has_tenants(&self) -> bool {
        self.features.tenants
    }

    /// The topic that reaches `storedBytes`. The usual clients do not write to it.
    pub(crate) fn limited_topic(&self) -> TopicSpec {
        let name = if self.is_combined() { "stored0" } else { self.topics[0].name.as_str() };
        TopicSpec { name: name.to_owned(), partitions: 3, ..self.topics[0].clone() }
    }

    /// The scenario with only the faults under which tenants approach their limits.
    pub(crate) fn with_tenant_faults(mut self) -> Self {
        (self.faults, self.mix.flaky_traffic) = (self.faults.nondestructive(), None);
        self
    }

    /// The path of the backup key on every host, if there is a key.
    #[must_use]
    pub fn backup_key_file(&self) -> Option<&str> {
        self.setting(BACKUP_KEY_FILE)
    }

    /// The setting that gives the backup key to the restore, if it gets the key.
    pub(crate) fn restore_key_setting(&self) -> Option<(String, String)> {
        let path = self.backup_key_file().filter(|_| self.seed % 3 == 1)?;
        Some(("barnabas.restore.key.file".to_owned(), path.to_owned()))
    }

    /// Gives tenants a cluster that tolerates any node's loss. The [`TENANT_SEEDS`] keep only one
    /// topic, and none of the usual clients.
    pub(super) fn with_tenants(mut self) -> Self {
        if !self.has_tenants() {
            return self;
        }
        let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
        self.settings.extend(SHORT_TIMEOUTS.map(owned));
        if self.is_combined() {
            if self.controllers().count() == 1 {
                let controller = |id| Member { id, broker: false, controller: true, rack: None };
                self.members.extend([5, 6].map(controller));
            }
            let faults = &mut self.faults;
            // A lost checkpoint undoes the deletion that took a tenant below its limit.
            (faults.data_loss, faults.removed_log_dirs) = (false, false);
            faults.segment_loss = false;
            // The bandwidth is sized for records, not for the fetches of many empty partitions.
            faults.lasting_narrow_link = false;
            return self;
        }
        let nodes = self.choice("nodes with tenants").pick(&[3, 3, 6]);
        let member = |id| Member { id, broker: id <= 3, controller: id > nodes - 3, rack: None };
        (self.members, self.victim) = ((1..=nodes).map(member).collect(), 1);
        (self.workload, self.groups, self.share_consumers) = (Workload::default(), 0, 0);
        self.topics.truncate(1);
        self.topics[0].partitions = 3;
        let key = (!self.seed.is_multiple_of(3)).then_some((BACKUP_KEY_FILE, "/backup.key"));
        self.settings.extend(key.map(owned));
        self.with_tenant_faults()
    }
}
