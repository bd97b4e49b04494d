//! Replays requests with a stale member epoch.

use barnabas_wire::ErrorCode;

use super::Subscriber;
use super::protocol::Heartbeat;
use crate::client::offsets::commit;

impl Subscriber {
    /// Replays old requests right after a successful heartbeat. The coordinator must reject them.
    pub(super) async fn replay_stale(&mut self) {
        if self.router.random().chance(0.2) {
            self.repeat_heartbeat().await;
        }
        let newest = self.membership.epoch;
        let released = self.membership.released.take_if(|(_, _, epoch)| *epoch < newest);
        if let Some((number, offset, epoch)) = released
            && !self.membership.partition_ids().contains(&number)
        {
            let (group, identity) = (self.group().to_owned(), self.committing(epoch));
            let partition = self.partition(number);
            let response = commit(&mut self.router, &group, &identity, &partition, offset).await;
            if response == Ok(ErrorCode::NONE) {
                self.history.accepted_stale_epoch(&group, "a commit", epoch, newest);
            }
        }
    }

    async fn repeat_heartbeat(&mut self) {
        // Go back two epochs: the previous one is still accepted, in case a response was lost.
        let [.., epoch, _, newest] = self.membership.epochs[..] else { return };
        let member = self.membership.id.clone();
        let response = self.send(&Heartbeat { member, epoch, ..Heartbeat::default() }).await;
        if response.is_ok_and(|response| response.error_code == ErrorCode::NONE) {
            self.history.accepted_stale_epoch(self.group(), "a heartbeat", epoch, newest);
        }
    }
}
