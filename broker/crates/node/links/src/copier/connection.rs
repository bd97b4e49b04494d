//! A connection to a source broker that is known to belong to the pinned cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{Client, Metadata, metadata_request};
use barnabas_client::{ExclusiveConnection, PeerAddress, PeerError};
use barnabas_link_core::copy::{check_cluster, rejection};
use barnabas_metadata::image::{ConfigResourceType, ResourceConfigs};
use barnabas_metadata::link::Problem;
use barnabas_replication::FetchTimeout;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::{ApiKey, ErrorCode, Request, VersionRange};

use crate::failure::failure;

/// The versions that have leader epochs and can disable topic creation.
pub(super) const METADATA_VERSIONS: VersionRange = VersionRange { min: 7, max: 13 };
const CONFIG_VERSIONS: VersionRange = VersionRange { min: 1, max: 4 };
const CONFIG_MAX_AGE_MS: i64 = 10_000;
const CLEANUP_POLICY: &str = "cleanup.policy";
const DELETE_RETENTION: &str = "delete.retention.ms";

pub(super) struct SourceConnection {
    client: Arc<Client>,
    to: PeerAddress,
    cluster_id: String,
    /// Dropped after any failure, because it would reconnect without checking the cluster id.
    open: Option<Box<ExclusiveConnection>>,
    timeout: FetchTimeout,
    delete_retentions_ms: BTreeMap<String, i64>,
    configs_expire_ms: i64,
}

impl SourceConnection {
    pub(super) fn new(client: Arc<Client>, to: PeerAddress, cluster_id: String) -> Self {
        Self {
            client,
            to,
            cluster_id,
            open: None,
            timeout: FetchTimeout::new(None),
            delete_retentions_ms: BTreeMap::new(),
            configs_expire_ms: i64::MIN,
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Connects and checks the cluster id, unless the connection is open.
    pub(super) async fn connect(&mut self) -> Result<(), Problem> {
        if !self.is_open() {
            self.open = Some(Box::new(self.client.exclusive(&self.to)));
            self.metadata(&[]).await?;
        }
        Ok(())
    }

    /// Sends a request. After a failure, all calls fail until [`SourceConnection::connect`].
    pub(super) async fn call<R: Request>(
        &mut self,
        versions: VersionRange,
        request: &R,
    ) -> Result<R::Response, Problem> {
        let limit = Duration::from_millis(self.timeout.ms().unsigned_abs());
        let started = tokio::time::Instant::now();
        let result = match &mut self.open {
            Some(open) => Box::pin(open.call(versions, request, limit)).await,
            None => Err(PeerError::Disconnected),
        };
        match &result {
            // A quick connection check must not shorten the timeout of slow fetches.
            Ok(_) if R::KEY == ApiKey::Fetch => {
                self.timeout.succeeded(started.elapsed().as_millis() as i64);
            }
            Err(PeerError::Timeout(after)) if *after == limit => self.timeout.expired(),
            _ => {}
        }
        result.map_err(|error| {
            self.open = None;
            failure("records", "", &self.client.classify(&self.to, error, limit))
        })
    }

    pub(super) async fn metadata(&mut self, topics: &[String]) -> Result<Metadata, Problem> {
        let response = self.call(METADATA_VERSIONS, &metadata_request(Some(topics))).await?;
        check_cluster(&self.cluster_id, &response).inspect_err(|_| self.open = None)?;
        Ok(response.into())
    }

    /// How long the source keeps a topic's tombstones. The copy's config may differ, because of an
    /// override or a pending approval.
    pub(super) async fn delete_retention_ms(
        &mut self,
        topic: &str,
        now_ms: i64,
    ) -> Result<i64, Problem> {
        if now_ms >= self.configs_expire_ms {
            self.delete_retentions_ms.clear();
            self.configs_expire_ms = now_ms + CONFIG_MAX_AGE_MS;
        }
        if let Some(retention_ms) = self.delete_retentions_ms.get(topic) {
            return Ok(*retention_ms);
        }
        let configs = self.configs(topic, &[CLEANUP_POLICY, DELETE_RETENTION]).await?;
        let retention_ms = parse_delete_retention_ms(&configs)
            .ok_or_else(|| rejection(topic, ErrorCode::INVALID_CONFIG))?;
        self.delete_retentions_ms.insert(topic.to_owned(), retention_ms);
        Ok(retention_ms)
    }

    /// The current effective values of a topic's configs.
    pub(super) async fn configs(
        &mut self,
        topic: &str,
        keys: &[&str],
    ) -> Result<ResourceConfigs, Problem> {
        let resources = vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::Topic.value(),
            resource_name: topic.to_owned(),
            configuration_keys: Some(keys.iter().copied().map(str::to_owned).collect()),
        }];
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        let result = self.call(CONFIG_VERSIONS, &request).await?.results.pop().unwrap_or_default();
        if !result.error_code.is_none() {
            return Err(rejection(topic, result.error_code));
        }
        Ok(result.configs.into_iter().filter_map(|it| Some((it.name, it.value?))).collect())
    }
}

fn parse_delete_retention_ms(configs: &ResourceConfigs) -> Option<i64> {
    if configs.get(CLEANUP_POLICY)?.contains("compact") {
        configs.get(DELETE_RETENTION)?.parse().ok()
    } else {
        Some(i64::MAX)
    }
}
