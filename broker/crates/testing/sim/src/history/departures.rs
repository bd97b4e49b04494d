//! Checks that members that leave and disconnect are removed before their session expires.

use super::{History, ViolationKind};

impl History {
    /// Records whether each departed member remained in its group. One failure is tolerated,
    /// because the coordinator may have moved.
    pub fn members_left(&self, stayed: &[bool]) {
        let count = stayed.iter().filter(|stayed| **stayed).count();
        if count > 1 {
            let text = format!("{count} of {} members stayed after they left", stayed.len());
            self.violation(ViolationKind::LeaveDropped, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    #[test]
    fn tolerates_one_dropped_leave() {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        history.members_left(&[false, true, false]);
        assert_eq!(history.violations(), []);
        history.members_left(&[true, true, false]);
        assert_eq!(history.violations()[0].kind, ViolationKind::LeaveDropped);
    }
}
