//! Deletes records of a source topic before its first copy has reached them.

use barnabas_metadata::link::{DesiredState, LinkWarning};
use futures::FutureExt;
use tokio::time::Instant;

use super::clients::IDLE_GROUP;
use super::pair::{ClusterPair, OVERTAKEN_TOPIC};
use crate::client::{
    LinkAdmin, TopicSpec, await_committed, commit_offset, create_topics, delete_records,
    write_value,
};
use crate::history::Partition;
use crate::run::{FOREVER, POLL_INTERVAL};

const RECORDS: i64 = 20;
const SOURCE_START: i64 = RECORDS - 1;
/// Admits one record in several seconds.
const BYTES_PER_SECOND: u64 = 50;

impl ClusterPair<'_> {
    /// The copy must skip to the source's log start, report that, and lose its mark. Until then, a
    /// group must have the copy's log start in place of its offset.
    pub(super) async fn overtake_first_copy(&mut self) -> Option<()> {
        let (partition, mut router) = (Partition::new(OVERTAKEN_TOPIC, 0), self.source.router());
        let name = OVERTAKEN_TOPIC.to_owned();
        let mut topic = TopicSpec { name, partitions: 1, replication: 3, configs: Vec::new() };
        topic.set("retention.ms", &-1);
        // An empty topic would catch up at once.
        self.request(DesiredState::Paused).await?;
        let writes = async {
            create_topics(&mut router, &[topic]).await;
            for _ in 0..RECORDS {
                let deadline = Instant::now() + FOREVER;
                let _ = write_value(&mut router, &partition, &[0; 200], deadline).await;
            }
            commit_offset(&mut router, IDLE_GROUP, &partition, RECORDS).await;
        };
        self.complete("writes to a new source topic", writes.boxed_local()).await?;
        self.throttle_bytes_per_second = Some(BYTES_PER_SECOND);
        self.request(DesiredState::Mirroring).await?;
        self.until("a first copy", |it| it.target.committed_end(&partition) > 0).await?;
        let mut target = self.target.router();
        let floor = async {
            while await_committed(&mut target, IDLE_GROUP, &partition).await != 0 {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        self.complete("the floor of an offset", floor.boxed_local()).await?;

        self.target.run.history.deleting(&partition, SOURCE_START);
        let history = self.source.run.history;
        let deletion = async {
            while !delete_records(&mut router, history, &partition, SOURCE_START).await {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        self.complete("deleting source records", deletion.boxed_local()).await?;
        self.throttle_bytes_per_second = None;
        self.request(DesiredState::Mirroring).await?;
        let has_caught_up = |it: &Self| {
            let linked = it.image().read_only_topic(OVERTAKEN_TOPIC);
            it.target.committed_end(&partition) >= RECORDS
                && linked.is_some_and(|topic| topic.first_copy_ms.is_none())
        };
        self.until("the end of a first copy", has_caught_up).await?;
        let admin = LinkAdmin { router: self.target.router() };
        let named = admin.await_warning(LinkWarning::RECORDS_SKIPPED, OVERTAKEN_TOPIC);
        self.complete("the report of a skip", named.boxed_local()).await
    }
}
