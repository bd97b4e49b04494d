//! Samples the groups and their offsets.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Metadata, Rejection};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_groups::ListedGroup;
use futures::future::join_all;
use tokio::time::Instant;

use crate::query::{TIMEOUT, denial, error_text, is_denied, timed};
use crate::snapshot::{Group, MEASURED_GROUPS_MAX, Offsets};

/// Maximum offset requests in flight per coordinator.
const IN_FLIGHT_MAX: usize = 32;

/// What ACLs hide of a listed group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Denial {
    Group,
    Assignments,
}

#[derive(Default)]
pub(crate) struct Groups {
    pub by_name: BTreeMap<String, Group>,
    /// Why groups or offsets are missing.
    pub gap: Option<String>,
    pub denied: BTreeMap<String, Denial>,
}

/// Queries the coordinators independently, so that a failed broker hides only its own groups.
/// Does not repeat the requests that were `denied`.
pub(crate) async fn list(
    client: &Client,
    metadata: &Metadata,
    denied: &BTreeMap<String, Denial>,
) -> Groups {
    let queries = metadata.brokers.values().map(|broker| coordinated_by(client, broker, denied));
    let gap = metadata.missing_coordinators();
    let mut all = Groups { gap, ..Groups::default() };
    for result in join_all(queries).await {
        match result {
            Ok(groups) => {
                all.by_name.extend(groups.by_name);
                all.denied.extend(groups.denied);
                all.gap = all.gap.or(groups.gap);
            }
            Err(error) => all.gap = Some(error_text(&error)),
        }
    }
    all
}

async fn coordinated_by(
    client: &Client,
    broker: &PeerAddress,
    denied: &BTreeMap<String, Denial>,
) -> Result<Groups, ClientError> {
    let started = Instant::now();
    let mut listed = timed(client.list_groups(broker)).await?;
    // Active groups are measured first, in case a limit is reached.
    listed.sort_by_cached_key(|it| (it.group_state == "Empty", it.group_id.clone()));
    let mut results = Vec::new();
    for chunk in listed[..listed.len().min(MEASURED_GROUPS_MAX)].chunks(IN_FLIGHT_MAX) {
        if started.elapsed() > TIMEOUT {
            break;
        }
        let queries = chunk.iter().map(|it| timed(progress(client, broker, it, denied)));
        results.extend(join_all(queries).await);
    }
    let gap = match results.iter().find_map(|result| result.as_ref().err()) {
        Some(error) if is_denied(error) => Some(denial("Describe on each group")),
        Some(error) => Some(error_text(error)),
        None => (results.len() < listed.len())
            .then(|| "There are too many groups to measure the lag of each.".to_owned()),
    };
    let denied = listed.iter().zip(&results).filter_map(|(it, result)| match result {
        Err(error) if is_denied(error) => Some((it.group_id.clone(), Denial::Group)),
        Ok((_, None)) => Some((it.group_id.clone(), Denial::Assignments)),
        _ => None,
    });
    let denied = denied.collect();
    let mut results = results.into_iter();
    let groups = listed.into_iter().map(|it| {
        let (offsets, subscribed) = results.next().and_then(Result::ok).unzip();
        let subscribed = subscribed.flatten().unwrap_or_default();
        (it.group_id, Group { state: it.group_state, members: None, offsets, subscribed })
    });
    Ok(Groups { by_name: groups.collect(), gap, denied })
}

/// Returns a group's offsets and assigned topics.
async fn progress(
    client: &Client,
    broker: &PeerAddress,
    group: &ListedGroup,
    denied: &BTreeMap<String, Denial>,
) -> Result<(Offsets, Option<Vec<String>>), ClientError> {
    let denied = denied.get(&group.group_id).copied();
    if denied == Some(Denial::Group) {
        Rejection::check(&group.group_id, ErrorCode::GROUP_AUTHORIZATION_FAILED, None)?;
    }
    let offsets = client.consumed_offsets(broker, &group.group_id, &group.group_type).await?;
    if denied.is_some() {
        return Ok((offsets, None));
    }
    Ok((offsets, client.assigned_topics(broker, group).await?))
}
