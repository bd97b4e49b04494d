//! Share groups.

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use serde_json::json;

use super::{Cli, VISIBLE_TIMEOUT};

const GROUP: &str = "sharers";
const TOPIC: &str = "shared";

/// A group that starts at the second of three records has a lag of two.
pub(super) fn lags(cli: &Cli<'_>) -> Result<()> {
    cli.run(&format!("topic create {TOPIC} --partitions 1"))?;
    cli.run_with_input(&format!("produce {TOPIC}"), "a\nb\nc\n")?;
    until("the start offset is set", VISIBLE_TIMEOUT, || {
        let mut rejections = Vec::new();
        for address in cli.bootstrap.split(',') {
            match set_start_offset(address)? {
                ErrorCode::NONE => return Ok(None),
                rejection => rejections.push(rejection.to_string()),
            }
        }
        Ok(Some(rejections.join(", ")))
    })?;
    let found = cli.json(&format!("group describe {GROUP}"))?;
    let age = found["groups"][0]["lagSeconds"].as_u64();
    let expected = json!([{
        "group": GROUP,
        "state": "Empty",
        "members": 0,
        "lag": 2,
        "lagSeconds": age,
        "type": "share",
    }]);
    ensure!(age.is_some() && found["groups"] == expected, "unexpected description: {found}");
    let all = cli.json("top groups --seconds 1")?;
    let expected = json!({"name": GROUP, "state": "Empty", "lag": 2, "perSecond": 0});
    ensure!(all.as_array().is_some_and(|all| all.contains(&expected)), "top has {all}");
    let reset = format!("group reset {GROUP} --to end");
    ensure!(cli.exit_code(&reset)? == Some(1), "a share group was reset");
    cli.run(&format!("group delete {GROUP}"))?;
    let describe = format!("group describe {GROUP}");
    ensure!(cli.exit_code(&describe)? == Some(3), "the group is still there");
    cli.run(&format!("topic delete {TOPIC}"))?;
    Ok(())
}

/// Sets the group's start offset to 1 through a broker that may be the coordinator.
fn set_start_offset(address: &str) -> Result<ErrorCode> {
    let partition = AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 1 };
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.to_owned(),
        partitions: vec![partition],
    };
    let request = AlterShareGroupOffsetsRequest { group_id: GROUP.to_owned(), topics: vec![topic] };
    let response = Connection::open(address)?.request(&request, 0)?;
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let codes = partitions.map(|partition| partition.error_code);
    let rejection = [response.error_code].into_iter().chain(codes).find(|code| !code.is_none());
    Ok(rejection.unwrap_or(ErrorCode::NONE))
}
