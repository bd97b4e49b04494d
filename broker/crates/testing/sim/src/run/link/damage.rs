//! Truncates or recreates a source topic after the link has copied it.

use std::time::Duration;

use barnabas_metadata::link::Reason;
use barnabas_storage::disk::CrashKind;
use barnabas_wire::Uuid;
use futures::FutureExt;
use tokio::time::Instant;

use super::pair::ClusterPair;
use crate::client::{
    LogContents, RECREATED_TOPIC, TopicSpec, create_topics, delete_topic, read_log, write_value,
};
use crate::history::Partition;
use crate::host::Host;
use crate::run::FOREVER;

/// Longer than a promotion without blockers takes.
const PROMOTION_TIME: Duration = Duration::from_secs(12);

impl ClusterPair<'_> {
    /// Gives a new source topic the `fault`. Returns its earlier log, which the copy has to keep.
    pub(super) async fn damage_source(&mut self, fault: Reason) -> Option<LogContents> {
        let partition = Partition::new(RECREATED_TOPIC, 0);
        let truncates = fault == Reason::SourceTruncated;
        self.create_damaged().await?;
        self.write_damaged(b"replicated", 1).await?;
        self.until("a new source topic", |it| it.placement().is_some()).await?;
        let (topic_id, [leader, follower]) = self.placement()?;
        if truncates {
            self.source_host(follower).crash(CrashKind::Kill);
        }
        self.write_damaged(b"lost", 2).await?;
        let reading = read_log(self.source.router(), &partition, 3).boxed_local();
        let log = self.complete("reading the source", reading).await?;
        self.until("a new copy", |it| it.target.committed_end(&partition) >= log.end).await?;
        self.expected_fault = Some(fault);
        if truncates {
            self.source_host(leader).crash(CrashKind::Kill);
            self.source_host(follower).start();
        } else {
            let mut router = self.source.router();
            let deletion = async move { delete_topic(&mut router, topic_id).await };
            self.complete("deleting a topic", deletion.map(drop).boxed_local()).await?;
            self.create_damaged().await?;
        }
        // The new log ends below, at or above the end of the copy.
        let count = self.source.run.world.random.within(1..6);
        self.write_damaged(b"new", count).await?;
        self.source.cluster.start();
        self.check_blocked(fault, PROMOTION_TIME).await?;
        let has_fault = |it: &Self| {
            it.image().read_only_topic(RECREATED_TOPIC).is_some_and(|topic| topic.fault.is_some())
        };
        self.until(fault.as_str(), has_fault).await?;
        Some(log)
    }

    async fn create_damaged(&mut self) -> Option<()> {
        let (name, mut router) = (RECREATED_TOPIC.to_owned(), self.source.router());
        let mut topic = TopicSpec { name, partitions: 1, replication: 2, configs: Vec::new() };
        topic.set("min.insync.replicas", &1);
        topic.set("unclean.leader.election.enable", &true);
        let creation = async move {
            create_topics(&mut router, &[topic]).await;
        };
        self.complete("creating a topic", creation.boxed_local()).await
    }

    async fn write_damaged(&mut self, value: &[u8], count: u64) -> Option<()> {
        let (mut router, partition) = (self.source.router(), Partition::new(RECREATED_TOPIC, 0));
        let writes = async move {
            for _ in 0..count {
                let _ = write_value(&mut router, &partition, value, Instant::now() + FOREVER).await;
            }
        };
        self.complete("a write to the source", writes.boxed_local()).await
    }

    /// The id and the replicas of the source topic.
    fn placement(&self) -> Option<(Uuid, [i32; 2])> {
        let image = self.source.cluster.newest_image()?;
        let topic = image.topics.by_name(RECREATED_TOPIC)?;
        let replicas = &topic.partition(0)?.replicas;
        Some((topic.id, [replicas[0], replicas[1]]))
    }

    fn source_host(&mut self, id: i32) -> &mut Host {
        &mut self.source.cluster.hosts[id as usize - 1]
    }
}
