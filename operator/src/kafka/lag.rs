//! Measures lag. Unlike admin requests, these go to partition leaders and group coordinators.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{
    AbortedFilter, Client, ClientConfig, ClientError, ConnectionMode, EARLIEST, FetchOptions,
    Isolation, LATEST, Metadata, Partition, metadata_request,
};
use barnabas_client::{Credentials, SaslDialer};
use barnabas_records::Batches;
use barnabas_security::sasl::SaslCredentials;
use barnabas_wire::Records;
use barnabas_wire::api::fetch::PartitionData;
use futures::future::BoxFuture;
use tokio::time::timeout;

use super::config::{client_config, split_address};
use super::copies::{Copies, MirrorTarget, PartitionCounts};
use super::restricted::{ServiceDialer, SourceDialer};
use super::transport::ClusterDialer;
use super::{Tls, Transport};

/// The largest lag of a partition that is checked for markers.
const NEAR_END: i64 = 8;
const MARKERS: FetchOptions =
    FetchOptions { partition_bytes: 1 << 10, ..FetchOptions::new(Isolation::Committed, 4 << 20) };
const CLUSTER_ID_BYTES_MAX: usize = 64;
const TOPIC_BYTES_MAX: usize = 249;
/// Maximum number of topic IDs, and of gaps, per mirror.
pub(crate) const TRACKED_MAX: usize = 1000;
/// Shorter than a measurement's timeout, so that a slow target does not hide the lag.
const TARGET_TIMEOUT: Duration = Duration::from_secs(10);

/// The next offset to read in each partition.
pub(crate) type Positions = BTreeMap<Partition, i64>;

/// The lag of a reader, and the size of what it reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SourceLag {
    pub records: i64,
    pub topics: usize,
    pub partitions: usize,
    /// A partition whose log ends before the reader's position.
    pub overrun: Option<Partition>,
    /// The offsets that were deleted before the reader reached them.
    pub gaps: BTreeMap<Partition, Range<i64>>,
    /// The log start offsets of the partitions in which the reader has no position.
    pub unread: Positions,
    /// Like the following fields, only set by [`LagClient::lag_where`].
    pub cluster_id: Option<String>,
    /// The topics with a position. One that is deleted or not selected has no ID.
    pub topic_ids: BTreeMap<String, Option<String>>,
    /// `None` if the topics were not compared.
    pub copies: Option<Copies>,
}

impl SourceLag {
    /// Keeps the gaps that a reader at the `later` positions has not passed.
    fn confirm_gaps(&mut self, later: &Positions) {
        let starts: Positions = self.gaps.iter().map(|(at, gap)| (at.clone(), gap.end)).collect();
        let next = self
            .gaps
            .iter()
            .map(|(at, gap)| (at.clone(), later.get(at).copied().unwrap_or(gap.start)));
        self.gaps = gaps(&next.collect(), &starts);
    }

    /// Adds what was deleted from unread partitions since they started at `before`.
    fn add_unread_gaps(&mut self, before: &Positions) {
        self.gaps.extend(gaps(before, &self.unread));
    }
}

/// A client for one round of measurements.
#[derive(Debug)]
pub(crate) struct LagClient(Client);

impl LagClient {
    /// A client for a KafkaCluster, with the operator's certificate.
    pub(crate) fn for_cluster(bootstrap: &str, transport: Transport) -> Self {
        let service = split_address(bootstrap).map_or_default(|(host, _)| host);
        let dialer = Arc::new(ServiceDialer { service, inner: ClusterDialer::new(transport) });
        let config = ClientConfig { mode: ConnectionMode::PerBroker, ..client_config(bootstrap) };
        Self(Client::new(dialer, config))
    }

    /// A client for the source of a mirror. `bootstrap` has comma-separated addresses.
    pub(crate) fn for_source(
        bootstrap: &str,
        tls: Option<Tls>,
        sasl: Option<SaslCredentials>,
    ) -> Self {
        let credentials = sasl.map(Credentials::Fixed);
        let dialer = SaslDialer::wrap(Arc::new(SourceDialer { tls }), credentials.as_ref());
        let config = ClientConfig {
            mode: ConnectionMode::PerBroker,
            bootstrap: bootstrap.split(',').filter_map(|it| split_address(it.trim())).collect(),
            ..client_config("")
        };
        Self(Client::new(dialer, config))
    }

    /// The committed offsets of a group.
    pub(crate) async fn committed(&self, group: &str) -> Result<Positions, ClientError> {
        let coordinator = self.0.coordinator(group).await?;
        Box::pin(self.0.committed(&coordinator, group)).await
    }

    /// The lag of a reader of these topics. Unknown topics are skipped.
    pub(crate) async fn lag_of(
        &self,
        topics: BTreeSet<String>,
        positions: &Positions,
    ) -> Result<SourceLag, ClientError> {
        let metadata = self.0.metadata(Some(&Vec::from_iter(topics))).await?;
        self.measure(&metadata, positions).await
    }

    /// The lag of a mirror of all topics that `selects` accepts. Also reconciles its target topics,
    /// unless the source has another cluster ID than `known_id`. A gap must also exist at the
    /// `later` positions, since the mirror may have copied it after `positions` were read.
    pub(crate) async fn lag_where(
        &self,
        selects: impl Fn(&str) -> bool,
        positions: &Positions,
        later: BoxFuture<'_, Option<Positions>>,
        (target, logs): (&MirrorTarget, &Self),
        known_id: Option<String>,
    ) -> Result<SourceLag, ClientError> {
        let mut metadata = self.0.metadata(None).await?;
        metadata.topics.retain(|name, _| name.len() <= TOPIC_BYTES_MAX && selects(name));
        let broker = metadata.brokers.values().next().ok_or(ClientError::NoBrokers)?;
        let cluster_id = self.0.send(broker, metadata_request(Some(&[]))).await?.cluster_id;
        let cluster_id = cluster_id.filter(|id| id.len() <= CLUSTER_ID_BYTES_MAX);
        let mut lag = self.measure(&metadata, positions).await?;
        lag.add_unread_gaps(&target.unread_before);
        if !lag.gaps.is_empty()
            && let Some(later) = later.await
        {
            lag.confirm_gaps(&later);
        }
        if known_id.is_none() || known_id == cluster_id {
            let counts = partition_counts(&metadata);
            lag.copies = logs.prepare(target, Some(self), &counts, positions).await;
        }
        Ok(SourceLag { cluster_id, topic_ids: topic_ids(&metadata, positions), ..lag })
    }

    /// Prepares the copies of a mirror in this client's cluster. Without a `source`, new copies get
    /// unlimited retention. Returns `None` if either side does not respond.
    pub(crate) async fn prepare(
        &self,
        target: &MirrorTarget,
        source: Option<&Self>,
        counts: &PartitionCounts,
        positions: &Positions,
    ) -> Option<Copies> {
        let advanced = positions.iter().filter(|(_, next)| **next > 0);
        let started = advanced.map(|((topic, _), _)| topic.clone()).collect();
        let copies = async {
            let empty = self.never_written(&target.unidentified(&started)).await.ok()?;
            let source = source.map(|it| &it.0);
            Box::pin(target.reconcile(source, counts, &started, &empty)).await.ok()
        };
        timeout(TARGET_TIMEOUT, Box::pin(copies)).await.ok()?
    }

    /// The number of offsets in each of the existing `topics`, which is at least its number of
    /// records.
    pub(crate) async fn record_counts(
        &self,
        topics: &[String],
    ) -> Result<BTreeMap<String, i64>, ClientError> {
        let metadata = self.0.metadata(Some(topics)).await?;
        let all: Vec<_> = topics.iter().filter_map(|it| metadata.partitions(it).ok()).collect();
        let at = |time: i64| all.iter().flatten().map(|it| (it.clone(), time)).collect();
        let (earliest, latest): (Positions, Positions) = (at(EARLIEST), at(LATEST));
        let starts = self.0.offsets(&metadata, &earliest, Isolation::Uncommitted).await?;
        let ends = self.0.offsets(&metadata, &latest, Isolation::Uncommitted).await?;
        let mut counts: BTreeMap<String, i64> = BTreeMap::new();
        for (partition, end) in ends {
            let start = starts.get(&partition).copied().unwrap_or_default();
            let count = counts.entry(partition.0).or_default();
            *count = count.saturating_add(end.saturating_sub(start).max(0));
        }
        Ok(counts)
    }

    /// The existing `topics` in which every partition ends at offset 0.
    async fn never_written(&self, topics: &[String]) -> Result<BTreeSet<String>, ClientError> {
        if topics.is_empty() {
            return Ok(BTreeSet::new());
        }
        let metadata = self.0.metadata(Some(topics)).await?;
        let partitions = topics.iter().filter_map(|it| metadata.partitions(it).ok()).flatten();
        let latest: Positions = partitions.map(|it| (it, LATEST)).collect();
        let ends = self.0.offsets(&metadata, &latest, Isolation::Uncommitted).await?;
        let mut empty: BTreeSet<String> = ends.keys().map(|(topic, _)| topic.clone()).collect();
        for ((topic, _), _) in ends.iter().filter(|(_, end)| **end != 0) {
            empty.remove(topic);
        }
        Ok(empty)
    }

    async fn measure(
        &self,
        metadata: &Metadata,
        positions: &Positions,
    ) -> Result<SourceLag, ClientError> {
        let topics: Vec<_> =
            metadata.topics.keys().filter_map(|name| metadata.partitions(name).ok()).collect();
        let at = |time: i64| topics.iter().flatten().map(|it| (it.clone(), time)).collect();
        let (earliest, latest): (Positions, Positions) = (at(EARLIEST), at(LATEST));
        let starts = self.0.offsets(metadata, &earliest, Isolation::Committed).await?;
        let ends = self.0.offsets(metadata, &latest, Isolation::Committed).await?;
        let mut positions = positions.clone();
        positions.retain(|partition, _| ends.contains_key(partition));
        let mut overrun = None;
        if first_overrun(&positions, &ends).is_some() {
            // The reader may read past the last stable offset.
            let ends = self.0.offsets(metadata, &latest, Isolation::Uncommitted).await?;
            overrun = first_overrun(&positions, &ends);
        }
        self.skip_markers(metadata, &mut positions, &ends).await?;
        let (records, partitions) = (total_lag(&starts, &ends, &positions), ends.len());
        let (topics, gaps) = (topics.len(), gaps(&positions, &starts));
        let unread =
            starts.into_iter().filter(|(at, start)| *start >= 0 && !positions.contains_key(at));
        let unread = unread.take(TRACKED_MAX).collect();
        Ok(SourceLag { records, topics, partitions, overrun, gaps, unread, ..SourceLag::default() })
    }

    /// Advances positions near the end past transaction markers and aborted batches. Readers commit
    /// only after a record, so the lag of a transactional topic would otherwise never reach 0.
    async fn skip_markers(
        &self,
        metadata: &Metadata,
        positions: &mut Positions,
        ends: &Positions,
    ) -> Result<(), ClientError> {
        let mut near_end = positions.clone();
        near_end.retain(|partition, next| {
            ends.get(partition)
                .is_some_and(|end| (1..=NEAR_END).contains(&end.saturating_sub(*next)))
        });
        for (leader, partitions) in metadata.group_by_leader(&near_end)? {
            for (key, data) in self.0.fetch(leader, Vec::from_iter(partitions), MARKERS).await? {
                if let Some(next) = positions.get_mut(&key) {
                    *next = first_visible(data, *next);
                }
            }
        }
        Ok(())
    }
}

/// The first offset from `next` that is not in a hidden batch. Reads only batch headers.
fn first_visible(data: PartitionData, mut next: i64) -> i64 {
    let mut aborted = AbortedFilter::new(data.aborted_transactions.unwrap_or_default());
    let records = data.records.as_ref().and_then(Records::bytes).cloned();
    for batch in Batches::new(records.unwrap_or_default()).map_while(Result::ok) {
        if !aborted.hides(&batch.header) {
            break;
        }
        next = next.max(batch.header.next_offset());
    }
    next
}

fn partition_counts(metadata: &Metadata) -> PartitionCounts {
    let described = metadata.topics.iter().filter(|(_, it)| !it.partitions.is_empty());
    described.map(|(name, topic)| (name.clone(), topic.partitions.len())).collect()
}

fn topic_ids(metadata: &Metadata, positions: &Positions) -> BTreeMap<String, Option<String>> {
    let names: BTreeSet<&String> = positions.keys().map(|(topic, _)| topic).collect();
    let entry = |name: &String| {
        let id = metadata.topics.get(name).map(|it| it.topic_id).filter(|id| !id.is_zero());
        (name.clone(), id.map(|id| id.to_string()))
    };
    names
        .into_iter()
        .filter(|it| it.len() <= TOPIC_BYTES_MAX)
        .take(TRACKED_MAX)
        .map(entry)
        .collect()
}

/// A single offset is no gap: a reader of a transactional topic rests before the last marker.
fn gaps(positions: &Positions, starts: &Positions) -> BTreeMap<Partition, Range<i64>> {
    let found = positions.iter().filter_map(|(partition, next)| {
        let start = *starts.get(partition)?;
        let is_gap = start.saturating_sub(*next) > 1 && partition.0.len() <= TOPIC_BYTES_MAX;
        is_gap.then(|| (partition.clone(), *next..start))
    });
    found.take(TRACKED_MAX).collect()
}

fn first_overrun(positions: &Positions, ends: &Positions) -> Option<Partition> {
    let mut all = ends.iter().filter(|(_, end)| **end >= 0);
    all.find(|(partition, end)| positions.get(*partition) > Some(*end)).map(|it| it.0.clone())
}

/// A reader without a position, or behind the log start offset, reads from the start.
fn total_lag(starts: &Positions, ends: &Positions, positions: &Positions) -> i64 {
    let lags = ends.iter().map(|(partition, end)| {
        let next = starts.get(partition).max(positions.get(partition)).unwrap_or(&0);
        end.saturating_sub(*next).max(0)
    });
    lags.fold(0, i64::saturating_add)
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions};

    use super::*;

    #[test]
    fn lag_starts_at_position_or_log_start() {
        let offsets = |values: &[i64]| -> Positions {
            (0..).zip(values).map(|(index, it)| (("t".to_owned(), index), *it)).collect()
        };
        // Within the log, behind its start, ahead of its end, and without a position.
        let (starts, ends) = (offsets(&[0, 50, 0, 7]), offsets(&[10, 60, 5, 1007]));
        assert_eq!(total_lag(&starts, &ends, &offsets(&[9, 3, 6])), 1 + 10 + 1000);
        assert_eq!(first_overrun(&offsets(&[10, 3, 6]), &ends), Some(("t".to_owned(), 2)));
        assert_eq!(first_overrun(&offsets(&[10, 60]), &ends), None);
        let lost = BTreeMap::from([(("t".to_owned(), 1), 3..50)]);
        assert_eq!(gaps(&offsets(&[9, 3, 6]), &starts), lost);
        assert!(gaps(&offsets(&[0, 49]), &starts).is_empty());
        for (later, count) in [(3, 1), (50, 0)] {
            let mut lag = SourceLag { gaps: lost.clone(), ..SourceLag::default() };
            lag.confirm_gaps(&offsets(&[9, later]));
            assert_eq!(lag.gaps.len(), count);
        }
    }

    #[test]
    fn skips_markers_but_not_records() {
        let batch = |base_offset: i64, is_control: bool| {
            let mut builder =
                BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
            builder.append(0, Some(&[0, 0, 0, 1]), None);
            let mut bytes = builder.build().to_bytes().to_vec();
            // The low byte of the attributes: transactional and control.
            bytes[22] |= if is_control { 0x30 } else { 0 };
            bytes
        };
        let visible = |batches: &[Vec<u8>]| {
            let records = Some(Records::Inline(batches.concat().into()));
            first_visible(PartitionData { records, ..PartitionData::default() }, 5)
        };
        assert_eq!(visible(&[batch(5, true), batch(6, true)]), 7);
        assert_eq!(visible(&[batch(5, true), batch(6, false), batch(7, true)]), 6);
        assert_eq!(visible(&[]), 5);
    }

    #[test]
    fn finds_gap_in_partition_that_was_never_copied() {
        let at = |offset: i64| Positions::from([(("t".to_owned(), 0), offset)]);
        let none = Positions::new;
        for (before, later, count) in
            [(at(3), none(), 1), (at(3), at(9), 0), (at(9), none(), 0), (none(), none(), 0)]
        {
            let mut lag = SourceLag { unread: at(9), ..SourceLag::default() };
            lag.add_unread_gaps(&before);
            lag.confirm_gaps(&later);
            assert_eq!(lag.gaps.len(), count, "{before:?} {later:?}");
        }
    }
}
