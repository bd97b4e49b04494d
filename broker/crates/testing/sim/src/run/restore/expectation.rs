//! What a restored cluster has to contain.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use barnabas_backup_core::snapshot::decode_image;
use barnabas_metadata::Image;
use barnabas_metadata::image::ConfigResource;
use barnabas_records::{ControlType, RecordBatch};

use crate::client::{
    LEDGER_PRODUCER_ID, LogContents, Router, await_committed, read_committed, read_log_with,
    read_range,
};
use crate::cluster::Cluster;
use crate::history::{History, Partition, ViolationKind};
use crate::observer::{tiers, view, view_of_batches};
use crate::run::FOREVER;
use crate::scenario::{SCHEMAS_TOPIC, Scenario};
use crate::store::{AuditedBucket, Backup};
use crate::{compaction, transfers};

/// The verified logs of a link's target, whose history lacks the copied records.
pub(in crate::run) type CopiedLogs = BTreeMap<Partition, LogContents>;

/// A backup, and the history of the cluster that made it.
pub(super) struct Expectation {
    scenario: Scenario,
    history: Arc<History>,
    backup: Backup,
    image: Image,
    batches: BTreeMap<Partition, Vec<RecordBatch>>,
    copies: CopiedLogs,
}

impl Expectation {
    /// Reads the [`chosen_backup`]. Returns `None` if there is no readable one.
    pub(super) fn new(
        source: &AuditedBucket,
        scenario: &Scenario,
        history: &Arc<History>,
        copies: CopiedLogs,
    ) -> Option<Self> {
        let backup = chosen_backup(source, scenario)?.clone();
        let image =
            decode_image(&source.get(&backup.summary.metadata.key).ok()?.bytes, None).ok()?;
        let batches = backup.logs().map(|(it, log)| (it, source.batches(log))).collect();
        Some(Self {
            scenario: scenario.clone(),
            history: Arc::clone(history),
            backup,
            image,
            batches,
            copies,
        })
    }

    /// The setting without which a partial backup is not restored.
    pub(super) fn generation_setting(&self) -> Option<(String, String)> {
        let (name, summary) = ("barnabas.restore.generation", &self.backup.summary);
        summary.is_partial().then(|| (name.to_owned(), summary.generation.to_string()))
    }

    /// Records in the new cluster's history which records may be deleted, and which schemas exist.
    pub(super) fn copy_history(&self, restored: &History) {
        if !self.backup.is_stale(SCHEMAS_TOPIC) {
            for registration in &self.backup.recovery_point.schemas {
                restored.schema_registered(registration);
            }
        }
        for (partition, log) in self.backup.logs() {
            restored.deleting(&partition, self.history.start(&partition).max(log.log_start_offset));
        }
    }

    /// Reads committed offsets, records and transactions. Retries without a limit.
    pub(super) async fn read(self: Arc<Self>, mut router: Router) {
        let first = Partition::new(&self.scenario.topics[0].name, 0);
        for group in (0..self.scenario.groups).map(|number| format!("group{number}")) {
            let allowed = self.allowed_commits(&group, &first);
            let found = await_committed(&mut router, &group, &first).await;
            if !allowed.contains(&found) {
                self.report(format!("{group} has offset {found}, not one in {allowed:?}"));
            }
        }
        let transactional = transfers::topic(&self.scenario).map(|topic| topic.name);
        let logs: Vec<_> = self
            .backup
            .logs()
            .map(|(it, log)| (it, log.log_start_offset, log.end_offset))
            .collect();
        for (partition, start, end) in logs {
            if transactional.as_deref() == Some(&*partition.topic) {
                self.read_transactions(&mut router, &partition, start..end).await;
            } else if self.history.has_acked(&partition) && !self.copies.contains_key(&partition) {
                // Probe writes follow the end of the history.
                let range = self.history.start(&partition)..end.min(self.history.end(&partition));
                self.read_records(&mut router, &partition, range).await;
            }
        }
        for (partition, copy) in &self.copies {
            let restored = read_log_with(&mut router, partition, copy.end).await;
            for (offset, record) in &copy.records {
                let found = restored.records.get(offset);
                if found != Some(record) {
                    self.report(format!("{partition} has {found:?} at {offset}, not {record:?}"));
                }
            }
        }
    }

    /// Checks topics, configs, ACLs and producer ids.
    pub(super) fn check_metadata(&self, image: &Image) {
        for topic in &self.backup.content.topics {
            let found = image.topics.by_name(&topic.name).map(|it| (it.id, it.partitions.len()));
            if found != Some((topic.id, topic.partitions.len())) {
                self.report(format!("{} has the id and partition count {found:?}", topic.name));
            }
            let resource = ConfigResource::topic(&*topic.name);
            // Throttles name the replicas of the source.
            for (name, value) in topic.configs.iter().filter(|it| !it.0.contains(".throttled.")) {
                if image.configs.value(&resource, name) != Some(value.as_str()) {
                    self.report(format!("{} lacks {name}={value}", topic.name));
                }
            }
        }
        let includes = |a: &Image, b: &Image| b.acls.iter().all(|acl| a.acls.contains(acl));
        if !includes(image, &self.image) || !includes(&self.image, image) {
            self.report("the ACLs differ from those of the backup".to_owned());
        }
        let next = image.producer_ids.next_producer_id.max(0);
        let mut used = self.batches.values().flatten().map(|batch| batch.header.producer_id);
        if let Some(id) = used.find(|id| (next..LEDGER_PRODUCER_ID).contains(id)) {
            self.report(format!("producer id {id} has records, and the next block is at {next}"));
        }
    }

    /// Checks the end offsets of all replicas, and the keys of the compacted topic.
    pub(super) fn check_replicas(&self, cluster: &Cluster) {
        let logs: BTreeMap<_, _> = self.backup.logs().collect();
        for (id, partition, replica) in tiers::replicas(cluster) {
            let Some(log) = logs.get(&partition) else { continue };
            let (found, end) = (replica.log.end_offset(), log.end_offset);
            // Abort markers and coordinators extend other logs.
            if found < end || found > end && self.history.has_acked(&partition) {
                self.report(format!("{partition} of {id} ends at {found}, its backup at {end}"));
            }
            if partition == compaction::partition()
                && view(&replica) != view_of_batches(&self.batches[&partition])
            {
                self.report(format!("{partition} of {id} has other keys than its backup"));
            }
        }
    }

    /// The restore of a partial backup lowers committed offsets to the end of their partition.
    fn allowed_commits(&self, group: &str, partition: &Partition) -> RangeInclusive<i64> {
        let backup = &self.backup;
        let allowed = self.history.restorable_commits(&backup.recovery_point, group, partition);
        let (confirmed, attempted) = allowed.into_inner();
        let lowest = if backup.is_stale("__consumer_offsets") { -1 } else { confirmed };
        let limit = backup.logs().find(|it| backup.summary.is_partial() && it.0 == *partition);
        let limit = limit.map_or(i64::MAX, |(_, log)| log.end_offset);
        lowest.min(limit)..=attempted.min(limit)
    }

    async fn read_records(&self, router: &mut Router, partition: &Partition, range: Range<i64>) {
        match read_range(router, partition, range.clone()).await {
            Some(reads) => self.history.read(partition, range.start, &reads),
            None => self.report(format!("{partition} lacks offsets in {range:?}")),
        }
    }

    async fn read_transactions(
        &self,
        router: &mut Router,
        partition: &Partition,
        range: Range<i64>,
    ) {
        let reads = read_committed(router, partition, range, FOREVER).await.unwrap_or_default();
        let reads: Vec<_> = reads.into_iter().filter(|read| read.value.is_some()).collect();
        if !self.copies.contains_key(partition) {
            self.history.read_committed(partition, &reads, 0);
        }
        let found: Vec<i64> = reads.iter().map(|read| read.offset).collect();
        let expected = committed_offsets(&self.batches[partition]);
        if found != expected {
            self.report(format!("{partition} has committed {found:?} instead of {expected:?}"));
        }
    }

    fn report(&self, text: String) {
        self.history.violation(ViolationKind::WrongRestore, text);
    }
}

/// The backup to restore. Only combined seeds choose partial ones.
pub(super) fn chosen_backup<'a>(
    source: &'a AuditedBucket,
    scenario: &Scenario,
) -> Option<&'a Backup> {
    if scenario.is_combined() { source.newest_backup() } else { source.latest_backup() }
}

/// The offsets of the transactional records whose commit marker is in `batches`, ascending.
fn committed_offsets(batches: &[RecordBatch]) -> Vec<i64> {
    let (mut committed, mut open) = (Vec::new(), BTreeMap::<i64, Vec<i64>>::new());
    for batch in batches.iter().filter(|batch| batch.header.is_transactional()) {
        let pending = open.entry(batch.header.producer_id).or_default();
        if !batch.header.is_control() {
            pending.extend(batch.header.base_offset..batch.header.next_offset());
        } else if marker(batch) == Some(ControlType::Commit) {
            committed.append(pending);
        } else {
            pending.clear();
        }
    }
    committed.sort_unstable();
    committed
}

fn marker(batch: &RecordBatch) -> Option<ControlType> {
    let payload = batch.decompress(1 << 20).ok()?;
    ControlType::from_key(batch.records(&payload).next()?.ok()?.key?)
}
