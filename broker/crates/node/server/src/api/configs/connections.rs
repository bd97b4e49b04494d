//! The config resources of this broker's connections, and of the revocations and blocks that it
//! enforces.

use std::cmp::Reverse;
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_client::cluster::link_wire;
use barnabas_metadata::block::Block;
use barnabas_metadata::connections::{ConnectionList, ConnectionsQuery, INTERVAL_MS_MAX, ROWS_MAX};
use barnabas_metadata::reserved::{BLOCKS_RESOURCE, CONNECTIONS_RESOURCE, REVOCATIONS_RESOURCE};
use barnabas_net::ListenerRole;
use barnabas_security::acl::SuperUsers;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};
use barnabas_wire::api::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};

use super::config_resource::authorize;
use super::resource_id::ResourceId;
use crate::access::{Operation, Principal, Requester, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;
use crate::logins::{Login, Proof, Viewer};

/// `AlterConfigOp.OpType.DELETE`.
const DELETE: i8 = 1;

type Entries = Result<Vec<DescribeConfigsResourceResult>, ResourceError>;

/// Describes connections, revocations or blocks. The resource's name is this broker's ID, or empty.
pub(super) async fn describe(ctx: &RequestContext, resource: &DescribeConfigsResource) -> Entries {
    // One broker must not confirm a revocation for another whose address leads to it.
    let id = ctx.node().cluster.identity.node_id;
    if !resource.resource_name.is_empty() && resource.resource_name.parse() != Ok(id) {
        return Err(invalid(format!(
            "the request reached broker {id}: check advertised.listeners"
        )));
    }
    let keys = resource.configuration_keys.as_deref().unwrap_or_default();
    if resource.resource_type != CONNECTIONS_RESOURCE {
        if !ctx.allows_unaudited(Operation::DescribeConfigs, Resource::Cluster) {
            authorize(ctx, Operation::Alter, ResourceId::new(resource.resource_type, ""))?;
        }
        let is_blocks = resource.resource_type == BLOCKS_RESOURCE;
        return Ok(if is_blocks { blocks(ctx, keys) } else { revocations(ctx, keys) });
    }
    let query = link_wire::join(keys.iter()).map_err(|error| invalid(error.to_string()))?;
    let viewer = match ctx.allows_unaudited(Operation::DescribeConfigs, Resource::Cluster) {
        true => Viewer::All,
        false => Viewer::of(&ctx.principal, &ctx.node().cluster.image.load().tenants),
    };
    match query {
        ConnectionsQuery::List { user } => {
            Ok(link_wire::reply(&list(ctx, &viewer, user.as_deref())))
        }
        ConnectionsQuery::Traffic { interval_ms, order, limit } => {
            if interval_ms > INTERVAL_MS_MAX {
                return Err(invalid(format!("the interval must not exceed {INTERVAL_MS_MAX} ms")));
            }
            ctx.mark_waiting();
            let rows = ctx.security().logins.measure(viewer, Duration::from_millis(interval_ms));
            let busy = |it: _| ResourceError::new(ErrorCode::POLICY_VIOLATION, format!("{it}"));
            let mut rows = rows.await.map_err(busy)?;
            rows.sort_by_key(|row| Reverse(row.traffic.rank(order)));
            rows.truncate(limit.min(ROWS_MAX));
            Ok(link_wire::reply(&rows))
        }
    }
}

fn list(ctx: &RequestContext, viewer: &Viewer, user: Option<&str>) -> ConnectionList {
    let mut logins = ctx.security().logins.list(user);
    logins.retain(|login| viewer.sees(login));
    let (image, now_ms) = (ctx.node().cluster.image.load(), ctx.node().clock.monotonic_ms());
    let rows = logins.iter().take(ROWS_MAX).map(|login| login.describe(&image.scram, now_ms));
    ConnectionList { connections: rows.collect(), total: logins.len() }
}

/// Leaves out a user until the requests of its closed connections have stopped.
fn revocations(ctx: &RequestContext, users: &[String]) -> Vec<DescribeConfigsResourceResult> {
    let (image, logins) = (ctx.node().cluster.image.load(), &ctx.security().logins);
    let mut found: Vec<_> = match users {
        [] => image.revocations.iter().collect(),
        _ => users.iter().filter_map(|it| Some((&**it, image.revocations.get(it)?))).collect(),
    };
    found.retain(|(user, _)| !logins.any_of(user, |it| it.connection.closer.is_closed()));
    let entries = found.into_iter().map(|(user, revocation)| DescribeConfigsResourceResult {
        name: user.to_owned(),
        value: Some(revocation.to_string()),
        ..Default::default()
    });
    entries.collect()
}

/// The value is null until the requests of the user's closed connections have stopped.
fn blocks(ctx: &RequestContext, users: &[String]) -> Vec<DescribeConfigsResourceResult> {
    let (image, logins) = (ctx.node().cluster.image.load(), &ctx.security().logins);
    let found: Vec<_> = match users {
        [] => image.revocations.blocks().collect(),
        _ => users.iter().filter_map(|it| Some((&**it, image.revocations.block(it)?))).collect(),
    };
    let entries = found.into_iter().map(|(user, block)| {
        let is_pending = *block == Block::Login && logins.any_of(user, |_| true);
        let value = (!is_pending).then(|| block.to_string());
        DescribeConfigsResourceResult { name: user.to_owned(), value, ..Default::default() }
    });
    entries.collect()
}

/// Removes the revocations and blocks that could lock out a node, the operator or the last
/// administrator.
pub(super) fn take_revocations_of_nodes(
    ctx: &RequestContext,
    resources: &mut Vec<AlterConfigsResource>,
) -> Vec<(AlterConfigsResource, ResourceError)> {
    let mut rejected = Vec::new();
    resources.retain(|resource| {
        let objection: fn(&RequestContext, &AlterableConfig) -> Option<String> =
            match resource.resource_type {
                REVOCATIONS_RESOURCE => objection_to_revocation,
                BLOCKS_RESOURCE => objection_to_block,
                _ => return true,
            };
        // Anyone else is denied later, and learns no names.
        if ctx.allows_unaudited(Operation::Alter, Resource::Cluster)
            && let Some(message) = resource.configs.iter().find_map(|it| objection(ctx, it))
        {
            rejected.push((resource.clone(), invalid(message)));
            return false;
        }
        true
    });
    rejected
}

fn objection_to_revocation(ctx: &RequestContext, config: &AlterableConfig) -> Option<String> {
    is_used_by_nodes(ctx, &config.name).then(|| {
        format!(
            "cannot revoke {}, which nodes or the operator use: give them another credential and \
             restart them instead",
            config.name
        )
    })
}

/// Super users are exempt, because that covers an operator or a node that is not connected now.
/// Without an authorizer, nothing identifies those.
fn objection_to_block(ctx: &RequestContext, config: &AlterableConfig) -> Option<String> {
    let user = config.name.as_str();
    let super_users = ctx.node().cluster.static_config.file().get("super.users");
    let super_users = super_users.and_then(|it| SuperUsers::parse(it).ok());
    let cause = if user == ctx.principal.name() {
        "it is the user of this request: ask another administrator"
    } else if config.config_operation == DELETE {
        return None;
    } else if !ctx.security().authorizer.has_acls() {
        "without an authorizer any client can lift it: enable ACLs, or change the user's \
         credential or quota"
    } else if user == Principal::anonymous().name() {
        "it stands for all unauthenticated clients: require authentication, or set a quota"
    } else if is_used_by_nodes(ctx, user) {
        "nodes or the operator use it"
    } else if super_users.is_some_and(|it| it.contains(&Principal::user(user))) {
        "it is in super.users, like nodes and the operator: replace its credential instead"
    } else {
        return None;
    };
    Some(format!("cannot change the block of {user}, because {cause}"))
}

fn is_used_by_nodes(ctx: &RequestContext, user: &str) -> bool {
    let security = ctx.security();
    // Administrators with passwords or tokens may share the inter-broker listener.
    let is_node = |login: &Login| {
        let (connection, identity) = (&login.connection, login.identity().clone());
        let (principal, address) = (&identity.principal, connection.peer.ip());
        let has_certificate = connection.is_internal && matches!(identity.proof, Proof::Connection);
        (has_certificate || connection.role == ListenerRole::Controller)
            && security.has_cluster_action(Requester { principal, address, client_id: None })
    };
    let mut own = security.sasl.to_brokers.iter().chain(&security.sasl.to_controllers);
    user == Principal::anonymous().name()
        || own.any(|it| matches!(it, Credentials::Fixed(it) if it.user == user))
        || security.logins.any_of(user, is_node)
}

/// Not `INVALID_REQUEST`, by which clients recognize nodes without these resources.
fn invalid(message: String) -> ResourceError {
    ResourceError::new(ErrorCode::INVALID_CONFIG, message)
}
