//! Sets and removes replication throttles (KIP-73) without disturbing those of other tools.
//!
//! The CLI sets per-broker rates, and the operator sets the cluster-wide default. In a topic's
//! lists of throttled replicas, each changes only the entries of its own moves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_balancer::Move;
use tokio::time::sleep;

use crate::admin::configs;
use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind, retry};
use crate::error::{Error, Result};
use crate::output::Report;
use crate::output::changes::Changes;
use crate::text::print_note;

const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LISTS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// Values of `ConfigSource`.
const TOPIC: i8 = 1;
const BROKER: i8 = 2;
const ALL_BROKERS: i8 = 3;

/// The throttles of one command. Each is recorded before it is set, so that it is also removed
/// after a lost response.
#[derive(Default)]
pub(super) struct Throttles {
    /// The lower of `--throttle` and the cluster-wide rate.
    pub cap: Option<u64>,
    /// The rate configs that each broker lacked.
    rates: BTreeMap<i32, Vec<String>>,
    /// The entries ever added to each topic's lists.
    entries: BTreeMap<String, BTreeSet<String>>,
}

impl Throttles {
    /// Reads the existing rates. Changes nothing.
    pub(super) async fn inspect(
        cluster: &Cluster,
        brokers: BTreeSet<i32>,
        limit: Option<u64>,
    ) -> Result<Self> {
        let mut throttles = Self::default();
        if brokers.is_empty() {
            return Ok(throttles);
        }
        let defaults = read(cluster, &broker(&"default"), RATES, ALL_BROKERS).await?;
        throttles.cap = defaults.values().filter_map(|it| it.parse().ok()).chain(limit).min();
        for id in brokers {
            let existing = read(cluster, &broker(&id), RATES, BROKER).await?;
            if !existing.is_empty() {
                let conflict = format!("broker {id} already has a replication throttle");
                let hint = "remove it with `barnabas partition unthrottle`";
                if limit.is_some() {
                    return Err(Error::Failed(format!("{conflict}: omit --throttle, or {hint}")));
                }
                print_note(&format!("{conflict}, which applies; if it is obsolete, {hint}"));
            }
            let unset = RATES.into_iter().filter(|name| !existing.contains_key(*name));
            throttles.rates.insert(id, unset.map(str::to_owned).collect());
        }
        throttles.rates.retain(|_, names| !names.is_empty());
        // Fail now if the principal may not alter configs, while there is nothing to undo.
        throttles.write_rate(cluster, 1, true).await?;
        Ok(throttles)
    }

    pub(super) async fn set_rate(&self, cluster: &Cluster, rate: u64) -> Result<()> {
        self.write_rate(cluster, rate, false).await
    }

    /// Makes the lists of the topics in `changed` cover the `active` moves and no earlier ones.
    pub(super) async fn cover(
        &mut self,
        cluster: &Cluster,
        changed: &[Move],
        active: &[Move],
    ) -> Result<()> {
        let copies = |it: &&Move| it.adding().next().is_some();
        for name in changed.iter().filter(copies).map(|it| &it.topic).collect::<BTreeSet<_>>() {
            let mut wanted = [Vec::new(), Vec::new()];
            for it in active.iter().filter(copies).filter(|it| it.topic == *name) {
                let entry = |id: i32| format!("{}:{id}", it.index);
                wanted[0].extend(it.from.iter().copied().map(entry));
                wanted[1].extend(it.adding().map(entry));
            }
            let own = self.entries.entry(name.clone()).or_default();
            own.extend(wanted.iter().flatten().cloned());
            write_lists(cluster, name, own, &wanted).await?;
        }
        Ok(())
    }

    /// Removes as much as possible, and returns the errors.
    pub(super) async fn remove(&self, cluster: &Cluster) -> Vec<Error> {
        let mut errors = Vec::new();
        for (name, own) in &self.entries {
            errors.extend(write_lists(cluster, name, own, &[Vec::new(), Vec::new()]).await.err());
        }
        for (id, names) in &self.rates {
            errors.extend(remove_rates(cluster, &broker(id), names).await.err());
        }
        errors
    }

    /// Tries every broker, and returns the first error.
    async fn write_rate(&self, cluster: &Cluster, rate: u64, dry_run: bool) -> Result<()> {
        let mut result = Ok(());
        for (id, names) in &self.rates {
            let set = names.iter().map(|name| (name.clone(), rate.to_string())).collect();
            let change = ConfigChange { set, unset: Vec::new() };
            result = result.and(write(cluster, &broker(id), &change, dry_run).await);
        }
        result
    }
}

/// Removes all per-broker rates and all lists of throttled replicas, whichever tool set them.
pub(crate) async fn remove_all(cluster: &Cluster, dry_run: bool) -> Result<Report> {
    let metadata = cluster.metadata(None).await?;
    let topics = metadata.topics.keys().map(|name| (topic(name), LISTS, TOPIC));
    let brokers = metadata.brokers.keys().map(|id| (broker(id), RATES, BROKER));
    let mut changes = Changes::new("unthrottled", dry_run);
    for (resource, names, source) in topics.chain(brokers) {
        let outcome = match read(cluster, &resource, names, source).await {
            Ok(found) if found.is_empty() => continue,
            Ok(found) => {
                let change = ConfigChange { set: Vec::new(), unset: found.into_keys().collect() };
                configs::alter(cluster, &resource, &change, dry_run, &mut changes).await
            }
            Err(error) => Err(error),
        };
        changes.record(&resource.to_string(), outcome);
    }
    Ok(changes.report())
}

/// Also waits briefly for the broker to apply the change. Otherwise the next command could mistake
/// these rates for another tool's.
async fn remove_rates(cluster: &Cluster, broker: &Resource, names: &[String]) -> Result<()> {
    write(cluster, broker, &ConfigChange { set: Vec::new(), unset: names.to_vec() }, false).await?;
    for _ in 0..100 {
        let found = read(cluster, broker, RATES, BROKER).await.unwrap_or_default();
        if !names.iter().any(|name| found.contains_key(name)) {
            break;
        }
        sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// Writes even if nothing seems to change, because the broker that was read may lag.
async fn write_lists(
    cluster: &Cluster,
    name: &str,
    own: &BTreeSet<String>,
    wanted: &[Vec<String>; 2],
) -> Result<()> {
    let update = async {
        let found = read(cluster, &topic(name), LISTS, TOPIC).await?;
        let mut change = ConfigChange::default();
        for (list, wanted) in LISTS.into_iter().zip(wanted) {
            match merge(found.get(list).map_or("", String::as_str), own, wanted) {
                Some(value) if value.is_empty() => change.unset.push(list.to_owned()),
                Some(value) => change.set.push((list.to_owned(), value)),
                None => {}
            }
        }
        if change.is_empty() { Ok(()) } else { write(cluster, &topic(name), &change, false).await }
    };
    match update.await {
        Err(Error::Rejected(rejection)) if rejection.is_not_found() => Ok(()),
        result => result,
    }
}

/// Replaces the `own` entries of a list by `wanted`. Returns `None` if it covers all replicas.
fn merge(list: &str, own: &BTreeSet<String>, wanted: &[String]) -> Option<String> {
    let others = list.split(',').map(str::trim).filter(|it| !it.is_empty() && !own.contains(*it));
    let entries: Vec<_> = others.chain(wanted.iter().map(String::as_str)).collect();
    (!entries.contains(&"*")).then(|| entries.join(","))
}

/// The configs among `names` that come from `source`. A value that the broker hides is empty.
async fn read(
    cluster: &Cluster,
    resource: &Resource,
    names: [&str; 2],
    source: i8,
) -> Result<BTreeMap<String, String>> {
    let mut configs = cluster.configs(resource).await?;
    configs.retain(|it| it.config_source == source && names.contains(&it.name.as_str()));
    Ok(configs.into_iter().map(|it| (it.name, it.value.unwrap_or_default())).collect())
}

async fn write(
    cluster: &Cluster,
    resource: &Resource,
    change: &ConfigChange,
    dry_run: bool,
) -> Result<()> {
    retry(|| cluster.change_configs(resource, change, dry_run)).await
}

fn broker(name: &dyn ToString) -> Resource {
    Resource { kind: ResourceKind::Broker, name: name.to_string() }
}

fn topic(name: &str) -> Resource {
    Resource { kind: ResourceKind::Topic, name: name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_entries_of_other_tools() {
        let own = ["0:1", "1:1"].map(str::to_owned).into();
        let wanted = ["1:1".to_owned()];
        assert_eq!(merge("0:1, 7:2,1:1", &own, &wanted).unwrap(), "7:2,1:1");
        assert_eq!(merge("0:1", &own, &[]).unwrap(), "");
        assert_eq!(merge("*", &own, &wanted), None);
    }
}
