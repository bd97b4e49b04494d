//! `--dry-run` for the commands that other checks only run for real.

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::json;

use super::{Cli, VISIBLE_TIMEOUT, names};

/// Setup commands.
const REAL: [&str; 4] = [
    "topic create rehearsed --partitions 1 --set retention.ms=3600000",
    "group reset rehearsers --topic rehearsed --to start",
    "acl create carol --on topic:rehearsed --operation read",
    "user create carol --mechanism scram-sha-256",
];
/// Dry-run commands. None would undo another.
const DRY: [&str; 9] = [
    "topic alter rehearsed --partitions 2 --set retention.ms=7200000",
    "config alter topic rehearsed --set segment.ms=60000",
    "acl create carol --on topic:rehearsed --operation write,describe",
    "acl delete carol --on topic:rehearsed --operation read",
    "user create dave",
    "user password carol --mechanism scram-sha-512",
    "user delete carol",
    "group delete rehearsers",
    "topic delete rehearsed",
];

/// Checks that each dry run succeeds and changes nothing.
pub(super) fn change_nothing(cli: &Cli<'_>) -> Result<()> {
    for line in REAL {
        cli.run(line)?;
    }
    let printed = cli.run_with_input("produce rehearsed --dry-run", "never sent\n")?;
    ensure!(printed.contains("would be sent"), "a dry run printed {printed:?}");
    for line in DRY {
        // The broker may not have the resource's metadata yet.
        until(line, VISIBLE_TIMEOUT, || cli.run(&format!("{line} --dry-run")).map(|_| None))?;
    }
    // A broker that has this topic has all changes that were made before.
    cli.run("topic create after-the-rehearsal")?;
    until("nothing has changed", VISIBLE_TIMEOUT, || compare_with_before(cli).map(|()| None))
        .map(|_| ())
}

fn compare_with_before(cli: &Cli<'_>) -> Result<()> {
    let topic = cli.json("topic describe rehearsed")?;
    let configs = json!([{"topic": "rehearsed", "config": "retention.ms", "value": "3600000"}]);
    let partitions = topic["partitions"].as_array().map(Vec::len);
    ensure!(partitions == Some(1) && topic["configs"] == configs, "the topic is {topic}");
    let read = cli.run("consume rehearsed --exit")?;
    ensure!(read.is_empty(), "the topic has {read:?}");
    let groups = cli.json("group list")?;
    ensure!(names(&groups).contains(&"rehearsers"), "the groups are {groups}");
    let rules = cli.json("acl list carol")?;
    ensure!(rules.as_array().map(Vec::len) == Some(1), "the ACLs are {rules}");
    let users = cli.json("user list")?;
    let carol = json!({"name": "carol", "mechanisms": ["SCRAM-SHA-256"]});
    let has_carol = users.as_array().is_some_and(|all| all.contains(&carol));
    ensure!(has_carol && !names(&users).contains(&"dave"), "the users are {users}");
    Ok(())
}
