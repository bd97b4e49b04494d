//! `barnabas group list` and `barnabas group describe`.

use std::collections::BTreeSet;

use barnabas_client::cluster::MemberDescription;
use jiff::Timestamp;
use serde_json::json;

use crate::admin::groups::list_all;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::{Report, Table};

/// Maximum size of a decompressed batch whose age is read.
const BATCH_BYTES_MAX: usize = 64 << 20;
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
        let mut progress = Box::pin(cluster.group_progress(name)).await?;
        let now_ms = Timestamp::now().as_millisecond();
        let ages = cluster.ages(progress.unread(), BATCH_BYTES_MAX, &mut slow, now_ms);
        progress.set_ages(&Box::pin(ages).await);
        let group = &progress.group;
        for it in progress.partitions() {
            let owner = group.owners.get(&it.partition);
            offsets.push([
                json!(name),
                json!(it.partition.0),
                json!(it.partition.1),
                json!(it.committed),
                json!(it.end),
                json!(it.lag),
                json!(it.lag_seconds),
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
        report.warnings.extend(progress.warnings().iter().map(|it| format!("{name}: {it}")));
        let (state, members) = (json!(group.state), json!(group.members));
        let (records, seconds) = (json!(progress.lag()), json!(progress.lag_seconds()));
        groups.push([json!(name), state, members, records, seconds, json!(group.kind)]);
    }
    Ok(report
        .with_table("groups", groups)
        .with_table("offsets", offsets)
        .with_table("shareMembers", share_members))
}
