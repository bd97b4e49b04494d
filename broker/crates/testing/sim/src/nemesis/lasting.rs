//! Conditions that outlast the fault phase. The cluster must make progress in spite of them.

use std::path::Path;
use std::time::Duration;

use barnabas_storage::disk::{Fault, FaultKind};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::host::Host;
use crate::network::{Apis, Effect, Rule};
use crate::random::Random;
use crate::scenario::Faults;

/// A narrow link must be able to copy all logs of a broker within this time.
const COPY_SECONDS: u64 = 40;
const FOREVER: Duration = Duration::from_secs(86_400);
/// The size of a small volume, most of which other data occupies.
const VOLUME_BYTES: u64 = 1 << 30;
/// The space that a broker keeps free of records on a volume of this size.
const RESERVE_BYTES: u64 = 16 << 20;
/// Path prefix of the metadata log's segments and snapshots.
const METADATA_FILES: &str = "__cluster_metadata-0/0";

/// The fault that affects the victim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Condition {
    /// Limits responses from other brokers to this many bytes per second. Never lifted: the victim
    /// must catch up over the link.
    NarrowLink(u64),
    /// Records fill a volume up to the reserve. Transactions must still end.
    SmallVolume,
    /// Writes to the metadata log fail. The victim must not stay unfenced with stale metadata.
    MetadataFailure,
}

/// A lasting fault on one host.
#[derive(Debug)]
pub(super) struct LastingFault {
    condition: Condition,
    host: usize,
    /// When the condition begins; `None` once it has.
    begins_at: Option<Instant>,
}

impl LastingFault {
    /// The condition of a scenario, if it has one. It begins within `seconds`.
    pub(super) fn new(faults: Faults, host: usize, seconds: u64, random: &Random) -> Option<Self> {
        let (condition, within_ms) = if faults.lasting_narrow_link {
            (Condition::NarrowLink(random.within(500..5_000)), seconds * 500)
        } else if faults.lasting_metadata_failure {
            (Condition::MetadataFailure, seconds * 1_000)
        } else if faults.small_volume {
            // Start immediately: a broker does not expect other processes to fill its volume later.
            (Condition::SmallVolume, 0)
        } else {
            return None;
        };
        let begins_at = Some(Instant::now() + random.millis(0..within_ms + 1));
        Some(Self { condition, host, begins_at })
    }

    /// Imposes the condition when it is due.
    pub(super) fn begin(&mut self, cluster: &mut Cluster, random: &Random) {
        if self.begins_at.take_if(|at| *at <= Instant::now()).is_none() {
            return;
        }
        cluster.hosts[self.host].event(&format!("has a lasting fault: {:?}", self.condition));
        match self.condition {
            Condition::NarrowLink(rate) => self.narrow(cluster, rate),
            Condition::SmallVolume => {
                let host = &cluster.hosts[self.host];
                let usable = RESERVE_BYTES + random.within(2_000..60_000);
                let volume = Path::new(random.pick(&host.layout().log_dirs));
                host.disk.limit_volume(volume, VOLUME_BYTES, usable);
            }
            Condition::MetadataFailure => {
                let kind = random.pick(&[FaultKind::Io, FaultKind::Full]);
                let (operation, path) = ("write", METADATA_FILES);
                let fault = Fault { operation, path, after: 0, times: u64::MAX, kind };
                cluster.hosts[self.host].fail_until_repaired(fault);
            }
        }
    }

    /// Keeps the condition after all other faults have ended. Returns whether it impairs the host
    /// until it is lifted.
    pub(super) fn outlast(&self, cluster: &Cluster) -> bool {
        if self.begins_at.is_some() {
            return false;
        }
        let Condition::NarrowLink(rate) = self.condition else { return true };
        let backlog = cluster.hosts.iter().map(Host::log_bytes).max().unwrap_or(0);
        self.narrow(cluster, rate.max(backlog / COPY_SECONDS));
        false
    }

    /// Ends the condition.
    pub(super) fn lift(self, cluster: &mut Cluster) {
        let host = &mut cluster.hosts[self.host];
        host.event("recovers from its lasting fault");
        host.disk.unlimit_volumes();
        host.repair_volume(METADATA_FILES);
    }

    fn narrow(&self, cluster: &Cluster, rate: u64) {
        cluster.world().network.shape(Rule {
            sender: Some(cluster.hosts[self.host].address),
            apis: Apis::BROKERS,
            effect: Effect::Narrow(rate),
            until: Instant::now() + FOREVER,
        });
    }
}
