//! One broker with many partitions.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::{ensure, usage};

use super::{IDLE, LED_MAX, Meter, Options, SETTLED, Topics, count, records, row};

/// Complaints of a healthy broker, repetitions included.
const COMPLAINTS_MAX: usize = 20;

/// What [`super::run`] does with one broker.
pub(super) fn run(options: &Options, binary: &Path, folder: &Path, topics: Topics) -> Result<()> {
    println!("{} partitions on a broker that may open {} files", options.count, options.files);
    let broker = Broker::start(binary, folder, &["auto.create.topics.enable=false"])?;
    let mut crowd = Crowd { broker, topics, meter: Meter::default() };
    crowd.live(options.creation_max)?;
    let complaints = complaints(&folder.join("broker.log"))?;
    row("complaints in the log", count(complaints.len()), "");
    ensure!(
        complaints.len() <= COMPLAINTS_MAX,
        "the broker complains {} times, such as\n  {}",
        complaints.len(),
        complaints[complaints.len() - 3..].join("\n  ")
    );
    Ok(())
}

/// The broker, and what has to be in it.
struct Crowd {
    broker: Broker,
    topics: Topics,
    meter: Meter,
}

impl Crowd {
    fn live(&mut self, creation_max: Duration) -> Result<()> {
        self.memory("memory without partitions")?;
        self.timed("create them, a record in each", |crowd| {
            let mut connection = crowd.connect()?;
            crowd
                .topics
                .create(creation_max, |topic, size| connection.create_topic(topic, size, &[]))?;
            crowd.produce()
        })?;
        self.timed("another record in each", Self::produce)?;
        self.timed("read all", Self::read)?;
        self.memory("memory with them")?;
        self.timed("a scrape of the metrics", Self::scrape)?;
        self.idle()?;
        self.timed("stop", |crowd| crowd.broker.terminate())?;
        self.timed("start, read all", |crowd| {
            crowd.broker.restart()?;
            crowd.read()
        })?;
        self.memory("memory after a start")?;
        self.timed("another record in each", Self::produce)?;
        self.broker.kill();
        self.timed("start after kill -9, read all", |crowd| {
            crowd.broker.restart()?;
            crowd.read()
        })?;
        self.timed("another record in each", Self::produce)?;
        self.timed("read all", Self::read)?;
        row("most files open", count(self.meter.files), "");
        Ok(())
    }

    fn timed(&mut self, what: &str, work: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let begun = Instant::now();
        work(self).context(what)?;
        let running: Vec<u32> = self.broker.pid().into_iter().collect();
        self.meter.step(what, begun, &running)
    }

    fn memory(&self, what: &str) -> Result<()> {
        row(what, usage::resident_mib(self.pid()?)?, "MiB");
        Ok(())
    }

    /// Percent of a core that it takes while nobody wants anything.
    fn idle(&self) -> Result<()> {
        std::thread::sleep(SETTLED);
        let before = usage::cpu_seconds(self.pid()?)?;
        std::thread::sleep(IDLE);
        let used = usage::cpu_seconds(self.pid()?)? - before;
        row("CPU while idle", 100.0 * used / IDLE.as_secs_f64(), "%");
        Ok(())
    }

    fn pid(&self) -> Result<u32> {
        self.broker.pid().context("the broker does not run")
    }

    fn connect(&self) -> Result<Connection> {
        let connection = Connection::open(&self.broker.bootstrap())?;
        connection.answer_within(LED_MAX)?;
        Ok(connection)
    }

    /// One more record in each partition.
    fn produce(&mut self) -> Result<()> {
        let mut connection = self.connect()?;
        for (topic, size) in self.topics.all() {
            records::produce(&mut connection, &topic, size, self.topics.rounds)?;
        }
        self.topics.rounds += 1;
        Ok(())
    }

    /// Every record is there.
    fn read(&mut self) -> Result<()> {
        let mut connection = self.connect()?;
        let rounds = self.topics.rounds;
        let mut topics = self.topics.all();
        topics.try_for_each(|(topic, size)| {
            records::read(&mut connection, &topic, (0..size).collect(), rounds)
        })
    }

    fn scrape(&mut self) -> Result<()> {
        let answer = self.broker.metrics()?;
        row("its size", count(answer.len()) / f64::from(1 << 20), "MiB");
        Ok(())
    }
}

/// Warnings and errors in the log of the broker, which is JSON unless it goes to a terminal.
fn complaints(log: &Path) -> Result<Vec<String>> {
    let log = fs::read_to_string(log).context(log.display())?;
    let levels = [r#""level":"WARN""#, r#""level":"ERROR""#];
    let is_one = |line: &&str| levels.iter().any(|level| line.contains(level));
    Ok(log.lines().filter(is_one).map(str::to_owned).collect())
}
