//! One group, as `barnabas group describe` has it.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::{GroupDescription, GroupProgress, MemberDescription, Partition};
use serde::Serialize;

use super::listing::Listing;
use crate::backend::Backend;
use crate::query::{explain, timed};
use crate::reader::Readers;
use crate::source::SourceError;

const PERMISSION: &str = "Describe on this group and its topics";
/// Ages are read outside the CPU pool, so a larger batch has none.
const BATCH_BYTES_MAX: usize = 2 << 20;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct GroupDetail {
    /// The group type, such as `classic` or `share`.
    kind: &'static str,
    state: String,
    lag: Option<i64>,
    lag_seconds: Option<i64>,
    /// Whether `lag` is only a lower bound.
    is_lag_partial: bool,
    /// Whether `lag_seconds` is only a lower bound.
    is_age_partial: bool,
    /// Where the lag misleads.
    warnings: Vec<String>,
    members: Vec<Member>,
    partitions: Listing<OffsetRow>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Member {
    id: String,
    /// `client.id`.
    client: String,
    /// The client's address as the coordinator sees it.
    host: String,
    /// The assigned topics and partition indexes.
    partitions: Vec<Partition>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Offset"))]
pub(crate) struct OffsetRow {
    topic: String,
    index: i32,
    /// For a share group, its start offset.
    committed: Option<i64>,
    start: Option<i64>,
    end: Option<i64>,
    lag: Option<i64>,
    lag_seconds: Option<i64>,
    next_unread: Option<i64>,
    /// Offsets that were deleted before the group read them.
    deleted_unread: Option<i64>,
    is_beyond_end: bool,
}

pub(crate) async fn detail(
    backend: &Backend,
    readers: &Readers,
    name: &str,
) -> Result<GroupDetail, SourceError> {
    let mut progress = progress(backend, name).await?;
    let unread = progress.unread();
    // While searches use up the limits, the ages are unknown.
    if !unread.is_empty()
        && let Ok(_slot) = backend.limits.slot(&backend.owner).await
    {
        let (client, mut slow) = (readers.take(backend), BTreeSet::new());
        let ages = client.ages(unread, BATCH_BYTES_MAX, &mut slow, backend.host.wall_ms());
        progress.set_ages(&Box::pin(ages).await);
        readers.put(client);
    }
    Ok(GroupDetail {
        kind: progress.group.kind,
        lag: progress.lag(),
        lag_seconds: progress.lag_seconds(),
        is_lag_partial: !progress.is_complete(|it| it.lag),
        is_age_partial: !progress.is_complete(|it| it.lag_seconds),
        warnings: progress.warnings(),
        partitions: Listing::new(rows(&progress)),
        members: members_of(&progress.group),
        state: progress.group.state,
    })
}

pub(crate) async fn offsets(backend: &Backend, name: &str) -> Result<Vec<OffsetRow>, SourceError> {
    Ok(rows(&progress(backend, name).await?).collect())
}

/// Returns the members that have partitions assigned.
pub(crate) async fn members(backend: &Backend, name: &str) -> Result<Vec<Member>, SourceError> {
    let client = &backend.client;
    let group = timed(async { client.group(&client.coordinator(name).await?, name).await }).await;
    let mut members = members_of(&group.map_err(|error| explain(&error, PERMISSION))?);
    members.retain(|it| !it.partitions.is_empty());
    Ok(members)
}

async fn progress(backend: &Backend, name: &str) -> Result<GroupProgress, SourceError> {
    timed(backend.client.group_progress(name)).await.map_err(|error| explain(&error, PERMISSION))
}

fn rows(progress: &GroupProgress) -> impl Iterator<Item = OffsetRow> {
    progress.partitions().map(|it| OffsetRow {
        topic: it.partition.0.clone(),
        index: it.partition.1,
        committed: it.committed,
        start: it.start,
        end: it.end,
        lag: it.lag,
        lag_seconds: it.lag_seconds,
        next_unread: it.next_unread(),
        deleted_unread: it.deleted_unread(),
        is_beyond_end: it.is_beyond_end(),
    })
}

fn members_of(group: &GroupDescription) -> Vec<Member> {
    let idle = group.consumers.iter().map(|it| (it, &[][..]));
    let owners = group.owners.iter().map(|(partition, it)| (it, std::slice::from_ref(partition)));
    let shared = group.share_members.iter().map(|(it, partitions)| (it, &partitions[..]));
    let mut members = BTreeMap::new();
    for (MemberDescription { client, host, member }, partitions) in idle.chain(owners).chain(shared)
    {
        let member = members.entry(member).or_insert_with(|| Member {
            id: member.clone(),
            client: client.clone(),
            host: host.clone(),
            partitions: Vec::new(),
        });
        member.partitions.extend_from_slice(partitions);
    }
    members.into_values().collect()
}
