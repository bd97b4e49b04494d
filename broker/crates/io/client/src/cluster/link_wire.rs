//! The messages of cluster links: JSON in the strings of one config resource.
//!
//! An administrator's change is an IncrementalAlterConfigs request, which brokers forward to the
//! controller. Every call that returns data is a DescribeConfigs request. Nodes without links
//! reject both with `INVALID_REQUEST`.

use barnabas_metadata::link::{GroupOffsets, LinkRequest};
use barnabas_metadata::reserved::{BACKUP_RESOURCE, LINK_RESOURCE};
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse,
};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, IncrementalAlterConfigsRequest,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::admin::{alter_request, config_operation, describe_request};
use super::error::{ClientError, Result};
use super::tenants::{check_extension, no_result};

/// The longest string of the Kafka protocol.
const PART_BYTES: usize = 32_767;

/// A call that returns data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum LinkCall {
    /// Returns every `Link`, including deleted ones that still have read-only topics.
    List,
    /// Returns the coordinator's `LinkStatus`, or else the stored one.
    Status {
        /// The link.
        name: String,
        /// Whether to include topics and partitions.
        with_topics: bool,
    },
    /// Returns the `LinkedTopic` of each of these topics that has one, by name.
    Topics(Vec<String>),
    /// Between brokers: returns the `LinkStatus`, or null unless the receiver is the coordinator.
    LocalStatus {
        /// The link.
        name: String,
        /// Whether to include topics and partitions.
        with_topics: bool,
    },
    /// Between brokers: returns the receiver's `BrokerReport`.
    Report {
        /// The link.
        name: String,
    },
    /// Between brokers: returns a `SyncOutcome` for each group.
    StoreOffsets {
        /// The link.
        name: String,
        /// The link's revision, which fences earlier coordinators.
        revision: i64,
        /// Groups that the receiver coordinates.
        groups: Vec<GroupOffsets>,
    },
    /// Between brokers: returns the receiver's groups whose copied offsets would change if the
    /// source no longer had the group.
    ExpirableGroups {
        /// The link.
        name: String,
    },
    /// From a broker to the active controller: returns the `LinkResponse`.
    Controller(LinkRequest),
}

impl LinkCall {
    /// Encodes the call.
    #[must_use]
    pub fn request(&self) -> DescribeConfigsRequest {
        describe_request(LINK_RESOURCE, &[String::new()], Some(&split(self)))
    }

    /// Decodes the resource of a [`LinkCall::request`].
    pub fn parse(resource: &DescribeConfigsResource) -> serde_json::Result<Self> {
        join(resource.configuration_keys.iter().flatten())
    }
}

/// Builds the request for a [`BACKUP_RESOURCE`].
#[must_use]
pub fn backup_request() -> DescribeConfigsRequest {
    describe_request(BACKUP_RESOURCE, &[String::new()], None)
}

/// Encodes what a [`LinkCall`] or a query of connections returns.
#[must_use]
pub fn reply(value: &impl Serialize) -> Vec<DescribeConfigsResourceResult> {
    let entry = |(index, part): (usize, String)| DescribeConfigsResourceResult {
        name: index.to_string(),
        value: Some(part),
        ..Default::default()
    };
    split(value).into_iter().enumerate().map(entry).collect()
}

/// Decodes the response to a [`LinkCall`].
pub fn parse_reply<T: DeserializeOwned>(mut response: DescribeConfigsResponse) -> Result<T> {
    let result = response.results.pop().ok_or_else(no_result)?;
    check_extension("cluster links", result.error_code, result.error_message)?;
    parse_entries("link", &result.configs)
}

/// Decodes a [`reply`].
pub(super) fn parse_entries<T: DeserializeOwned>(
    kind: &str,
    entries: &[DescribeConfigsResourceResult],
) -> Result<T> {
    join(entries.iter().filter_map(|it| it.value.as_ref()))
        .map_err(|error| ClientError::InvalidResponse(format!("invalid {kind} response: {error}")))
}

/// Encodes a [`LinkRequest::Put`] or [`LinkRequest::Delete`].
#[must_use]
pub fn change_request(change: &LinkRequest) -> IncrementalAlterConfigsRequest {
    let entry = |(index, part): (usize, String)| config_operation(&index.to_string(), Some(&part));
    let configs = split(change).into_iter().enumerate().map(entry).collect();
    alter_request(LINK_RESOURCE, vec![(String::new(), configs)])
}

/// Decodes the resource of a [`change_request`].
pub fn parse_change(resource: &AlterConfigsResource) -> serde_json::Result<LinkRequest> {
    join(resource.configs.iter().filter_map(|it| it.value.as_ref()))
}

pub(super) fn split(value: &impl Serialize) -> Vec<String> {
    // Link messages always serialize. The receiver would reject an empty one.
    let json = serde_json::to_string(value).unwrap_or_default();
    let (mut parts, mut rest) = (Vec::new(), json.as_str());
    while let Some((part, tail)) =
        (1..=rest.len().min(PART_BYTES)).rev().find_map(|end| rest.split_at_checked(end))
    {
        parts.push(part.to_owned());
        rest = tail;
    }
    parts
}

/// Decodes JSON that was split into the strings of a config resource.
pub fn join<'a, T: DeserializeOwned>(
    parts: impl Iterator<Item = &'a String>,
) -> serde_json::Result<T> {
    serde_json::from_str(&parts.map(String::as_str).collect::<String>())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::ErrorCode;
    use barnabas_wire::api::describe_configs::DescribeConfigsResult;

    use super::*;

    #[test]
    fn splits_long_messages_between_characters() {
        let call = LinkCall::Report { name: "€".repeat(PART_BYTES) };
        let resource = call.request().resources.remove(0);
        assert!(resource.configuration_keys.iter().flatten().all(|it| it.len() <= PART_BYTES));
        assert_eq!(LinkCall::parse(&resource).unwrap(), call);
    }

    #[test]
    fn rejects_responses_of_brokers_without_links() {
        let error = |error_code| {
            let results = vec![DescribeConfigsResult { error_code, ..Default::default() }];
            let response = DescribeConfigsResponse { throttle_time_ms: 0, results };
            parse_reply::<Vec<String>>(response).unwrap_err().to_string()
        };
        assert!(error(ErrorCode::INVALID_REQUEST).contains("must run Barnabas"));
        assert!(error(ErrorCode::NONE).contains("invalid link response"));
    }
}
