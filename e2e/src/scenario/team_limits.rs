//! Three teams share a cluster as in docs/security/teams.md. Each in turn reaches the five limits
//! of that page, and recovers with its own credentials. The other teams must see no error.

mod team;

use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_wire::ErrorCode;
use serde_json::Value;

use self::team::{PARTITIONS, PRODUCER_BYTE_RATE, PRODUCERS, Team, Workload};
use crate::scenario::application::THROTTLED;
use crate::scenario::brokers::THREE_NODE_POOL;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::tenant::ensure_rejected;

const CLUSTER: &str = "events";
const LISTENER: &str =
    "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
/// Far more records per second than a team may produce.
const FLOOD_RATE: u32 = 100_000;
/// The size of the records of `workloads.py`, with their overhead in a batch.
const RECORD_BYTES: u64 = 1_010;
/// librdkafka's default `batch.size`.
const REQUEST_BYTES: u64 = 1_000_000;

pub(super) fn run(owner: &Fixture<'_>) -> Result<()> {
    owner.apply(&cluster_with(CLUSTER, LISTENER, THREE_NODE_POOL))?;
    owner.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    owner.in_sibling("shop", |shop| {
        owner.in_sibling("ops", |ops| {
            owner.in_sibling("audit", |audit| {
                let mut teams = [
                    Team::onboard(owner, shop, "order", Workload::Streams)?,
                    Team::onboard(owner, ops, "log", Workload::Shipper)?,
                    Team::onboard(owner, audit, "event", Workload::Replay)?,
                ];
                for _ in 0..teams.len() {
                    let [team, others @ ..] = &mut teams;
                    let name = team.name();
                    Turn { owner, team, others }.run().context(name)?;
                    teams.rotate_left(1);
                }
                Ok(())
            })
        })
    })
}

/// One team's way through its limits.
struct Turn<'a, 'b> {
    owner: &'a Fixture<'a>,
    team: &'b mut Team<'a>,
    others: &'b mut [Team<'a>],
}

impl Turn<'_, '_> {
    fn run(&mut self) -> Result<()> {
        self.check_teams("starts")?;
        // One partition, because rates apply per broker. Its retention fits `storedBytes`.
        let bulk = self.team.topic("-bulk");
        self.team.cli(&format!("topic create {bulk} -p 1 --set retention.bytes=20000000"))?;
        let rates = [
            ("sharedProducerByteRate", format!("ship {PRODUCERS} {FLOOD_RATE}")),
            ("sharedConsumerByteRate", "replay".to_owned()),
            ("sharedRequestPercentage", "poll".to_owned()),
        ];
        for (limit, workload) in &rates {
            self.exceed_rate(limit, &bulk, workload).context(limit)?;
        }
        self.exhaust_partitions().context("partitions")?;
        for (limit, _) in rates {
            self.team.await_status(limit, "ok")?;
        }
        self.fill_storage().context("storedBytes")?;
        self.check_teams("has recovered")
    }

    /// The team recovers by stopping the client.
    fn exceed_rate(&mut self, limit: &str, topic: &str, workload: &str) -> Result<()> {
        let mut flood = self.team.flood(topic, workload)?;
        self.team.await_status(limit, "reached")?;
        flood.await_lines(THROTTLED, 1)?;
        if self.team.workload == Workload::Shipper && workload.starts_with("ship") {
            self.measure_minute(topic)?;
        }
        self.check_teams(&format!("is at {limit}"))?;
        ensure!(flood.is_running()?, "the throttled client has exited");
        Ok(())
    }

    /// Measures by offsets, which include the duplicates of retried requests.
    fn measure_minute(&self, topic: &str) -> Result<()> {
        let before = self.team.end_offset(topic)?;
        let started_at = Instant::now();
        thread::sleep(Duration::from_secs(60));
        let stored = (self.team.end_offset(topic)? - before) * RECORD_BYTES;
        let allowed = PRODUCER_BYTE_RATE * started_at.elapsed().as_secs();
        let goal = allowed + allowed / 10 + PRODUCERS * REQUEST_BYTES;
        self.owner.log(&format!(
            "{PRODUCERS} producers stored {stored} bytes in a minute: {} % of the limit, with a \
             goal of at most {} %",
            100 * stored / allowed,
            100 * goal / allowed,
        ));
        ensure!(stored > 0 && stored <= goal, "the rate does not hold");
        Ok(())
    }

    fn exhaust_partitions(&mut self) -> Result<()> {
        let (spare, wanted) = (self.team.topic("-spare"), self.team.topic("-wanted"));
        let used = self.team.usage("partitions")?["used"].as_u64().context("no usage")?;
        self.team.cli(&format!("topic create {spare} -p {}", PARTITIONS - used))?;
        let create = format!("topic create {wanted} -p 1");
        ensure_rejected(self.team.cli(&create), ErrorCode::POLICY_VIOLATION)?;
        self.team.await_status("partitions", "reached")?;
        self.check_teams("is at partitions")?;
        self.team.cli(&format!("topic delete {spare}"))?;
        self.team.cli(&create).map(drop)
    }

    /// Each team recovers in another of the ways that the manual lists.
    fn fill_storage(&mut self) -> Result<()> {
        let topic = self.team.topic("-archive");
        self.team.cli(&format!("topic create {topic} -p 3"))?;
        self.team.stop();
        let mut flood = self.team.flood(&topic, &format!("ship {PRODUCERS} {FLOOD_RATE}"))?;
        flood.await_lines("POLICY_VIOLATION", 1)?;
        self.team.await_status("storedBytes", "reached")?;
        self.check_teams("is at storedBytes")?;

        let sizes: Vec<Value> = serde_json::from_str(&self.team.cli("top topics --output json")?)?;
        let largest = sizes.iter().max_by_key(|row| row["bytes"].as_u64());
        ensure!(largest.is_some_and(|row| row["name"] == topic), "the team sees {sizes:?}");
        let remedy = match self.team.workload {
            Workload::Streams => format!("topic delete {topic}"),
            Workload::Shipper => format!("topic alter {topic} --set retention.bytes=1000000"),
            Workload::Replay => format!("topic trim {topic} --to end"),
        };
        self.team.cli(&remedy)?;
        let took = self.team.await_status("storedBytes", "ok")?;
        self.owner.log(&format!("`{remedy}` took effect after {took:.0?}"));
        self.team.start()
    }

    /// Fails if a running application has seen an error or makes no progress.
    fn check_teams(&mut self, state: &str) -> Result<()> {
        let mut waits = Vec::new();
        for team in self.others.iter_mut().chain([&mut *self.team]) {
            let name = team.name();
            let wait = team.check().context(format!("{name}, while the team {state}"))?;
            waits.extend(wait.map(|wait| format!("{name} {wait:.0?}")));
        }
        let (name, waits) = (self.team.name(), waits.join(", "));
        self.owner.log(&format!("{name} {state}; longest send of the quiet users: {waits}"));
        Ok(())
    }
}
