//! Describes and alters configs, with the commands that undo a change.

use barnabas_backup_core::Retention;
use barnabas_metadata::config::{Scope, find, nearest};
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use serde_json::{Value, json};

use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind, retry};
use crate::error::{Error, Result};
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::{Report, Table};
use crate::text::printable;

/// `ConfigSource.DEFAULT_CONFIG`.
const DEFAULT: i8 = 5;

/// Alters configs, and adds their previous values and the undo command to `changes`.
pub(crate) async fn alter(
    cluster: &Cluster,
    resource: &Resource,
    change: &ConfigChange,
    dry_run: bool,
    changes: &mut Changes,
) -> Result<()> {
    let before = cluster.configs(resource).await;
    check_unset(resource, change, before.as_deref().unwrap_or_default())?;
    retry(|| cluster.change_configs(resource, change, dry_run)).await?;
    if may_expire_backups(change, before.as_deref().unwrap_or_default()) {
        let warning = "the next backup deletes what a shorter retention does not keep, and an \
                       undo does not bring it back";
        changes.note(warning.to_owned());
    }
    match before {
        Ok(before) => record_previous(resource, change, &before, changes),
        Err(error) => changes.note(format!("the previous values are unknown: {error}")),
    }
    Ok(())
}

/// Rejects a misspelling of a config that is set. Brokers accept the deletion of any name, which
/// would leave that config in effect.
fn check_unset(
    resource: &Resource,
    change: &ConfigChange,
    before: &[DescribeConfigsResourceResult],
) -> Result<()> {
    let is_known = |name: &str| {
        before.iter().any(|it| it.name == name)
            || [Scope::Topic, Scope::Broker, Scope::Group].iter().any(|it| find(*it, name).is_ok())
    };
    for name in change.unset.iter().filter(|name| !is_known(name)) {
        let set = before.iter().filter(|it| it.config_source != DEFAULT);
        if let Some(meant) = nearest(name, set.map(|it| it.name.as_str())) {
            let text = format!("{resource}: unknown config {name} (did you mean {meant}?)");
            return Err(Error::Usage(printable(&text)));
        }
    }
    Ok(())
}

fn record_previous(
    resource: &Resource,
    change: &ConfigChange,
    before: &[DescribeConfigsResourceResult],
    changes: &mut Changes,
) {
    let (command, own_source) = match resource.kind {
        ResourceKind::Topic => ("config alter topic", "topic"),
        ResourceKind::Group => ("config alter group", "group"),
        ResourceKind::Broker if resource.name == "default" => {
            ("config alter broker", "all brokers")
        }
        ResourceKind::Broker => ("config alter broker", "broker"),
    };
    let mut options = Vec::new();
    for name in change.set.iter().map(|(name, _)| name).chain(&change.unset) {
        let own = before.iter().find(|it| it.name == *name && source(it) == own_source);
        let previous = match own.map(|it| it.value.as_deref().filter(|_| !it.is_sensitive)) {
            Some(Some(value)) => {
                options.push(("set", format!("{name}={value}")));
                value
            }
            Some(None) => "hidden, so its change cannot be undone",
            None => {
                options.push(("unset", name.clone()));
                "not set"
            }
        };
        changes.note(printable(&format!("{resource}: {name} was {previous}")));
    }
    if !options.is_empty() {
        let undo = Undo::new(command).argument(&resource.name);
        changes.undo(options.into_iter().fold(undo, |undo, (name, it)| undo.option(name, it)));
    }
}

/// Whether `change` touches the retention of backups, and is not known to extend it.
fn may_expire_backups(change: &ConfigChange, before: &[DescribeConfigsResourceResult]) -> bool {
    let is_retention = |name: &str| Retention::CONFIGS.contains(&name);
    let extends = |name: &str, value: &str| {
        let old = before.iter().find(|it| it.name == name)?.value.as_deref()?;
        Some(value.parse::<i64>().ok()? >= old.parse().ok()?)
    };
    change.unset.iter().any(|name| is_retention(name))
        || change.set.iter().any(|(name, it)| is_retention(name) && extends(name, it) != Some(true))
}

/// Lists the configs of a resource. Defaults are included only if `all` is set.
pub(crate) async fn describe(cluster: &Cluster, resource: &Resource, all: bool) -> Result<Report> {
    let configs = cluster.configs(resource).await?;
    let mut table = Table::new(&["name", "value", "source"]);
    for config in configs.iter().filter(|it| all || it.config_source != DEFAULT) {
        table.push([json!(config.name), value(config), json!(source(config))]);
    }
    Ok(Report::from_table("configs", table))
}

fn value(config: &DescribeConfigsResourceResult) -> Value {
    if config.is_sensitive { json!("[hidden]") } else { json!(config.value) }
}

/// Returns the display name of the `ConfigEntry.ConfigSource`.
fn source(config: &DescribeConfigsResourceResult) -> &'static str {
    match config.config_source {
        1 => "topic",
        2 => "broker",
        3 => "all brokers",
        4 => "file",
        DEFAULT => "default",
        8 => "group",
        _ => "other",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_unset_of_a_misspelled_override() {
        let config = |name: &str| DescribeConfigsResourceResult {
            name: name.to_owned(),
            config_source: 1,
            ..DescribeConfigsResourceResult::default()
        };
        let before = ["barnabas.durable.acks", "segment.ms"].map(config);
        let topic = Resource { kind: ResourceKind::Topic, name: "t".to_owned() };
        let check = |name: &str| {
            let change = ConfigChange { set: Vec::new(), unset: vec![name.to_owned()] };
            check_unset(&topic, &change, &before).map_err(|error| error.to_string())
        };
        let error = check("barnabas.durable.ack").unwrap_err();
        assert!(error.contains("did you mean barnabas.durable.acks?"), "{error}");
        for name in ["barnabas.durable.acks", "segment.bytes", "vendor.extension"] {
            assert_eq!(check(name), Ok(()), "{name}");
        }
    }

    #[test]
    fn warns_unless_backup_retention_is_known_to_grow() {
        const NAME: &str = "barnabas.backup.weekly.generations";
        let (name, value) = (NAME.to_owned(), Some("4".to_owned()));
        let before = [DescribeConfigsResourceResult { name, value, ..Default::default() }];
        let set = |name: &str, value: &str| ConfigChange {
            set: vec![(name.to_owned(), value.to_owned())],
            unset: Vec::new(),
        };
        assert!(may_expire_backups(&set(NAME, "2"), &before));
        assert!(may_expire_backups(&set(NAME, "9"), &[]));
        assert!(!may_expire_backups(&set(NAME, "9"), &before));
        assert!(!may_expire_backups(&set("barnabas.backup.interval.ms", "1"), &before));
    }

    #[test]
    fn undo_restores_overrides_but_not_inherited_values_or_secrets() {
        let config = |(name, config_source): (&str, i8)| DescribeConfigsResourceResult {
            name: name.to_owned(),
            value: Some(format!("old-{name}")),
            config_source,
            is_sensitive: name == "secret",
            ..DescribeConfigsResourceResult::default()
        };
        let before = [("own", 2), ("inherited", 3), ("secret", 2)].map(config);
        let unset = before.iter().map(|it| it.name.clone()).collect();
        let broker = Resource { kind: ResourceKind::Broker, name: "1".to_owned() };
        let mut changes = Changes::new("changed", false);
        record_previous(&broker, &ConfigChange { set: Vec::new(), unset }, &before, &mut changes);
        let notes = changes.report().with_undo_note(&[]).warnings.concat();
        assert!(notes.ends_with("alter broker --set=own=old-own --unset=inherited 1"), "{notes}");
        assert!(!notes.contains("old-secret"), "{notes}");
    }
}
