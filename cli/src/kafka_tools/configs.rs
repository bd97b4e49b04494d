//! `kafka-configs.sh`.

use clap::{ArgGroup, Args};

use super::clients::Entity;
use super::session::{Connection, delegate};
use crate::error::{Error, Result};
use crate::output::Report;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
#[command(group(ArgGroup::new("entity")))]
#[command(group(ArgGroup::new("change").multiple(true).conflicts_with("describe")))]
pub(super) struct Configs {
    #[command(flatten)]
    connection: Connection,
    /// Show non-default configs.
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
    /// Include default values.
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
        if matches!(kind, "user" | "client-id" | "ip") {
            let entity = Entity { kind, name: name.as_deref() };
            let is_all = name.is_none() && !self.entity_default;
            return if self.describe {
                entity.describe(&self.connection, is_all).await
            } else {
                entity.alter(&self.connection, &added, &deleted).await
            };
        }
        let name = match name {
            Some(name) => name,
            None if self.entity_default && kind == "broker" => "default".to_owned(),
            None => return Err(Error::Usage(format!("specify a {kind} with --entity-name"))),
        };
        let mut options: Vec<String> = added.iter().map(|it| format!("--set={it}")).collect();
        options.extend(deleted.iter().map(|name| format!("--unset={name}")));
        options.extend(self.all.then(|| "--all".to_owned()));
        let command = ["config", if self.describe { "describe" } else { "alter" }, kind];
        let cluster = self.connection.connect().await?;
        self.connection.finish(delegate(&cluster, &command, &options, &[name]).await?)
    }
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
