//! A broker that keeps ACLs, credentials, quotas, owners, revocations, tenants, links and configs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_client::cluster::link_wire::{LinkCall, parse_change, reply};
use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::link::{Link, LinkRequest, LinkStatus};
use barnabas_metadata::reserved::{
    LINK_RESOURCE, REVOCATIONS_RESOURCE, TENANT_RESOURCE, USER_OWNERS_RESOURCE,
};
use barnabas_metadata::revocation::Revocation;
use barnabas_metadata::tenant::UserOwner;
use barnabas_wire::api::api_versions::ApiVersionsResponse;
use barnabas_wire::api::describe_cluster::{DescribeClusterBroker, DescribeClusterResponse};
use barnabas_wire::api::update_features::UpdateFeaturesResponse;
use barnabas_wire::api::{
    alter_client_quotas as alter_quotas, alter_user_scram_credentials as alter_scram, create_acls,
    delete_acls, describe_acls, describe_client_quotas as describe_quotas, describe_configs,
    describe_user_scram_credentials as describe_scram, incremental_alter_configs as alter_configs,
};
use barnabas_wire::{ApiKey, ErrorCode};
use bytes::Bytes;

use super::broker::{Call, FakeBroker, finalized, versions};
use crate::kafka::{AclEntry, Configs, Quotas, Revocations, principal};

pub(crate) const APIS: [ApiKey; 12] = [
    ApiKey::ApiVersions,
    ApiKey::DescribeCluster,
    ApiKey::UpdateFeatures,
    ApiKey::DescribeAcls,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::DescribeClientQuotas,
    ApiKey::AlterClientQuotas,
    ApiKey::DescribeUserScramCredentials,
    ApiKey::AlterUserScramCredentials,
    ApiKey::DescribeConfigs,
    ApiKey::IncrementalAlterConfigs,
];
/// `ConfigSource.DYNAMIC_GROUP_CONFIG`.
const SET_ON_GROUP: i8 = 8;
/// `ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG`.
const SET_FOR_ALL: i8 = 3;
/// The key of the cluster-wide broker configs in [`State::groups`].
pub(crate) const CLUSTER_WIDE: &str = "";

/// The state of one user.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Account {
    pub acls: BTreeSet<AclEntry>,
    /// Iterations, by the ID of the mechanism.
    pub passwords: BTreeMap<i8, i32>,
    pub quotas: Quotas,
}

#[derive(Default)]
pub(crate) struct State {
    pub users: BTreeMap<String, Account>,
    pub groups: BTreeMap<String, Configs>,
    /// The owner of each user, with the user's state when it was set.
    pub owners: BTreeMap<String, (String, Account)>,
    /// Whether the broker is of Apache Kafka, which stores no owners.
    pub lacks_owners: bool,
    pub revocations: Revocations,
    /// Whether the broker does not know revocations.
    pub lacks_revocations: bool,
    /// A user whose revocation the controller rejects, with the rest of its request.
    pub irrevocable: Option<String>,
    /// The IDs of the registered brokers.
    pub brokers: BTreeSet<i32>,
    /// The brokers that do not share this state, by host.
    pub cut_off: BTreeMap<String, FakeKafka>,
    /// The definitions of the tenants, if the feature level is raised.
    pub tenants: Option<Configs>,
    /// Whether the feature level cannot be raised.
    pub has_kafka_node: bool,
    /// Whether requests for tenants fail.
    pub hides_tenants: bool,
    /// Cluster links. Each reports one topic.
    pub links: BTreeMap<String, Link>,
    /// Whether there is no authorizer. ACLs are kept, but not shown.
    pub is_open: bool,
    /// The number of requests left before the broker closes every connection.
    pub fails_after: Option<usize>,
    /// Called for each request that gets a response.
    pub on_request: Option<Box<dyn Fn(ApiKey) + Send>>,
}

/// Clones share the state. The second field is the broker's ID.
#[derive(Clone, Default)]
pub(crate) struct FakeKafka(Arc<Mutex<State>>, i32);

impl FakeKafka {
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub(crate) fn account(&self, name: &str) -> Account {
        self.state().users.get(name).cloned().unwrap_or_default()
    }
}

impl FakeBroker for FakeKafka {
    fn at(&self, host: &str) -> Self {
        let state = self.state();
        // A pod's address ends with its ID. The Service leads to the first broker.
        let id = host.rsplit_once('.').and_then(|(_, id)| id.parse().ok());
        let id = id.or(state.brokers.first().copied()).unwrap_or_default();
        Self(Arc::clone(&state.cut_off.get(host).unwrap_or(self).0), id)
    }

    async fn respond(&self, call: Call) -> Option<Bytes> {
        let mut state = self.state();
        if let Some(left) = &mut state.fails_after {
            *left = left.checked_sub(1)?;
        }
        if let Some(on_request) = &state.on_request {
            on_request(call.key());
        }
        Some(match call.key() {
            ApiKey::ApiVersions => call.reply(&state.versions()),
            ApiKey::DescribeCluster => call.reply(&state.describe_cluster()),
            ApiKey::DescribeAcls => call.reply(&state.describe_acls(call.request())),
            ApiKey::CreateAcls => call.reply(&state.create_acls(call.request())),
            ApiKey::DeleteAcls => call.reply(&state.delete_acls(call.request())),
            ApiKey::DescribeClientQuotas => call.reply(&state.describe_quotas(call.request())),
            ApiKey::AlterClientQuotas => call.reply(&state.alter_quotas(call.request())),
            ApiKey::DescribeUserScramCredentials => {
                call.reply(&state.describe_scram(call.request()))
            }
            ApiKey::AlterUserScramCredentials => call.reply(&state.alter_scram(call.request())),
            ApiKey::DescribeConfigs => call.reply(&state.describe_configs(call.request(), self.1)),
            ApiKey::IncrementalAlterConfigs => call.reply(&state.alter_configs(call.request())),
            ApiKey::UpdateFeatures => call.reply(&state.raise_level()),
            other => panic!("{other:?}"),
        })
    }
}

impl State {
    fn versions(&self) -> ApiVersionsResponse {
        let level = finalized(EXTENSIONS_FEATURE, if self.tenants.is_some() { 2 } else { 0 });
        ApiVersionsResponse { finalized_features: vec![level], ..versions(APIS) }
    }

    fn describe_cluster(&self) -> DescribeClusterResponse {
        let broker = |id: &i32| DescribeClusterBroker { broker_id: *id, ..Default::default() };
        let brokers = self.brokers.iter().map(broker).collect();
        DescribeClusterResponse { brokers, ..Default::default() }
    }

    fn revoke(&mut self, configs: Vec<alter_configs::AlterableConfig>) -> ErrorCode {
        let is_irrevocable = configs.iter().any(|it| self.irrevocable.as_ref() == Some(&it.name));
        if self.lacks_revocations || is_irrevocable {
            return ErrorCode::INVALID_REQUEST;
        }
        for config in configs {
            let stored = self.revocations.entry(config.name).or_default();
            *stored = stored.merge(Revocation::parse(&config.value.unwrap()).unwrap());
        }
        ErrorCode::NONE
    }

    fn raise_level(&mut self) -> UpdateFeaturesResponse {
        if self.has_kafka_node {
            let error_code = ErrorCode::INVALID_UPDATE_VERSION;
            return UpdateFeaturesResponse { error_code, ..Default::default() };
        }
        self.tenants.get_or_insert_default();
        UpdateFeaturesResponse::default()
    }

    fn user(&mut self, name: &str) -> &mut Account {
        self.users.entry(name.trim_start_matches("User:").to_owned()).or_default()
    }

    fn describe_acls(
        &self,
        request: describe_acls::DescribeAclsRequest,
    ) -> describe_acls::DescribeAclsResponse {
        let mut response = describe_acls::DescribeAclsResponse::default();
        if self.is_open {
            response.error_code = ErrorCode::SECURITY_DISABLED;
            return response;
        }
        let filter = request.principal_filter;
        for (name, account) in &self.users {
            let principal = principal(name);
            if filter.as_ref().is_some_and(|filter| *filter != principal) {
                continue;
            }
            for acl in account.acls.iter().cloned() {
                response.resources.push(describe_acls::DescribeAclsResource {
                    resource_type: acl.resource_type,
                    resource_name: acl.resource_name,
                    pattern_type: acl.pattern_type,
                    acls: vec![describe_acls::AclDescription {
                        principal: principal.clone(),
                        host: acl.host,
                        operation: acl.operation,
                        permission_type: acl.permission_type,
                    }],
                });
            }
        }
        response
    }

    fn create_acls(
        &mut self,
        request: create_acls::CreateAclsRequest,
    ) -> create_acls::CreateAclsResponse {
        let mut response = create_acls::CreateAclsResponse::default();
        for acl in request.creations {
            self.user(&acl.principal).acls.insert(AclEntry {
                resource_type: acl.resource_type,
                resource_name: acl.resource_name,
                pattern_type: acl.resource_pattern_type,
                host: acl.host,
                operation: acl.operation,
                permission_type: acl.permission_type,
            });
            response.results.push(Default::default());
        }
        response
    }

    fn delete_acls(
        &mut self,
        request: delete_acls::DeleteAclsRequest,
    ) -> delete_acls::DeleteAclsResponse {
        let mut response = delete_acls::DeleteAclsResponse::default();
        for filter in request.filters {
            self.user(&filter.principal_filter.unwrap()).acls.remove(&AclEntry {
                resource_type: filter.resource_type_filter,
                resource_name: filter.resource_name_filter.unwrap(),
                pattern_type: filter.pattern_type_filter,
                host: filter.host_filter.unwrap(),
                operation: filter.operation,
                permission_type: filter.permission_type,
            });
            response.filter_results.push(Default::default());
        }
        response
    }

    fn describe_quotas(
        &self,
        mut request: describe_quotas::DescribeClientQuotasRequest,
    ) -> describe_quotas::DescribeClientQuotasResponse {
        let filter = request.components.remove(0).r#match;
        let mut entries = Vec::new();
        for (name, account) in &self.users {
            if filter.as_ref().is_none_or(|filter| filter == name) {
                let (entity_type, entity_name) = ("user".to_owned(), Some(name.clone()));
                let values = account.quotas.clone().into_iter();
                let values = values.map(|(key, value)| describe_quotas::ValueData { key, value });
                entries.push(describe_quotas::EntryData {
                    entity: vec![describe_quotas::EntityData { entity_type, entity_name }],
                    values: values.collect(),
                });
            }
        }
        describe_quotas::DescribeClientQuotasResponse {
            entries: Some(entries),
            ..Default::default()
        }
    }

    fn alter_quotas(
        &mut self,
        request: alter_quotas::AlterClientQuotasRequest,
    ) -> alter_quotas::AlterClientQuotasResponse {
        let mut response = alter_quotas::AlterClientQuotasResponse::default();
        for alter_quotas::EntryData { entity, ops } in request.entries {
            let quotas = &mut self.user(entity[0].entity_name.as_ref().unwrap()).quotas;
            for op in ops {
                quotas.remove(&op.key);
                quotas.extend((!op.remove).then_some((op.key, op.value)));
            }
            response.entries.push(alter_quotas::ResponseEntryData { entity, ..Default::default() });
        }
        response
    }

    fn describe_scram(
        &mut self,
        request: describe_scram::DescribeUserScramCredentialsRequest,
    ) -> describe_scram::DescribeUserScramCredentialsResponse {
        let mut response = describe_scram::DescribeUserScramCredentialsResponse::default();
        let all = self.users.keys().map(|name| describe_scram::UserName { name: name.clone() });
        let users = request.users.unwrap_or_else(|| all.collect());
        for user in users {
            let passwords = self.user(&user.name).passwords.clone();
            let is_known = !passwords.is_empty();
            let info =
                |(mechanism, iterations)| describe_scram::CredentialInfo { mechanism, iterations };
            response.results.push(describe_scram::DescribeUserScramCredentialsResult {
                user: user.name,
                error_code: if is_known { ErrorCode::NONE } else { ErrorCode::RESOURCE_NOT_FOUND },
                error_message: None,
                credential_infos: passwords.into_iter().map(info).collect(),
            });
        }
        response
    }

    fn alter_scram(
        &mut self,
        request: alter_scram::AlterUserScramCredentialsRequest,
    ) -> alter_scram::AlterUserScramCredentialsResponse {
        let done =
            |user| alter_scram::AlterUserScramCredentialsResult { user, ..Default::default() };
        let mut response = alter_scram::AlterUserScramCredentialsResponse::default();
        for deletion in request.deletions {
            self.user(&deletion.name).passwords.remove(&deletion.mechanism);
            response.results.push(done(deletion.name));
        }
        for upsertion in request.upsertions {
            self.user(&upsertion.name).passwords.insert(upsertion.mechanism, upsertion.iterations);
            response.results.push(done(upsertion.name));
        }
        response
    }

    fn owner(&self, user: &str) -> Option<UserOwner> {
        let (owner, then) = self.owners.get(user).cloned()?;
        let now = self.users.get(user).cloned().unwrap_or_default();
        let is_stale = (!now.acls.is_empty() && now.acls != then.acls)
            || (!now.passwords.is_empty() && now.passwords != then.passwords);
        Some(UserOwner { owner, is_stale })
    }

    fn config_error(&self, resource_type: i8) -> ErrorCode {
        let is_unknown = (self.lacks_owners && resource_type == USER_OWNERS_RESOURCE)
            || (self.lacks_revocations && resource_type == REVOCATIONS_RESOURCE)
            || (self.hides_tenants && resource_type == TENANT_RESOURCE);
        if is_unknown { ErrorCode::INVALID_REQUEST } else { ErrorCode::NONE }
    }

    fn describe_links(&self, call: LinkCall) -> describe_configs::DescribeConfigsResult {
        let configs = match call {
            LinkCall::List => Some(reply(&Vec::from_iter(self.links.values()))),
            LinkCall::Status { name, .. } => self.links.get(&name).cloned().map(|link| {
                reply(&LinkStatus { link, is_observed: true, topic_count: 1, ..Default::default() })
            }),
            other => panic!("{other:?}"),
        };
        describe_configs::DescribeConfigsResult {
            error_code: configs.as_ref().map_or(ErrorCode::RESOURCE_NOT_FOUND, |_| ErrorCode::NONE),
            configs: configs.unwrap_or_default(),
            ..Default::default()
        }
    }

    fn change_link(&mut self, request: LinkRequest) {
        match request {
            LinkRequest::Put { name, definition, .. } => {
                let link = self.links.entry(name.clone()).or_default();
                (link.name, link.definition) = (name, *definition);
            }
            LinkRequest::Delete { name } => drop(self.links.remove(&name)),
            other => panic!("{other:?}"),
        }
    }

    fn describe_configs(
        &self,
        request: describe_configs::DescribeConfigsRequest,
        broker: i32,
    ) -> describe_configs::DescribeConfigsResponse {
        let config =
            |(name, value), config_source| describe_configs::DescribeConfigsResourceResult {
                name,
                value: Some(value),
                config_source,
                ..Default::default()
            };
        let mut response = describe_configs::DescribeConfigsResponse::default();
        for resource in request.resources {
            if resource.resource_type == LINK_RESOURCE {
                response.results.push(self.describe_links(LinkCall::parse(&resource).unwrap()));
                continue;
            }
            let configs: Configs = if resource.resource_type == USER_OWNERS_RESOURCE {
                let users = resource.configuration_keys.iter().flatten();
                users.filter_map(|it| Some((it.clone(), self.owner(it)?.to_string()))).collect()
            } else if resource.resource_type == REVOCATIONS_RESOURCE {
                let users = resource.configuration_keys.iter().flatten();
                let found = users.filter_map(|it| self.revocations.get_key_value(it));
                found.map(|(user, it)| (user.clone(), it.to_string())).collect()
            } else if resource.resource_type == TENANT_RESOURCE {
                self.tenants.clone().unwrap_or_default()
            } else {
                self.groups.get(&resource.resource_name).cloned().unwrap_or_default()
            };
            let is_group = resource.resource_name != CLUSTER_WIDE;
            let source = if is_group { SET_ON_GROUP } else { SET_FOR_ALL };
            let is_misdirected = resource.resource_type == REVOCATIONS_RESOURCE
                && resource.resource_name.parse().is_ok_and(|id: i32| id != broker);
            let error_code = self.config_error(resource.resource_type);
            response.results.push(describe_configs::DescribeConfigsResult {
                error_code: if is_misdirected { ErrorCode::INVALID_CONFIG } else { error_code },
                resource_name: resource.resource_name,
                configs: configs.into_iter().map(|it| config(it, source)).collect(),
                ..Default::default()
            });
        }
        response
    }

    fn alter_configs(
        &mut self,
        request: alter_configs::IncrementalAlterConfigsRequest,
    ) -> alter_configs::IncrementalAlterConfigsResponse {
        let mut response = alter_configs::IncrementalAlterConfigsResponse::default();
        for resource in request.resources {
            if resource.resource_type == LINK_RESOURCE {
                self.change_link(parse_change(&resource).unwrap());
                response.responses.push(Default::default());
                continue;
            }
            if resource.resource_type == REVOCATIONS_RESOURCE {
                response.responses.push(alter_configs::AlterConfigsResourceResponse {
                    error_code: self.revoke(resource.configs),
                    ..Default::default()
                });
                continue;
            }
            for config in resource.configs {
                if resource.resource_type == TENANT_RESOURCE {
                    let tenants = self.tenants.as_mut().unwrap();
                    tenants.remove(&resource.resource_name);
                    tenants.extend(config.value.map(|it| (resource.resource_name.clone(), it)));
                } else if resource.resource_type != USER_OWNERS_RESOURCE {
                    let configs = self.groups.entry(resource.resource_name.clone()).or_default();
                    configs.remove(&config.name);
                    configs.extend(config.value.map(|value| (config.name, value)));
                } else if !self.lacks_owners {
                    let now = self.users.get(&config.name).cloned().unwrap_or_default();
                    self.owners.remove(&config.name);
                    self.owners.extend(config.value.map(|owner| (config.name, (owner, now))));
                }
            }
            response.responses.push(alter_configs::AlterConfigsResourceResponse {
                error_code: self.config_error(resource.resource_type),
                resource_name: resource.resource_name,
                ..Default::default()
            });
        }
        response
    }
}
