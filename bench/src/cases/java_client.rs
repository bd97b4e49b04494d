//! The Java client, with a time limit per run. A new JVM replaces one that failed.

use std::time::{Duration, Instant};

use barnabas_testkit::error::Result;

use super::deployment::Deployment;
use super::watchdog;
use crate::measure::Durations;
use crate::measurements::GB;
use crate::openmessaging::{Client, ClientReport};

const RUN_TIMEOUT: Duration = Duration::from_secs(100);

pub(super) struct JavaClient {
    properties: &'static [&'static str],
    running: Option<Client>,
}

impl JavaClient {
    /// `properties` are the `-D` options of `Workload.java`.
    pub(super) fn new(properties: &'static [&'static str]) -> Self {
        Self { properties, running: None }
    }

    /// Produces `rate` records per second (0: unthrottled). Also returns the brokers' CPU seconds
    /// per GB produced.
    pub(super) fn run(
        &mut self,
        deployment: &Deployment,
        topic: &str,
        record_bytes: u32,
        rate: f64,
        durations: Durations,
    ) -> Result<(ClientReport, f64)> {
        let cluster = &deployment.cluster;
        let mut client = self.running.take().map_or_else(|| Client::start(self.properties), Ok)?;
        let deadline = deployment.deadline.min(Instant::now() + RUN_TIMEOUT);
        let outcome = watchdog::run_until(deadline, &[client.pid()], || {
            client.run_on(cluster, topic, record_bytes, rate, durations)
        });
        let (report, cpu) = outcome.map_err(|error| cluster.with_log_tails(&error))?;
        self.running = Some(client);
        let records = report.records_per_second * durations.measure.as_secs_f64();
        Ok((report, cpu / (records * f64::from(record_bytes) / GB)))
    }
}
