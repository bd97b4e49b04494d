//! Stalled appends. A short stall must not cost a broker its leaderships, and a hung disk must.

use std::ops::Range;
use std::time::Duration;

use barnabas_metadata::Image;

use crate::cluster::Cluster;
use crate::history::{History, ViolationKind};
use crate::observer::Observer;
use crate::random::Random;
use crate::scenario::{STALL_SEEDS, Scenario};

/// Below the stall timeout of every scenario, in milliseconds.
const SHORT_MS: Range<u64> = 10..3_500;
/// Long enough to be fenced in every scenario.
const HUNG: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Schedules stalls that overlap with the other faults. The [`STALL_SEEDS`] first stall log
/// directories while clients run and no other fault could explain a fencing.
pub(crate) async fn run(
    scenario: &Scenario,
    cluster: &mut Cluster,
    observer: &mut Observer,
    history: &History,
) {
    let random = scenario.choice("stalls");
    let brokers = scenario.brokers();
    let isolated = STALL_SEEDS.contains(&scenario.seed).then(|| [false, false, random.chance(0.5)]);
    for is_hung in isolated.into_iter().flatten() {
        tokio::time::sleep(random.millis(500..2_000)).await;
        observer.observe(cluster, history);
        let id = random.pick(&brokers);
        let duration = if is_hung { HUNG } else { random.millis(SHORT_MS) };
        if is_fenced(observer.newest(), id)
            || !stall(cluster, id, &random, Duration::ZERO, duration)
        {
            continue;
        }
        for _ in 0..duration.as_millis() / POLL_INTERVAL.as_millis() {
            tokio::time::sleep(POLL_INTERVAL).await;
            observer.observe(cluster, history);
        }
        if is_fenced(observer.newest(), id) != is_hung {
            let state = if is_hung { "not fenced" } else { "fenced" };
            let text = format!("broker {id} is {state} after an append stalled for {duration:?}");
            history.violation(ViolationKind::WrongFencing, text);
        }
    }
    schedule(scenario, cluster, &random);
}

/// Schedules stalls at random times of the fault phase.
pub(crate) fn schedule(scenario: &Scenario, cluster: &Cluster, random: &Random) {
    let brokers = scenario.brokers();
    for _ in 0..6 {
        let delay = random.millis(0..scenario.seconds.max(1) * 1_000);
        stall(cluster, random.pick(&brokers), random, delay, random.millis(10..12_000));
    }
}

/// Stalls one log directory of a broker after `delay`. Returns `false` if it has not started.
fn stall(cluster: &Cluster, id: i32, random: &Random, delay: Duration, duration: Duration) -> bool {
    let Some(host) = cluster.hosts.iter().find(|host| host.id == id) else { return false };
    let Some(node) = host.node() else { return false };
    let dirs = node.replicas.partitions.dirs();
    let dir = dirs[random.index(dirs.len())].clone();
    host.event(&format!("stalls {} for {duration:?} in {delay:?}", dir.path.display()));
    host.spawn(async move {
        tokio::time::sleep(delay).await;
        dir.writes.simulate_stall(tokio::time::sleep(duration)).await;
    });
    true
}

fn is_fenced(image: &Image, id: i32) -> bool {
    image.cluster.broker(id).is_none_or(|broker| broker.fenced)
}
