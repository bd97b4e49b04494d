//! Periodic tasks of the active controller.

use barnabas_metadata::record::{MetadataRecord, NoOpRecord};

use crate::Controller;
use crate::error::FatalControllerError;
use crate::partition::Election;

/// Maximum elections or token removals per run.
const CHANGES_PER_RUN_MAX: usize = 1_000;

/// Delay before resuming a run that hit its limit.
const CONTINUE_MS: u64 = 10;

impl Controller {
    /// When to call [`Controller::tick`] next.
    #[must_use]
    pub fn deadline(&self) -> Option<u64> {
        let schedule = &self.schedule;
        let fence = self.next_expiry_ms().map(|expiry_ms| expiry_ms.max(schedule.fence_ms));
        let others = [schedule.preferred_ms, schedule.unclean_ms, schedule.tokens_ms];
        others.into_iter().chain([schedule.handover_ms, schedule.no_op_ms, fence]).flatten().min()
    }

    /// Runs the due tasks and returns one batch per task, already applied to the state.
    ///
    /// # Errors
    ///
    /// Fails if the records cannot be replayed. The controller must then resign.
    pub fn tick(&mut self, now_ms: u64) -> Result<Vec<Vec<MetadataRecord>>, FatalControllerError> {
        let mut batches = Vec::new();
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now_ms);
        if self.schedule.fence_ms <= now_ms
            && let Some(records) = self.fence_stale_broker(now_ms)
        {
            self.schedule.fence_ms = now_ms + CONTINUE_MS;
            self.push_batch(&mut batches, now_ms, records)?;
        }
        if due(self.schedule.handover_ms) {
            let records = self.hand_over(CHANGES_PER_RUN_MAX);
            let hit_limit = records.len() >= CHANGES_PER_RUN_MAX;
            self.schedule.handover_ms = hit_limit.then_some(now_ms + CONTINUE_MS);
            self.push_batch(&mut batches, now_ms, records)?;
        }
        if due(self.schedule.preferred_ms) {
            let records = self.elect_preferred(now_ms);
            let period_ms = self.config.leader_imbalance_check_ms;
            self.schedule.preferred_ms = Some(now_ms + next_run(&records, period_ms));
            self.push_batch(&mut batches, now_ms, records)?;
        }
        if due(self.schedule.unclean_ms) {
            let mut records = self.drop_stalled_recoveries(now_ms);
            records.truncate(CHANGES_PER_RUN_MAX);
            records.extend(self.forget_durability_changes(CHANGES_PER_RUN_MAX - records.len()));
            let has_more = records.len() >= CHANGES_PER_RUN_MAX;
            self.push_batch(&mut batches, now_ms, records)?;
            let records = self.elect_unclean();
            let period_ms = self.config.unclean_election_interval_ms;
            let delay_ms = if has_more { CONTINUE_MS } else { next_run(&records, period_ms) };
            self.schedule.unclean_ms = Some(now_ms + delay_ms);
            self.push_batch(&mut batches, now_ms, records)?;
        }
        if due(self.schedule.tokens_ms) {
            let records = self.remove_expired_tokens(CHANGES_PER_RUN_MAX);
            let period_ms = self.config.tokens.check_interval_ms;
            self.schedule.tokens_ms = Some(now_ms + next_run(&records, period_ms));
            self.push_batch(&mut batches, now_ms, records)?;
        }
        if due(self.schedule.no_op_ms) {
            self.push_batch(&mut batches, now_ms, vec![NoOpRecord {}.into()])?;
        }
        Ok(batches)
    }

    fn push_batch(
        &mut self,
        batches: &mut Vec<Vec<MetadataRecord>>,
        now_ms: u64,
        records: Vec<MetadataRecord>,
    ) -> Result<(), FatalControllerError> {
        self.apply(&records)?;
        self.schedule.record_write(now_ms, !records.is_empty());
        if !records.is_empty() {
            batches.push(records);
        }
        Ok(())
    }

    /// The earliest session expiry among unfenced brokers.
    fn next_expiry_ms(&self) -> Option<u64> {
        let timeout_ms = self.config.session_timeout_ms;
        let unfenced = self.state.cluster.brokers().filter(|broker| !broker.fenced);
        unfenced.map(|broker| self.sessions.expiry_ms(broker.id, broker.epoch, timeout_ms)).min()
    }

    /// Fences at most one broker per run, so that pending heartbeats of others are processed first.
    fn fence_stale_broker(&self, now_ms: u64) -> Option<Vec<MetadataRecord>> {
        let timeout_ms = self.config.session_timeout_ms;
        let stale = self.state.cluster.brokers().find(|broker| {
            !broker.fenced && !self.sessions.is_live(broker.id, broker.epoch, now_ms, timeout_ms)
        })?;
        Some(self.fence_records(&self.state, stale.id, stale.epoch))
    }

    /// Skips brokers that started within a fifth of the interval, a minute by default. Clients may
    /// still have their previous IP address cached.
    fn elect_preferred(&self, now_ms: u64) -> Vec<MetadataRecord> {
        let is_settled =
            |id| self.sessions.age_ms(id, now_ms) >= self.config.leader_imbalance_check_ms / 5;
        let mut records = self.changes(
            &self.state,
            |partition| {
                partition
                    .replicas
                    .first()
                    .is_some_and(|&id| id != partition.leader && is_settled(id))
            },
            |_, _, change, partition| {
                let key = (change.topic_id, change.partition_id);
                let is_fit = self.preferred_handicap(key, partition).is_none();
                is_fit.then(|| change.election(Election::Preferred).build())?
            },
            None,
        );
        records.truncate(CHANGES_PER_RUN_MAX);
        records
    }

    fn elect_unclean(&self) -> Vec<MetadataRecord> {
        let mut records = self.changes(
            &self.state,
            |partition| !partition.has_leader(),
            |controller, topic, change, _| {
                let unclean = controller.unclean_election(&controller.state, topic);
                unclean.then(|| change.election(Election::Unclean).build()).flatten()
            },
            None,
        );
        records.truncate(CHANGES_PER_RUN_MAX);
        records
    }
}

fn next_run(records: &[MetadataRecord], period_ms: u64) -> u64 {
    if records.len() >= CHANGES_PER_RUN_MAX { CONTINUE_MS } else { period_ms }
}
