//! Requests of a member that arrive once more when the epoch is over in which they were sent.

use barnabas_wire::ErrorCode;

use super::Subscriber;
use super::protocol::Heartbeat;
use crate::client::offsets::commit;

impl Subscriber {
    /// Repeats something of the past, right after the coordinator has answered a heartbeat of the
    /// present epoch: it must refuse that.
    pub(super) async fn repeat_past(&mut self) {
        if self.router.random().chance(0.2) {
            self.repeat_heartbeat().await;
        }
        let newest = self.membership.epoch;
        let given_up = self.membership.given_up.take_if(|(_, _, epoch)| *epoch < newest);
        if let Some((number, offset, epoch)) = given_up
            && !self.membership.numbers().contains(&number)
        {
            let (group, by) = (self.group().to_owned(), self.committing(epoch));
            let partition = self.partition(number);
            let answer = commit(&mut self.router, &group, &by, &partition, offset).await;
            if answer == Ok(ErrorCode::NONE) {
                self.history.answered_old_epoch(&group, "a commit", epoch, newest);
            }
        }
    }

    async fn repeat_heartbeat(&mut self) {
        // The epoch before the last is accepted, too: the answer with the last may have been lost.
        let [.., epoch, _, newest] = self.membership.epochs[..] else { return };
        let member = self.membership.id.clone();
        let answer = self.ask(&Heartbeat { member, epoch, ..Heartbeat::default() }).await;
        if answer.is_ok_and(|answer| answer.error_code == ErrorCode::NONE) {
            self.history.answered_old_epoch(self.group(), "a heartbeat", epoch, newest);
        }
    }
}
