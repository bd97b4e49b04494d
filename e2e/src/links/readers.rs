//! Clients that mishandle control records read a promoted topic.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::error::Result;
use barnabas_testkit::{clients, ensure, process, repository};

use super::target::Target;

const LINK: &str = "old";
const ORDERS: &str = "shop.orders";
const HISTORY: &str = "shop.history";
/// The readers stop at this value, which is written after the promotion.
const LAST: &str = "last";
const VALUES: [&str; 4] = ["one", "two", "three", LAST];
const STATEMENTS: [&str; 2] = ["CREATE TABLE a (id INT)", "CREATE TABLE b (id INT)"];

/// Promotes a link, and reads its topics with other clients.
///
/// # Errors
///
/// Fails if a reader's records differ from the source's.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let source = Target::start_as(cli, broker, CLUSTER_ID, &[])?;
    for topic in [ORDERS, HISTORY] {
        source.cluster.create_topic(topic, 1, &[("retention.ms", "-1")])?;
    }
    for (id, value) in (0..).zip(&VALUES[..3]) {
        source.write_as(ORDERS, id, 0, value)?;
    }
    process::output(schema_history(&source)?.args(STATEMENTS))?;

    let target = Target::start(cli, broker, &[])?;
    read_promoted(&source, &target).map_err(|error| target.explain(LINK, &error))
}

fn read_promoted(source: &Target, target: &Target) -> Result<()> {
    promote(source, target)?;
    expect_history(target)?;
    target.write_as(ORDERS, 0, 0, LAST)?;
    let sources = repository().join("e2e/clients");
    let readers = [
        ("kafka-go", clients::kafka_go_reader(&sources)?),
        ("kafka-python", clients::python(&sources, "read_until.py")?),
    ];
    let expected: Vec<_> = (0..).zip(VALUES).map(|(at, value)| format!("{at} {value}")).collect();
    for (name, mut reader) in readers {
        let read = process::output(reader.args([&target.address(), ORDERS, LAST]))?;
        ensure!(read.lines().eq(&expected), "{name} read {read:?}");
    }
    Ok(())
}

fn promote(source: &Target, target: &Target) -> Result<()> {
    target.create(LINK, &source.address(), &["--topic", "shop.*"])?;
    target.link(&["promote", LINK, "--wait", "2m"]).map(drop)
}

fn expect_history(side: &Target) -> Result<()> {
    let recovered = process::output(&mut schema_history(side)?)?;
    ensure!(recovered.lines().eq(STATEMENTS), "Debezium recovered {recovered:?}");
    Ok(())
}

fn schema_history(side: &Target) -> Result<Command> {
    let mut command = clients::debezium_history(&repository().join("e2e/clients"))?;
    command.args([&side.address(), HISTORY]);
    Ok(command)
}
