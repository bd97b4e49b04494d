//! Log levels as `BROKER_LOGGER` configs (KIP-412). Each broker serves only its own.

use std::collections::BTreeSet;

use barnabas_metadata::config::AlterOp;
use barnabas_runtime::loggers::{LogLevel, ROOT};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use barnabas_wire::api::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};

use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;
use crate::node::{ClusterState, Monitoring};

/// The resource type; the resource is named by a broker's id.
pub(super) const BROKER_LOGGER: i8 = 8;
/// `DYNAMIC_BROKER_LOGGER_CONFIG` (Kafka: `DescribeConfigsResponse.ConfigSource`).
const SOURCE: i8 = 6;

/// A logger and its new level. `None` restores the startup level.
type LevelChange<'a> = (&'a str, Option<LogLevel>);

pub(super) fn describe(
    cluster: &ClusterState,
    monitoring: &Monitoring,
    name: &str,
) -> Result<Vec<DescribeConfigsResourceResult>, ResourceError> {
    check_node(cluster, name)?;
    let levels = monitoring.loggers.all().into_iter().map(|(name, level)| {
        let value = Some(level.name().to_owned());
        DescribeConfigsResourceResult { name, value, config_source: SOURCE, ..Default::default() }
    });
    Ok(levels.collect())
}

/// Applies all level changes, or none if any is invalid.
pub(super) fn alter(
    cluster: &ClusterState,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    resource: &AlterConfigsResource,
    validate_only: bool,
) -> Result<(), ResourceError> {
    check_node(cluster, &resource.resource_name)?;
    let mut names = BTreeSet::new();
    let mut changes = Vec::with_capacity(resource.configs.len());
    for config in &resource.configs {
        if !names.insert(&config.name) {
            return Err(invalid(format!("{} is specified twice", config.name)));
        }
        changes.push(check(monitoring, config)?);
    }
    if validate_only {
        return Ok(());
    }
    // Audit first, because the change may disable the audit log.
    for (logger, level) in &changes {
        let level = level.map_or("as at the start", LogLevel::name);
        let what = format!("Logger {}: {logger} {level}", cluster.identity.node_id);
        ctx.security().audit.changed(ctx.audit_context(), &what, "");
    }
    monitoring.loggers.change(changes.iter().copied());
    Ok(())
}

fn check<'a>(
    monitoring: &Monitoring,
    config: &'a AlterableConfig,
) -> Result<LevelChange<'a>, ResourceError> {
    let name = config.name.as_str();
    let deletes = match AlterOp::from_value(config.config_operation) {
        Some(AlterOp::Set) => false,
        Some(AlterOp::Delete) => true,
        _ => return Err(invalid(format!("{name}: a log level can only be set or deleted"))),
    };
    if !monitoring.loggers.exists(name) {
        let message = format!("Logger {name} does not exist: use DescribeConfigs to list loggers");
        return Err(ResourceError::new(ErrorCode::INVALID_CONFIG, message));
    }
    if deletes {
        if name == ROOT {
            return Err(invalid(format!("the level of {ROOT} cannot be deleted: set it instead")));
        }
        return Ok((name, None));
    }
    let Some(value) = config.value.as_deref() else {
        return Err(invalid(format!("Null value not supported for : {name}")));
    };
    match LogLevel::from_name(value) {
        Some(level) => Ok((name, Some(level))),
        None => {
            let valid_levels = LogLevel::NAMES.map(|(name, _)| name).join(", ");
            let message =
                format!("invalid log level {value} for {name}: expected one of {valid_levels}");
            Err(ResourceError::new(ErrorCode::INVALID_CONFIG, message))
        }
    }
}

fn check_node(cluster: &ClusterState, name: &str) -> Result<(), ResourceError> {
    let id = cluster.identity.node_id;
    if name.parse() == Ok(id) {
        return Ok(());
    }
    Err(invalid(format!("Unexpected broker id, expected {id}, but received {name:?}")))
}

fn invalid(message: String) -> ResourceError {
    ResourceError::new(ErrorCode::INVALID_REQUEST, message)
}
