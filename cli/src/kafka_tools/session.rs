//! Connects a tool to a cluster and runs CLI commands on its behalf.

use std::time::Duration;

use barnabas_client::cluster::{ClientError, metadata_request};
use barnabas_wire::api::MetadataRequest;
use clap::{Args, Parser};
use tokio::time::{Instant, sleep};

use crate::arguments::{Arguments, Command};
use crate::cluster::Cluster;
use crate::commands::{config, group, produce, quota, topic};
use crate::connection::ConnectionArguments;
use crate::error::advice::Cause;
use crate::error::{Error, Result};
use crate::output::{Format, Report};
use crate::properties::Properties;
use crate::text::print_note;

/// The Java admin client's `default.api.timeout.ms`.
const BROKER_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
pub(super) struct Connection {
    /// Comma-separated broker addresses.
    #[arg(short, long, alias = "broker-list", value_name = "HOST:PORT")]
    bootstrap_server: String,
    /// Client properties file. Tuning settings are ignored.
    #[arg(long, aliases = ["producer.config", "consumer.config"], value_name = "FILE")]
    pub(super) command_config: Option<String>,
}

impl Connection {
    /// Creates a client, which connects on first use.
    pub(super) async fn client(&self) -> Result<Cluster> {
        Ok(self.client_with_configs(&[]).await?.0)
    }

    /// Also returns the client's properties. The file may be a pipe, so it is read only once.
    pub(super) async fn client_with_configs(
        &self,
        overrides: &[(String, String)],
    ) -> Result<(Cluster, Properties)> {
        Box::pin(self.arguments()?.cluster_with_configs(overrides)).await
    }

    /// Adds the note on how to undo a change with the CLI.
    pub(super) fn finish(&self, report: Report) -> Result<Report> {
        Ok(report.with_undo_note(&self.arguments()?.invocation()))
    }

    fn arguments(&self) -> Result<ConnectionArguments> {
        let mut options = vec![format!("--bootstrap={}", self.bootstrap_server)];
        options.extend(self.command_config.iter().map(|file| format!("--properties={file}")));
        Ok(parse(&["status"], &options, &[])?.connection)
    }

    /// Creates a client and waits for a broker.
    pub(super) async fn connect(&self) -> Result<Cluster> {
        self.await_broker(self.client().await?).await
    }

    /// Waits for a broker to accept connections. Init containers often start before the broker.
    pub(super) async fn await_broker(&self, cluster: Cluster) -> Result<Cluster> {
        let deadline = Instant::now() + BROKER_TIMEOUT;
        let (seconds, address) = (BROKER_TIMEOUT.as_secs(), &self.bootstrap_server);
        let mut note = Some(format!("waiting up to {seconds} s for a broker at {address}"));
        while let Err(error) = cluster.metadata(Some(&[])).await {
            if !is_down(&error) || Instant::now() >= deadline {
                return Err(error.into());
            }
            if let Some(note) = note.take() {
                print_note(&note);
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(cluster)
    }
}

/// Runs `barnabas COMMAND OPTIONS -- NAMES`.
pub(super) async fn delegate(
    cluster: &Cluster,
    command: &[&str],
    options: &[String],
    names: &[String],
) -> Result<Report> {
    match parse(command, options, names)?.command {
        Command::Topic(command) => Box::pin(topic::run(cluster, &command)).await,
        Command::Config(command) => Box::pin(config::run(cluster, &command)).await,
        Command::Group(command) => Box::pin(group::run(cluster, &command, Format::Table)).await,
        Command::Quota(command) => Box::pin(quota::run(cluster, &command)).await,
        Command::Produce(command) => Box::pin(produce::run(cluster, None, &command)).await,
        _ => Err(Error::Usage(format!("{} is not supported", command.join(" ")))),
    }
}

/// Replaces a report with `text`, or returns its first failure.
pub(super) fn on_success(report: Report, text: String) -> Result<Report> {
    report.failures.into_iter().next().map_or_else(|| Ok(Report::default().with_text(text)), Err)
}

/// Creates a missing topic if the broker has `auto.create.topics.enable`, as Java clients do.
pub(super) async fn auto_create(cluster: &Cluster, topic: &str) -> Result<()> {
    let names = [topic.to_owned()];
    if cluster.metadata(Some(&names)).await?.topic(topic).is_err_and(|it| it.is_not_found()) {
        let request = metadata_request(Some(&names));
        cluster.admin(MetadataRequest { allow_auto_topic_creation: true, ..request }).await?;
        // The caller's next request reports a topic that is still missing.
        let _ = cluster.await_topics(&names).await;
    }
    Ok(())
}

/// Excludes TLS and authentication failures, which a retry cannot fix.
fn is_down(error: &ClientError) -> bool {
    let ClientError::Unreachable(error) = error else { return false };
    error.source.as_deref().is_none_or(|source| Cause::from_error(source) == Cause::Network)
}

fn parse(command: &[&str], options: &[String], names: &[String]) -> Result<Arguments> {
    let mut words = vec!["barnabas"];
    words.extend(command);
    words.extend(options.iter().map(String::as_str));
    words.push("--");
    words.extend(names.iter().map(String::as_str));
    Arguments::try_parse_from(words).map_err(|error| {
        let text = error.to_string();
        Error::Usage(text.lines().next().unwrap_or_default().replacen("error: ", "", 1))
    })
}
