//! The results of probing all brokers once. No I/O.

use std::collections::{BTreeMap, BTreeSet};

pub(super) use crate::cluster::history::record::Check;

/// One probe per ready broker, by node ID.
pub(super) type Round = BTreeMap<i32, Probe>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Probe {
    /// The duration of the produce and the fetch.
    pub wait_ms: i64,
    pub failures: BTreeMap<Check, CheckFailure>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CheckFailure {
    pub message: String,
    /// Whether load or a controller failover could explain the failure.
    pub is_transient: bool,
}

/// What a round shows about one updated node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict<'a> {
    Passed,
    Failed(&'a CheckFailure),
    /// The other brokers fail in the same way.
    Inconclusive(&'a CheckFailure),
}

/// Judges a node by the checks that did not fail in its `baseline`. Brokers outside `subjects`, the
/// nodes being verified, serve as the control group.
pub(super) fn verdict<'a>(
    round: &'a Round,
    node: i32,
    baseline: &BTreeSet<Check>,
    subjects: &BTreeSet<i32>,
) -> Verdict<'a> {
    let controls = || round.iter().filter(|(id, _)| !subjects.contains(id)).map(|(_, it)| it);
    let has_controls = controls().next().is_some();
    let mut verdict = Verdict::Passed;
    for (check, failure) in failures_of(round, node).filter(|(it, _)| !baseline.contains(it)) {
        let passes_elsewhere = controls().any(|probe| !probe.failures.contains_key(check));
        match check {
            _ if passes_elsewhere => return Verdict::Failed(failure),
            Check::Records | Check::Listener(_) if !has_controls => {
                return Verdict::Failed(failure);
            }
            Check::Records | Check::Topic => verdict = Verdict::Inconclusive(failure),
            Check::Listener(_) | Check::Connect(_) => {}
        }
    }
    verdict
}

/// A dedicated controller has no probe of its own, but takes part in creating the topic.
pub(super) fn failures_of(
    round: &Round,
    node: i32,
) -> impl Iterator<Item = (&Check, &CheckFailure)> {
    let own = round.get(&node);
    let failures = own.or(round.values().next()).into_iter().flat_map(|probe| &probe.failures);
    failures.filter(move |(check, _)| own.is_some() || **check == Check::Topic)
}
