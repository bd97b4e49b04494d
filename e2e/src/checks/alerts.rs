//! Alerts that real faults raise in brokers without Kubernetes. The scenario `show-metrics` raises
//! most of the others.

mod clients;
mod disks;
mod election;
mod handlers;
mod kubelet;
mod metadata;
mod quotas;
mod way;

use std::path::Path;

use crate::tally::Tally;

/// One fault after the other, with a Prometheus that has the chart's alerts.
pub(super) fn run(broker: &Path) -> Tally {
    let mut tally = Tally::default();
    tally.check("disks that are full or unreadable, and crashes", || disks::run(broker));
    tally.check("abandoned transactions, and an exceeded quota", || clients::run(broker));
    tally.check("a leader that lacks records", || election::run(broker));
    tally.check("a broker without a way to the controllers", || metadata::run(broker));
    tally.check("more requests than a broker can process", || handlers::run(broker));
    tally
}
