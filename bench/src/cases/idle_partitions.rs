//! The cost of a consumer's idle partitions. librdkafka names all of them in every fetch.

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process;

use super::deployment::Resources;
use super::librdkafka;
use super::session::Session;
use crate::report::Metric;

const TOPIC: &str = "idle";

pub(super) fn run(session: &mut Session) -> Result<()> {
    let mut deployments =
        session.deploy(Resources::ONE_BROKER, |it| it.cluster.create_topic(TOPIC, 1_000, &[]))?;
    let (records, budget) = (session.scaled("100", "10"), session.time_share(1));
    session.take_turns(&mut deployments, "librdkafka consumer", 3, budget, |deployment| {
        let pid = deployment.cluster.node(0)?.pid().context("the broker exited")?;
        let cost = |partitions: &str| -> Result<f64> {
            let mut python = librdkafka::script("idle_partitions.py")?;
            python.arg(deployment.address()?).args([TOPIC, partitions, records]);
            Ok(process::output(python.arg(pid.to_string()))?.trim().parse()?)
        };
        let (one, all) = (cost("1")?, cost("1000")?);
        let ratio = Metric::context("1,000 partitions / one", "×");
        Ok(vec![
            (Metric::cost("CPU with one partition", "µs/record"), one),
            (Metric::cost("CPU with 1,000 partitions", "µs/record"), all),
            (ratio, all / one),
        ])
    });
    Ok(())
}
