//! Broker heartbeat sessions. Kept in memory only and rebuilt by each new controller.

use std::collections::BTreeMap;

/// The session of one broker process.
#[derive(Clone, Copy, Debug, Default)]
struct Session {
    epoch: i64,
    /// When this controller first heard from the process.
    first_contact_ms: Option<u64>,
    last_contact_ms: u64,
    /// Whether the broker has shut down or was reported unreachable.
    ended: bool,
    /// Offset of the latest registration record, if this controller wrote it.
    registration_offset: Option<i64>,
    /// The applied metadata offset from the last heartbeat.
    metadata_offset: Option<i64>,
    /// Offset of the last record written when the controlled shutdown started.
    shutdown_offset: Option<i64>,
    /// When the broker was last fenced as unreachable.
    suspected_ms: Option<u64>,
}

/// Sessions by broker id.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    brokers: BTreeMap<i32, Session>,
    /// When each broker's latest crash recovery began. Spans processes, which may keep crashing.
    pub(crate) recovery_starts_ms: BTreeMap<i32, u64>,
    /// The metadata offset that all brokers had applied at the last periodic check.
    pub(crate) applied_by_all: i64,
}

impl Sessions {
    pub(crate) fn touch(&mut self, broker: i32, epoch: i64, now_ms: u64) {
        let session = self.brokers.entry(broker).or_default();
        if session.epoch != epoch {
            *session = Session { epoch, ..Session::default() };
        }
        session.ended = false;
        session.first_contact_ms.get_or_insert(now_ms);
        session.last_contact_ms = session.last_contact_ms.max(now_ms);
    }

    /// How long this controller has known the broker's current process.
    pub(crate) fn age_ms(&self, broker: i32, now_ms: u64) -> u64 {
        let since = self.brokers.get(&broker).and_then(|session| session.first_contact_ms);
        now_ms.saturating_sub(since.unwrap_or(now_ms))
    }

    /// Ends the broker's session immediately.
    pub(crate) fn end(&mut self, broker: i32) {
        if let Some(session) = self.brokers.get_mut(&broker) {
            session.ended = true;
        }
    }

    /// Removes the session of an unregistered broker.
    pub(crate) fn remove(&mut self, broker: i32) {
        self.brokers.remove(&broker);
        self.recovery_starts_ms.remove(&broker);
    }

    pub(crate) fn is_live(&self, broker: i32, epoch: i64, now_ms: u64, timeout_ms: u64) -> bool {
        self.expiry_ms(broker, epoch, timeout_ms) > now_ms
    }

    /// When the session expires without further heartbeats, or 0 if there is no session.
    pub(crate) fn expiry_ms(&self, broker: i32, epoch: i64, timeout_ms: u64) -> u64 {
        match self.brokers.get(&broker) {
            Some(session) if session.epoch == epoch && !session.ended => {
                session.last_contact_ms + timeout_ms
            }
            _ => 0,
        }
    }

    pub(crate) fn set_metadata_offset(&mut self, broker: i32, offset: i64) {
        if let Some(session) = self.brokers.get_mut(&broker) {
            session.metadata_offset = Some(offset);
        }
    }

    /// The broker's applied offset, or -1 before its first heartbeat to this controller.
    pub(crate) fn metadata_offset(&self, broker: i32) -> i64 {
        self.brokers.get(&broker).and_then(|session| session.metadata_offset).unwrap_or(-1)
    }

    pub(crate) fn set_registration_offset(&mut self, broker: i32, offset: i64) {
        if let Some(session) = self.brokers.get_mut(&broker) {
            session.registration_offset = Some(offset);
        }
    }

    pub(crate) fn registration_offset(&self, broker: i32) -> Option<i64> {
        self.brokers.get(&broker)?.registration_offset
    }

    /// Records the controlled shutdown offset. Later calls have no effect.
    pub(crate) fn begin_shutdown(&mut self, broker: i32, offset: i64) {
        if let Some(session) = self.brokers.get_mut(&broker) {
            session.shutdown_offset.get_or_insert(offset);
        }
    }

    pub(crate) fn shutdown_offset(&self, broker: i32) -> Option<i64> {
        self.brokers.get(&broker)?.shutdown_offset
    }

    /// Marks the broker as unreachable. Returns false, ignoring the report, if it was already
    /// suspected within the last `pause_ms`.
    pub(crate) fn suspect(&mut self, broker: i32, now_ms: u64, pause_ms: u64) -> bool {
        let Some(session) = self.brokers.get_mut(&broker) else { return true };
        if session.suspected_ms.is_some_and(|at| now_ms < at + pause_ms) {
            return false;
        }
        session.suspected_ms = Some(now_ms);
        session.ended = true;
        true
    }
}
