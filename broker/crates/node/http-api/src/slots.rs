//! The connection limit. When it is reached, a new connection replaces the oldest one that has not
//! authenticated, so silent connections cannot lock out users.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

pub(crate) struct ConnectionSlots {
    capacity: usize,
    open: Mutex<OpenSlots>,
}

#[derive(Default)]
struct OpenSlots {
    next_id: u64,
    unauthenticated: BTreeMap<u64, Arc<Notify>>,
    authenticated: BTreeSet<u64>,
}

/// One connection's slot, released on drop.
pub(crate) struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    id: u64,
    eviction: Arc<Notify>,
}

impl ConnectionSlots {
    pub(crate) fn new(capacity: usize) -> Arc<Self> {
        Arc::new(Self { capacity, open: Mutex::default() })
    }

    pub(crate) fn acquire(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let mut open = self.open.lock().unpoisoned();
        if open.unauthenticated.len() + open.authenticated.len() >= self.capacity {
            open.unauthenticated.pop_first()?.1.notify_one();
        }
        open.next_id += 1;
        let (id, eviction) = (open.next_id, Arc::new(Notify::new()));
        open.unauthenticated.insert(id, Arc::clone(&eviction));
        Some(ConnectionSlot { slots: Arc::clone(self), id, eviction })
    }
}

impl ConnectionSlot {
    pub(crate) fn mark_authenticated(&self) {
        let mut open = self.slots.open.lock().unpoisoned();
        if open.unauthenticated.remove(&self.id).is_some() {
            open.authenticated.insert(self.id);
        }
    }

    pub(crate) async fn evicted(&self) {
        self.eviction.notified().await;
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut open = self.slots.open.lock().unpoisoned();
        open.unauthenticated.remove(&self.id);
        open.authenticated.remove(&self.id);
    }
}
