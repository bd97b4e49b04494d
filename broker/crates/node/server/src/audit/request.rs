//! Formats controller requests and their errors for the audit log. Config values may be secret, so
//! only names are logged.

use barnabas_controller::{Request, Response, RestoreRequest, TokenPrincipal, acl_filter};
use barnabas_metadata::image::{AclFilter, ConfigResourceType};
use barnabas_metadata::link::LinkRequest;
use barnabas_metadata::reserved::{
    BLOCKS_RESOURCE, REVOCATIONS_RESOURCE, SIGN_OUTS_RESOURCE, TENANT_RESOURCE,
    USER_OWNERS_RESOURCE,
};
use barnabas_security::ResourceType;
use barnabas_security::acl::{AclOperation, PatternType, Permission};
use barnabas_security::sasl::ScramMechanism;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::EntryData;
use barnabas_wire::api::create_acls::AclCreation;

use super::name;

/// Maximum items listed in one entry.
const ITEMS_MAX: usize = 20;

/// Describes the requested change. `None` for inter-node and read-only requests.
pub(crate) fn describe(request: &Request) -> Option<String> {
    match request {
        Request::CreateTopics(body) if !body.validate_only => {
            listed(&body.topics, |topic| name(&topic.name))
        }
        Request::DeleteTopics(body) => listed(&body.topics, |topic| match &topic.name {
            Some(value) => name(value),
            None => topic.topic_id.to_string(),
        }),
        Request::CreatePartitions(body) if !body.validate_only => {
            listed(&body.topics, |topic| format!("{}: {}", name(&topic.name), topic.count))
        }
        Request::AlterPartitionReassignments(body) => {
            listed(&body.topics, |topic| name(&topic.name))
        }
        Request::ElectLeaders(body) => match &body.topic_partitions {
            Some(topics) => listed(topics, |topic| name(&topic.topic)),
            None => Some("all topics".to_owned()),
        },
        Request::AlterConfigs(body) if !body.validate_only => listed(&body.resources, |resource| {
            let names = listed(&resource.configs, |config| name(&config.name));
            configs(resource.resource_type, &resource.resource_name, names.as_deref())
        }),
        Request::IncrementalAlterConfigs(body) if !body.validate_only => {
            listed(&body.resources, |resource| {
                let names = listed(&resource.configs, |config| name(&config.name));
                configs(resource.resource_type, &resource.resource_name, names.as_deref())
            })
        }
        Request::AlterClientQuotas(body) if !body.validate_only => listed(&body.entries, quotas),
        Request::AlterUserScramCredentials(body) => {
            let set = body.upsertions.iter().map(|it| ("set", it.mechanism, &it.name));
            let deleted = body.deletions.iter().map(|it| ("delete", it.mechanism, &it.name));
            listed(&set.chain(deleted).collect::<Vec<_>>(), |(verb, mechanism, user)| {
                let mechanism =
                    ScramMechanism::from_id(*mechanism).map_or("unknown", |it| it.name());
                format!("{verb} {mechanism} of {}", name(user))
            })
        }
        Request::CreateAcls(body) => listed(&body.creations, |creation| acls(&created(creation))),
        Request::DeleteAcls(body) => listed(&body.filters, |filter| acls(&acl_filter(filter))),
        Request::CreateDelegationToken(body) => {
            let owner = TokenPrincipal::owner(&body.user, &body.request);
            Some(format!("delegation token of {}", name(&owner.to_string())))
        }
        // The request identifies the token only by its HMAC, which is a secret.
        Request::ExpireDelegationToken(_) | Request::RenewDelegationToken(_) => {
            Some("delegation token".to_owned())
        }
        Request::Restore(RestoreRequest::Topic { topic, generation, validate_only: false }) => {
            Some(format!("{} from topic {} of backup {generation}", name(&topic.name), topic.id))
        }
        Request::Link(body) => link_change(body),
        Request::UnregisterBroker(body) => Some(format!("broker {}", body.broker_id)),
        Request::UnregisterController(body) => Some(format!("controller {}", body.controller_id)),
        Request::UpdateFeatures(body) if !body.validate_only => {
            listed(&body.feature_updates, |update| {
                format!("{}: {}", name(&update.feature), update.max_version_level)
            })
        }
        _ => None,
    }
}

/// The distinct error codes in a response.
pub(crate) fn errors(response: &Response) -> String {
    let mut codes: Vec<ErrorCode> = match response {
        Response::CreateTopics(body) => body.topics.iter().map(|it| it.error_code).collect(),
        Response::DeleteTopics(body) => body.responses.iter().map(|it| it.error_code).collect(),
        Response::CreatePartitions(body) => body.results.iter().map(|it| it.error_code).collect(),
        Response::AlterPartitionReassignments(body) => {
            let partitions = body.responses.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|it| it.error_code).chain([body.error_code]).collect()
        }
        Response::ElectLeaders(body) => {
            let partitions =
                body.replica_election_results.iter().flat_map(|it| &it.partition_result);
            partitions.map(|it| it.error_code).chain([body.error_code]).collect()
        }
        Response::AlterConfigs(body) => body.responses.iter().map(|it| it.error_code).collect(),
        Response::IncrementalAlterConfigs(body) => {
            body.responses.iter().map(|it| it.error_code).collect()
        }
        Response::AlterClientQuotas(body) => body.entries.iter().map(|it| it.error_code).collect(),
        Response::AlterUserScramCredentials(body) => {
            body.results.iter().map(|it| it.error_code).collect()
        }
        Response::CreateAcls(body) => body.results.iter().map(|it| it.error_code).collect(),
        Response::DeleteAcls(body) => body.filter_results.iter().map(|it| it.error_code).collect(),
        Response::CreateDelegationToken(body) => vec![body.error_code],
        Response::ExpireDelegationToken(body) => vec![body.error_code],
        Response::RenewDelegationToken(body) => vec![body.error_code],
        Response::Link(body) => vec![ErrorCode(body.error_code)],
        Response::Restore(Err(error)) => vec![error.code],
        Response::UnregisterBroker(body) => vec![body.error_code],
        Response::UnregisterController(body) => vec![body.error_code],
        Response::UpdateFeatures(body) => vec![body.error_code],
        _ => Vec::new(),
    };
    codes.retain(|code| *code != ErrorCode::NONE);
    codes.sort_unstable_by_key(|code| code.0);
    codes.dedup();
    codes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Joins the first items and counts the rest. `None` if there are no items.
pub(super) fn listed<T>(items: &[T], text: impl Fn(&T) -> String) -> Option<String> {
    let mut texts: Vec<_> = items.iter().take(ITEMS_MAX).map(text).collect();
    let others = items.len() - texts.len();
    if others > 0 {
        texts.push(format!("{others} more"));
    }
    (!texts.is_empty()).then(|| texts.join(", "))
}

fn configs(resource_type: i8, resource: &str, names: Option<&str>) -> String {
    let resource_type = match ConfigResourceType::from_value(resource_type) {
        Some(value) => format!("{value:?}"),
        None if resource_type == TENANT_RESOURCE => "Tenant".to_owned(),
        None if resource_type == USER_OWNERS_RESOURCE => "UserOwners".to_owned(),
        None if resource_type == SIGN_OUTS_RESOURCE => "ConsoleSignOuts".to_owned(),
        None if resource_type == REVOCATIONS_RESOURCE => "Revocations".to_owned(),
        None if resource_type == BLOCKS_RESOURCE => "Blocks".to_owned(),
        None => resource_type.to_string(),
    };
    format!("{resource_type} {}: {}", name(resource), names.unwrap_or("none"))
}

/// Formats as `Link old: Mirroring from old:9092`.
fn link_change(request: &LinkRequest) -> Option<String> {
    match request {
        LinkRequest::Put { name: link, definition, .. } => {
            let source = name(&definition.bootstrap.join(","));
            Some(format!("Link {}: {} from {source}", name(link), definition.state))
        }
        LinkRequest::Delete { name: link } => Some(format!("Link {}: deleted", name(link))),
        LinkRequest::Step { .. } => None,
    }
}

/// Formats as `user app, client-id default: producer_byte_rate 1000`.
fn quotas(entry: &EntryData) -> String {
    let entity = listed(&entry.entity, |part| {
        let display_name = part.entity_name.as_deref().map_or_else(|| "default".to_owned(), name);
        format!("{} {display_name}", name(&part.entity_type))
    });
    let changes = listed(&entry.ops, |change| match change.remove {
        true => format!("{} removed", name(&change.key)),
        false => format!("{} {}", name(&change.key), change.value),
    });
    format!("{}: {}", entity.unwrap_or_default(), changes.unwrap_or_default())
}

fn created(creation: &AclCreation) -> AclFilter {
    AclFilter {
        resource_type: creation.resource_type,
        resource_name: Some(creation.resource_name.clone()),
        pattern_type: creation.resource_pattern_type,
        principal: Some(creation.principal.clone()),
        host: Some(creation.host.clone()),
        operation: creation.operation,
        permission_type: creation.permission_type,
    }
}

/// Formats as `Allow Read Topic Literal orders for User:app from *`.
fn acls(filter: &AclFilter) -> String {
    let any = || "any".to_owned();
    let text = |text: &Option<String>| text.as_deref().map_or_else(any, name);
    let permission = Permission::from_code(filter.permission_type);
    let operation = match AclOperation::from_code(filter.operation) {
        Some(AclOperation::Only(operation)) => format!("{operation:?}"),
        Some(AclOperation::All) => "All".to_owned(),
        None => any(),
    };
    let resource_type = ResourceType::from_code(filter.resource_type);
    let pattern_type = PatternType::from_code(filter.pattern_type);
    format!(
        "{} {operation} {} {} {} for {} from {}",
        permission.map_or_else(any, |value| format!("{value:?}")),
        resource_type.map_or_else(any, |value| format!("{value:?}")),
        pattern_type.map_or_else(any, |value| format!("{value:?}")),
        text(&filter.resource_name),
        text(&filter.principal),
        text(&filter.host),
    )
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::incremental_alter_configs::{
        AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
    };

    use super::*;

    #[test]
    fn omits_config_values() {
        let config = AlterableConfig {
            name: "ssl.key.password".to_owned(),
            config_operation: 0,
            value: Some("hunter2".to_owned()),
        };
        let resource = AlterConfigsResource {
            resource_type: ConfigResourceType::Broker.value(),
            resource_name: "1".to_owned(),
            configs: vec![config],
        };
        let request =
            IncrementalAlterConfigsRequest { resources: vec![resource; 21], validate_only: false };
        let text = describe(&Request::IncrementalAlterConfigs(request)).unwrap();
        assert!(text.starts_with("Broker 1: ssl.key.password, Broker 1: "), "{text}");
        assert!(text.ends_with(", 1 more"), "{text}");
    }

    #[test]
    fn formats_acl() {
        let creation = AclCreation {
            resource_type: 2,
            resource_name: "orders\n".to_owned(),
            resource_pattern_type: 4,
            principal: "User:app".to_owned(),
            host: "*".to_owned(),
            operation: 3,
            permission_type: 3,
        };
        let expected = "Allow Read Topic Prefixed orders\\n for User:app from *";
        assert_eq!(acls(&created(&creation)), expected);
    }
}
