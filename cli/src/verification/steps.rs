//! Runs the steps of a verification.

use std::time::Duration;

use barnabas_crds::mirror::NameFilter;
use barnabas_crds::mirror::configs::{TopicConfigs, shortfalls};
use barnabas_metadata::link::{LinkStatus, TopicStatus};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::time::{Instant, sleep};

use super::comparison::{SOURCE, TARGET};
use super::outcome::{CopyKind, Outcome, TopicOutcome};
use super::partition::{PartitionCheck, TopicSide};
use super::progress::Progress;
use super::survey::{POLL_INTERVAL, Selection, Survey, on};
use crate::cluster::{Cluster, Metadata, Partition, Resource, ResourceKind};
use crate::error::{Error, Result};

/// Partitions that are compared concurrently.
const PARTITIONS_AT_ONCE: usize = 4;

pub(crate) struct Verification<'a> {
    pub clusters: [&'a Cluster; 2],
    pub kind: CopyKind,
    pub link: Option<&'a LinkStatus>,
    pub topics: NameFilter,
    pub groups: NameFilter,
    pub wait: Duration,
    pub allows_shorter_retention: bool,
}

impl Verification<'_> {
    pub(crate) async fn run(&self) -> Result<Outcome> {
        let deadline = Instant::now() + self.wait;
        let selects = |name: &str| self.selects(name);
        let selection =
            Selection::read(self.clusters[SOURCE], &self.topics.include, &selects, &self.groups);
        let selection = Box::pin(selection).await.map_err(on(SOURCE))?;
        if selection.logs.is_empty() {
            let kind = if self.link.is_some() { "link" } else { "KafkaMirror" };
            return Err(Error::NotFound(format!(
                "no source topic matches the {kind}: check its topics, and that the source's ACLs \
                 allow Describe"
            )));
        }
        let progress =
            Progress::new(selection.logs.values().map(|it| it.end.abs_diff(it.start)).sum());
        let mut survey = Box::pin(selection.survey(self.clusters, None)).await?;
        while self.kind != CopyKind::FinishedLink
            && Instant::now() < deadline
            && let Some(awaited) = selection.awaited(&survey, self.link.is_some())
        {
            progress.advance(0, format!("waiting for {awaited}"));
            sleep(POLL_INTERVAL).await;
            let next = Box::pin(selection.survey(self.clusters, Some(&survey))).await?;
            survey = next;
        }
        let open = Box::pin(selection.await_transactions(self.clusters[SOURCE], deadline)).await;
        let open = open.map_err(on(SOURCE))?;
        let mut outcome = Outcome { kind: self.kind, open, ..Outcome::default() };
        for (partition, log) in &selection.logs {
            let (topic, index) = partition;
            if log.start < log.end && *index as usize >= survey.partitions(topic) {
                outcome.absent.push((partition.clone(), *log));
            }
        }
        for name in selection.metadata.topics.keys() {
            let Some(sides) = Box::pin(self.topic(name, &selection, &survey, &mut outcome)).await
            else {
                continue;
            };
            let shared = selection.metadata.partitions(name)?.into_iter();
            let checks = shared.take(survey.partitions(name)).map(|partition| {
                let groups = survey.groups.get(&partition).cloned().unwrap_or_default();
                let goal = selection.logs.get(&partition).map_or(i64::MAX, |it| it.end);
                let check = PartitionCheck {
                    sides: &sides,
                    cutover: self.cutover(&partition),
                    partition,
                    goal,
                    deadline,
                    progress: &progress,
                    keeps_offsets: self.link.is_some(),
                };
                Box::pin(check.run(groups))
            });
            let compared: Vec<_> =
                stream::iter(checks).buffered(PARTITIONS_AT_ONCE).try_collect().await?;
            outcome.partitions.extend(compared);
        }
        Ok(outcome)
    }

    fn selects(&self, name: &str) -> bool {
        match self.link {
            Some(it) => it.link.definition.selects_topic(name) || self.linked(name).is_some(),
            None => self.topics.selects(name),
        }
    }

    fn linked(&self, name: &str) -> Option<&TopicStatus> {
        let topics = &self.link?.topics;
        topics.get(topics.binary_search_by(|it| it.name.as_str().cmp(name)).ok()?)
    }

    /// A finished link has copied nothing of a partition for which it recorded no cut-over.
    fn cutover(&self, (topic, index): &Partition) -> Option<i64> {
        let recorded =
            self.linked(topic).and_then(|it| it.partitions.get(*index as usize)?.cutover);
        (self.kind == CopyKind::FinishedLink).then_some(recorded.map_or(0, |it| it.offset))
    }

    /// Adds the topic to `outcome`, and returns its sides if their records can be compared.
    async fn topic(
        &self,
        name: &str,
        selection: &Selection,
        survey: &Survey,
        outcome: &mut Outcome,
    ) -> Option<[TopicSide<'_>; 2]> {
        let source = selection.metadata.topics.get(name)?;
        let partitions = [source.partitions.len(), survey.partitions(name)];
        let mut topic = TopicOutcome {
            name: name.to_owned(),
            source_id: source.topic_id,
            partitions,
            ..TopicOutcome::default()
        };
        let mut sides = None;
        if partitions[TARGET] > 0 {
            let (source, given) = self.side(SOURCE, name, &selection.metadata, outcome).await;
            let (target, copied) = self.side(TARGET, name, &survey.metadata, outcome).await;
            topic.has_append_time =
                self.link.is_none() && has(&copied, "message.timestamp.type", "LogAppendTime");
            topic.shorter_retention = shortfalls(&given, &copied);
            sides = (!topic.has_append_time).then_some([source, target]);
        }
        outcome.topics.push(topic);
        sides
    }

    /// Also returns the topic's configs, which are empty if they cannot be read.
    async fn side(
        &self,
        side: usize,
        name: &str,
        all: &Metadata,
        outcome: &mut Outcome,
    ) -> (TopicSide<'_>, TopicConfigs) {
        let cluster = self.clusters[side];
        let resource = Resource { kind: ResourceKind::Topic, name: name.to_owned() };
        let configs = Box::pin(cluster.configs(&resource)).await.unwrap_or_else(|error| {
            let cause = on(side)(error).to_string();
            let cause = cause.lines().next().unwrap_or_default();
            let text = format!("configs of {name} are unknown, assuming no compaction: {cause}");
            outcome.warnings.push(text);
            Vec::new()
        });
        let configs: TopicConfigs =
            configs.into_iter().filter_map(|it| Some((it.name, it.value?))).collect();
        let topics = all.topics.get(name).map(|it| (name.to_owned(), it.clone())).into_iter();
        let metadata =
            Metadata { brokers: all.brokers.clone(), controller: None, topics: topics.collect() };
        let is_compacted = has(&configs, "cleanup.policy", "compact");
        let follows_start = self.link.is_some_and(|it| it.link.definition.follows_log_start(name));
        // Raising the target's retention does not bring back what it has deleted.
        let is_strict = side == TARGET && !self.allows_shorter_retention && !follows_start;
        let retention = if is_strict { configs.clone() } else { TopicConfigs::new() };
        (TopicSide { cluster, metadata, is_compacted, follows_start, retention }, configs)
    }
}

fn has(configs: &TopicConfigs, name: &str, part: &str) -> bool {
    configs.get(name).is_some_and(|value| value.contains(part))
}
