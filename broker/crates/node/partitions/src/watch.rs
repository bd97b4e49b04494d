//! The reader's side of a wait for records: a fetch, or the session that it belongs to.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_replication::{SessionPosition, SessionWatch};
use barnabas_runtime::Unpoisoned;
use tokio::sync::oneshot;

/// Collects the changes of [watched](crate::Replica::watch) partitions, and wakes their reader.
#[derive(Debug)]
pub struct Watch(pub(super) Arc<Inbox>);

/// The part of a [`Watch`] that partitions hold.
#[derive(Debug)]
pub(super) struct Inbox {
    pub(super) id: u64,
    state: Mutex<State>,
    /// When the session last fetched, monotonic ms. Partitions need it after the session's end.
    pub(super) fetched_ms: AtomicI64,
    is_closed: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    changed: Vec<SessionPosition>,
    /// Whether one of the changed partitions has stopped reporting, so the reader must not sleep.
    is_due: bool,
    missing_bytes: u64,
    sleeper: Option<FetchToken>,
}

/// Wakes a fetch when dropped. A token sent through it is dropped when that fetch resumes or is
/// cancelled.
#[derive(Debug)]
pub(super) struct FetchToken(oneshot::Sender<Self>);

/// The end of a wait that [`Watch::arm`] has begun.
#[derive(Debug)]
pub struct Alarm(pub(super) oneshot::Receiver<FetchToken>);

/// Fetches that are woken when this is dropped.
#[derive(Debug, Default)]
pub struct WakeUps {
    pub(super) tokens: Vec<FetchToken>,
    /// Whether the first fetch of each pair wakes the second. Tokio runs a single woken task on the
    /// current thread, but unparks another thread for two.
    pub(super) are_relayed: bool,
}

impl Drop for WakeUps {
    fn drop(&mut self) {
        if self.are_relayed {
            let mut tokens = self.tokens.drain(..);
            while let (Some(first), Some(second)) = (tokens.next(), tokens.next()) {
                let _ = first.0.send(second);
            }
        }
    }
}

impl Default for Watch {
    fn default() -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        Self(Arc::new(Inbox {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            state: Mutex::default(),
            fetched_ms: AtomicI64::new(0),
            is_closed: AtomicBool::new(false),
        }))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
        // Unchanged partitions keep the inbox for a while.
        *self.0.state() = State::default();
    }
}

impl Watch {
    /// Records a fetch, which also applies to the session's idle partitions.
    pub fn fetched(&self, now_ms: i64) {
        self.0.fetched_ms.fetch_max(now_ms, Ordering::Relaxed);
    }

    /// Begins a wait for `missing_bytes` more, or for a change that needs a read. Ends any earlier
    /// wait. Call before watching partitions, so that their growth since the read counts.
    pub fn arm(&self, missing_bytes: u64) -> Alarm {
        let (token, alarm) = oneshot::channel();
        let mut state = self.0.state();
        state.missing_bytes = missing_bytes.max(1);
        state.sleeper = (!state.is_due).then_some(FetchToken(token));
        Alarm(alarm)
    }

    /// Whether the bytes of the last [`Self::arm`] have arrived.
    #[must_use]
    pub fn is_filled(&self) -> bool {
        self.0.state().missing_bytes == 0
    }

    /// Whether a fetch waits that any record would complete.
    #[must_use]
    pub fn awaits_any_record(&self) -> bool {
        let state = self.0.state();
        state.has_sleeper() && state.missing_bytes == 1
    }

    /// Whether a change of this partition has yet to be taken.
    #[must_use]
    pub fn has_changed(&self, position: SessionPosition) -> bool {
        self.0.state().changed.contains(&position)
    }
}

impl SessionWatch for Watch {
    fn take_changed(&self) -> Vec<SessionPosition> {
        let mut state = self.0.state();
        state.is_due = false;
        std::mem::take(&mut state.changed)
    }
}

impl Inbox {
    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// Records a change that does not wake the reader.
    pub(super) fn mark(&self, position: SessionPosition) {
        self.state().changed.push(position);
    }

    /// Records a change, with its new `bytes` if it is a growth. Returns whether a fetch still
    /// lacks bytes. Otherwise the reader is woken, and the partition must stop reporting.
    pub(super) fn report(
        &self,
        position: Option<SessionPosition>,
        bytes: Option<u64>,
        wake_ups: &mut WakeUps,
    ) -> bool {
        let mut state = self.state();
        state.changed.extend(position);
        if let Some(bytes) = bytes {
            state.missing_bytes = state.missing_bytes.saturating_sub(bytes);
            if state.missing_bytes > 0 && state.has_sleeper() {
                return true;
            }
        }
        state.is_due = true;
        wake_ups.tokens.extend(state.sleeper.take());
        false
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unpoisoned()
    }
}

impl State {
    fn has_sleeper(&self) -> bool {
        self.sleeper.as_ref().is_some_and(|token| !token.0.is_closed())
    }
}
