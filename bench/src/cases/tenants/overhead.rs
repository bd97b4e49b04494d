//! Throughput, CPU and memory of one broker, paired with a reference that has no tenants.

use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;

use super::brokers::{Brokers, QUIET};
use crate::comparison::order;
use crate::load;
use crate::measure::SINGLE;
use crate::measurements::GB;
use crate::report::{Metric, Report, Side};

/// Each round has new processes, whose speeds differ even with the same binary.
const ROUNDS: u32 = 5;
/// Short passes limit the machine's drift between the two brokers.
const PASS: Duration = Duration::from_millis(200);

pub(super) fn run(
    report: &mut Report,
    reference: &System,
    candidate: &System,
    tenants: u32,
    time: Duration,
) -> Result<()> {
    let workload = match tenants {
        0 => "no tenants against the other binary".to_owned(),
        _ => format!("{tenants} tenants against none"),
    };
    for _ in 0..ROUNDS {
        let pair = [Brokers::start(reference, 1)?, Brokers::start(candidate, 1)?];
        if tenants > 0 {
            pair[1].create_tenants(tenants)?;
        }
        let [speed, cpu, rss] = measure(&pair, time / ROUNDS)?;
        ensure!(tenants == 0 || pair[1].metered(QUIET)?[0] > 0.0, "the load had no tenant");
        for (metric, value) in [
            (Metric::context("reference throughput", "MB/s"), speed[0]),
            (Metric::rate("throughput", "%"), 100.0 * speed[1] / speed[0]),
            (Metric::context("reference CPU", "s/GB"), cpu[0]),
            (Metric::cost("CPU per GB", "%"), 100.0 * cpu[1] / cpu[0]),
            (Metric::context("reference RSS", "MiB"), rss[0]),
            (Metric::cost("added RSS", "MiB"), rss[1] - rss[0]),
        ] {
            report.record(Side::Candidate, &workload, metric, value)?;
        }
    }
    Ok(())
}

/// Returns MB/s, CPU s/GB and RSS in MiB of both brokers.
fn measure(pair: &[Brokers; 2], time: Duration) -> Result<[[f64; 2]; 3]> {
    let routes = [[pair[0].route(0, QUIET, 0)?], [pair[1].route(0, QUIET, 0)?]];
    let produce = |side: usize| load::produce_unthrottled(&routes[side], QUIET, SINGLE, 2, PASS);
    let [mut bytes, mut seconds, mut speed, mut cpu, mut rss] = [[0.0_f64; 2]; 5];
    for (side, brokers) in pair.iter().enumerate() {
        produce(side)?;
        cpu[side] = brokers.cluster.cpu_seconds()?;
    }
    let passes = u32::try_from(time.as_millis().div_ceil(PASS.as_millis()))?;
    for side in (0..passes).flat_map(order) {
        let started_at = Instant::now();
        bytes[side] += SINGLE.bytes(produce(side)?);
        seconds[side] += started_at.elapsed().as_secs_f64();
    }
    for (side, Brokers { cluster, .. }) in pair.iter().enumerate() {
        speed[side] = bytes[side] / 1e6 / seconds[side];
        cpu[side] = (cluster.cpu_seconds()? - cpu[side]) / (bytes[side] / GB);
        // The memory of a scrape is part of the cost.
        cluster.node(0)?.http_get("/metrics")?;
        rss[side] = cluster.resident_mib()?;
    }
    Ok([speed, cpu, rss])
}
