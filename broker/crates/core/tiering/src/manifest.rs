//! The list of a partition's remote segments.
//!
//! In the bucket, a manifest is a mutable root with the latest segments and immutable pages with
//! the others, so that a commit does not write the partition's whole history.

use serde::{Deserialize, Serialize};

use crate::format::{FormatError, text};
use crate::layout::{Committer, ObjectId, PartitionId};
use crate::segment::RemoteSegment;

/// The maximum number of segments in a page, and in the root.
const PAGE_SEGMENTS: usize = 128;

/// The content of `manifest.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ManifestRoot {
    /// The partition.
    pub id: PartitionId,
    /// The topic name.
    pub topic: String,
    /// Leaders with a lower epoch must not write the manifest.
    pub leader_epoch: i32,
    /// The number of writes so far.
    pub revision: u64,
    /// Records below this offset are deleted, even if a page or segment still has them.
    pub log_start_offset: i64,
    /// Whether the topic has ever had tiering enabled. If not, the segments are from a restore.
    pub was_tiered: bool,
    /// The highest end offset that any revision has had.
    #[serde(default)]
    pub max_end_offset: i64,
    /// Whether the leader has found that a later revision must exist.
    #[serde(default)]
    pub is_outdated: bool,
    /// The older segments, ascending.
    pub pages: Vec<PageRef>,
    /// The segments after those of the pages, ascending.
    pub segments: Vec<RemoteSegment>,
}

/// A reference to a [`Page`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PageRef {
    /// The page's location and first offset.
    #[serde(with = "text")]
    pub id: ObjectId,
    /// The end offset of the page's last segment.
    pub end_offset: i64,
}

impl PageRef {
    /// A page from [`Manifest::page`] may lack its first segments.
    fn matches(&self, page: &Page) -> bool {
        page.segments.first().is_some_and(|first| first.base_offset >= self.id.base_offset)
            && page.segments.last().is_some_and(|last| last.end_offset == self.end_offset)
    }
}

/// The content of a `.page` object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// Contiguous segments, ascending.
    pub segments: Vec<RemoteSegment>,
}

/// A change to a manifest is not allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ManifestError {
    /// A later leader has written the manifest.
    #[error("the manifest is fenced by leader epoch {0}")]
    Fenced(i32),
    /// A segment is empty, or would leave a gap or an overlap.
    #[error("the segment with offsets {0}..{1} is not contiguous with the manifest")]
    NotContiguous(i64, i64),
}

/// A manifest with the segments of all its pages.
///
/// Invariant: the segments are contiguous, and all end above the log start offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    id: PartitionId,
    topic: String,
    leader_epoch: i32,
    revision: u64,
    log_start_offset: i64,
    was_tiered: bool,
    max_end_offset: i64,
    is_outdated: bool,
    /// The stored pages that still match `segments`.
    pages: Vec<PageRef>,
    segments: Vec<RemoteSegment>,
}

impl Manifest {
    /// An empty manifest that was never written.
    pub fn new(id: PartitionId, topic: &str) -> Self {
        Self {
            id,
            topic: topic.to_owned(),
            leader_epoch: -1,
            revision: 0,
            log_start_offset: 0,
            was_tiered: false,
            max_end_offset: 0,
            is_outdated: false,
            pages: Vec::new(),
            segments: Vec::new(),
        }
    }

    /// Joins a root with its pages, which must be in the root's order.
    pub fn assemble(root: ManifestRoot, pages: Vec<Page>) -> Result<Self, FormatError> {
        let is_match = |(reference, page): (&PageRef, &Page)| reference.matches(page);
        if root.pages.len() != pages.len() || !root.pages.iter().zip(&pages).all(is_match) {
            return Err(FormatError::Corrupt("a page does not match the manifest".to_owned()));
        }
        let ManifestRoot { id, topic, leader_epoch, revision, log_start_offset, .. } = root;
        let mut manifest = Self {
            id,
            topic,
            leader_epoch,
            revision,
            log_start_offset,
            was_tiered: root.was_tiered,
            max_end_offset: root.max_end_offset,
            is_outdated: root.is_outdated,
            pages: root.pages,
            segments: Vec::new(),
        };
        let segments = pages.into_iter().flat_map(|page| page.segments).chain(root.segments);
        for segment in segments.skip_while(|segment| segment.end_offset <= log_start_offset) {
            manifest.append(segment).map_err(|error| FormatError::Corrupt(error.to_string()))?;
        }
        // Leaves room to add the size of the local log.
        let mut sizes = manifest.segments.iter().map(|segment| segment.log_bytes);
        if sizes.try_fold(0, i64::checked_add_unsigned).is_none() {
            return Err(FormatError::Corrupt("the segment sizes overflow".to_owned()));
        }
        Ok(manifest)
    }

    /// The partition.
    pub fn id(&self) -> PartitionId {
        self.id
    }

    /// The topic name.
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// The epoch of the latest leader that wrote the manifest, or -1.
    pub fn leader_epoch(&self) -> i32 {
        self.leader_epoch
    }

    /// The number of writes so far.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The committer of objects that the next write will reference.
    pub fn next_committer(&self) -> Committer {
        Committer::Revision(self.revision.saturating_add(1))
    }

    /// The log start offset as of the last write. It may be inside the first segment.
    pub fn log_start_offset(&self) -> i64 {
        self.log_start_offset
    }

    /// The end offset of the last segment.
    pub fn end_offset(&self) -> Option<i64> {
        self.segments.last().map(|last| last.end_offset)
    }

    /// The offset at which the next upload starts.
    pub fn next_offset(&self) -> i64 {
        self.end_offset().unwrap_or(self.log_start_offset)
    }

    /// All segments, ascending.
    pub fn segments(&self) -> &[RemoteSegment] {
        &self.segments
    }

    /// The segments that end above `offset`.
    pub fn segments_from(&self, offset: i64) -> &[RemoteSegment] {
        &self.segments[self.count_below(offset)..]
    }

    /// The segment that contains `offset`.
    pub fn segment_at(&self, offset: i64) -> Option<&RemoteSegment> {
        self.segments_from(offset).first().filter(|segment| segment.base_offset <= offset)
    }

    /// The total size of the `.log` objects.
    pub fn log_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.log_bytes).sum()
    }

    /// The ids of all referenced pages and segments.
    pub fn references(&self) -> impl Iterator<Item = &ObjectId> {
        let pages = self.pages.iter().map(|page| &page.id);
        pages.chain(self.segments.iter().map(|segment| &segment.id))
    }

    /// The live segments of `page`, if this manifest has it. Saves a download when a later revision
    /// is read.
    pub fn page(&self, page: &PageRef) -> Option<Page> {
        let range = self.count_below(page.id.base_offset)..self.count_below(page.end_offset);
        let segments = self.segments.get(range).filter(|_| self.pages.contains(page))?;
        Some(Page { segments: segments.to_vec() })
    }

    /// Excludes leaders with an epoch below `leader_epoch`.
    pub fn fence(&mut self, leader_epoch: i32) -> Result<(), ManifestError> {
        if leader_epoch < self.leader_epoch {
            return Err(ManifestError::Fenced(self.leader_epoch));
        }
        self.leader_epoch = leader_epoch;
        Ok(())
    }

    /// Adds a segment at the end.
    pub fn append(&mut self, segment: RemoteSegment) -> Result<(), ManifestError> {
        let (base, end) = (segment.base_offset, segment.end_offset);
        let is_next = self.end_offset().is_none_or(|last| last == base);
        if !is_next || end <= base.max(self.log_start_offset) {
            return Err(ManifestError::NotContiguous(base, end));
        }
        self.max_end_offset = self.max_end_offset.max(end);
        self.segments.push(segment);
        Ok(())
    }

    /// Replaces the segment that has the same offsets as `copy`, apart from those below the log
    /// start offset. Returns whether there is one.
    pub fn replace(&mut self, copy: RemoteSegment) -> bool {
        let (base, end) = (copy.base_offset, copy.end_offset);
        let (at, start) = (self.count_below(base), self.log_start_offset);
        let live = |it: &RemoteSegment| it.base_offset.max(start)..it.end_offset;
        match self.segments.get_mut(at) {
            Some(old) if live(old) == live(&copy) => *old = copy,
            _ => return false,
        }
        self.pages.retain(|page| page.end_offset <= base || page.id.base_offset >= end);
        true
    }

    /// Raises the log start offset, and drops the segments below it.
    pub fn trim(&mut self, log_start_offset: i64) {
        let start = self.log_start_offset.max(log_start_offset);
        self.log_start_offset = start;
        self.segments.drain(..self.count_below(start));
        self.pages.retain(|page| page.end_offset > start);
    }

    /// Drops the segments that end above `offset`, and lowers the log start offset to at most
    /// `offset`.
    pub fn truncate(&mut self, offset: i64) {
        self.segments.truncate(self.count_below(offset));
        self.pages.retain(|page| page.end_offset <= offset);
        self.log_start_offset = self.log_start_offset.min(offset);
    }

    /// Advances the revision. Returns the root to write, and the new pages to write before it.
    pub fn next_revision(
        &mut self,
        cluster_id: &str,
        nonce: u64,
    ) -> (ManifestRoot, Vec<(ObjectId, Page)>) {
        let committer = self.next_committer();
        self.revision = self.revision.saturating_add(1);
        let mut stored = std::mem::take(&mut self.pages).into_iter().peekable();
        let mut created = Vec::new();
        let mut at = 0;
        while let Some(base_offset) = self.segments.get(at).map(|first| first.base_offset) {
            if let Some(page) = stored.next_if(|page| page.id.base_offset <= base_offset) {
                at = self.count_below(page.end_offset);
                self.pages.push(page);
                continue;
            }
            let full = at + PAGE_SEGMENTS;
            let until = match stored.peek() {
                Some(next) => self.count_below(next.id.base_offset).clamp(at + 1, full),
                None if full < self.segments.len() => full,
                None => break,
            };
            let cluster_id = cluster_id.to_owned();
            let id = ObjectId { cluster_id, partition: self.id, base_offset, committer, nonce };
            let end_offset = self.segments[until - 1].end_offset;
            self.pages.push(PageRef { id: id.clone(), end_offset });
            created.push((id, Page { segments: self.segments[at..until].to_vec() }));
            at = until;
        }
        let root = ManifestRoot {
            id: self.id,
            topic: self.topic.clone(),
            leader_epoch: self.leader_epoch,
            revision: self.revision,
            log_start_offset: self.log_start_offset,
            was_tiered: self.was_tiered,
            max_end_offset: self.max_end_offset,
            is_outdated: self.is_outdated,
            pages: self.pages.clone(),
            segments: self.segments[at..].to_vec(),
        };
        (root, created)
    }

    /// Whether the bucket may have segments that only a lost manifest referenced: this one is
    /// outdated, or was only fenced so far.
    pub fn may_lack_segments(&self) -> bool {
        self.is_outdated
            || (self.segments.is_empty() && self.log_start_offset == 0 && !self.was_tiered)
    }

    /// The offset below which some revision has let replicas delete their records.
    pub(crate) fn released_offset(&self) -> i64 {
        self.max_end_offset.max(self.log_start_offset)
    }

    /// Whether the leader has found that a later revision must exist.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// Records whether a later revision must exist.
    pub fn set_outdated(&mut self, is_outdated: bool) {
        self.is_outdated = is_outdated;
    }

    /// Whether the topic has ever had tiering enabled.
    pub fn was_tiered(&self) -> bool {
        self.was_tiered
    }

    pub(crate) fn mark_tiered(&mut self) {
        self.was_tiered = true;
    }

    /// The number of segments that end at or below `offset`.
    fn count_below(&self, offset: i64) -> usize {
        self.segments.partition_point(|segment| segment.end_offset <= offset)
    }
}
