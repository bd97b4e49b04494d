//! `barnabas-broker preflight`: checks whether Barnabas can replace a running Apache Kafka node.
//!
//! This file reads the node's files with the code that `run` uses. The submodules do no I/O.

mod configs;
mod health;
mod report;
mod versions;

#[cfg(test)]
mod tests;

use std::io::Write;
use std::process::ExitCode;
use std::sync::Arc;

use barnabas_metadata::LiveConfig;
use barnabas_metadata_log::{MetadataError, StoredMetadata, inspect};
use barnabas_oauth::own_token::OwnTokens;
use barnabas_oauth::token_keys::TokenKeysReader;
use barnabas_runtime::Machine;
use barnabas_server::config::{BrokerConfig, Settings, parse_voters};
use barnabas_server::tls::NodeTls;

use crate::cli::{LogArguments, PreflightArguments, ReportFormat};
use crate::error::StartError;
use crate::{bootstrap, format, log};
use report::{Category, Report};

const EXIT_BLOCKED: u8 = 3;

pub(crate) fn command(
    arguments: &PreflightArguments,
    log_arguments: &LogArguments,
) -> Result<ExitCode, StartError> {
    log::start(log_arguments)?;
    let settings = format::settings(&arguments.source, Settings::collecting)?;
    let report = check(&settings, &Machine::real());
    let text = match arguments.output {
        ReportFormat::Text => report.to_string(),
        ReportFormat::Json => format!("{:#}", report.json()),
    };
    // The exit code carries the result even if the pipe is closed.
    let _ = writeln!(std::io::stdout(), "{text}");
    Ok(if report.is_ok() { ExitCode::SUCCESS } else { ExitCode::from(EXIT_BLOCKED) })
}

fn check(settings: &Settings, machine: &Machine) -> Report {
    let mut report = Report::default();
    configs::check_static(&mut report, settings);
    if configs::uses_zookeeper(settings) {
        let message = "this node runs in ZooKeeper mode, so its cluster was not checked. Migrate \
                       to KRaft and Apache Kafka 4.3 or 4.4, or use a cluster link";
        report.block(Category::Cluster, "zookeeper.connect", message);
        return report;
    }
    let live = check_cluster(&mut report, settings, machine);
    match BrokerConfig::new(settings.clone()) {
        Ok(config) => {
            configs::check_http_port(&mut report, &config);
            check_credentials(&mut report, &config, live, machine);
            check_directories(&mut report, &config, machine);
        }
        Err(first) => {
            for error in BrokerConfig::section_errors(settings).into_iter().chain([first]) {
                configs::report_conflict(&mut report, &error);
            }
            let message = "key stores, log directories and further listener configs are checked \
                           once the configs are consistent. Fix the blockers and run this again";
            report.warn(Category::Config, "not checked", message);
        }
    }
    report
}

/// Returns the node's configs with their dynamic overrides, if the metadata is readable.
fn check_cluster(
    report: &mut Report,
    settings: &Settings,
    machine: &Machine,
) -> Option<LiveConfig> {
    let Ok((node_id, dir)) = BrokerConfig::locate(settings) else {
        let message = "the cluster was not checked. Set node.id and log.dirs";
        report.block(Category::Cluster, "metadata log", message);
        return None;
    };
    let stored = inspect(machine.disk.as_ref(), &dir);
    let StoredMetadata { image, mut voters } =
        stored.inspect_err(|error| report_unreadable(report, error)).ok()?;
    if voters.is_empty() {
        voters.extend(parse_voters(settings).into_iter().flatten().map(|voter| voter.id));
    }
    let live = LiveConfig::new(Arc::new(settings.values().clone())).with_image(node_id, &image);
    configs::check_stored(report, &image, node_id, &live);
    versions::check(report, &image, &voters);
    health::check_freshness(report, &image, &live, machine.clock.wall_ms());
    health::check_nodes(report, &image, node_id, &voters);
    health::check_topics(report, &image, node_id, &live);
    Some(live)
}

fn report_unreadable(report: &mut Report, error: &MetadataError) {
    if let MetadataError::UnsupportedVersion { level, .. } = error {
        let message = format!(
            "level {level} is not supported, so the cluster was not checked. Use a cluster link"
        );
        report.block(Category::Feature, "metadata.version", &message);
    } else {
        let message = format!(
            "the cluster was not checked: {error}. Run this on the node, as Kafka's user. If \
             Barnabas cannot decode the log, use a cluster link"
        );
        report.block(Category::Cluster, "metadata log", &message);
    }
}

/// A node starts with the key stores in its file, and then switches to those of `live`.
fn check_credentials(
    report: &mut Report,
    config: &BrokerConfig,
    live: Option<LiveConfig>,
    machine: &Machine,
) {
    for layers in live.into_iter().chain([LiveConfig::new(config.file())]) {
        for error in NodeTls::errors(config, &layers) {
            let message = format!(
                "{error}. Correct the store or its configs: both the static and the dynamic ones \
                 must work"
            );
            report.block(Category::Config, "ssl.*", &message);
        }
    }
    if let Err(error) = OwnTokens::new(&config.sasl.token_endpoints, machine) {
        report.block(Category::Config, "sasl.oauthbearer.*", &error.to_string());
    }
    if let Err(error) = TokenKeysReader::open(config.sasl.token_keys(), machine) {
        report.block(Category::Config, "sasl.oauthbearer.*", &error.to_string());
    }
}

fn check_directories(report: &mut Report, config: &BrokerConfig, machine: &Machine) {
    let formatted = format::check_formatted(machine.disk.as_ref(), config);
    let (category, message) = match formatted.and_then(|()| bootstrap::check_supported(config)) {
        // The check of the cluster reports an unsupported log.
        Ok(()) | Err(StartError::Metadata(MetadataError::UnsupportedVersion { .. })) => return,
        Err(StartError::NotFormatted(dir)) => {
            let dir = dir.display();
            (Category::Config, format!("{dir} has no meta.properties. Use Kafka's directories"))
        }
        Err(error @ StartError::UnsupportedLevel { .. }) => (Category::Feature, error.to_string()),
        Err(error) => (Category::Config, error.to_string()),
    };
    report.block(category, "log.dirs", &message);
}
