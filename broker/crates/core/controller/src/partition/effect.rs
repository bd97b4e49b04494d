//! Partition changes caused by a broker joining, leaving or losing a log directory.

use std::collections::BTreeSet;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::{Image, PartitionImage, toggle_unavailable};
use barnabas_metadata::record::{MetadataRecord, PartitionChangeRecord};
use barnabas_metadata::restore::{RestorePhase, has_source};
use barnabas_wire::Uuid;

use super::{Election, ElectionRules, PartitionChangeBuilder};
use crate::Controller;

/// Why a broker leaves ISRs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Departure<'a> {
    /// The broker is fenced or shutting down and still has all acknowledged records.
    Clean,
    /// The broker may have lost the tail of its logs (a crash) or all of them (unregistration).
    Unclean,
    /// The broker registers after a clean shutdown with these log directories. Replicas in any
    /// other directory are lost, for example in a failed directory removed from `log.dirs`.
    Restart(&'a [Uuid]),
}

impl Departure<'_> {
    /// Whether the broker's replica of the partition may lack records that it acknowledged.
    pub(crate) fn may_lose_records(self, partition: &PartitionImage, broker: i32) -> bool {
        match self {
            Self::Clean => false,
            Self::Unclean => true,
            Self::Restart(_) if is_seeded(Bug::KeepLostReplicaEligible) => false,
            Self::Restart(log_dirs) => partition.directory(broker).is_some_and(|dir| {
                let is_gone = |dir: Uuid| !dir.is_reserved_dir() && !log_dirs.contains(&dir);
                is_gone(dir) && is_gone(toggle_unavailable(dir))
            }),
        }
    }
}

impl Controller {
    /// The changes that take a broker out of all ISRs and leaderships.
    pub(crate) fn departure_records(
        &self,
        image: &Image,
        broker: i32,
        departure: Departure<'_>,
    ) -> Vec<MetadataRecord> {
        self.changes(
            image,
            |partition| {
                partition.leader == broker
                    || partition.isr.contains(&broker)
                    || (partition.elr.contains(&broker)
                        && departure.may_lose_records(partition, broker))
            },
            |controller, topic, change, partition| {
                let isr = partition.isr.iter().copied().filter(|id| *id != broker).collect();
                change
                    .isr(isr)
                    .incomplete(departure.may_lose_records(partition, broker).then_some(broker))
                    .election(controller.election_type(image, topic))
                    .build()
            },
            Some(broker),
        )
    }

    /// The elections for leaderless partitions after a broker becomes active.
    pub(crate) fn arrival_records(&self, image: &Image, broker: i32) -> Vec<MetadataRecord> {
        self.changes(
            image,
            |partition| !partition.has_leader() && partition.replicas.contains(&broker),
            |controller, topic, change, _| {
                change.election(controller.election_type(image, topic)).build()
            },
            None,
        )
    }

    /// The changes for replicas in directories that went offline.
    pub(crate) fn directory_failure(
        &self,
        image: &Image,
        broker: i32,
        offline: &BTreeSet<Uuid>,
    ) -> Vec<MetadataRecord> {
        self.changes(
            image,
            |partition| {
                partition.directory(broker).is_some_and(|directory| offline.contains(&directory))
                    && (partition.leader == broker || partition.isr.contains(&broker))
            },
            |controller, topic, change, partition| {
                let isr = partition.isr.iter().copied().filter(|id| *id != broker).collect();
                change.isr(isr).election(controller.election_type(image, topic)).build()
            },
            Some(broker),
        )
    }

    /// Completes an operation that a previous controller left partly written: removes inactive and
    /// offline replicas from ISRs and elects leaders where possible.
    pub(crate) fn repair(&self) -> Vec<MetadataRecord> {
        let image = &self.state;
        let usable = |partition: &PartitionImage| -> Vec<i32> {
            let isr = partition.isr.iter().copied();
            isr.filter(|id| is_acceptable(image, partition, *id)).collect()
        };
        self.changes(
            image,
            |partition| !partition.has_leader() || usable(partition) != partition.isr,
            |controller, topic, change, partition| {
                change
                    .isr(usable(partition))
                    .election(controller.election_type(image, topic))
                    .build()
            },
            None,
        )
    }

    /// Whether the broker leads any partition.
    pub(crate) fn leads_any(&self, broker: i32) -> bool {
        self.state
            .topics
            .iter()
            .any(|topic| topic.partitions.values().any(|partition| partition.leader == broker))
    }

    /// Builds changes for all partitions that match `select`. `excluded` cannot be elected.
    pub(crate) fn changes(
        &self,
        image: &Image,
        select: impl Fn(&PartitionImage) -> bool,
        build: impl Fn(
            &Self,
            &str,
            PartitionChangeBuilder<'_>,
            &PartitionImage,
        ) -> Option<PartitionChangeRecord>,
        excluded: Option<i32>,
    ) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        for topic in image.topics.iter() {
            let mut min_isr = None;
            for (id, partition) in topic.partitions.iter().filter(|(_, p)| select(p)) {
                let min_isr = *min_isr.get_or_insert_with(|| self.min_isr(image, &topic.name));
                let acceptable = |broker: i32| {
                    Some(broker) != excluded && is_acceptable(image, partition, broker)
                };
                let rules = self.rules_with(min_isr);
                let change =
                    PartitionChangeBuilder::new(topic.id, *id, partition, &acceptable, rules);
                let record = build(self, &topic.name, change, partition);
                records.extend(record.map(MetadataRecord::from));
            }
        }
        records
    }

    pub(crate) fn rules(&self, image: &Image, topic: &str) -> ElectionRules {
        self.rules_with(self.min_isr(image, topic))
    }

    fn rules_with(&self, min_isr: usize) -> ElectionRules {
        let phase = RestorePhase::stored(&self.state);
        let has_restore_source = phase.is_some_and(|phase| phase < RestorePhase::Independent)
            && has_source(&self.config.file);
        ElectionRules {
            version: self.metadata_version(),
            elr_enabled: self.elr_enabled(),
            min_isr,
            has_restore_source,
        }
    }

    pub(crate) fn election_type(&self, image: &Image, topic: &str) -> Election {
        if self.unclean_election(image, topic) { Election::Unclean } else { Election::Online }
    }
}

/// Whether a broker is active and the directory of its replica online.
pub(crate) fn is_acceptable(image: &Image, partition: &PartitionImage, broker: i32) -> bool {
    let Some(registration) = image.cluster.broker(broker) else { return false };
    let online =
        partition.directory(broker).is_none_or(|directory| registration.has_online_dir(directory));
    registration.is_active() && online
}
