//! Deadlines of the controller's periodic tasks.

use crate::ControllerConfig;

/// The deadline of each task in milliseconds, or `None` if it is disabled.
#[derive(Debug)]
pub(crate) struct Schedule {
    pub(crate) no_op_ms: Option<u64>,
    /// The earliest time at which the next expired session is fenced.
    pub(crate) fence_ms: u64,
    pub(crate) preferred_ms: Option<u64>,
    pub(crate) unclean_ms: Option<u64>,
    /// Set by a heartbeat that reports a full log directory.
    pub(crate) handover_ms: Option<u64>,
    pub(crate) tokens_ms: Option<u64>,
    idle_interval_ms: u64,
}

impl Schedule {
    pub(crate) fn new(config: &ControllerConfig, now_ms: u64) -> Self {
        let due = |period_ms: u64| (period_ms > 0).then_some(now_ms + period_ms);
        Self {
            no_op_ms: due(config.max_idle_interval_ms),
            fence_ms: now_ms,
            preferred_ms: due(config.leader_imbalance_check_ms),
            unclean_ms: due(config.unclean_election_interval_ms),
            handover_ms: None,
            tokens_ms: due(config.tokens.check_interval_ms).filter(|_| config.tokens.key.is_some()),
            idle_interval_ms: config.max_idle_interval_ms,
        }
    }

    /// Postpones the next NoOp record after a write: any record shows that the controller is alive.
    pub(crate) fn record_write(&mut self, now_ms: u64, any: bool) {
        if any && self.no_op_ms.is_some() {
            self.no_op_ms = Some(now_ms + self.idle_interval_ms);
        }
    }

    /// Schedules unclean elections now, because a config change may have enabled them.
    pub(crate) fn elect_unclean_soon(&mut self, now_ms: u64) {
        self.unclean_ms = Some(now_ms);
    }
}
