//! Capabilities gated by `metadata.version`.

use super::MetadataVersion;

impl MetadataVersion {
    /// Whether an ISR that only shrinks bumps the leader epoch (it did before 3.6-IV0).
    #[must_use]
    pub fn bumps_leader_epoch_on_isr_shrink(self) -> bool {
        self.level() < 12
    }

    /// Users can have SCRAM credentials (KIP-900).
    #[must_use]
    pub fn supports_scram(self) -> bool {
        self.level() >= 11
    }

    /// The metadata log can have transactions (KIP-868, from 3.6-IV1).
    #[must_use]
    pub fn supports_metadata_transactions(self) -> bool {
        self.level() >= 13
    }

    /// Users can have delegation tokens (KIP-900).
    #[must_use]
    pub fn supports_delegation_tokens(self) -> bool {
        self.level() >= 14
    }

    /// Whether controller registration is supported.
    #[must_use]
    pub fn supports_controller_registration(self) -> bool {
        self.level() >= 15
    }

    /// Replicas are assigned to log directories (KIP-858).
    #[must_use]
    pub fn supports_directory_assignment(self) -> bool {
        self.level() >= 17
    }

    /// The voters of the quorum can change (KIP-853, from 3.9-IV0).
    #[must_use]
    pub fn supports_dynamic_quorum(self) -> bool {
        self.level() >= 21
    }

    /// Cordoned log directories (KIP-1066).
    #[must_use]
    pub fn supports_cordoned_log_dirs(self) -> bool {
        self.level() >= 30
    }

    /// The host of an ACL can be a CIDR range (from 4.4-IV1).
    #[must_use]
    pub fn supports_cidr_acls(self) -> bool {
        self.level() >= 32
    }

    /// Controllers can be unregistered (from 4.4-IV2).
    #[must_use]
    pub fn supports_controller_unregistration(self) -> bool {
        self.level() >= 33
    }

    /// Version of `RegisterBrokerRecord`.
    #[must_use]
    pub fn register_broker_record_version(self) -> i16 {
        match self.level() {
            30.. => 4,
            17..=29 => 3,
            8..=16 => 2,
            _ => 1,
        }
    }

    /// Version of `BrokerRegistrationChangeRecord`.
    #[must_use]
    pub fn broker_registration_change_record_version(self) -> i16 {
        match self.level() {
            30.. => 3,
            17..=29 => 2,
            _ => 1,
        }
    }

    /// Version of `PartitionRecord` and of `PartitionChangeRecord`.
    #[must_use]
    pub fn partition_record_version(self) -> i16 {
        match self.level() {
            23.. => 2,
            17..=22 => 1,
            _ => 0,
        }
    }
}
