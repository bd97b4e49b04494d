//! Lists groups.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::api::list_groups::ListedGroup;
use futures::future::try_join_all;

use crate::cluster::{Cluster, retry};
use crate::error::Result;

/// All groups by name, each with its coordinator.
pub(crate) async fn list_all(
    cluster: &Cluster,
) -> Result<BTreeMap<String, (PeerAddress, ListedGroup)>> {
    let metadata = cluster.metadata(Some(&[])).await?;
    let responses = metadata.brokers.values().map(|broker| coordinated_by(cluster, broker));
    let responses = try_join_all(responses).await?;
    let mut all = BTreeMap::new();
    for (broker, groups) in metadata.brokers.values().zip(responses) {
        let by_name = groups.into_iter().map(|group| (group.group_id.clone(), group));
        all.extend(by_name.map(|(name, group)| (name, (broker.clone(), group))));
    }
    Ok(all)
}

/// Lists the groups that `broker` coordinates, retrying while it loads them.
async fn coordinated_by(cluster: &Cluster, broker: &PeerAddress) -> Result<Vec<ListedGroup>> {
    retry(|| async {
        Ok(cluster.list_groups(broker).await.map_err(|it| it.about("failed to list groups"))?)
    })
    .await
}
