//! Metered bytes against the bytes that clients wrote to and read from their sockets.

use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;

use super::brokers::{Brokers, NOISY, QUIET};
use super::client::{Client, FLOODS};
use crate::measurements::as_f64;
use crate::report::{Metric, Report, Side};

/// Fewer than the connections that a client keeps open.
const OPERATIONS: u32 = 100;
const ERROR_PERCENT_MAX: f64 = 1.0;
/// A broker may count a response after the client has read it.
const SETTLE: Duration = Duration::from_millis(500);

/// Compares each kind of operation separately, so that large ones cannot hide an error.
pub(super) fn run(report: &mut Report, system: &System) -> Result<()> {
    let brokers = Brokers::start(system, 3)?;
    brokers.create_tenants(2)?;
    let mut client = Client::open(&brokers, QUIET, 0)?;
    let mut neighbour = Client::open(&brokers, NOISY, 0)?;
    let totals = |client: &Client| {
        std::thread::sleep(SETTLE);
        brokers.metered(QUIET).map(|metered| [client.transferred().map(as_f64), metered])
    };
    let (mut before, mut inaccurate) = (totals(&client)?, Vec::new());
    for flood in FLOODS {
        for _ in 0..OPERATIONS {
            (flood.send)(&mut client)?;
            (flood.send)(&mut neighbour)?;
        }
        let after = totals(&client)?;
        for (index, direction) in ["requests", "responses"].into_iter().enumerate() {
            let [counted, metered] = [0_usize, 1].map(|by| after[by][index] - before[by][index]);
            let error = 100.0 * (metered - counted).abs() / counted;
            let workload = format!("{} {direction}", flood.name);
            for (metric, value) in [
                (Metric::context("at the client", "bytes"), counted),
                (Metric::context("metered", "bytes"), metered),
                (Metric::cost("metering error", "%"), error),
            ] {
                report.record(Side::Candidate, &workload, metric, value)?;
            }
            inaccurate.extend((error > ERROR_PERCENT_MAX).then_some(workload));
        }
        before = after;
    }
    ensure!(inaccurate.is_empty(), "off by more than {ERROR_PERCENT_MAX} %: {inaccurate:?}");
    Ok(())
}
