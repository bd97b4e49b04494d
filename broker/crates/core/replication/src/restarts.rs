//! Tracks which brokers have just restarted. Such a broker may have a new IP address, and a
//! consumer that is sent there dials the cached one until its connection attempts time out.

use std::collections::BTreeMap;

use crate::ids::{BrokerEpoch, NodeId};

/// Java clients cache an address for 30 s, and so can the DNS server that they ask.
const ADDRESS_CACHE_MS: i64 = 60_000;

/// When each broker last registered again. Kept per broker, so it outlasts changes of leadership.
#[derive(Debug, Default)]
pub struct BrokerRestarts {
    brokers: BTreeMap<NodeId, Registration>,
}

#[derive(Debug)]
struct Registration {
    epoch: BrokerEpoch,
    /// `None` for the first registration that was observed.
    restarted_ms: Option<i64>,
}

impl BrokerRestarts {
    /// Records a broker's current epoch.
    pub fn observe(&mut self, node: NodeId, epoch: BrokerEpoch, now_ms: i64) {
        let known = self.brokers.entry(node).or_insert(Registration { epoch, restarted_ms: None });
        if known.epoch != epoch {
            *known = Registration { epoch, restarted_ms: Some(now_ms) };
        }
    }

    /// Whether clients may still have the address of the broker's previous process.
    #[must_use]
    pub fn is_recent(&self, node: NodeId, now_ms: i64) -> bool {
        let restarted_ms = self.brokers.get(&node).and_then(|known| known.restarted_ms);
        restarted_ms.is_some_and(|at_ms| now_ms - at_ms < ADDRESS_CACHE_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_registration_is_no_restart() {
        let mut restarts = BrokerRestarts::default();
        assert!(!restarts.is_recent(NodeId(1), 0));
        restarts.observe(NodeId(1), BrokerEpoch(7), 0);
        restarts.observe(NodeId(1), BrokerEpoch(7), 1);
        assert!(!restarts.is_recent(NodeId(1), 1));
    }

    #[test]
    fn new_epoch_is_recent_until_caches_expire() {
        let mut restarts = BrokerRestarts::default();
        restarts.observe(NodeId(1), BrokerEpoch(7), 0);
        restarts.observe(NodeId(2), BrokerEpoch(8), 0);
        restarts.observe(NodeId(1), BrokerEpoch(9), 100);
        restarts.observe(NodeId(1), BrokerEpoch(9), 200);
        assert!(!restarts.is_recent(NodeId(2), 200));
        assert!(restarts.is_recent(NodeId(1), 99 + ADDRESS_CACHE_MS));
        assert!(!restarts.is_recent(NodeId(1), 100 + ADDRESS_CACHE_MS));
        restarts.observe(NodeId(1), BrokerEpoch(10), 2 * ADDRESS_CACHE_MS);
        assert!(restarts.is_recent(NodeId(1), 2 * ADDRESS_CACHE_MS));
    }
}
