//! Decides when group offsets may be stored.
//!
//! A committed offset may depend on output in any topic. A snapshot of the offsets therefore waits
//! until the copy has reached end offsets that were read after it. No newer snapshot replaces it
//! meanwhile, so a copy that always lags still makes progress.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::link::{GroupOffsets, SyncedOffset};

use super::observation::{Observation, SourceEnd, SourceGroup};
use super::round::Copies;

/// The markers of a committed transaction arrive within this time. A transaction that stays open
/// for longer cannot have committed an offset of the snapshot.
const MARKER_WAIT_MS: i64 = 15_000;

/// Group offsets that wait for the copy.
#[derive(Debug)]
pub(super) struct Snapshot {
    groups: BTreeMap<String, SourceGroup>,
    taken_ms: i64,
    /// By topic and partition index. Empty for a topic that has not been observed yet.
    targets: BTreeMap<String, Vec<Target>>,
}

/// The offset that the copy of a partition must reach.
#[derive(Clone, Copy, Debug)]
enum Target {
    Unknown,
    /// A transaction is open below this offset. Its offsets may already be committed, and a
    /// failover would abort its output unless the marker is copied too.
    AfterMarkers(i64),
    Offset(i64),
}

impl Snapshot {
    pub(super) fn new(
        groups: BTreeMap<String, SourceGroup>,
        topics: &BTreeSet<&str>,
        taken_ms: i64,
    ) -> Self {
        let targets = topics.iter().map(|name| ((*name).to_owned(), Vec::new())).collect();
        Self { groups, taken_ms, targets }
    }

    /// Whether the source now ends below a target, which the copy may then never reach.
    pub(super) fn is_beyond(&self, source: &Observation) -> bool {
        self.targets.iter().any(|(name, targets)| {
            let ends = source.topics.get(name).into_iter().flat_map(|topic| &topic.ends);
            let mut pairs = targets.iter().zip(ends);
            pairs.any(|it| matches!(it, (Target::Offset(at), Some(end)) if end.offset < *at))
        })
    }

    /// Returns the offsets once they can be stored. A topic that is not `awaited` is left out.
    pub(super) fn advance(
        &mut self,
        source: &Observation,
        copies: &Copies<'_>,
        awaited: &BTreeSet<&str>,
        started_ms: i64,
    ) -> Option<Vec<GroupOffsets>> {
        let has_waited = started_ms - self.taken_ms >= MARKER_WAIT_MS;
        self.targets.retain(|name, _| awaited.contains(name.as_str()));
        let mut is_reached = true;
        for (name, targets) in &mut self.targets {
            let copy = copies.get(name.as_str());
            let topic = copy.and_then(|copy| copy.source(source));
            if targets.is_empty() {
                targets.resize(topic.map_or(0, |topic| topic.ends.len()), Target::Unknown);
            }
            is_reached &= !targets.is_empty();
            for (index, target) in targets.iter_mut().enumerate() {
                if let Some(end) = topic.and_then(|topic| topic.end(index)) {
                    *target = target.refined(end, has_waited);
                }
                let copied = copy.and_then(|copy| copy.verified_end(index));
                is_reached &= matches!(*target, Target::Offset(offset) if copied >= Some(offset));
            }
        }
        is_reached.then(|| self.offsets(copies))
    }

    fn offsets(&self, copies: &Copies<'_>) -> Vec<GroupOffsets> {
        let groups = self.groups.iter().map(|(id, group)| {
            let offsets =
                group.offsets.iter().filter_map(|((topic, index), (offset, metadata))| {
                    let copy =
                        copies.get(topic.as_str()).filter(|_| self.targets.contains_key(topic))?;
                    let slot = usize::try_from(*index).ok()?;
                    // Kafka accepts commits beyond the end of a log.
                    let copied = copy.verified_end(slot)?.min(*offset);
                    Some(SyncedOffset {
                        topic: topic.clone(),
                        topic_id: copy.linked.topic_id,
                        partition: *index,
                        offset: copied.max(copy.floor(slot, *offset).unwrap_or(0)),
                        metadata: metadata.clone(),
                    })
                });
            let (is_share, offsets) = (group.is_share, offsets.collect());
            GroupOffsets { group: id.clone(), is_share, offsets, ..GroupOffsets::default() }
        });
        groups.filter(|group| !group.offsets.is_empty()).collect()
    }
}

impl Target {
    fn refined(self, end: SourceEnd, has_waited: bool) -> Self {
        match self {
            Self::Offset(_) => self,
            Self::Unknown if end.stable < end.offset => Self::AfterMarkers(end.offset),
            Self::AfterMarkers(offset) if end.stable < offset && !has_waited => {
                Self::AfterMarkers(offset)
            }
            _ => Self::Offset(end.offset),
        }
    }
}
