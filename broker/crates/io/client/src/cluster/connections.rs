//! Connections, revocations and blocks, which each broker reports for itself.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::block::Block;
use barnabas_metadata::connections::{
    ClientTraffic, ConnectionList, ConnectionsQuery, TrafficOrder,
};
use barnabas_metadata::reserved::{BLOCKS_RESOURCE, CONNECTIONS_RESOURCE, REVOCATIONS_RESOURCE};
use barnabas_metadata::revocation::Revocation;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use barnabas_wire::api::{DescribeClusterRequest, DescribeConfigsRequest};
use barnabas_wire::{ErrorCode, Request};
use futures::future::join_all;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::admin::{alter_request, describe_request};
use super::error::{ClientError, Rejection, Result};
use super::link_wire::{parse_entries, split};
use super::tenants::no_result;
use super::{Client, config_operation};
use crate::versions::stable_versions;
use crate::{PeerAddress, PeerError};

/// Short, so that a hung broker does not delay the results from the others.
const BROKER_TIMEOUT: Duration = Duration::from_secs(3);
/// Users in one request.
const USERS_MAX: usize = 1_000;

/// The result from each registered broker, including the fenced ones, by ID.
pub type PerBroker<T> = BTreeMap<i32, Result<T>>;

impl Client {
    /// Merges revocations into the stored ones. Fails with `UNSUPPORTED_VERSION` if the broker or
    /// the active controller cannot store them.
    pub async fn store_revocations(&self, revocations: &[(String, Revocation)]) -> Result<()> {
        for chunk in revocations.chunks(USERS_MAX) {
            let configs =
                chunk.iter().map(|(user, it)| config_operation(user, Some(&it.to_string())));
            let request =
                alter_request(REVOCATIONS_RESOURCE, vec![(String::new(), configs.collect())]);
            let result = self.admin(request).await?.responses.pop().ok_or_else(no_result)?;
            check("revocations", result.error_code, result.error_message)?;
        }
        Ok(())
    }

    /// The revocations of `users`, or of all if it is empty, that each broker enforces.
    pub async fn revocations(
        &self,
        users: &[String],
    ) -> Result<PerBroker<BTreeMap<String, Revocation>>> {
        let keys = (1..=USERS_MAX).contains(&users.len()).then_some(users);
        let results = self.ask_brokers(REVOCATIONS_RESOURCE, keys, Duration::ZERO).await?;
        let parse = |entry: DescribeConfigsResourceResult| {
            let invalid = || ClientError::InvalidResponse("invalid revocation".to_owned());
            let revocation = entry.value.as_deref().and_then(Revocation::parse);
            Ok((entry.name, revocation.ok_or_else(invalid)?))
        };
        let parse_all = |entries: Vec<_>| entries.into_iter().map(parse).collect();
        Ok(results.into_iter().map(|(id, entries)| (id, entries.and_then(parse_all))).collect())
    }

    /// Sets a user's block, or with `None` lifts it. Fails like [`Self::store_revocations`].
    pub async fn store_block(
        &self,
        user: &str,
        block: Option<&Block>,
        validate_only: bool,
    ) -> Result<()> {
        let config = config_operation(user, block.map(Block::to_string).as_deref());
        let mut request = alter_request(BLOCKS_RESOURCE, vec![(String::new(), vec![config])]);
        request.validate_only = validate_only;
        let result = self.admin(request).await?.responses.pop().ok_or_else(no_result)?;
        check("blocks", result.error_code, result.error_message)
    }

    /// The blocks of all users, or of one, that each broker has. A block is `None` while requests
    /// of the user are still running on that broker.
    pub async fn blocks(
        &self,
        user: Option<&str>,
    ) -> Result<PerBroker<BTreeMap<String, Option<Block>>>> {
        let keys = user.map(|it| vec![it.to_owned()]);
        let results = self.ask_brokers(BLOCKS_RESOURCE, keys.as_deref(), Duration::ZERO).await?;
        let parse = |entry: DescribeConfigsResourceResult| {
            let invalid = || ClientError::InvalidResponse("invalid block".to_owned());
            let block = entry.value.map(|it| Block::parse(&it).ok_or_else(invalid));
            block.transpose().map(|block| (entry.name, block))
        };
        let parse_all = |entries: Vec<_>| entries.into_iter().map(parse).collect();
        Ok(results.into_iter().map(|(id, entries)| (id, entries.and_then(parse_all))).collect())
    }

    /// The connections that this principal may see, optionally of one `user`.
    pub async fn connections(&self, user: Option<&str>) -> Result<PerBroker<ConnectionList>> {
        let query = ConnectionsQuery::List { user: user.map(str::to_owned) };
        self.query_connections(&query, Duration::ZERO).await
    }

    /// Has each broker measure for `interval`, and returns its `limit` busiest clients.
    pub async fn client_traffic(
        &self,
        interval: Duration,
        order: TrafficOrder,
        limit: usize,
    ) -> Result<PerBroker<Vec<ClientTraffic>>> {
        let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
        let query = ConnectionsQuery::Traffic { interval_ms, order, limit };
        self.query_connections(&query, interval).await
    }

    async fn query_connections<T: DeserializeOwned>(
        &self,
        query: &ConnectionsQuery,
        delay: Duration,
    ) -> Result<PerBroker<T>> {
        let results = self.ask_brokers(CONNECTIONS_RESOURCE, Some(&split(query)), delay).await?;
        let parse = |parts: Vec<_>| parse_entries("connections", &parts);
        Ok(results.into_iter().map(|(id, parts)| (id, parts.and_then(parse))).collect())
    }

    /// Describes the resource that is named by each broker's ID. The response takes `delay`.
    async fn ask_brokers(
        &self,
        resource_type: i8,
        keys: Option<&[String]>,
        delay: Duration,
    ) -> Result<PerBroker<Vec<DescribeConfigsResourceResult>>> {
        let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
        let cluster = self.admin(request).await?;
        Rejection::check("brokers", cluster.error_code, cluster.error_message)?;
        let (limit, versions) =
            (delay + BROKER_TIMEOUT, stable_versions(DescribeConfigsRequest::KEY));
        let ask = async |to: PeerAddress| {
            let request = describe_request(resource_type, &[to.id.to_string()], keys);
            let sent = timeout(limit, self.send_with_timeout(&to, versions, request, limit)).await;
            let mut response =
                sent.map_err(|_| self.classify(&to, PeerError::Timeout(limit), limit))??;
            let result = response.results.pop().ok_or_else(no_result)?;
            check(&format!("broker {}", to.id), result.error_code, result.error_message)?;
            Ok(result.configs)
        };
        let mut asked = Vec::new();
        for broker in cluster.brokers {
            let (id, port) = (broker.broker_id, u16::try_from(broker.port).unwrap_or_default());
            let result = ask(PeerAddress { id, host: broker.host, port });
            asked.push(async move { (id, result.await) });
        }
        Ok(join_all(asked).await.into_iter().collect())
    }
}

/// Nodes reject a resource type that they do not know with `INVALID_REQUEST`.
fn check(resource: &str, code: ErrorCode, message: Option<String>) -> Result<()> {
    let (code, message) = match code {
        ErrorCode::INVALID_REQUEST => {
            let message = "every broker and controller must run Barnabas 0.6.0 or later";
            (ErrorCode::UNSUPPORTED_VERSION, Some(message.to_owned()))
        }
        _ => (code, message),
    };
    Ok(Rejection::check(resource, code, message)?)
}
