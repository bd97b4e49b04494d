//! DescribeClientQuotas: the quotas that a filter matches (KIP-546, `ClientQuotasImage.describe`).

use std::collections::BTreeMap;

use barnabas_metadata::image::QuotaEntity;
use barnabas_metadata::quota;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_client_quotas::{
    ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntityData,
    EntryData, ValueData,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;
use crate::node::ClusterState;

/// Reads this broker's metadata image.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeClientQuotasRequest,
) -> DescribeClientQuotasResponse {
    let filter = if ctx.allows(Operation::DescribeConfigs, Resource::Cluster) {
        Filter::new(request)
    } else {
        let code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        Err(ResourceError::new(code, "describing quotas is not allowed"))
    };
    match filter {
        Ok(filter) => {
            let image = cluster.image.load();
            let found = image.quotas.iter().filter(|(entity, _)| filter.matches(entity));
            let entries = found.map(|(entity, values)| described(entity, values)).collect();
            DescribeClientQuotasResponse { entries: Some(entries), ..Default::default() }
        }
        Err(ResourceError { code, message }) => DescribeClientQuotasResponse {
            error_code: code,
            error_message: Some(message),
            entries: None,
            ..Default::default()
        },
    }
}

/// A filter on one entity component.
#[derive(Debug, PartialEq)]
enum Match {
    /// Matches this name. `None` matches the default entity.
    Name(Option<String>),
    Any,
}

/// A filter on quota entities.
#[derive(Debug)]
struct Filter {
    parts: BTreeMap<String, Match>,
    /// Whether to exclude entities with additional components.
    strict: bool,
}

impl Filter {
    fn new(request: DescribeClientQuotasRequest) -> Result<Self, ResourceError> {
        let invalid = |message: String| ResourceError::new(ErrorCode::INVALID_REQUEST, message);
        let mut parts = BTreeMap::new();
        for ComponentData { entity_type, match_type, r#match: name } in request.components {
            if ![quota::USER, quota::CLIENT_ID, quota::IP].contains(&entity_type.as_str()) {
                let message = format!("unsupported entity type {entity_type:?}");
                return Err(ResourceError::new(ErrorCode::UNSUPPORTED_VERSION, message));
            }
            let matcher = match (match_type, name) {
                (0, Some(name)) => Match::Name(Some(name)),
                (1, None) => Match::Name(None),
                (2, None) => Match::Any,
                (0, None) => return Err(invalid("an exact match needs a name".to_owned())),
                (1 | 2, Some(_)) => {
                    return Err(invalid(format!("match type {match_type} must not have a name")));
                }
                _ => {
                    let hint = "0 is a name, 1 the default, 2 any";
                    return Err(invalid(format!("match type {match_type} is unknown: {hint}")));
                }
            };
            if parts.contains_key(&entity_type) {
                return Err(invalid(format!("duplicate filter component {entity_type}")));
            }
            parts.insert(entity_type, matcher);
        }
        if parts.contains_key(quota::IP) && parts.len() > 1 {
            return Err(invalid("ip cannot be combined with other entity types".to_owned()));
        }
        Ok(Self { parts, strict: request.strict })
    }

    fn matches(&self, entity: &QuotaEntity) -> bool {
        let component_matches = |(entity_type, matcher): (&String, &Match)| match matcher {
            Match::Any => entity.contains_key(entity_type),
            Match::Name(name) => entity.get(entity_type) == Some(name),
        };
        (!self.strict || entity.len() == self.parts.len())
            && self.parts.iter().all(component_matches)
    }
}

fn described(entity: &QuotaEntity, values: &BTreeMap<String, f64>) -> EntryData {
    let part = |(entity_type, name): (&String, &Option<String>)| EntityData {
        entity_type: entity_type.clone(),
        entity_name: name.clone(),
    };
    let value = |(key, value): (&String, &f64)| ValueData { key: key.clone(), value: *value };
    EntryData {
        entity: entity.iter().map(part).collect(),
        values: values.iter().map(value).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(components: &[(&str, i8, Option<&str>)], strict: bool) -> Result<Filter, ErrorCode> {
        let component = |(entity_type, match_type, name): &(&str, i8, Option<&str>)| {
            let (entity_type, r#match) = ((*entity_type).to_owned(), name.map(str::to_owned));
            ComponentData { entity_type, match_type: *match_type, r#match }
        };
        let components = components.iter().map(component).collect();
        let filter = Filter::new(DescribeClientQuotasRequest { components, strict });
        filter.map_err(|rejected| rejected.code)
    }

    #[test]
    fn filters_match_as_in_apache_kafka() {
        let (user, id) = ("user".to_owned(), "client-id".to_owned());
        let ann = QuotaEntity::from([(user.clone(), Some("ann".to_owned()))]);
        let anns_ids = QuotaEntity::from([(user, Some("ann".to_owned())), (id, None)]);
        let found = |components: &[_], strict| {
            let filter = filter(components, strict).unwrap();
            [&ann, &anns_ids].map(|entity| filter.matches(entity))
        };
        assert_eq!(found(&[], false), [true, true]);
        assert_eq!(found(&[], true), [false, false]);
        assert_eq!(found(&[("user", 0, Some("ann"))], false), [true, true]);
        assert_eq!(found(&[("user", 0, Some("ann"))], true), [true, false]);
        assert_eq!(found(&[("user", 0, Some("bob"))], false), [false, false]);
        assert_eq!(found(&[("user", 1, None)], false), [false, false]);
        assert_eq!(found(&[("client-id", 1, None)], false), [false, true]);
        assert_eq!(found(&[("user", 2, None), ("client-id", 2, None)], true), [false, true]);
    }

    #[test]
    fn rejects_invalid_filters() {
        let rejected = |components: &[_]| filter(components, false).unwrap_err();
        assert_eq!(rejected(&[("group", 2, None)]), ErrorCode::UNSUPPORTED_VERSION);
        let invalid: [&[(&str, i8, Option<&str>)]; 6] = [
            &[("user", 0, None)],
            &[("user", 1, Some("ann"))],
            &[("user", 2, Some("ann"))],
            &[("user", 3, None)],
            &[("user", 2, None), ("user", 1, None)],
            &[("ip", 2, None), ("user", 2, None)],
        ];
        for components in invalid {
            assert_eq!(rejected(components), ErrorCode::INVALID_REQUEST, "{components:?}");
        }
    }
}
