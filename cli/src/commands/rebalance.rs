//! `barnabas rebalance`.

use std::collections::BTreeSet;

use barnabas_balancer::{Broker, Infeasible, Model, Plan, Scope, Shortage, loads, plan};
use barnabas_client::cluster::PROBE_TOPIC;
use clap::Args;
use indicatif::HumanBytes;
use serde_json::json;

use crate::admin::reassignment::{
    MoveOptions, Snapshot, TenantBrokers, ensure_idle, execute, label,
};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::text::print_note;

#[derive(Debug, Args)]
pub(crate) struct Rebalance {
    /// Balance only this topic's partitions across the brokers (repeatable).
    #[arg(long, value_name = "TOPIC")]
    topic: Vec<String>,
    /// Move all replicas off these brokers, and no others.
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    drain: Vec<i32>,
    /// Drain even if partitions then span fewer racks.
    #[arg(long, requires = "drain")]
    allow_fewer_racks: bool,
    #[command(flatten)]
    options: MoveOptions,
}

pub(crate) async fn run(cluster: &Cluster, command: &Rebalance) -> Result<Report> {
    ensure_idle(cluster).await?;
    let mut snapshot = Snapshot::for_planning(cluster).await?;
    if let Some(error) = snapshot.size_errors.pop() {
        return Err(error);
    }
    let mut before = command.model(&snapshot)?;
    let tenants = TenantBrokers::fetch(cluster).await?;
    tenants.confine(&mut before);
    let scope = if command.drain.is_empty() { Scope::Requested } else { Scope::Required };
    let plan = plan(&before, scope).map_err(|error| infeasible(&error, &tenants))?;
    let lagging = before.partitions.iter().filter(|it| it.isr.len() < it.replicas.len()).count();
    if lagging > 0 && scope == Scope::Requested {
        print_note(&format!("under-replicated partitions, which stay in place: {lagging}"));
    }
    print_note(&match plan.moves.len() {
        0 => "nothing to move".to_owned(),
        count => format!("partitions to move: {count}, copying {}", HumanBytes(plan.bytes())),
    });
    let mut after = before.clone();
    after.apply(&plan.moves);
    let mut report = execute(cluster, &snapshot, &plan, None, command.options).await?;
    if command.options.reassignment_json {
        return Ok(report);
    }
    if scope == Scope::Required && !command.options.dry_run && report.failures.is_empty() {
        let now = Snapshot::take(cluster).await;
        report.failures.extend(now.and_then(|now| command.check_drained(&now.model, &plan)).err());
    }
    Ok(report.with_table("brokers", brokers(&before, &after)))
}

impl Rebalance {
    fn model(&self, snapshot: &Snapshot) -> Result<Model> {
        self.topic.iter().try_for_each(|name| snapshot.metadata.topic(name).map(drop))?;
        if self.topic.is_empty() && snapshot.hidden_topics() > 0 {
            let message = "the brokers store topics that are being deleted or that you may not \
                describe: retry, ask for access to all topics, or select some with --topic";
            // A drain that skips them would report a broker as empty that is not.
            if !self.drain.is_empty() {
                return Err(Error::Failed(message.to_owned()));
            }
            print_note(message);
        }
        let mut model = snapshot.model.clone();
        model.partitions.retain(|it| self.selects(&it.topic));
        for &id in &self.drain {
            snapshot.check_broker(id)?;
            if model.brokers.iter().all(|broker| broker.id != id) {
                model.brokers.push(Broker { id, is_down: true, ..Broker::default() });
            }
        }
        let (all, selected) = (loads(&snapshot.model), loads(&model));
        for broker in &mut model.brokers {
            let bytes = [&all, &selected].map(|it| it.get(&broker.id).map_or(0, |load| load.bytes));
            broker.capacity_bytes =
                broker.capacity_bytes.map(|it| it.saturating_sub(bytes[0] - bytes[1]));
            broker.is_drained = self.drain.contains(&broker.id) && self.allow_fewer_racks;
            broker.is_leaving = self.drain.contains(&broker.id) && !self.allow_fewer_racks;
        }
        Ok(model)
    }

    fn selects(&self, topic: &str) -> bool {
        topic != PROBE_TOPIC && (self.topic.is_empty() || self.topic.iter().any(|it| it == topic))
    }

    /// Fails if a drained broker received replicas while `plan` ran. The planned moves are known to
    /// be complete, even if the metadata in `now` lags.
    fn check_drained(&self, now: &Model, plan: &Plan) -> Result<()> {
        let moved: BTreeSet<_> = plan.moves.iter().map(|it| (&it.topic, it.index)).collect();
        for it in now.partitions.iter().filter(|it| self.selects(&it.topic)) {
            if let Some(id) = it.replicas.iter().find(|id| self.drain.contains(id))
                && !moved.contains(&(&it.topic, it.index))
            {
                return Err(Error::Failed(format!(
                    "broker {id} received {} during the drain and is not empty: run the command \
                     again",
                    label(&it.topic, it.index)
                )));
            }
        }
        Ok(())
    }
}

fn infeasible(error: &Infeasible, tenants: &TenantBrokers) -> Error {
    let lacks_racks = matches!(error.shortage, Shortage::Racks { .. });
    let hint = if lacks_racks { ", or pass --allow-fewer-racks" } else { "" };
    Error::Failed(format!("cannot drain: {}{hint}", tenants.explain(error)))
}

fn brokers(before: &Model, after: &Model) -> Table {
    let mut table = Table::new(&[
        "broker",
        "rack",
        "replicas",
        "targetReplicas",
        "leaders",
        "targetLeaders",
        "bytes",
        "targetBytes",
    ]);
    let targets = loads(after);
    for (id, load) in loads(before) {
        let target = targets.get(&id).copied().unwrap_or_default();
        let rack = before.brokers.iter().find(|it| it.id == id).and_then(|it| it.rack.as_ref());
        table.push([
            json!(id),
            json!(rack),
            json!(load.replicas),
            json!(target.replicas),
            json!(load.leaders),
            json!(target.leaders),
            json!(load.bytes),
            json!(target.bytes),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use barnabas_balancer::Partition;
    use clap::{Command, FromArgMatches};

    use super::*;

    #[test]
    fn drain_fails_if_the_broker_received_a_topic_meanwhile() {
        let parse = |line: &str| {
            let command = Rebalance::augment_args(Command::new("rebalance"));
            Rebalance::from_arg_matches(&command.try_get_matches_from(line.split(' ')).unwrap())
        };
        let partition = |topic: &str| Partition {
            topic: topic.to_owned(),
            replicas: vec![1],
            ..Partition::default()
        };
        let brokers = [0, 1].map(|id| Broker { id, is_leaving: id == 1, ..Broker::default() });
        let mut model = Model { brokers: brokers.into(), partitions: vec![partition("old")] };
        let plan = plan(&model, Scope::Required).unwrap();
        let all = parse("rebalance --drain 1").unwrap();
        all.check_drained(&model, &plan).unwrap();

        model.partitions.push(partition("new"));
        let error = all.check_drained(&model, &plan).unwrap_err().to_string();
        assert!(error.contains("broker 1 received new-0"), "{error}");
        parse("rebalance --drain 1 --topic old").unwrap().check_drained(&model, &plan).unwrap();
    }
}
