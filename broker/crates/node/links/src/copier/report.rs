//! A broker's report to the link coordinator.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_metadata::link::{
    BrokerReport, Cutover, PartitionReport, Reason, TopicAccess, TopicReport,
};

use super::state::CopierState;

const PROBLEMS_MAX: usize = 20;
/// How long a quota is reported after its delay. A source alternates delays and full responses.
const QUOTA_REPORT_MS: i64 = 30_000;

impl CopierState {
    pub(crate) fn report(&self) -> BrokerReport {
        let (plan, now_ms) = (self.plan(), self.now_ms());
        let (mut topics, mut problems) = (BTreeMap::new(), BTreeMap::new());
        let is_throttled = self.quota_end_ms.load(Ordering::Relaxed) > now_ms - QUOTA_REPORT_MS;
        for led in plan.partitions.values() {
            let Some((_, copy)) = self.replica(led) else { continue };
            let mut progress = led.progress();
            if led.is_fetched && !copy.has_room && !progress.is_verified(now_ms) {
                let problem = self.unavailable(led, &"too few replicas are ready or in sync");
                progress.on_problem(Arc::new(problem), now_ms);
            }
            let (topic_id, source_end) = (led.key.topic, progress.source_end);
            let topic = topics
                .entry(topic_id)
                .or_insert_with(|| TopicReport { topic_id, ..TopicReport::default() });
            if topic.fault.is_none() {
                topic.fault.clone_from(&progress.fault);
            }
            topic.gaps = topic.gaps.union(progress.gaps);
            let needed_epoch = progress.needed_epoch.filter(|epoch| *epoch >= copy.epoch_floor);
            topic.needed_epoch = topic.needed_epoch.max(needed_epoch);
            topic.partitions.push(PartitionReport {
                partition: led.key.partition,
                leader_epoch: copy.leader_epoch,
                log_start: copy.log_start,
                log_end: copy.log_end,
                committed: copy.committed,
                has_open_transaction: copy.has_open_transaction,
                is_unused: copy.is_unused,
                is_verified: led.is_fetched && progress.is_verified(now_ms),
                is_throttled,
                source_start: progress.source_start,
                source_end,
                lag_ms: progress.lag_ms(now_ms),
                sealed: progress.sealed.map(|cutover| Cutover { source_end, ..cutover }),
            });
            let is_sealing = copy.access == TopicAccess::Sealing && progress.sealed.is_none();
            if let Some(problem) = progress.problem(now_ms)
                && (led.is_fetched || (is_sealing && problem.reason == Reason::CopyUnavailable))
                && problems.len() < PROBLEMS_MAX
            {
                let key = (problem.reason, problem.subject.clone());
                problems.entry(key).or_insert_with(|| problem.clone());
            }
        }
        BrokerReport {
            topics: topics.into_values().collect(),
            problems: problems.into_values().collect(),
        }
    }
}
