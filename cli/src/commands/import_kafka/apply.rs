//! Creates the missing items of a plan.

use barnabas_client::cluster::creatable_topic;
use barnabas_security::sasl::{ITERATIONS_MIN, ScramMechanism};

use super::plan::{Item, State};
use crate::admin::credentials::set_credential;
use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::output::Report;
use crate::output::changes::Changes;
use crate::output::progress::run_all;

/// Has the brokers validate all items first. Then creates them in order, until one fails.
pub(super) async fn run(
    target: &Cluster,
    plan: &[(Item<'_>, State)],
    dry_run: bool,
) -> Result<Report> {
    let missing = plan.iter().filter(|(_, state)| *state == State::Missing);
    let missing: Vec<&Item<'_>> = missing.map(|(item, _)| item).collect();
    let pass = async |label, validate_only, outcome: &str| {
        let steps = missing.iter().map(|item| async move {
            let created = Box::pin(create(target, item, validate_only)).await;
            created.map_err(|error| Error::Failed(format!("{item}: {error}\n{outcome}")))
        });
        run_all(label, 1, steps).await
    };
    pass("validated", true, "Nothing was imported.").await?;
    if !dry_run {
        let outcome = "The import is incomplete, but has granted nothing that the source denies. \
                       Repeat the command to continue.";
        pass("created", false, outcome).await?;
    }
    let mut changes = Changes::new("created", dry_run);
    for (item, state) in plan {
        let name = item.to_string();
        match state {
            State::Missing => changes.record(&name, Ok(())),
            State::Equal => changes.skip(&name, "already exists"),
            State::Different => changes.skip(&name, "differs, not changed"),
            State::NoPassword => changes.skip(&name, "needs a password"),
        }
    }
    Ok(changes.report())
}

async fn create(target: &Cluster, item: &Item<'_>, validate_only: bool) -> Result<()> {
    match *item {
        // These requests cannot only validate.
        Item::Acl(_) | Item::User { .. } if validate_only => {}
        Item::Acl(acl) => {
            for result in target.create_acls(vec![acl.creation()]).await? {
                result?;
            }
        }
        Item::Topic(name, topic) => {
            let topic = creatable_topic(name, topic.partitions, topic.replicas, &topic.configs);
            for (_, result) in target.create_topics(vec![topic], validate_only).await? {
                result?;
            }
        }
        Item::GroupConfig { group, key, value } => {
            let group = Resource { kind: ResourceKind::Group, name: group.to_owned() };
            let set = vec![(key.to_owned(), value.to_owned())];
            let change = ConfigChange { set, unset: Vec::new() };
            target.change_configs(&group, &change, validate_only).await?;
        }
        Item::Quota { entity, key, value } => {
            let change = vec![(entity.clone(), vec![(key.to_owned(), Some(value))])];
            for (_, result) in target.alter_quotas(change, validate_only).await? {
                result?;
            }
        }
        Item::User { name, credentials, password } => {
            for info in credentials {
                let iterations = u32::try_from(info.iterations).unwrap_or(ITERATIONS_MIN);
                if let Some((kind, password)) =
                    ScramMechanism::from_id(info.mechanism).zip(password)
                {
                    set_credential(target, name, kind, password, iterations).await?;
                }
            }
        }
    }
    Ok(())
}
