//! Fences an unreachable broker before its session expires.

use crate::{Controller, ControllerResult};

impl Controller {
    /// Handles a report that `broker` at `epoch` refuses connections or does not respond. Returns
    /// whether the broker was fenced.
    ///
    /// A broker that is still alive is unfenced by its next heartbeat. Further reports are ignored
    /// for one session timeout, so that a flaky network does not move leadership more often than
    /// missed heartbeats would.
    pub(crate) fn broker_unreachable(
        &mut self,
        now_ms: u64,
        broker: i32,
        epoch: i64,
    ) -> ControllerResult<bool> {
        let pause_ms = self.config.session_timeout_ms;
        let registered = self.state.cluster.broker(broker);
        let is_unfenced = registered.is_some_and(|broker| broker.epoch == epoch && !broker.fenced);
        if !is_unfenced || !self.sessions.suspect(broker, now_ms, pause_ms) {
            return ControllerResult::new(Vec::new(), false);
        }
        ControllerResult::new(self.fence_records(&self.state, broker, epoch), true)
    }
}
