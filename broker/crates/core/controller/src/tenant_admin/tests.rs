use barnabas_metadata::level_record;
use barnabas_metadata::reserved::{TENANT_RESOURCE, USER_OWNERS_RESOURCE};
use barnabas_wire::api::incremental_alter_configs::{
    AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::*;
use crate::tests::Cluster;
use crate::{Request, Response};

fn resource(kind: i8, name: &str, values: &[(&str, Option<&str>)]) -> AlterConfigsResource {
    let configs = values.iter().map(|(name, value)| AlterableConfig {
        name: (*name).to_owned(),
        config_operation: i8::from(value.is_none()),
        value: value.map(str::to_owned),
    });
    let resource_name = name.to_owned();
    AlterConfigsResource { resource_type: kind, resource_name, configs: configs.collect() }
}

fn empty_tenant(name: &str) -> AlterConfigsResource {
    resource(TENANT_RESOURCE, name, &[(DEFINITION_KEY, Some(""))])
}

fn alter(cluster: &mut Cluster, resources: Vec<AlterConfigsResource>) -> Vec<ErrorCode> {
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    match cluster.send(&Request::IncrementalAlterConfigs(request)) {
        Response::IncrementalAlterConfigs(response) => {
            response.responses.iter().map(|it| it.error_code).collect()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn changes_tenants_conditionally_and_idempotently() {
    let mut cluster = Cluster::new(1);
    assert_eq!(alter(&mut cluster, vec![empty_tenant("shop")]), [ErrorCode::UNSUPPORTED_VERSION]);
    cluster.controller.apply(&[level_record(EXTENSIONS_FEATURE, 2)]).unwrap();
    let (one, two) = (Some("topics=1"), Some("topics=2"));
    for (expected, new, code, stored) in [
        (None, Some("principal=alice"), ErrorCode::INVALID_CONFIG, None),
        (one, two, ErrorCode::RESOURCE_NOT_FOUND, None),
        (None, one, ErrorCode::NONE, one),
        (None, one, ErrorCode::NONE, one),
        (None, two, ErrorCode::DUPLICATE_RESOURCE, one),
        (one, two, ErrorCode::NONE, two),
        (one, None, ErrorCode::INVALID_UPDATE_VERSION, two),
        (two, None, ErrorCode::NONE, None),
        (two, None, ErrorCode::NONE, None),
    ] {
        let values = [(EXPECTED_KEY, expected), (DEFINITION_KEY, new)];
        assert_eq!(alter(&mut cluster, vec![resource(TENANT_RESOURCE, "shop", &values)]), [code]);
        let tenant = cluster.controller.state().tenants.get("shop").map(AsRef::as_ref);
        assert_eq!(tenant.map(Tenant::definition).as_deref(), stored);
    }
}

#[test]
fn limits_tenants_within_one_request() {
    let mut cluster = Cluster::new(1);
    cluster.controller.apply(&[level_record(EXTENSIONS_FEATURE, 2)]).unwrap();
    alter(&mut cluster, (1..TENANTS_MAX).map(|n| empty_tenant(&n.to_string())).collect());
    let codes = alter(&mut cluster, vec![empty_tenant("a"), empty_tenant("b")]);
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::POLICY_VIOLATION]);
}

#[test]
fn stores_user_owners_without_extensions() {
    let mut cluster = Cluster::new(1);
    for (owner, code, records, count) in [
        (Some(""), ErrorCode::INVALID_CONFIG, 0, 0),
        (Some("shop"), ErrorCode::NONE, 1, 1),
        (Some("shop"), ErrorCode::NONE, 0, 1),
        (None, ErrorCode::NONE, 1, 0),
    ] {
        let change = resource(USER_OWNERS_RESOURCE, "", &[("app", owner)]);
        assert_eq!(alter(&mut cluster, vec![change]), [code]);
        assert_eq!(cluster.records.len(), records);
        assert_eq!(cluster.controller.state().user_owners.count(), count);
    }
}
