//! Decides when a log directory applies retention early.

use std::collections::BTreeSet;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;

use crate::PartitionKey;
use crate::space::FreeSpace;

/// A run follows each loss of this fraction of the free space.
const STEP_SHARE: u64 = 16;
/// On a nearly full volume, a run also follows this many heartbeats: 10 s by default.
const HEARTBEATS_PER_RUN: u32 = 5;

/// What the next maintenance run of a log directory has to reclaim.
#[derive(Debug, Default)]
pub(super) struct Reclaims(Mutex<Requests>);

#[derive(Debug, Default)]
struct Requests {
    has_volume: bool,
    /// The replicas of tenants near their limit on stored bytes.
    of_tenants: BTreeSet<PartitionKey>,
    /// The most free bytes since the previous request for the volume.
    peak: u64,
    heartbeats: u32,
}

impl Reclaims {
    /// Records a reading of the volume, and returns whether it has made a run due.
    pub(super) fn observe(&self, space: FreeSpace, is_heartbeat: bool) -> bool {
        let mut requests = self.0.lock().unpoisoned();
        requests.peak = requests.peak.max(space.bytes);
        requests.heartbeats += u32::from(is_heartbeat && space.is_low);
        let is_due = space.bytes < requests.peak - requests.peak / STEP_SHARE
            || requests.heartbeats >= HEARTBEATS_PER_RUN;
        if is_due {
            (requests.has_volume, requests.peak, requests.heartbeats) = (true, space.bytes, 0);
        }
        is_due
    }

    pub(super) fn is_due(&self) -> bool {
        let requests = self.0.lock().unpoisoned();
        requests.has_volume || !requests.of_tenants.is_empty()
    }

    pub(super) fn request(&self, replica: PartitionKey) {
        self.0.lock().unpoisoned().of_tenants.insert(replica);
    }

    /// Returns whether the volume is due, and the requested replicas.
    pub(super) fn take(&self) -> (bool, BTreeSet<PartitionKey>) {
        let mut requests = self.0.lock().unpoisoned();
        (std::mem::take(&mut requests.has_volume), std::mem::take(&mut requests.of_tenants))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_as_free_space_shrinks_and_periodically_while_it_is_low() {
        let reclaims = Reclaims::default();
        let observe = |bytes, is_low| reclaims.observe(FreeSpace { bytes, is_low }, true);
        let due = [1_600, 1_500, 1_499, 1_499, 3_200, 2_999].map(|bytes| observe(bytes, false));
        assert_eq!(due, [false, false, true, false, false, true]);
        assert!(reclaims.is_due() && reclaims.take().0 && !reclaims.is_due());
        assert_eq!((0..11).filter(|_| observe(0, true)).count(), 3);
        let rejected_append = || reclaims.observe(FreeSpace { bytes: 0, is_low: true }, false);
        assert!(!(0..100).any(|_| rejected_append()));
    }
}
