//! Stores a link's group offsets, on the coordinator of the groups.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{Coordinator, GroupOutput, SourceOffset, SyncError};
use barnabas_metadata::Image;
use barnabas_metadata::link::{GroupOffsets, SyncOutcome, SyncedOffset, TopicAccess};
use barnabas_wire::ErrorCode;
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::share_states;

/// How long a request waits for this broker's metadata to reach its revision.
const METADATA_TIMEOUT: Duration = Duration::from_secs(2);
const METADATA_BACKOFF: Duration = Duration::from_millis(20);
/// The most groups that a broker offers for expiry at a time.
const EXPIRABLE_MAX: usize = 200_000;

/// This broker's groups whose copied offsets would change if the source no longer had the group.
pub(crate) fn expirable(node: &Node, link: &str) -> Vec<String> {
    let mut groups = Vec::new();
    for shard in node.coordinators.groups.all() {
        let found = shard.peek(|core| core.expirable_groups(link, node.clock.wall_ms()));
        groups.extend(found.unwrap_or_default());
        groups.truncate(EXPIRABLE_MAX);
    }
    groups
}

/// Returns an outcome for each group, in order.
pub(crate) async fn store(
    node: &Node,
    link: &str,
    revision: i64,
    groups: Vec<GroupOffsets>,
) -> Vec<SyncOutcome> {
    let deadline = Instant::now() + METADATA_TIMEOUT;
    while is_behind(node, link, revision) && Instant::now() < deadline {
        sleep(METADATA_BACKOFF).await;
    }
    let syncs = groups.into_iter().map(|source| async move {
        let sync = GroupSync { node, link, revision, source };
        sync.run().await.err().unwrap_or(SyncOutcome::Stored)
    });
    join_all(syncs).await
}

struct GroupSync<'a> {
    node: &'a Node,
    link: &'a str,
    revision: i64,
    source: GroupOffsets,
}

impl GroupSync<'_> {
    async fn run(&self) -> Result<(), SyncOutcome> {
        let (groups, name) = (&self.node.coordinators.groups, self.source.group.as_str());
        self.check(&groups.image())?;
        let shard = groups.shard_of(&groups.image(), name).map_err(unavailable)?;
        let offsets: Vec<_> = self.offsets().iter().map(source_offset).collect();
        if self.source.is_share {
            return Box::pin(self.store_start_offsets(&shard, offsets)).await;
        }
        let stored = self.write(&shard, |core, now_ms, output| {
            if self.source.is_gone {
                core.expire_synced_offsets(self.link, name, now_ms, output)
            } else if self.has_floors() {
                core.raise_offsets(self.link, name, offsets, now_ms, output)
            } else {
                core.sync_offsets(self.link, name, &offsets, now_ms, output)
            }
        });
        stored.await
    }

    fn has_floors(&self) -> bool {
        !self.source.floors.is_empty()
    }

    fn offsets(&self) -> &[SyncedOffset] {
        if self.has_floors() { &self.source.floors } else { &self.source.offsets }
    }

    async fn store_start_offsets(
        &self,
        shard: &Arc<GroupShard>,
        mut offsets: Vec<SourceOffset<'_>>,
    ) -> Result<(), SyncOutcome> {
        let name = self.source.group.as_str();
        let (epoch, partitions) =
            self.write(shard, |core, _, _| core.linked_share_partitions(self.link, name)).await?;
        let summaries = share_states::summaries(self.node, name, &partitions).await;
        let mut is_used = false;
        for summary in summaries.values().copied() {
            // Initialization stores epoch 0. A leader that serves a member stores its own epoch,
            // which is higher in a linked topic.
            is_used |= summary.map_err(unavailable)?.leader_epoch > 0;
        }
        offsets.retain(|it| match summaries.get(&(it.topic_id, it.partition)) {
            Some(Ok(stored)) if stored.leader_epoch > 0 || self.has_floors() => {
                stored.start_offset < it.offset
            }
            Some(Ok(stored)) => stored.start_offset != it.offset,
            _ => true,
        });
        if is_used {
            return Err(if offsets.is_empty() { SyncOutcome::InUse } else { SyncOutcome::Behind });
        }
        if offsets.is_empty() {
            return Ok(());
        }
        let begun = self.write(shard, |core, now_ms, output| {
            core.sync_share_offsets(name, epoch, &offsets, now_ms, output)
        });
        let initial = begun.await?;
        let results = share_states::initialize_group(self.node, shard, name, &initial).await;
        results.into_values().try_for_each(|result| result.map_err(unavailable))
    }

    /// Repeats the check under the shard's lock, so that no write follows one of a later revision.
    async fn write<T>(
        &self,
        shard: &Arc<GroupShard>,
        run: impl FnOnce(&mut Coordinator, i64, &mut GroupOutput) -> Result<T, SyncError>,
    ) -> Result<T, SyncOutcome> {
        let written = shard.write(|core, now_ms, output| {
            self.check(&self.node.coordinators.groups.image())?;
            run(core, now_ms, output).map_err(|error| match error {
                SyncError::InUse => SyncOutcome::InUse,
                SyncError::Behind => SyncOutcome::Behind,
                _ => failed(error),
            })
        });
        written.await.map_err(unavailable)?
    }

    fn check(&self, image: &Image) -> Result<(), SyncOutcome> {
        let link = image.links.get(self.link).filter(|it| it.revision == self.revision);
        let link = link.ok_or_else(|| failed("the link has changed"))?;
        if !link.is_copying() || !link.definition.selects_group(&self.source.group) {
            return Err(failed("the link does not copy the group"));
        }
        if self.source.is_share && image.features.level("share.version") < 1 {
            return Err(failed("share groups are off: enable share.version, or exclude the group"));
        }
        for SyncedOffset { topic, topic_id, partition, offset, .. } in self.offsets() {
            let local = image.topics.by_name(topic).filter(|it| it.id == *topic_id);
            let linked = image.links.topic(*topic_id).filter(|it| it.link == self.link);
            let is_mirrored = local.is_some_and(|it| it.partition(*partition).is_some())
                && linked.is_some_and(|it| it.access == TopicAccess::Mirroring);
            if !is_mirrored {
                return Err(failed(format!("the link does not mirror {topic}-{partition}")));
            }
            if *offset < 0 {
                return Err(failed(format!("the offset of {topic}-{partition} is negative")));
            }
        }
        Ok(())
    }
}

fn is_behind(node: &Node, link: &str, revision: i64) -> bool {
    node.coordinators.groups.image().links.get(link).is_none_or(|it| it.revision < revision)
}

fn source_offset(synced: &SyncedOffset) -> SourceOffset<'_> {
    SourceOffset {
        topic: &synced.topic,
        topic_id: synced.topic_id,
        partition: synced.partition,
        offset: synced.offset,
        metadata: &synced.metadata,
    }
}

fn unavailable(error: ErrorCode) -> SyncOutcome {
    failed(format!("its coordinator on this cluster returned {error}"))
}

fn failed(cause: impl Display) -> SyncOutcome {
    SyncOutcome::Failed(cause.to_string())
}
