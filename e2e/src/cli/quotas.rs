//! `barnabas quota`.

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::{Value, json};

use super::doc_examples::run_guide;
use super::{Cli, VISIBLE_TIMEOUT};
use crate::docs::{DocTest, Page};

pub(super) fn check(cli: &Cli<'_>) -> Result<()> {
    let entity = "user:carol default-client-id";
    let set = format!("quota set {entity} --quota producer_byte_rate=1Mi");
    cli.run("quota set user:dry --quota consumer_byte_rate=1 --dry-run")?;
    cli.run(&format!("{set} --quota request_percentage=12.5"))?;
    cli.run("quota set default-ip --quota connection_creation_rate=5k")?;
    let bytes = json!({"entity": entity, "quota": "producer_byte_rate", "value": 1_048_576});
    let time = json!({"entity": entity, "quota": "request_percentage", "value": 12.5});
    let ip = json!({"entity": "default-ip", "quota": "connection_creation_rate", "value": 5000});
    expect(cli, "quota list", &json!([bytes, time, ip]))?;
    for (line, code) in [
        ("quota set user:dave --quota producer_byte_rate=1 --quota unknown=1", 1),
        ("quota set user:dave --quota producer_byte_rate=fast", 2),
        ("quota delete user:carol", 3),
        ("quota delete default-ip --quota producer_byte_rate", 3),
    ] {
        ensure!(cli.exit_code(line)? == Some(code), "`{line}` should exit with {code}");
    }
    cli.run(&format!("quota delete {entity} --dry-run"))?;
    cli.run(&format!("quota delete {entity} --quota request_percentage"))?;
    expect(cli, "quota list user:carol", &json!([bytes]))?;
    cli.run(&format!("quota delete {entity}"))?;
    cli.run("quota delete default-ip")?;
    expect(cli, "quota list", &json!([]))?;

    let page = Page::section("docs/cli/recipes.md", "Manage quotas", DocTest::Commands)?;
    run_guide(cli, page, "quota set")?;
    let ann = |quota, mib: u32| json!({"entity": "user:ann", "quota": quota, "value": mib << 20});
    expect(cli, "quota list", &json!([ann("consumer_byte_rate", 2), ann("producer_byte_rate", 1)]))
}

fn expect(cli: &Cli<'_>, line: &str, expected: &Value) -> Result<()> {
    until("the quotas are visible", VISIBLE_TIMEOUT, || {
        let found = cli.json(line)?;
        Ok((found != *expected).then(|| found.to_string()))
    })?;
    Ok(())
}
