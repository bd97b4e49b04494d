//! Alerts that real faults raise in brokers without Kubernetes. The scenario `monitoring` raises
//! most of the others.

mod bucket;
mod clients;
mod dead_letters;
mod disks;
mod election;
mod handlers;
mod kubelet;
mod lag;
mod metadata;

use std::path::Path;
use std::thread;

use barnabas_testkit::error::Failure;
use barnabas_testkit::results::Tally;

/// Each fault has its own brokers, and a Prometheus with the chart's alerts.
pub fn run(broker: &Path) -> Tally {
    thread::scope(|scope| {
        // These tests mostly wait, so they run concurrently.
        let lag_test = scope.spawn(|| lag::run(broker));
        let bucket_test = scope.spawn(|| bucket::run(broker));
        let mut tally = run_sequential(broker);
        tally.check("consumer lag (concurrent)", || {
            lag_test.join().map_err(|_| Failure::new("the lag test thread panicked"))?
        });
        tally.check("a bucket that cannot be written (concurrent)", || {
            bucket_test.join().map_err(|_| Failure::new("the bucket test thread panicked"))?
        });
        tally
    })
}

fn run_sequential(broker: &Path) -> Tally {
    let mut tally = Tally::default();
    tally.check("disks that are full or unreadable, and crashes", || disks::run(broker));
    tally.check("abandoned transactions, and an exceeded quota", || clients::run(broker));
    tally.check("a missing dead-letter topic", || dead_letters::run(broker));
    tally.check("unclean leader election", || election::run(broker));
    tally.check("a broker that cannot reach the controllers", || metadata::run(broker));
    tally.check("more requests than a broker can process", || handlers::run(broker));
    tally
}
