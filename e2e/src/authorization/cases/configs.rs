//! Configs and quotas.

use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, EntryData, OpData,
};
use barnabas_wire::api::alter_configs::{self, AlterConfigsRequest};
use barnabas_wire::api::describe_client_quotas::DescribeClientQuotasRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::incremental_alter_configs::{self, IncrementalAlterConfigsRequest};
use barnabas_wire::api::list_config_resources::ListConfigResourcesRequest;

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, Permission, ResourceType};
use crate::authorization::resources::{ABSENT, GROUP, TOPIC};

/// Resources (`ConfigResource.Type`) with a config of each: topics, brokers, client metrics,
/// groups.
const RESOURCES: &[(i8, &str, &str, &str)] = &[
    (2, TOPIC, "retention.ms", "1000000"),
    (2, ABSENT, "retention.ms", "1000000"),
    (4, "1", "log.cleaner.threads", "1"),
    (4, "", "log.cleaner.threads", "1"),
    (16, "subscription", "interval.ms", "60000"),
    (32, GROUP, "consumer.session.timeout.ms", "45000"),
];

pub(super) fn rows() -> Vec<Row> {
    use Operation::{AlterConfigs, DescribeConfigs};
    use ResourceType::{Cluster, Group, Topic};
    const DESCRIBE: [&[Permission]; 3] =
        [&[(DescribeConfigs, Topic)], &[(DescribeConfigs, Cluster)], &[(DescribeConfigs, Group)]];
    const ALTER: [&[Permission]; 3] =
        [&[(AlterConfigs, Topic)], &[(AlterConfigs, Cluster)], &[(AlterConfigs, Group)]];
    const LABELS: [&str; 3] = ["of topics", "of the cluster", "of groups"];
    let mut rows = Vec::new();
    for ((describe_acls, alter), label) in DESCRIBE.into_iter().zip(ALTER).zip(LABELS) {
        rows.push(row(describe_acls, |_| describe()).with_label(label));
        rows.push(row(alter, |_| replace()).with_label(label));
        rows.push(row(alter, |_| change()).with_label(label));
    }
    rows.extend([
        row(DESCRIBE[1], |_| ListConfigResourcesRequest::default()),
        row(DESCRIBE[1], |_| ListConfigResourcesRequest::default()).with_version(0),
        row(DESCRIBE[1], |_| DescribeClientQuotasRequest::default()),
        row(ALTER[1], |_| quota()),
    ]);
    rows
}

fn describe() -> DescribeConfigsRequest {
    let resource =
        |(resource_type, name, config, _): &(i8, &str, &str, &str)| DescribeConfigsResource {
            resource_type: *resource_type,
            resource_name: (*name).to_owned(),
            configuration_keys: Some(vec![(*config).to_owned()]),
        };
    DescribeConfigsRequest {
        resources: RESOURCES.iter().map(resource).collect(),
        ..DescribeConfigsRequest::default()
    }
}

fn replace() -> AlterConfigsRequest {
    let resource = |(resource_type, name, config, value): &(i8, &str, &str, &str)| {
        let config = alter_configs::AlterableConfig {
            name: (*config).to_owned(),
            value: Some((*value).to_owned()),
        };
        alter_configs::AlterConfigsResource {
            resource_type: *resource_type,
            resource_name: (*name).to_owned(),
            configs: vec![config],
        }
    };
    let resources = RESOURCES.iter().map(resource).collect();
    AlterConfigsRequest { resources, validate_only: true }
}

fn change() -> IncrementalAlterConfigsRequest {
    let resource = |(resource_type, name, config, value): &(i8, &str, &str, &str)| {
        let config = incremental_alter_configs::AlterableConfig {
            name: (*config).to_owned(),
            value: Some((*value).to_owned()),
            ..incremental_alter_configs::AlterableConfig::default()
        };
        incremental_alter_configs::AlterConfigsResource {
            resource_type: *resource_type,
            resource_name: (*name).to_owned(),
            configs: vec![config],
        }
    };
    let resources = RESOURCES.iter().map(resource).collect();
    IncrementalAlterConfigsRequest { resources, validate_only: true }
}

fn quota() -> AlterClientQuotasRequest {
    let user =
        EntityData { entity_type: "user".to_owned(), entity_name: Some("somebody".to_owned()) };
    let rate = OpData { key: "producer_byte_rate".to_owned(), value: 1e6, remove: false };
    let entry = EntryData { entity: vec![user], ops: vec![rate] };
    AlterClientQuotasRequest { entries: vec![entry], validate_only: true }
}
