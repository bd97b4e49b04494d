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

use super::{Person, SHOWN_MAX};

const GROUP: &str = "sharers";
const TOPIC: &str = "shared";

/// A group that starts at the second of three records has a lag of two.
pub(super) fn lags(person: &Person<'_>) -> Result<()> {
    person.types(&format!("topic create {TOPIC} --partitions 1"))?;
    person.pipes(&format!("produce {TOPIC}"), "a\nb\nc\n")?;
    until("the start offset is set", SHOWN_MAX, || {
        let mut refusals = Vec::new();
        for address in person.bootstrap.split(',') {
            match set_start_offset(address)? {
                ErrorCode::NONE => return Ok(None),
                refusal => refusals.push(refusal.to_string()),
            }
        }
        Ok(Some(refusals.join(", ")))
    })?;
    let found = person.json(&format!("group describe {GROUP}"))?;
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
    let all = person.json("top groups --seconds 1")?;
    let expected = json!({"name": GROUP, "state": "Empty", "lag": 2, "perSecond": 0});
    ensure!(all.as_array().is_some_and(|all| all.contains(&expected)), "top has {all}");
    let reset = format!("group reset {GROUP} --to end");
    ensure!(person.exit_code(&reset)? == Some(1), "a share group was reset");
    person.types(&format!("group delete {GROUP}"))?;
    let describe = format!("group describe {GROUP}");
    ensure!(person.exit_code(&describe)? == Some(3), "the group is still there");
    person.types(&format!("topic delete {TOPIC}"))?;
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
    let answer = Connection::open(address)?.request(&request, 0)?;
    let partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
    let codes = partitions.map(|partition| partition.error_code);
    let refusal = [answer.error_code].into_iter().chain(codes).find(|code| !code.is_none());
    Ok(refusal.unwrap_or(ErrorCode::NONE))
}
