//! What partitions cost: many of them on brokers that may open few files. Each gets records; the
//! brokers are stopped, started, killed and started; then every record has to be there.

mod records;
mod replicated;
mod single_broker;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{broker, ensure, usage};

/// Partitions of a topic, and those that one request covers.
const EACH: i32 = 1_000;
/// What is measured while nothing happens.
const IDLE: Duration = Duration::from_secs(10);
/// Until what follows the last request is done.
const SETTLED: Duration = Duration::from_secs(3);
/// How long partitions may have no leader after a start.
const LED_MAX: Duration = Duration::from_secs(300);

/// How many, and on what.
#[derive(Clone, Debug)]
pub struct Options {
    /// The broker binary.
    pub broker: PathBuf,
    /// Partitions.
    pub count: i32,
    /// Files that each broker may open.
    pub files: u32,
    /// Three brokers, and three replicas of each partition.
    pub is_replicated: bool,
    /// How long it may take to make them: on a slow machine there are fewer.
    pub creation_max: Duration,
}

impl Options {
    /// What the command does by itself.
    pub fn new(broker: PathBuf, is_replicated: bool) -> Self {
        let count = if is_replicated { 10_000 } else { 100_000 };
        Self { broker, count, files: 4_096, is_replicated, creation_max: Duration::MAX }
    }

    /// A tenth of it, for a broker of which nobody has raised the customary limit.
    pub fn tenth(broker: PathBuf, is_replicated: bool) -> Self {
        let all = Self::new(broker, is_replicated);
        let creation_max = Duration::from_secs(30);
        Self { count: all.count / 10, files: 1_024, creation_max, ..all }
    }
}

/// Makes the partitions, uses them and prints what that takes.
///
/// # Errors
/// When a record is lost, a partition cannot be used, or the broker complains too much.
pub fn run(options: &Options) -> Result<()> {
    ensure!(options.count > 0, "there is nothing to measure without partitions");
    let folder = tempfile::tempdir()?;
    let limit = format!("ulimit -n {}", options.files);
    let binary = broker::after_line(&limit, &options.broker, folder.path())?;
    let topics = Topics { count: options.count, rounds: 0 };
    if options.is_replicated {
        replicated::run(options, binary, topics)
    } else {
        single_broker::run(options, &binary, folder.path(), topics)
    }
}

/// What is in the brokers.
struct Topics {
    /// Partitions.
    count: i32,
    /// Records in each partition.
    rounds: i64,
}

impl Topics {
    /// The topics with their numbers of partitions.
    fn all(&self) -> impl Iterator<Item = (String, i32)> + use<> {
        let count = self.count;
        let topics = (0..(count + EACH - 1) / EACH).map(move |topic| (topic, count - topic * EACH));
        topics.map(|(topic, left)| (format!("many-{topic:04}"), left.min(EACH)))
    }

    /// Has them made; only as many as can be in the time that there is.
    fn create(
        &mut self,
        time: Duration,
        mut one: impl FnMut(&str, i32) -> Result<()>,
    ) -> Result<()> {
        let begun = Instant::now();
        let mut made = 0;
        for (topic, size) in self.all() {
            if made > 0 && begun.elapsed() > time {
                println!("  {made} partitions, as many as could be made in {time:?}");
                break;
            }
            one(&topic, size)?;
            made += size;
        }
        self.count = made;
        Ok(())
    }
}

/// What the brokers have used so far.
#[derive(Default)]
struct Meter {
    /// Seconds of CPU by process.
    cpu: BTreeMap<u32, f64>,
    /// Most files that one had open after a step.
    files: usize,
}

impl Meter {
    /// Prints how long a step took, and how much CPU of the processes that run after it.
    fn step(&mut self, what: &str, begun: Instant, running: &[u32]) -> Result<()> {
        let mut used = 0.0;
        for pid in running {
            let cpu = usage::cpu_seconds(*pid)?;
            used += cpu - self.cpu.insert(*pid, cpu).unwrap_or(0.0);
            let files = fs::read_dir(format!("/proc/{pid}/fd")).context("the broker is gone")?;
            self.files = self.files.max(files.count());
        }
        let seconds = begun.elapsed().as_secs_f64();
        println!("  {what:<46}{seconds:>10.1} s, CPU {used:.1} s");
        Ok(())
    }
}

fn count(things: usize) -> f64 {
    f64::from(u32::try_from(things).unwrap_or(u32::MAX))
}

fn row(what: &str, value: f64, unit: &str) {
    let digits = usize::from(!unit.is_empty());
    println!("  {what:<46}{value:>10.digits$} {unit}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_topic_has_what_is_left() {
        let topics = Topics { count: 2_500, rounds: 0 };
        let sizes: Vec<i32> = topics.all().map(|(_, size)| size).collect();
        assert_eq!(sizes, [1_000, 1_000, 500]);
    }

    #[test]
    fn a_slow_machine_makes_fewer() -> Result<()> {
        let mut topics = Topics { count: 2_500, rounds: 0 };
        topics.create(Duration::ZERO, |_, _| Ok(()))?;
        assert_eq!(topics.count, 1_000);
        Ok(())
    }
}
