//! A consumer of committed records, which reads a topic while it is written.

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::fail;

use super::jvm::Jvm;
use super::{TIMEOUT, write};

/// The last value of each partition.
pub(crate) const END: &str = "end";

/// A record without its offset, which is not deterministic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub partition: i32,
    /// The key, or `null`.
    pub key: String,
    pub value: String,
}

/// `Committed.java` with one topic.
pub(crate) struct Reader {
    jvm: Jvm,
    topic: String,
}

impl Reader {
    /// Starts reading an existing topic from the beginning.
    pub(crate) fn start(cluster: &Cluster, dir: &Path, topic: &str) -> Result<Self> {
        let bootstrap = cluster.bootstrap().join(",");
        let name = format!("reader-of-{topic}");
        let jvm = Jvm::start(dir, &name, "Committed", &[&bootstrap, topic])?;
        Ok(Self::new(jvm, topic))
    }

    /// Wraps a running `Committed.java`.
    pub(crate) fn new(jvm: Jvm, topic: &str) -> Self {
        Self { jvm, topic: topic.to_owned() }
    }

    /// Returns the number of records read so far. Fails if the reader has exited.
    pub(crate) fn count(&mut self) -> Result<usize> {
        self.jvm.ensure_alive()?;
        Ok(self.jvm.printed()?.bytes().filter(|byte| *byte == b'\n').count())
    }

    /// Returns the records read so far.
    pub(super) fn so_far(&self) -> Result<Vec<Record>> {
        let printed = self.jvm.printed()?;
        let (complete, _) = printed.rsplit_once('\n').unwrap_or_default();
        complete.lines().map(parse).collect()
    }

    /// Waits until `least` records have been read.
    ///
    /// # Errors
    ///
    /// Fails with the log tails if a writer exits or the wait times out.
    pub(crate) fn await_count(&mut self, least: usize, writers: &mut [Jvm]) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let count = self.count()?;
            if count >= least {
                return Ok(());
            }
            writers.iter_mut().try_for_each(Jvm::ensure_alive)?;
            if Instant::now() > deadline {
                let logs: String = writers.iter().map(|it| format!("\n{}", it.tail())).collect();
                let topic = &self.topic;
                fail!("only {count} of {least} records of {topic} after {TIMEOUT:?}{logs}");
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Writes end markers and returns all records. The writers must have stopped.
    ///
    /// # Errors
    ///
    /// Fails if an open transaction blocks the reader.
    pub(crate) fn end(self, cluster: &Cluster) -> Result<Vec<Record>> {
        for partition in cluster.topic(&self.topic)? {
            write(cluster, &self.topic, partition.index, &[END.to_owned()])?;
        }
        self.records()
    }

    /// Waits for the end of each partition, and returns all records before it.
    ///
    /// # Errors
    /// As [`Reader::end`].
    pub(crate) fn records(mut self) -> Result<Vec<Record>> {
        self.jvm.wait()?;
        self.jvm.printed()?.lines().map(parse).collect()
    }
}

fn parse(line: &str) -> Result<Record> {
    let mut fields = line.splitn(3, '\t');
    let mut next = || fields.next().context(format!("not a record: {line}"));
    let partition = next()?.parse::<i32>()?;
    Ok(Record { partition, key: next()?.to_owned(), value: next()?.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_may_contain_tabs() -> Result<()> {
        let record = parse("2\tnull\tone\ttwo")?;
        assert_eq!((record.partition, record.key.as_str()), (2, "null"));
        assert_eq!(record.value, "one\ttwo");
        assert!(parse("2\tnull").is_err());
        Ok(())
    }
}
