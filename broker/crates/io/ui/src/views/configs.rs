//! Effective configs with their origin.

use barnabas_client::cluster::{Client, ClientError, Rejection};
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use serde::Serialize;

use super::listing::DESCRIBE_CONFIGS;
use crate::query::{explain, timed};
use crate::source::SourceError;

/// Values of `ConfigResource.Type`.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;

#[derive(Serialize)]
pub(crate) struct Config {
    name: String,
    /// `None` if the value is sensitive or unset.
    value: Option<String>,
    is_sensitive: bool,
    origin: &'static str,
    /// The config that supplies the value, if it has another name.
    inherited_from: Option<String>,
}

/// Returns the topic's overrides, or with `all` also the configs that it inherits.
pub(crate) async fn topic(
    client: &Client,
    name: &str,
    all: bool,
) -> Result<Vec<Config>, SourceError> {
    let configs = timed(describe(client, TOPIC, name)).await;
    let mut configs = configs.map_err(|error| explain(&error, "DescribeConfigs on this topic"))?;
    configs.retain(|it| all || it.origin == "topic");
    Ok(configs)
}

pub(crate) async fn broker(client: &Client, id: &str) -> Result<Vec<Config>, SourceError> {
    id.parse::<i32>().map_err(|_| SourceError::not_found("Broker"))?;
    timed(describe(client, BROKER, id)).await.map_err(|error| explain(&error, DESCRIBE_CONFIGS))
}

async fn describe(
    client: &Client,
    resource_type: i8,
    name: &str,
) -> Result<Vec<Config>, ClientError> {
    let resource_name = name.to_owned();
    let resources =
        vec![DescribeConfigsResource { resource_type, resource_name, configuration_keys: None }];
    let request =
        DescribeConfigsRequest { resources, include_synonyms: true, include_documentation: false };
    let mut configs: Vec<Config> = Vec::new();
    for result in client.admin(request).await?.results {
        Rejection::check(name, result.error_code, result.error_message)?;
        configs.extend(result.configs.into_iter().map(config));
    }
    configs.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(configs)
}

fn config(entry: DescribeConfigsResourceResult) -> Config {
    // Synonyms are in order of precedence.
    let supplier = entry.synonyms.into_iter().next().map(|it| it.name);
    Config {
        inherited_from: supplier.filter(|name| *name != entry.name),
        name: entry.name,
        value: entry.value,
        is_sensitive: entry.is_sensitive,
        origin: match entry.config_source {
            1 => "topic",
            2 => "broker",
            3 => "cluster",
            4 => "file",
            5 => "default",
            _ => "unknown",
        },
    }
}
