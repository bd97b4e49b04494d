//! Effective configs with their origin.

use barnabas_client::cluster::{Client, ClientError, ConfigQuery};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use serde::Serialize;

use super::listing::DESCRIBE_CONFIGS;
use crate::query::{explain, timed};
use crate::source::SourceError;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "EffectiveConfig"))]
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
    let configs = timed(describe(client, ConfigResourceType::Topic, name)).await;
    let mut configs = configs.map_err(|error| explain(&error, "DescribeConfigs on this topic"))?;
    configs.retain(|it| all || it.origin == "topic");
    Ok(configs)
}

pub(crate) async fn broker(client: &Client, id: &str) -> Result<Vec<Config>, SourceError> {
    id.parse::<i32>().map_err(|_| SourceError::not_found("Broker"))?;
    timed(describe(client, ConfigResourceType::Broker, id))
        .await
        .map_err(|error| explain(&error, DESCRIBE_CONFIGS))
}

async fn describe(
    client: &Client,
    resource_type: ConfigResourceType,
    name: &str,
) -> Result<Vec<Config>, ClientError> {
    let names = [name.to_owned()];
    let query = ConfigQuery { with_synonyms: true, ..ConfigQuery::new(resource_type, &names) };
    Ok(client.sorted_configs(query).await?.into_iter().map(config).collect())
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
