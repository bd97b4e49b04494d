//! Derives problems from facts. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::{Level, TenantUsage};

use super::facts::{Facts, PartitionFacts};
use super::problem::{Kind, NAMES_MAX, Problem, broker_names, list};
use super::storage::{Placement, overcommitment, volumes};
use crate::cluster::PROBE_TOPIC;

/// For how long a rejection shows that a tenant needs more than its limit.
const REJECTION_SECONDS: u64 = 300;
/// Maximum length of a broker's error text in a summary.
const ERROR_CHARS_MAX: usize = 300;

/// The partitions that have one kind of problem.
#[derive(Default)]
struct Affected<'a> {
    count: usize,
    /// The first by name, whatever the order of the input.
    partitions: BTreeSet<(&'a str, i32)>,
    topics: BTreeSet<&'a str>,
    brokers: BTreeSet<i32>,
}

/// Returns at most one problem of each kind, most urgent first.
pub fn find<'a>(
    partitions: impl IntoIterator<Item = PartitionFacts<'a>>,
    facts: &Facts,
) -> Vec<Problem> {
    let mut affected: BTreeMap<Kind, Affected<'a>> = BTreeMap::new();
    let mut placement = Placement::default();
    for it in partitions.into_iter().filter(|it| it.topic != PROBE_TOPIC) {
        placement.add(it);
        judge(it, facts, |kind, brokers| affected.entry(kind).or_default().add(it, brokers));
    }
    let mut problems: Vec<Problem> = affected.iter().map(|(kind, it)| it.problem(*kind)).collect();
    problems.extend(volumes(facts));
    problems.extend(overcommitment(facts, &placement));
    problems.extend(backups(&facts.backup_errors));
    problems.extend(tenants(&facts.tenants));
    problems.sort_by_key(|it| it.kind);
    problems
}

/// Reports each problem of a partition, with the brokers that cause it.
pub fn judge(partition: PartitionFacts<'_>, facts: &Facts, mut report: impl FnMut(Kind, &[i32])) {
    let lagging: Vec<i32> = partition.lagging().collect();
    if !partition.has_leader {
        report(Kind::PartitionsOffline, partition.replicas);
    }
    if !lagging.is_empty() {
        report(Kind::PartitionsUnderReplicated, &lagging);
        // Leaders cap the minimum at the number of replicas.
        let configured = facts.min_isr.get(partition.topic).copied().unwrap_or(0);
        let min_isr = configured.min(partition.replication_factor);
        if partition.has_leader && partition.isr.len() < min_isr {
            report(Kind::PartitionsUnderMinIsr, &lagging);
        }
    }
    // The damage may include replicas that have since been moved or deleted.
    let Some(damage) = facts.damage.get(partition.topic) else { return };
    let is_lost = |id: &i32| damage.get(&(partition.index, *id)).copied();
    let damaged: Vec<i32> =
        partition.replicas.iter().copied().filter(|id| is_lost(id).is_some()).collect();
    if damaged.iter().any(|id| is_lost(id) == Some(true)) {
        report(Kind::RecordsLost, &damaged);
    } else if !damaged.is_empty() {
        report(Kind::ReplicasDamaged, &damaged);
    }
}

impl<'a> Affected<'a> {
    fn add(&mut self, partition: PartitionFacts<'a>, brokers: &[i32]) {
        self.count += 1;
        self.brokers.extend(brokers);
        insert_bounded(&mut self.partitions, (partition.topic, partition.index));
        insert_bounded(&mut self.topics, partition.topic);
    }

    fn problem(&self, kind: Kind) -> Problem {
        let names = self.partitions.iter().map(|(topic, index)| format!("{topic}-{index}"));
        let (names, brokers) = (list(names, self.count), broker_names(&self.brokers));
        let (summary, next_step) = match kind {
            Kind::PartitionsOffline => (
                format!("partitions without a leader reject reads and writes ({names})"),
                format!("recover {brokers}"),
            ),
            Kind::PartitionsUnderMinIsr => (
                format!(
                    "partitions below min.insync.replicas reject writes with acks=all ({names})"
                ),
                format!("recover {brokers}, and restart no other broker"),
            ),
            Kind::RecordsLost => (
                format!(
                    "partitions have lost records, at which consumers and replica moves stop \
                     ({names})"
                ),
                "see `barnabas partition skip-lost TOPIC --dry-run`".to_owned(),
            ),
            Kind::ReplicasDamaged => (
                format!("damaged replicas on {brokers} await their repair ({names})"),
                "if this lasts, check that all brokers are up and have free space".to_owned(),
            ),
            _ => (
                format!("partitions are under-replicated ({names})"),
                format!("wait for {brokers} to catch up, or recover what is down"),
            ),
        };
        Problem {
            topics: self.topics.iter().copied().map(str::to_owned).collect(),
            partitions: self.count,
            ..Problem::new(kind, &self.brokers, summary, &next_step)
        }
    }
}

fn insert_bounded<T: Ord>(first: &mut BTreeSet<T>, item: T) {
    first.insert(item);
    if first.len() > NAMES_MAX {
        first.pop_last();
    }
}

fn backups(errors: &BTreeMap<i32, String>) -> Option<Problem> {
    let error: String = errors.values().next()?.chars().take(ERROR_CHARS_MAX).collect();
    let brokers: BTreeSet<i32> = errors.keys().copied().collect();
    let summary = format!("backups are failing on {} ({error})", broker_names(&brokers));
    let next_step = "check the bucket and its credentials; the brokers retry by themselves";
    Some(Problem::new(Kind::BackupFailing, &brokers, summary, next_step))
}

fn tenants(all: &[TenantUsage]) -> Option<Problem> {
    let limited: Vec<(&str, Limit)> =
        all.iter().filter_map(|it| Some((&*it.name, blocking_limit(it)?))).collect();
    let first = || limited.iter().take(NAMES_MAX);
    let names = first().map(|(name, limit)| format!("{name} at {}", limit.key()));
    let summary = format!("tenants are rejected at a limit ({})", list(names, limited.len()));
    let next_step = "reduce the usage or raise the limit, which `barnabas tenant usage` shows";
    (!limited.is_empty()).then(|| Problem {
        tenants: first().map(|(name, _)| (*name).to_owned()).collect(),
        ..Problem::new(Kind::TenantAtLimit, &BTreeSet::new(), summary, next_step)
    })
}

/// Only `storedBytes` stops running clients. A tenant may use up another limit without harm, until
/// it asks for more. Rates delay requests instead.
fn blocking_limit(tenant: &TenantUsage) -> Option<Limit> {
    let blocks = |(limit, max): &(&Limit, &u64)| {
        let is_reached =
            tenant.used.get(*limit).is_some_and(|used| Level::of(*used, **max) == Level::Reached);
        let is_rejected =
            tenant.rejected.get(limit.key()).is_some_and(|it| *it <= REJECTION_SECONDS);
        is_reached
            && !Limit::RATES.contains(*limit)
            && (**limit == Limit::StoredBytes || is_rejected)
    };
    tenant.limits.iter().find(blocks).map(|(limit, _)| *limit)
}
