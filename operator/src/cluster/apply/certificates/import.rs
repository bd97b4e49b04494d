//! Creates the CA Secret of a restored cluster.

use kube::Client;

use super::{SecretData, read, write};
use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::spec::Cluster;

/// Writes the `entries` of a backed-up CA Secret, unless the cluster has CAs already.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn import_cas(
    client: &Client,
    cluster: &Cluster,
    entries: &SecretData,
) -> kube::Result<Result<(), Conflict>> {
    let name = cluster.ca_secret();
    let found = read(client, cluster, &name).await.map_err(|Error::Kube(error)| error)?;
    if matches!(found, Ok(None)) && !entries.is_empty() {
        let entries = entries.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
        write(client, cluster, (&name, true), (entries, None)).await?;
        tracing::info!(cluster = cluster.name, "restored the cluster CAs from the backup");
    }
    Ok(found.map(drop))
}
