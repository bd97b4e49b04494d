//! The checks after the cut-over, when the faults have ended and all clients have stopped.

use std::sync::Arc;

use barnabas_metadata::link::Cutover;
use futures::FutureExt;
use futures::future::join;

use super::clients::{FIRST_PRODUCER, IDLE_GROUP};
use super::comparison::{LogComparison, first_local_offset};
use super::pair::{ClusterPair, UNSELECTED_GROUP};
use crate::client::{
    LogContents, RECREATED_TOPIC, await_committed, await_committed_with_epoch, read_committed,
    read_log, read_range,
};
use crate::history::{Partition, ViolationKind};
use crate::observer::{Exemptions, tiers};
use crate::run::FOREVER;
use crate::scenario::LinkEnding;
use crate::{compaction, transfers};

impl ClusterPair<'_> {
    /// `damaged` is the log of [`RECREATED_TOPIC`] before the source lost it.
    pub(super) async fn check(&mut self, damaged: Option<LogContents>) -> Option<()> {
        Box::pin(self.recover_target()).await?;
        for partition in self.copied_partitions() {
            Box::pin(self.check_copy(&partition, None)).await?;
        }
        if damaged.is_some() {
            Box::pin(self.check_copy(&Partition::new(RECREATED_TOPIC, 0), damaged)).await?;
        }
        if self.ending == LinkEnding::Promotion {
            self.observer.check_keys(self.target.cluster, self.source.run.history);
        }
        for (group, partition) in self.commits() {
            Box::pin(self.check_offset(&group, &partition)).await?;
        }
        Box::pin(self.check_unselected_group()).await?;
        Box::pin(self.check_local_writes()).await?;
        Box::pin(self.check_transactions()).await?;
        let (run, image) = (self.target.run, Arc::clone(self.image()));
        let probes = run.probe(self.target.router(), &image).boxed_local();
        self.complete("writes to all partitions", probes).await?;
        self.observer.compare(self.target.cluster, run.history);
        Some(())
    }

    /// Checks that the source still accepts writes, and has its schemas.
    pub(super) async fn probe_source(&mut self) -> Option<()> {
        let run = self.source.run;
        let image = self.source.cluster.newest_image().unwrap_or_default();
        let probes = run.probe(self.source.router(), &image).boxed_local();
        self.complete("writes to the source", probes).await
    }

    /// Waits for a backup of everything that was checked, and keeps it for the restore.
    pub(super) async fn back_up_target(&mut self) -> Option<()> {
        Box::pin(self.recover_target()).await?;
        self.target.run.freeze_source();
        Some(())
    }

    async fn recover_target(&mut self) -> Option<()> {
        self.await_nodes().await?;
        let (run, observer) = (self.target.run, &mut self.observer);
        let (cluster, nemesis) = (&mut *self.target.cluster, &mut self.target.nemesis);
        let has_quiet_bucket =
            run.await_recovery(cluster, nemesis, observer, &Exemptions::default()).await
                && run.scenario.bucket().is_some()
                && run.await_quiet_bucket(cluster, nemesis, observer).await;
        let mismatch = if has_quiet_bucket {
            run.bucket(|it| tiers::find_mismatch(cluster, it))
        } else {
            None
        };
        self.report(mismatch)
    }

    /// The partitions that must have a cut-over. A failover may miss the added one.
    fn copied_partitions(&self) -> Vec<Partition> {
        let mut topics = self.source.run.topics();
        let (first, image) = (&mut topics[0], self.image());
        let added = image.topics.by_name(&first.name).and_then(|it| it.partition(first.partitions));
        first.partitions += i32::from(added.is_some() || self.ending == LinkEnding::Promotion);
        topics.iter().flat_map(transfers::partitions).collect()
    }

    /// The recorded cut-over. Its absence is a violation.
    fn cutover(&self, partition: &Partition) -> Option<Cutover> {
        let topic = self.image().topics.by_name(&partition.topic);
        let mut all = topic.into_iter().flat_map(|topic| self.image().links.cutovers(topic.id));
        let found = all.find(|it| it.partition == partition.number);
        let text = format!("{partition} has no cut-over");
        self.report(found.is_none().then_some((ViolationKind::WrongCopy, text))).and(found)
    }

    /// Compares the copy with the `saved` log, or else with the source's current one.
    async fn check_copy(
        &mut self,
        partition: &Partition,
        saved: Option<LogContents>,
    ) -> Option<()> {
        let (cutover, what) = (self.cutover(partition)?, format!("reading {partition}"));
        let is_compacted = *partition == compaction::partition();
        let is_complete = saved.is_some() || self.ending == LinkEnding::Promotion;
        let source = if let Some(log) = saved {
            log
        } else {
            let end = self.source.committed_end(partition).max(cutover.offset);
            let reading = read_log(self.source.router(), partition, end).boxed_local();
            self.complete(&format!("{what} of the source to {end}"), reading).await?
        };
        let reading = read_log(self.target.router(), partition, first_local_offset(cutover));
        let copy = self.complete(&what, reading.boxed_local()).await?;
        let logs = LogComparison { source, copy, cutover, is_compacted, is_complete };
        let text = logs.difference().map(|text| format!("{partition}, {cutover:?}: {text}"));
        if !is_compacted {
            self.copies.insert(partition.clone(), logs.copy);
        }
        self.report(text.map(|text| (ViolationKind::WrongCopy, text)))
    }

    /// The groups of the source, with their partitions.
    fn commits(&self) -> Vec<(String, Partition)> {
        let mut commits = self.source.run.history.committed_partitions();
        commits.push((IDLE_GROUP.to_owned(), self.source.first_partition()));
        commits
    }

    async fn check_offset(&mut self, group: &str, partition: &Partition) -> Option<()> {
        let (mut source, mut target) = (self.source.router(), self.target.router());
        let fetches = join(
            await_committed(&mut source, group, partition),
            await_committed_with_epoch(&mut target, group, partition),
        );
        let (committed, (found, epoch)) = self.complete("offsets", fetches.boxed_local()).await?;
        let expected = committed.min(self.cutover(partition)?.offset);
        if self.target.run.scenario.features.restore {
            // The restored cluster must have exactly the synced offset.
            self.target.run.history.committing(group, partition, found);
            self.target.run.history.committed(group, partition, found);
        }
        let may_lag = self.ending != LinkEnding::Promotion && group != IDLE_GROUP;
        let is_wrong = epoch != -1 || found > expected || (found < expected && !may_lag);
        let text = format!("{group}, {partition}: {found} with epoch {epoch}, expected {expected}");
        self.report(is_wrong.then_some((ViolationKind::WrongSyncedOffset, text)))
    }

    async fn check_unselected_group(&mut self) -> Option<()> {
        let (mut router, partition) = (self.target.router(), self.source.first_partition());
        let fetch = await_committed(&mut router, UNSELECTED_GROUP, &partition).boxed_local();
        let found = self.complete("offsets", fetch).await?;
        let text = format!("{UNSELECTED_GROUP} is not selected, but has offset {found}");
        self.report((found >= 0).then_some((ViolationKind::WrongSyncedOffset, text)))
    }

    /// Every acknowledged local record must follow the seal.
    async fn check_local_writes(&mut self) -> Option<()> {
        let (run, mut router) = (self.target.run, self.target.router());
        for partition in &run.partitions() {
            let start = first_local_offset(self.cutover(partition)?);
            let range = start..self.target.committed_end(partition);
            let reading = read_range(&mut router, partition, range).boxed_local();
            let reads = self.complete("reading local records", reading).await?.unwrap_or_default();
            run.history.check_final_read(partition, &reads);
            run.history.check_late_producers(partition, FIRST_PRODUCER, &reads);
        }
        self.report(None)
    }

    /// Checks what a `read_committed` consumer of the target gets against both histories.
    async fn check_transactions(&mut self) -> Option<()> {
        let (source, target) = (self.source.run.history, self.target.run.history);
        let (mut router, mut copied, mut local) = (self.target.router(), Vec::new(), Vec::new());
        for partition in &self.target.transactional_partitions() {
            let (cutover, end) = (self.cutover(partition)?, self.target.committed_end(partition));
            let reading = read_committed(&mut router, partition, 0..end, FOREVER).boxed_local();
            let reads = self.complete("reading transactions", reading).await?.unwrap_or_default();
            let (old, new) = reads.split_at(reads.partition_point(|it| it.offset < cutover.offset));
            source.read_committed(partition, old, cutover.offset);
            copied.extend_from_slice(old);
            local.extend_from_slice(new);
        }
        // A failover can commit a transaction in one partition and abort it in another.
        if self.ending == LinkEnding::Promotion {
            source.check_transactions(&copied);
        }
        target.check_transactions(&local);
        self.report(None)
    }
}
