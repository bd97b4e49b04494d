//! `barnabas group list` and `barnabas group describe`.

use std::collections::BTreeSet;

use barnabas_client::cluster::{GroupLag, MemberDescription};
use jiff::Timestamp;
use serde_json::json;

use super::list_all;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::{Report, Table};

const OFFSET_COLUMNS: &[&str] = &[
    "group",
    "topic",
    "partition",
    "committed",
    "end",
    "lag",
    "lagSeconds",
    "client",
    "host",
    "member",
];

pub(super) async fn list(cluster: &Cluster) -> Result<Report> {
    let mut table = Table::new(&["name", "state", "type", "protocol"]);
    for (name, (_, group)) in list_all(cluster).await? {
        let (state, kind) = (json!(group.group_state), json!(group.group_type));
        table.push([json!(name), state, kind, json!(group.protocol_type)]);
    }
    cluster.groups_report(table).await
}

pub(super) async fn describe(cluster: &Cluster, names: &[String]) -> Result<Report> {
    let mut groups = Table::new(&["group", "state", "members", "lag", "lagSeconds", "type"]);
    let mut offsets = Table::new(OFFSET_COLUMNS);
    let mut share_members = Table::new(&["group", "member", "client", "host", "partitions"]);
    let (mut slow, mut report) = (BTreeSet::new(), Report::default());
    for name in names {
        let coordinator = cluster.coordinator(name).await?;
        let group = cluster.group(&coordinator, name).await?;
        let committed = cluster.consumed_offsets(&coordinator, name, group.kind).await?;
        let assigned = group.assigned();
        let topics: BTreeSet<&String> =
            committed.keys().chain(assigned.iter().copied()).map(|it| &it.0).collect();
        let ends = cluster.topic_ends(topics.clone()).await?;
        let mut lag = GroupLag::with_ends(&committed, topics, &ends);
        lag.include(&assigned);
        cluster.measure_ages(&mut lag, &mut slow, Timestamp::now().as_millisecond()).await;
        for (topic, index, it) in lag.partitions() {
            let partition = (topic.to_owned(), index);
            // The other partitions of the group's topics have no row, but count in the totals.
            if it.committed.is_none() && !assigned.contains(&partition) {
                continue;
            }
            let owner = group.owners.get(&partition);
            offsets.push([
                json!(name),
                json!(topic),
                json!(index),
                json!(it.committed),
                json!(it.end),
                json!(it.records()),
                json!(it.seconds()),
                json!(owner.map(|owner| &owner.client)),
                json!(owner.map(|owner| &owner.host)),
                json!(owner.map(|owner| &owner.member)),
            ]);
        }
        for (MemberDescription { client, host, member }, partitions) in &group.share_members {
            let partitions = partitions.iter().map(|(topic, index)| format!("{topic}-{index}"));
            let partitions: Vec<String> = partitions.collect();
            share_members.push([
                json!(name),
                json!(member),
                json!(client),
                json!(host),
                json!(partitions),
            ]);
        }
        report.warnings.extend(unknown_lag(name, &lag));
        let (state, members) = (json!(group.state), json!(group.members));
        let (records, seconds) = (json!(lag.records()), json!(lag.seconds()));
        groups.push([json!(name), state, members, records, seconds, json!(group.kind)]);
    }
    Ok(report
        .with_table("groups", groups)
        .with_table("offsets", offsets)
        .with_table("shareMembers", share_members))
}

fn unknown_lag(group: &str, lag: &GroupLag<'_>) -> Option<String> {
    let (unknown, all) = (lag.unknown_partitions(), lag.partitions().count());
    (unknown > 0).then(|| {
        format!(
            "{group}: the lag is unknown in {unknown} of {all} partitions, which have no committed \
             offset or no leader"
        )
    })
}
