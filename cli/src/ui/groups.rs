//! Groups, their offsets and their members.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_ui::Member;
use barnabas_ui::snapshot::{Group, MEASURED_GROUPS_MAX};
use barnabas_wire::api::ListGroupsRequest;
use futures::future::join_all;
use tokio::time::Instant;

use super::query::{TIMEOUT, denial, is_denied, timed};
use crate::cluster::health::ensure_coordinators;
use crate::cluster::{Cluster, Metadata};
use crate::error::{Rejection, Result};

/// Maximum offset requests in flight per coordinator.
const IN_FLIGHT_MAX: usize = 32;

#[derive(Default)]
pub(super) struct Groups {
    pub by_name: BTreeMap<String, Group>,
    /// Why groups or offsets are missing.
    pub gap: Option<String>,
}

/// Queries the coordinators independently, so that a failed broker hides only its own groups.
pub(super) async fn list(cluster: &Cluster, metadata: &Metadata) -> Groups {
    let queries = metadata.brokers.values().map(|broker| coordinated_by(cluster, broker));
    let gap = ensure_coordinators(metadata).err().map(|error| error.to_string());
    let mut all = Groups { gap, ..Groups::default() };
    for result in join_all(queries).await {
        match result {
            Ok(groups) => {
                all.by_name.extend(groups.by_name);
                all.gap = all.gap.or(groups.gap);
            }
            Err(error) => all.gap = Some(error.to_string()),
        }
    }
    all
}

async fn coordinated_by(cluster: &Cluster, broker: &PeerAddress) -> Result<Groups> {
    let started = Instant::now();
    let response = timed(cluster.send(broker, ListGroupsRequest::default())).await?;
    Rejection::check(format!("broker {}", broker.id), response.error_code, None)?;
    let mut listed = response.groups;
    // Active groups are measured first, in case a limit is reached.
    listed.sort_by_cached_key(|it| (it.group_state == "Empty", it.group_id.clone()));
    let mut results = Vec::new();
    for chunk in listed[..listed.len().min(MEASURED_GROUPS_MAX)].chunks(IN_FLIGHT_MAX) {
        if started.elapsed() > TIMEOUT {
            break;
        }
        let queries = chunk
            .iter()
            .map(|it| timed(cluster.consumed_offsets(broker, &it.group_id, &it.group_type)));
        results.extend(join_all(queries).await);
    }
    let gap = match results.iter().find_map(|result| result.as_ref().err()) {
        Some(error) if is_denied(error) => Some(denial("Describe on each group")),
        Some(error) => Some(error.to_string()),
        None => (results.len() < listed.len())
            .then(|| "There are too many groups to measure the lag of each.".to_owned()),
    };
    let mut results = results.into_iter();
    let groups = listed.into_iter().map(|it| {
        let offsets = results.next().and_then(Result::ok);
        (it.group_id, Group { state: it.group_state, members: None, offsets })
    });
    Ok(Groups { by_name: groups.collect(), gap })
}

pub(super) async fn members(cluster: &Cluster, name: &str) -> Result<Vec<Member>> {
    let coordinator = cluster.coordinator(name).await?;
    let group = cluster.group(&coordinator, name).await?;
    let owners = group.owners.into_iter().map(|(partition, owner)| (owner, vec![partition]));
    let mut members = BTreeMap::new();
    for (owner, partitions) in owners.chain(group.share_members) {
        let member = members.entry(owner.member.clone()).or_insert_with(|| Member {
            id: owner.member,
            client: owner.client,
            host: owner.host,
            partitions: Vec::new(),
        });
        member.partitions.extend(partitions);
    }
    Ok(members.into_values().collect())
}
