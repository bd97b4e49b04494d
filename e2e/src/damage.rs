//! Damages the files of one replica at a time. Consumers must not notice, and the brokers must
//! repair the replica unaided.

mod client;
mod files;
mod fixture;
mod topic;

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::{cache, ensure, fail, kafka};
use serde_json::Value;

use files::{Damage, Fault};
use fixture::Fixture;
use topic::{Kind, Topic};

/// The default number of rounds.
pub const ROUNDS: u32 = 200;
const TIMEOUT: Duration = Duration::from_secs(120);
/// A restart takes most of a round's time.
const STOPPED_ONE_IN: u64 = 3;
/// One in this many rounds elects the damaged broker. In the others, it may lead already.
const ELECTED_ONE_IN: u64 = 2;
/// Enough writes to close a segment.
const DAMAGE_ATTEMPTS: u32 = 30;
/// The CLI's exit code for remaining damage.
const UNHEALTHY: i32 = 3;

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The broker binary.
    pub broker: &'a Path,
    /// The CLI binary.
    pub cli: &'a Path,
    /// The number of damaged files.
    pub rounds: u32,
    /// Selects the records and the damage. It does not reproduce the timing of the processes.
    pub seed: u64,
}

impl<'a> Options<'a> {
    /// [`ROUNDS`] rounds, with other damage in each run.
    pub fn new(broker: &'a Path, cli: &'a Path) -> Self {
        Self { broker, cli, rounds: ROUNDS, seed: kafka::now_ms().unsigned_abs() }
    }
}

/// Random numbers that depend only on the seed, the step and their purpose.
#[derive(Clone, Copy)]
struct Random {
    seed: u64,
    step: u64,
}

impl Random {
    fn below(self, purpose: &str, bound: u64) -> u64 {
        let digest = cache::sha256(format!("{} {purpose} {}", self.seed, self.step));
        digest.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte)) % bound
    }

    /// `None` if there are no items.
    fn pick<T>(self, purpose: &str, items: impl IntoIterator<Item = T>) -> Option<T> {
        let items: Vec<T> = items.into_iter().collect();
        let index = self.below(purpose, items.len().max(1) as u64);
        items.into_iter().nth(index as usize)
    }
}

/// Runs each case on a fresh cluster.
pub fn run(options: Options<'_>) -> Tally {
    println!("  --rounds {} --seed {}", options.rounds, options.seed);
    let on_cluster = |case: fn(&mut Fixture, Options<'_>) -> Result<()>| {
        let mut fixture = Fixture::start(options)?;
        let result = case(&mut fixture, options).context(format!("seed {}", options.seed));
        result.map_err(|error| fixture.cluster.with_log_tails(&error))
    };
    let mut tally = Tally::default();
    tally.check("sole-replica", || on_cluster(sole_replica));
    tally.check("bucket", || on_cluster(bucket));
    tally.check("three-replicas", || on_cluster(three_replicas));
    tally
}

fn three_replicas(fixture: &mut Fixture, options: Options<'_>) -> Result<()> {
    let kinds = [Kind::Plain, Kind::Compacted, Kind::Transactional, Kind::Tiered];
    let topics = kinds.into_iter().map(|kind| fixture.create(kind, options.seed));
    let mut topics: Vec<Topic> = topics.collect::<Result<_>>()?;
    for topic in &topics {
        fixture.check(topic).context(format!("{} before the first round", topic.name()))?;
    }
    for round in 1..=options.rounds {
        let (random, started_at) =
            (Random { seed: options.seed, step: round.into() }, Instant::now());
        let topic = random.pick("topic", &mut topics).context("no topic")?;
        let mut story = format!("round {round}");
        run_round(fixture, topic, random, &mut story).context(&story)?;
        println!("    {story} ({:.1?})", started_at.elapsed());
    }
    for topic in &topics {
        fixture.check(topic).context(format!("{} after the last round", topic.name()))?;
    }
    Ok(())
}

/// Appends each step to `story`, for the report of a failure.
fn run_round(
    fixture: &mut Fixture,
    topic: &mut Topic,
    random: Random,
    story: &mut String,
) -> Result<()> {
    let id = random.pick("broker", fixture.cluster.brokers()).context("no broker")?;
    let is_stopped = random.below("stopped", STOPPED_ONE_IN) == 0;
    let is_elected = random.below("elected", ELECTED_ONE_IN) == 0;
    let (name, dir) = (topic.name(), fixture.dir_of(topic, id)?);
    let state = if is_stopped { "stopped" } else { "running" };
    story.push_str(&format!(", {name}-0 on {state} broker {id}"));
    if is_stopped {
        fixture.cluster.node_mut(id)?.terminate()?;
        let damage = Damage::choose(&files::list(&dir)?, random)?.context("no file")?;
        story.push_str(&format!(", {damage}"));
        ensure!(damage.apply()?, "the file is gone");
        fixture.start_broker(id)?;
        if is_elected {
            fixture.elect(topic, id)?;
        }
    } else {
        if is_elected {
            fixture.elect(topic, id)?;
        }
        let damage = damage_closed_segment(fixture, topic, &dir, random)?;
        story.push_str(&format!(", {damage}"));
    }
    story.push_str(if fixture.leader(topic)? == id { ", leader" } else { ", follower" });
    // Consumers come first, because the verification would find the damage for them.
    fixture.consume(topic)?;
    fixture.produce(topic)?;
    fixture.await_complete(topic)
}

/// The cleaner or retention may remove the chosen file, and a tiered replica may have none.
fn damage_closed_segment(
    fixture: &mut Fixture,
    topic: &mut Topic,
    dir: &Path,
    random: Random,
) -> Result<Damage> {
    for _ in 0..DAMAGE_ATTEMPTS {
        if let Some(damage) = Damage::choose(&files::of_closed_segments(dir)?, random)?
            && damage.apply().context(&damage)?
        {
            return Ok(damage);
        }
        fixture.produce(topic)?;
    }
    fail!("no closed segment")
}

/// A sole replica gets its uploaded records from the bucket.
fn bucket(fixture: &mut Fixture, options: Options<'_>) -> Result<()> {
    let topic = fixture.create(Kind::Uploaded, options.seed)?;
    let path = fixture.dir_of(&topic, fixture.leader(&topic)?)?.join(format!("{:020}.log", 0));
    let damage = Damage { path, fault: Fault::Flip { byte: 100, bit: 0 } };
    ensure!(damage.apply()?, "{damage}: the file is gone");
    fixture.await_complete(&topic).and_then(|()| fixture.consume(&topic)).context(damage)
}

/// Without another replica, the records are lost until an administrator skips them.
fn sole_replica(fixture: &mut Fixture, options: Options<'_>) -> Result<()> {
    let mut topic = fixture.create(Kind::Sole, options.seed)?;
    let id = fixture.leader(&topic)?;
    let path = fixture.dir_of(&topic, id)?.join(format!("{:020}.log", 0));
    let batches = files::batches(&path)?;
    let (before, rest) = batches.split_at(batches.len() / 2);
    let header = rest.first().context("no batch")?.header;
    let end = before.iter().map(|it| it.header.size()).sum::<usize>() + header.size();
    let damage = Damage { path, fault: Fault::Flip { byte: end as u64 - 2, bit: 0 } };
    ensure!(damage.apply()?, "{damage}: the file is gone");
    skip_lost(fixture, &mut topic, id, header.last_offset()).context(damage)
}

fn skip_lost(fixture: &mut Fixture, topic: &mut Topic, id: i32, offset: i64) -> Result<()> {
    let output = fixture.partition_command("verify", topic).args(["--output", "json"]).output()?;
    ensure!(output.status.code() == Some(UNHEALTHY), "`partition verify` returned {output:?}");
    let report: Value = serde_json::from_slice(&output.stdout)?;
    let range = &report["damage"][0];
    let lost = range["firstOffset"].as_i64().zip(range["lastOffset"].as_i64());
    let lost = lost.map(|(first, last)| first..=last).context(format!("no range in {report}"))?;
    ensure!(
        range["state"] == "lost" && lost.contains(&offset) && !lost.contains(&0),
        "expected only the records around offset {offset} to be lost: {report}"
    );
    let output = fixture.partition_command("skip-lost", topic).arg("--yes").output()?;
    ensure!(output.status.success(), "`partition skip-lost` returned {output:?}");
    topic.forget(&lost);
    fixture.check(topic).context("after the skip")?;
    fixture.cluster.node_mut(id)?.terminate()?;
    fixture.start_broker(id)?;
    fixture.produce(topic)?;
    fixture.check(topic).context("after the skip and a restart")
}
