//! `barnabas transaction`: lists transactional IDs, and deletes idle ones.

use std::collections::BTreeSet;
use std::slice::from_ref;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{ClientError, retry};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_transactions::TransactionState;
use clap::{Args, Subcommand};
use serde_json::json;

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::output::changes::Changes;
use crate::output::{Report, Table};

const IDS_PER_REQUEST: usize = 1_000;
const NOT_FENCED: &str = "a deleted ID no longer fences its old producer: make sure that it has \
     stopped";

#[derive(Debug, Subcommand)]
pub(crate) enum TransactionCommand {
    /// List transactional IDs and the states of their transactions.
    List,
    /// Delete idle transactional IDs, so that they no longer count against a tenant's limit.
    ///
    /// An ID with an unfinished transaction is never deleted. A deleted ID no longer fences its
    /// old producer, and the next transaction of a producer that still uses it fails. You need
    /// Write on the ID. A tenant's users can delete only its IDs; other users also need Alter on
    /// the cluster.
    Delete(Delete),
}

#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// Transactional IDs to delete.
    #[arg(value_name = "ID", required_unless_present = "prefix")]
    ids: Vec<String>,
    /// Delete all idle IDs with this prefix that you may delete.
    #[arg(long, conflicts_with = "ids", requires = "idle")]
    #[arg(value_parser = prefix)]
    prefix: Option<String>,
    /// Keep the IDs that were used within this time, such as `15m` or `24h`.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    idle: Option<Duration>,
    /// Print the IDs that would be deleted, without deleting them.
    #[arg(long)]
    dry_run: bool,
}

fn prefix(text: &str) -> std::result::Result<String, &'static str> {
    let is_valid = !text.is_empty() && !text.ends_with('*');
    is_valid.then(|| text.to_owned()).ok_or("expected the start of the IDs, without a wildcard")
}

pub(crate) async fn run(cluster: &Cluster, command: &TransactionCommand) -> Result<Report> {
    match command {
        TransactionCommand::List => Ok(list(by_coordinator(cluster).await?)),
        TransactionCommand::Delete(delete) => {
            let mut changes = Changes::new("deleted", delete.dry_run);
            let deleted = match &delete.prefix {
                Some(prefix) => delete.by_prefix(cluster, prefix, &mut changes).await?,
                None => delete.by_name(cluster, &mut changes).await,
            };
            if deleted > 0 {
                changes.note(NOT_FENCED.to_owned());
            }
            Ok(changes.report())
        }
    }
}

async fn by_coordinator(cluster: &Cluster) -> Result<Vec<(PeerAddress, Vec<TransactionState>)>> {
    let mut all = Vec::new();
    for broker in cluster.metadata(Some(&[])).await?.brokers.into_values() {
        let listed = cluster.list_transactions(&broker).await?;
        all.push((broker, listed));
    }
    Ok(all)
}

fn list(by_coordinator: Vec<(PeerAddress, Vec<TransactionState>)>) -> Report {
    let mut all = BTreeSet::new();
    for (broker, listed) in by_coordinator {
        let row = |it: TransactionState| {
            (it.transactional_id, it.transaction_state, it.producer_id, broker.id)
        };
        all.extend(listed.into_iter().map(row));
    }
    let mut table = Table::new(&["name", "state", "producerId", "coordinator"]);
    for (id, state, producer_id, coordinator) in all {
        table.push([json!(id), json!(state), json!(producer_id), json!(coordinator)]);
    }
    Report::from_table("transactions", table)
}

impl Delete {
    /// Returns the number of deleted IDs.
    async fn by_name(&self, cluster: &Cluster, changes: &mut Changes) -> usize {
        let (idle, mut deleted) = (self.idle.unwrap_or_default(), 0);
        for id in self.ids.iter().collect::<BTreeSet<_>>() {
            let attempt = || async {
                let coordinator = cluster.transaction_coordinator(id).await?;
                let ids = from_ref(id);
                let outcomes =
                    cluster.delete_transactional_ids(&coordinator, ids, idle, self.dry_run);
                outcomes.await?.into_iter().collect()
            };
            let outcome = Box::pin(retry(ClientError::is_transient, attempt)).await;
            deleted += usize::from(outcome.is_ok());
            changes.record(id, outcome.map_err(Error::from));
        }
        deleted
    }

    /// Returns the number of deleted IDs. Those that are in use or not the caller's are counted
    /// in a note.
    async fn by_prefix(
        &self,
        cluster: &Cluster,
        prefix: &str,
        changes: &mut Changes,
    ) -> Result<usize> {
        let (idle, mut outcomes) = (self.idle.unwrap_or_default(), Vec::new());
        for (broker, listed) in by_coordinator(cluster).await? {
            let ids = listed.into_iter().map(|it| it.transactional_id);
            let ids: Vec<String> = ids.filter(|id| id.starts_with(prefix)).collect();
            for ids in ids.chunks(IDS_PER_REQUEST) {
                match cluster.delete_transactional_ids(&broker, ids, idle, self.dry_run).await {
                    Ok(results) => outcomes.extend(ids.iter().cloned().zip(results)),
                    Err(error) => outcomes.push((prefix.to_owned(), Err(error))),
                }
            }
        }
        if outcomes.is_empty() {
            changes.note(format!("no ID starts with {prefix}: see `barnabas transaction list`"));
        }
        let (mut deleted, mut in_use, mut denied) = (0, 0, Vec::new());
        for (id, outcome) in outcomes {
            match outcome.as_ref().err().and_then(ClientError::code) {
                Some(ErrorCode::INVALID_TXN_STATE) => in_use += 1,
                Some(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND) => {}
                Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) => {
                    denied.extend(outcome.err());
                }
                _ => {
                    deleted += usize::from(outcome.is_ok());
                    changes.record(&id, outcome.map_err(Error::from));
                }
            }
        }
        if in_use > 0 {
            changes.note(format!("IDs kept because they are not idle: {in_use}"));
        }
        if !denied.is_empty() {
            changes.note(format!("IDs kept because you may not delete them: {}", denied.len()));
        }
        // The caller may not delete any of the IDs.
        match denied.pop().filter(|_| deleted + in_use == 0) {
            Some(error) => Err(error.into()),
            None => Ok(deleted),
        }
    }
}
