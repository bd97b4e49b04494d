//! A tenant's transactional load, and the check of its records.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::steady_producer::SteadyProducer;
use barnabas_testkit::{ensure, process};

use crate::scenario::context::Fixture;
use crate::scenario::user::User;

pub(super) const LEDGER: &str = "shop.ledger";
pub(super) const PARTITIONS: usize = 3;

/// The number of committed records in each partition.
type Counts = [usize; PARTITIONS];

/// Writes the number of each transaction to all partitions, until it is dropped.
pub(super) struct Load {
    producer: SteadyProducer,
    /// The transactions that were acknowledged up to the last mark.
    pub committed: u64,
}

impl Load {
    pub(super) fn start(fixture: &Fixture<'_>, user: &User<'_>) -> Result<Self> {
        let command = fixture.local_cluster.command_in_namespace("python3");
        let producer = SteadyProducer::transactional(command, &user.files.kcat()?, LEDGER)?;
        let mut load = Self { producer, committed: 0 };
        load.mark()?;
        Ok(load)
    }

    /// Waits for a commit, and returns the longest one since the last mark. The producer restarts
    /// if the user's CAs have changed.
    pub(super) fn mark(&mut self) -> Result<Duration> {
        let interval = self.producer.mark()?;
        self.committed += interval.acked;
        Ok(interval.longest)
    }
}

/// Checks the records of a stopped load, which follow the `earlier` ones: each partition has at
/// least `committed` transactions, once and in order, and no aborted one.
pub(super) fn verify(user: &User<'_>, earlier: Counts, committed: u64) -> Result<Counts> {
    let mut counts = earlier;
    for (partition, count) in counts.iter_mut().enumerate() {
        let mut kcat = user.kcat()?;
        kcat.args(["-Cqe", "-X", "isolation.level=read_committed", "-t", LEDGER, "-p"]);
        let records = process::output(kcat.arg(partition.to_string()))?;
        let mut next = 0_u64;
        for value in records.lines().skip(*count) {
            ensure!(
                value.parse::<u64>() == Ok(next),
                "{LEDGER}-{partition} has {value}, not {next}"
            );
            next += 1;
        }
        ensure!(next >= committed, "{LEDGER}-{partition} has {next} of {committed} transactions");
        *count = records.lines().count();
    }
    Ok(counts)
}
