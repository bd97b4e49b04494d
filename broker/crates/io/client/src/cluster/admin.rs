//! Admin requests, routed by their type.
//!
//! The typed methods in the submodules fail if a request is rejected as a whole, and otherwise
//! return a result for each resource. They do not retry.

mod configs;
mod controllers;
mod quotas;
mod security;
mod topics;

pub use configs::{ConfigQuery, config_operation};
pub(super) use configs::{alter_request, describe_request};
pub(super) use controllers::quorum_request;
pub use controllers::{feature_update, finalized_level};
pub use quotas::{QuotaChange, QuotaEntity, Quotas};
pub use security::ANY_ACL;
pub use topics::{CreatedTopic, PartitionOutcomes, creatable_topic};

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::{ErrorCode, Request, VersionRange, api};
use futures::future::{BoxFuture, join_all};
use tokio::time::timeout;

use super::error::{ClientError, Rejection, Result};
use super::{Client, ConnectionMode, Isolation, LATEST, Metadata, retry};
use crate::PeerAddress;
use crate::versions::stable_versions;

/// Short, so that a hung broker does not delay the results from the others.
const LOG_DIRS_TIMEOUT: Duration = Duration::from_secs(3);

/// The result for each resource of a request, by name.
pub type Outcomes<T = ()> = Vec<(String, Result<T, Rejection>)>;

/// The destination of an admin request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// The first reachable bootstrap broker.
    Any,
    /// The result of [`Client::controller`].
    Controller,
    /// The broker with this ID.
    Broker(i32),
}

/// A request that [`Client::admin`] can route.
pub trait AdminRequest: Request + Clone + Send + Sync + 'static {
    /// Returns the destination of this request.
    fn route(&self) -> Route;
}

macro_rules! route {
    ($route:ident: $($request:ident),+) => {
        $(impl AdminRequest for api::$request {
            fn route(&self) -> Route {
                Route::$route
            }
        })+
    };
}

route!(Any:
    AlterClientQuotasRequest, ApiVersionsRequest, CreateAclsRequest, DeleteAclsRequest,
    DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest, DescribeQuorumRequest,
    DescribeUserScramCredentialsRequest, MetadataRequest, RemoveRaftVoterRequest,
    UnregisterBrokerRequest, UnregisterControllerRequest, UpdateFeaturesRequest
);
route!(Controller:
    AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, CreatePartitionsRequest,
    CreateTopicsRequest, DeleteTopicsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest
);

impl AdminRequest for api::DescribeConfigsRequest {
    fn route(&self) -> Route {
        config_route(self.resources.iter().map(|it| (it.resource_type, &it.resource_name)))
    }
}

impl AdminRequest for api::IncrementalAlterConfigsRequest {
    fn route(&self) -> Route {
        config_route(self.resources.iter().map(|it| (it.resource_type, &it.resource_name)))
    }
}

/// Per-broker configs go to that broker. Requests are not split: the first broker is used.
fn config_route<'a>(resources: impl Iterator<Item = (i8, &'a String)>) -> Route {
    let broker = ConfigResourceType::Broker.value();
    let mut brokers = resources.filter(|(resource_type, _)| *resource_type == broker);
    brokers.find_map(|(_, name)| name.parse().ok()).map_or(Route::Any, Route::Broker)
}

fn outcome<T>(
    name: String,
    code: ErrorCode,
    message: Option<String>,
    value: T,
) -> (String, Result<T, Rejection>) {
    let result = Rejection::check(&name, code, message).map(|()| value);
    (name, result)
}

impl Client {
    /// Routes and sends an admin request. The caller checks the error codes in the response.
    pub async fn admin<R: AdminRequest>(&self, request: R) -> Result<R::Response> {
        let VersionRange { min, max } = stable_versions(R::KEY);
        self.admin_in(min, max, request).await
    }

    /// Like [`Client::admin`], using a version from `min` to `max`.
    pub async fn admin_in<R: AdminRequest>(
        &self,
        min: i16,
        max: i16,
        request: R,
    ) -> Result<R::Response> {
        match Box::pin(self.resolve(request.route())).await? {
            Some(broker) => self.send_in(&broker, min, max, request).await,
            None => self.send_to_any(VersionRange { min, max }, request).await,
        }
    }

    /// Keeps the futures of the typed methods small.
    fn boxed_admin<R: AdminRequest>(&self, request: R) -> BoxFuture<'_, Result<R::Response>> {
        Box::pin(self.admin(request))
    }

    /// Returns `None` if the request goes to a bootstrap broker.
    async fn resolve(&self, route: Route) -> Result<Option<PeerAddress>> {
        match (self.config.mode, route) {
            (ConnectionMode::BootstrapOnly, _) | (_, Route::Any) => Ok(None),
            (_, Route::Controller) => self.controller().await.map(Some),
            (_, Route::Broker(id)) => self.metadata(Some(&[])).await?.broker(id).cloned().map(Some),
        }
    }

    /// Waits until newly created topics appear in the metadata and their leaders serve requests.
    pub async fn await_topics(&self, names: &[String]) -> Result<()> {
        let metadata = retry(ClientError::is_transient, || async {
            let metadata = self.metadata(Some(names)).await?;
            let is_absent =
                |name: &&String| metadata.topic(name).is_err_and(|error| error.is_not_found());
            match names.iter().find(is_absent) {
                Some(name) => Err(ClientError::no_leader(name, 0)),
                None => Ok(metadata),
            }
        })
        .await?;
        let mut timestamps = BTreeMap::new();
        for name in names {
            // A principal may be allowed to create a topic but not to describe it.
            let partitions = metadata.partitions(name).unwrap_or_default();
            timestamps.extend(partitions.into_iter().map(|partition| (partition, LATEST)));
        }
        self.offsets(&metadata, &timestamps, Isolation::Uncommitted).await.map(|_| ())
    }

    /// Queries all brokers concurrently and returns each response with its broker's ID. Brokers
    /// that fail, time out or do not support the request are omitted.
    pub async fn describe_log_dirs(
        &self,
        metadata: &Metadata,
        request: &api::DescribeLogDirsRequest,
    ) -> Vec<(i32, api::DescribeLogDirsResponse)> {
        let responses = metadata.brokers.values().map(|broker| async {
            let response = timeout(LOG_DIRS_TIMEOUT, self.send(broker, request.clone())).await;
            Some((broker.id, response.ok()?.ok()?))
        });
        join_all(responses).await.into_iter().flatten().collect()
    }
}
