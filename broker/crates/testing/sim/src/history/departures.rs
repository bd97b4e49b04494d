//! Members that leave their group and disconnect are gone before their session ends.

use super::{History, ViolationKind};

impl History {
    /// Reports for several such members whether each stayed in its group. One may: its coordinator
    /// can move at that moment.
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
    fn at_most_one_member_stays_after_it_left() {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        history.members_left(&[false, true, false]);
        assert_eq!(history.violations(), []);
        history.members_left(&[true, true, false]);
        assert_eq!(history.violations()[0].kind, ViolationKind::LeaveDropped);
    }
}
