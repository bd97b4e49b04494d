//! `barnabas quota`.

use barnabas_client::cluster::{QuotaChange, QuotaEntity as Entity};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::admin::managed::Edit;
use crate::admin::quotas::{arguments, name};
use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::input::{assignment, rate};
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

const TYPES: [&str; 3] = ["user", "client-id", "ip"];

/// An entity type and a name, or `None` for the default entity.
type Component = (String, Option<String>);

#[derive(Debug, Subcommand)]
pub(crate) enum QuotaCommand {
    /// List client quotas.
    List {
        /// Show only the quotas of this entity, such as `user:alice`.
        #[arg(value_parser = component)]
        entity: Vec<Component>,
    },
    /// Set client quotas, which apply per broker.
    Set {
        #[command(flatten)]
        target: Target,
        /// Quota to set (repeatable): `producer_byte_rate`, `consumer_byte_rate`,
        /// `request_percentage`, `controller_mutation_rate` or, for an IP,
        /// `connection_creation_rate`. Values accept units, such as `10Mi`.
        #[arg(long, required = true, value_name = "NAME=VALUE", value_parser = quota)]
        quota: Vec<(String, f64)>,
    },
    /// Delete client quotas.
    Delete {
        #[command(flatten)]
        target: Target,
        /// Quota to delete (repeatable). By default, all quotas of the entity.
        #[arg(long, value_name = "NAME")]
        quota: Vec<String>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Target {
    /// `user:NAME`, `client-id:NAME`, `ip:ADDRESS`, `default-user`, `default-client-id` or
    /// `default-ip`. A user and a client ID can be combined.
    #[arg(required = true, value_parser = component)]
    entity: Vec<Component>,
    /// Validate the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

impl QuotaCommand {
    pub(crate) fn edit(&self) -> Option<Edit> {
        let (target, change): (&Target, QuotaChange) = match self {
            Self::List { .. } => return None,
            Self::Set { target, quota } => {
                (target, quota.iter().map(|(key, value)| (key.clone(), Some(*value))).collect())
            }
            Self::Delete { target, quota } => {
                (target, quota.iter().map(|key| (key.clone(), None)).collect())
            }
        };
        Some(Edit::Quotas(entity(&target.entity).ok()?, change))
    }
}

pub(crate) async fn run(cluster: &Cluster, command: &QuotaCommand) -> Result<Report> {
    match command {
        QuotaCommand::List { entity: filter } => list(cluster, &entity(filter)?).await,
        QuotaCommand::Set { target, quota } => {
            let ops = quota.iter().cloned().map(|(key, value)| (key, Some(value)));
            alter(cluster, target, ops.collect(), "changed").await
        }
        QuotaCommand::Delete { target, quota } => {
            let entity = entity(&target.entity)?;
            let existing = cluster.quotas(None).await?.remove(&entity).unwrap_or_default();
            let missing = quota.iter().find(|key| !existing.contains_key(*key));
            if existing.is_empty() || missing.is_some() {
                return Err(Error::NotFound(format!(
                    "{} has no {}: run `barnabas quota list` to list quotas",
                    name(&entity),
                    missing.map_or("quotas", String::as_str)
                )));
            }
            let keys = existing.into_keys().filter(|key| quota.is_empty() || quota.contains(key));
            alter(cluster, target, keys.map(|key| (key, None)).collect(), "deleted").await
        }
    }
}

async fn list(cluster: &Cluster, filter: &Entity) -> Result<Report> {
    let mut table = Table::new(&["entity", "quota", "value"]);
    for (entity, quotas) in cluster.quotas(None).await? {
        if filter.iter().all(|(kind, name)| entity.get(kind) == Some(name)) {
            for (key, value) in quotas {
                let value = if value.fract() == 0.0 { json!(value as i64) } else { json!(value) };
                table.push([json!(name(&entity)), json!(key), value]);
            }
        }
    }
    Ok(Report::from_table("quotas", table))
}

async fn alter(
    cluster: &Cluster,
    target: &Target,
    ops: QuotaChange,
    done: &'static str,
) -> Result<Report> {
    let entity = entity(&target.entity)?;
    let name = name(&entity);
    let mut changes = Changes::new(done, target.dry_run);
    match cluster.quotas(None).await.map_err(Error::from) {
        Ok(all) => ops.iter().for_each(|(key, _)| {
            let before = all.get(&entity).and_then(|quotas| quotas.get(key));
            changes.undo(restore(&entity, key, before.copied()));
        }),
        Err(error) => changes.note(format!("the previous quotas are unknown: {error}")),
    }
    for (_, result) in cluster.alter_quotas(vec![(entity, ops)], target.dry_run).await? {
        result.map_err(|it| Rejection { resource: name.clone(), ..it })?;
    }
    changes.record(&name, Ok(()));
    Ok(changes.report())
}

fn restore(entity: &Entity, key: &str, before: Option<f64>) -> Undo {
    let undo = match before {
        Some(value) => Undo::new("quota set").option("quota", format!("{key}={value}")),
        None => Undo::new("quota delete").option("quota", key),
    };
    arguments(entity).into_iter().fold(undo, Undo::argument)
}

fn entity(components: &[Component]) -> Result<Entity> {
    let entity: Entity = components.iter().cloned().collect();
    if entity.len() < components.len() || (entity.len() > 1 && entity.contains_key("ip")) {
        let message = "invalid entity: specify one user, one client ID, both, or one IP";
        return Err(Error::Usage(message.to_owned()));
    }
    Ok(entity)
}

fn component(text: &str) -> std::result::Result<Component, &'static str> {
    let (kind, name) = match text.split_once(':') {
        Some((kind, name)) => (kind.to_ascii_lowercase(), Some(name)),
        None => (text.strip_prefix("default-").unwrap_or_default().to_owned(), None),
    };
    if !TYPES.contains(&kind.as_str()) || name == Some("") {
        return Err("expected user:NAME, client-id:NAME, ip:ADDRESS, default-user, \
                    default-client-id or default-ip");
    }
    Ok((kind, name.map(str::to_owned)))
}

fn quota(text: &str) -> std::result::Result<(String, f64), String> {
    let (name, value) = assignment::parse(text)?;
    Ok((name, rate::parse(&value)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Option<Entity> {
        let components: Option<Vec<_>> = line.split(' ').map(|it| component(it).ok()).collect();
        entity(&components?).ok()
    }

    #[test]
    fn prints_entities_as_typed() {
        for line in ["user:CN=a,O=b", "ip:::1", "default-user client-id:app", "user:default-ip"] {
            assert_eq!(name(&parse(line).unwrap()), line);
        }
    }

    #[test]
    fn rejects_invalid_entities() {
        for line in ["alice", "user", "user:", "group:a", "user:a user:b", "user:a default-ip"] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}
