//! Tests for stopping a broker during startup, and for servicing its volumes.

use barnabas_metadata_log::{METADATA_DIR, WATERMARK_FILE};
use barnabas_storage::directory::CleanShutdown;
use barnabas_storage::disk::Disk;

use super::*;
use crate::host::World;
use crate::network::SimNetwork;
use crate::scenario::{Member, Scale};
use crate::store::SimStore;
use crate::trace::Trace;

/// Simulated time within which a node starts or stops.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Starts a cluster with data loss enabled. Also returns the index of a broker-only node other than
/// the victim.
fn start() -> (Cluster, Nemesis, usize) {
    let with_bystander = |seed| {
        let scenario = Scenario::new(seed, Scale::default());
        let is_bystander = |it: &Member| !it.controller && it.id != scenario.victim;
        let index = scenario.members.iter().position(is_bystander)?;
        scenario.faults.data_loss.then_some((scenario, index))
    };
    let (scenario, index) = (0..1_000).find_map(with_bystander).unwrap();
    let (trace, random) = (Trace::new(false), Random::new(scenario.seed));
    let history = Arc::new(History::new(trace.clone(), scenario.guarantees));
    let store = SimStore::new(scenario.seed, trace.clone(), Arc::clone(&history));
    let nemesis = Nemesis::new(random.fork(), &scenario, history);
    let network = SimNetwork::new(random.fork(), trace.clone());
    let world = World { network, store, trace, random, start: Instant::now() };
    let mut cluster = Cluster::new(&world, &scenario).unwrap();
    cluster.start();
    (cluster, nemesis, index)
}

async fn wait_until(condition: impl Fn() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[tokio::test(start_paused = true)]
async fn does_not_stop_starting_broker_during_data_loss() {
    let (mut cluster, mut nemesis, index) = start();
    assert!(!nemesis.may_stop(&cluster.hosts[index]));
    assert!(nemesis.may_stop(&cluster.hosts[nemesis.victim]));
    let faults = std::mem::take(&mut nemesis.scenario.faults);
    assert!(nemesis.may_stop(&cluster.hosts[index]), "stop should be allowed without data loss");
    nemesis.scenario.faults = faults;
    wait_until(|| cluster.hosts[index].node().is_some()).await;
    assert!(nemesis.may_stop(&cluster.hosts[index]));
    cluster.stop(TIMEOUT).await;
}

/// Stops a broker, and returns the epoch in its clean-shutdown file.
async fn stop(host: &mut Host) -> i64 {
    host.terminate();
    wait_until(|| !host.is_running()).await;
    host.reap().await.unwrap();
    let dir = Path::new(host.layout().log_dirs[0]);
    CleanShutdown::load(&host.disk, dir).unwrap().unwrap().broker_epoch.unwrap()
}

#[tokio::test(start_paused = true)]
async fn records_new_epoch_when_stopped_during_catch_up() {
    let (mut cluster, _, index) = start();
    wait_until(|| cluster.hosts.iter().all(|host| host.node().is_some())).await;
    let first = stop(&mut cluster.hosts[index]).await;
    links::withhold_metadata(&cluster, index, TIMEOUT);
    cluster.hosts[index].start();
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(cluster.hosts[index].node().is_none(), "broker should still be catching up");
    assert!(stop(&mut cluster.hosts[index]).await > first);
    cluster.stop(TIMEOUT).await;
}

#[tokio::test(start_paused = true)]
async fn wiped_volume_keeps_metadata_log_with_its_watermark() {
    let (mut cluster, _, index) = start();
    wait_until(|| cluster.hosts[index].node().is_some()).await;
    let host = &mut cluster.hosts[index];
    host.crash(CrashKind::Power);
    let volume = host.layout().metadata_dir;
    host.wipe_volume(volume);
    let entries = host.disk.list(Path::new(volume)).unwrap();
    let names: BTreeSet<_> = entries.iter().map(|entry| entry.name.as_str()).collect();
    assert_eq!(names, BTreeSet::from(["meta.properties", METADATA_DIR, WATERMARK_FILE]));
    cluster.stop(TIMEOUT).await;
}
