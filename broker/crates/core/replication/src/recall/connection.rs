//! Decides when one connection of a librdkafka client closes.

use super::Remedy;

/// What a request means for closing its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientRequest {
    /// Its response may omit the silent broker.
    Metadata,
    /// The client repeats it if the connection closes first.
    Repeatable,
    /// Closing could lose something, now or later.
    Unrepeatable,
}

/// The state of one connection.
///
/// A recalled connection closes only in place of a Produce or Fetch, which the client then repeats.
/// Otherwise it might not reconnect, and would be left with the silent broker.
#[derive(Debug, Default)]
pub struct Recall {
    /// Whether closing could lose something or would not help.
    is_exempt: bool,
    /// Metadata requests that have no response yet.
    refreshes: u32,
    /// The newest metadata offset that a Metadata response has shown the client.
    informed_offset: i64,
    /// The connection is recalled until this time, unless the client is informed of the offset.
    recalled_until_ms: i64,
    recalled_offset: i64,
    is_closing: bool,
}

impl Recall {
    /// The state of a new connection.
    #[must_use]
    pub fn new(remedy: Remedy) -> Self {
        Self { is_exempt: remedy == Remedy::Hold, ..Self::default() }
    }

    /// Records a request.
    pub fn sent(&mut self, request: ClientRequest) {
        self.refreshes += u32::from(request == ClientRequest::Metadata);
        self.is_exempt |= request == ClientRequest::Unrepeatable;
    }

    /// Records a Metadata response as of `offset`, which also ends a recall. The client then counts
    /// the silent broker as down, so this connection may be its only one.
    pub fn inform(&mut self, offset: i64) {
        self.informed_offset = self.informed_offset.max(offset);
        self.refreshes = self.refreshes.saturating_sub(1);
    }

    /// Starts a turn for the fencing at metadata `offset`. Returns whether it affects this client.
    pub fn start(&mut self, offset: i64, until_ms: i64) -> bool {
        self.recalled_offset = self.recalled_offset.max(offset);
        self.recalled_until_ms = until_ms;
        self.is_recalled()
    }

    /// Decides whether to close in place of a request that arrives at `now_ms`.
    pub fn closes_at(&mut self, now_ms: i64, is_repeated: impl FnOnce() -> bool) -> bool {
        let closes = now_ms < self.recalled_until_ms
            && self.is_recalled()
            && self.refreshes == 0
            && is_repeated();
        self.is_closing |= closes;
        closes
    }

    /// Whether [`Recall::closes_at`] has decided to close.
    #[must_use]
    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    fn is_recalled(&self) -> bool {
        self.informed_offset < self.recalled_offset && !self.is_exempt
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closes_only_within_the_turn_and_while_no_metadata_can_omit_the_silent_broker() {
        for (answered_offset, now_ms, is_repeated, closes) in [
            (Some(6), 449, true, true),
            (Some(6), 450, true, false),
            (Some(6), 0, false, false),
            (Some(7), 0, true, false),
            (None, 0, true, false),
        ] {
            let mut recall = Recall::new(Remedy::HoldAndClose);
            recall.sent(ClientRequest::Metadata);
            assert!(recall.start(7, 450));
            answered_offset.into_iter().for_each(|offset| recall.inform(offset));
            assert_eq!(recall.closes_at(now_ms, || is_repeated), closes);
            assert_eq!(recall.is_closing(), closes);
        }
    }

    #[test]
    fn keeps_connections_that_a_close_would_not_help() {
        let mut stateful = Recall::new(Remedy::HoldAndClose);
        stateful.sent(ClientRequest::Unrepeatable);
        for mut recall in [stateful, Recall::new(Remedy::Hold)] {
            assert!(!recall.start(7, 450) && !recall.closes_at(0, || true));
        }
    }
}
