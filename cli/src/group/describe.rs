//! `barnabas group list` and `barnabas group describe`.

use std::collections::BTreeSet;

use barnabas_client::cluster::MemberDescription;
use jiff::Timestamp;
use serde_json::json;

use super::list_all;
use crate::cluster::lag::{partition_lag, total_lag};
use crate::cluster::{Cluster, Partition};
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
        let shared = group.share_members.iter().flat_map(|(_, partitions)| partitions);
        let partitions: BTreeSet<&Partition> =
            committed.keys().chain(group.owners.keys()).chain(shared).collect();
        let ends = cluster.topic_ends(partitions.iter().map(|it| &it.0).collect()).await?;
        let end_of = |partition: &Partition| ends.get(partition).copied().flatten();
        let unread = committed.iter().filter(|(it, offset)| end_of(it) > Some(**offset));
        let unread = unread.map(|(partition, offset)| (partition.clone(), *offset)).collect();
        let now_ms = Timestamp::now().as_millisecond();
        let ages = cluster.ages(unread, &mut slow, now_ms).await;
        // The other partitions of the group's topics have no row, but count in the totals.
        let others = ends.iter().filter(|(it, _)| !partitions.contains(*it));
        let mut lags: Vec<_> = others.map(|(_, end)| partition_lag(None, *end)).collect();
        let mut all_ages = lags.clone();
        for partition in partitions {
            let (offset, end) = (committed.get(partition).copied(), end_of(partition));
            let lag = partition_lag(offset, end);
            lags.push(lag);
            let age = if lag == Some(0) { lag } else { ages.get(partition).copied() };
            all_ages.push(age);
            let owner = group.owners.get(partition);
            offsets.push([
                json!(name),
                json!(partition.0),
                json!(partition.1),
                json!(offset),
                json!(end),
                json!(lag),
                json!(age),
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
        report.warnings.extend(unknown_lag(name, &lags));
        let (state, members) = (json!(group.state), json!(group.members));
        let (lag, age) = (json!(total_lag(&lags)), json!(oldest(&all_ages)));
        groups.push([json!(name), state, members, lag, age, json!(group.kind)]);
    }
    Ok(report
        .with_table("groups", groups)
        .with_table("offsets", offsets)
        .with_table("shareMembers", share_members))
}

fn unknown_lag(group: &str, lags: &[Option<i64>]) -> Option<String> {
    let (unknown, all) = (lags.iter().filter(|lag| lag.is_none()).count(), lags.len());
    (unknown > 0).then(|| {
        format!(
            "{group}: the lag is unknown in {unknown} of {all} partitions, which have no committed \
             offset or no leader"
        )
    })
}

/// Returns the maximum lag in seconds over a group's partitions. Zero is reported only if
/// every partition's lag is known.
fn oldest(ages: &[Option<i64>]) -> Option<i64> {
    let oldest = ages.iter().copied().max().flatten();
    oldest.filter(|age| *age > 0 || !ages.contains(&None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_zero_only_if_known_for_all_partitions() {
        assert_eq!(oldest(&[Some(0), Some(7), None]), Some(7));
        assert_eq!(oldest(&[Some(0), Some(0)]), Some(0));
        assert_eq!(oldest(&[Some(0), None]), None);
        assert_eq!(oldest(&[]), None);
    }
}
