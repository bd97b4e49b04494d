//! `kafka-configs.sh`.

use std::collections::BTreeSet;

use barnabas_client::cluster::ConfigQuery;
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use clap::{ArgGroup, Args};

use super::clients::Entity;
use super::session::{Connection, delegate};
use crate::admin::groups::list_all;
use crate::cluster::Cluster;
use crate::commands::import_kafka::inventory::group_ids;
use crate::error::{Error, Result};
use crate::output::Report;
use crate::text::printable;

/// Java's names of the config sources, by protocol code.
const SOURCES: [&str; 9] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
    "DYNAMIC_CLIENT_METRICS_CONFIG",
    "DYNAMIC_GROUP_CONFIG",
];

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
#[command(group(ArgGroup::new("entity")))]
#[command(group(ArgGroup::new("change").multiple(true).conflicts_with("describe")))]
pub(super) struct Configs {
    #[command(flatten)]
    connection: Connection,
    /// Show the dynamic configs of one entity, or of all of a type.
    #[arg(long, group = "action")]
    describe: bool,
    /// Alter dynamic configs.
    #[arg(long, group = "action", requires_all = ["change", "entity"])]
    alter: bool,
    /// Resource type.
    #[arg(long, value_parser = ["topics", "brokers", "groups", "users", "clients", "ips"])]
    #[arg(required_unless_present_any = ["topic", "user"])]
    entity_type: Option<String>,
    /// Resource name, or broker ID.
    #[arg(long, group = "entity")]
    entity_name: Option<String>,
    /// Select the defaults of all brokers, users, clients or IPs.
    #[arg(long, group = "entity")]
    entity_default: bool,
    /// Short for --entity-type topics --entity-name TOPIC.
    #[arg(long, group = "entity", conflicts_with = "entity_type")]
    topic: Option<String>,
    /// Short for --entity-type users --entity-name USER.
    #[arg(long, group = "entity", conflicts_with = "entity_type")]
    user: Option<String>,
    /// Configs to set, such as `a=1,b=[x,y]`.
    #[arg(long, group = "change", value_name = "CONFIGS")]
    add_config: Option<String>,
    /// Comma-separated configs to reset to their defaults.
    #[arg(long, group = "change", value_name = "NAMES", value_delimiter = ',')]
    delete_config: Vec<String>,
    /// Include inherited and default values.
    #[arg(long, conflicts_with = "alter")]
    all: bool,
}

impl Configs {
    pub(super) async fn run(self) -> Result<Report> {
        let kind = match self.entity_type.as_deref() {
            Some("clients") => "client-id",
            Some(plural) => plural.trim_end_matches('s'),
            None if self.user.is_some() => "user",
            None => "topic",
        };
        let name = self.entity_name.or(self.topic).or(self.user);
        let added = self.add_config.as_deref().map_or_default(split_configs);
        let deleted: Vec<_> = self.delete_config.iter().map(|it| it.trim().to_owned()).collect();
        let (entity, connection) = (Entity { kind, name: name.as_deref() }, &self.connection);
        let is_client = matches!(kind, "user" | "client-id" | "ip");
        let is_all = name.is_none() && !self.entity_default;
        if self.entity_default && !is_client && kind != "broker" {
            return Err(Error::Usage(format!("specify a {kind} with --entity-name")));
        }
        if self.describe {
            let cluster = connection.connect().await?;
            let text = if is_client {
                entity.describe(&cluster, is_all).await?
            } else if is_all {
                describe(&cluster, kind, &all_names(&cluster, kind).await?, self.all).await?
            } else {
                describe(&cluster, kind, &[name.unwrap_or_default()], self.all).await?
            };
            return Ok(Report::default().with_text(text));
        }
        let report = if is_client {
            entity.alter(connection, &added, &deleted).await?
        } else {
            let mut options: Vec<String> = added.iter().map(|it| format!("--set={it}")).collect();
            options.extend(deleted.iter().map(|name| format!("--unset={name}")));
            let names = [entity.name.unwrap_or("default").to_owned()];
            let cluster = connection.connect().await?;
            delegate(&cluster, &["config", "alter", kind], &options, &names).await?
        };
        let kind = kind.trim_end_matches("-id");
        let text = match name {
            _ if !report.failures.is_empty() => String::new(),
            Some(name) => format!("Completed updating config for {kind} {}.\n", printable(&name)),
            None => format!("Completed updating default config for {kind}s in the cluster.\n"),
        };
        connection.finish(report.with_text(text))
    }
}

/// Lists the topics, groups or brokers. An empty name stands for the defaults of all brokers.
async fn all_names(cluster: &Cluster, kind: &str) -> Result<Vec<String>> {
    Ok(match kind {
        "topic" => cluster.metadata(None).await?.topics.into_keys().collect(),
        "group" => {
            let mut names = BTreeSet::from_iter(Box::pin(group_ids(cluster)).await?);
            names.extend(list_all(cluster).await?.into_keys());
            names.into_iter().collect()
        }
        _ => {
            let brokers = cluster.metadata(Some(&[])).await?.brokers.into_keys();
            brokers.map(|id| id.to_string()).chain([String::new()]).collect()
        }
    })
}

/// Prints the configs that are set on each resource itself, or `all`.
async fn describe(cluster: &Cluster, kind: &str, names: &[String], all: bool) -> Result<String> {
    let mut text = String::new();
    for name in names {
        let (resource_type, own) = match kind {
            "topic" => (ConfigResourceType::Topic, ConfigSource::Topic),
            "group" => (ConfigResourceType::Group, ConfigSource::Group),
            _ if name.is_empty() => {
                (ConfigResourceType::Broker, ConfigSource::DynamicDefaultBroker)
            }
            _ => (ConfigResourceType::Broker, ConfigSource::DynamicBroker),
        };
        let query = ConfigQuery::new(resource_type, std::slice::from_ref(name));
        let configs = cluster.sorted_configs(ConfigQuery { with_synonyms: true, ..query }).await?;
        let (scope, name) = (if all { "All" } else { "Dynamic" }, printable(name));
        text += &if own == ConfigSource::DynamicDefaultBroker {
            "Default configs for brokers in the cluster are:\n".to_owned()
        } else {
            format!("{scope} configs for {kind} {name} are:\n")
        };
        let shown = configs.iter().filter(|it| all || it.config_source == own.wire_value());
        text.extend(shown.map(|it| printable(&config_line(it)) + "\n"));
    }
    Ok(text)
}

fn config_line(config: &DescribeConfigsResourceResult) -> String {
    let sensitive = config.is_sensitive;
    let entry = |name: &str, value: Option<&str>| {
        format!("{name}={}", value.filter(|_| !sensitive).unwrap_or("null"))
    };
    let synonyms = config.synonyms.iter().map(|it| {
        let source = usize::try_from(it.source).ok().and_then(|code| SOURCES.get(code));
        format!("{}:{}", source.unwrap_or(&SOURCES[0]), entry(&it.name, it.value.as_deref()))
    });
    let own = entry(&config.name, config.value.as_deref());
    format!("  {own} sensitive={sensitive} synonyms={{{}}}", Vec::from_iter(synonyms).join(", "))
}

/// Splits at commas outside square brackets, and removes the brackets.
fn split_configs(text: &str) -> Vec<String> {
    let mut is_in_list = false;
    let configs = text.split(|character| {
        is_in_list = character == '[' || is_in_list && character != ']';
        character == ',' && !is_in_list
    });
    configs.map(|config| config.trim().replace(['[', ']'], "")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_commas_inside_brackets() {
        assert_eq!(split_configs("a=1, b=[x,y],c=[]"), ["a=1", "b=x,y", "c="]);
    }
}
