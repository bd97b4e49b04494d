//! `barnabas mirror`.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_crds::connect::ConnectStorage;
use barnabas_crds::mirror::MirrorGap;
use barnabas_crds::{KafkaConnectSpec, KafkaMirrorSpec};
use clap::{Args, Subcommand};
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde::de::DeserializeOwned;

use crate::connection::sides::{explicit, on_side};
use crate::connection::{ConnectionArguments, Connector};
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::kubernetes::{KAFKA_CONNECT, KAFKA_MIRROR};
use crate::output::Report;
use crate::verification::{CopyKind, Tolerance, Verification};

#[derive(Debug, Subcommand)]
pub(crate) enum MirrorCommand {
    /// Compare the topics, records and group offsets on both sides of a KafkaMirror.
    ///
    /// Reads every committed record from both clusters, and changes nothing. Exits with 3 unless
    /// all records that the source had at the start are copied, the target keeps them as long as
    /// the source and in as many partitions, no group would skip a record, and the KafkaMirror
    /// reports no lost records.
    Verify(Verify),
}

#[derive(Debug, Args)]
pub(crate) struct Verify {
    /// Name of the KafkaMirror.
    name: String,
    /// Wait up to this long, such as 90s or 2m, for topics, records and group offsets to be copied.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    wait: Option<Duration>,
    /// Accept records that were copied more than once.
    #[arg(long)]
    allow_duplicates: bool,
    /// Accept topics whose retention or cleanup policy keeps less in the target, or is unknown.
    #[arg(long)]
    allow_shorter_retention: bool,
    /// Accept topics with more partitions in the target. Safe only if their records have no keys.
    #[arg(long)]
    allow_more_partitions: bool,
    /// Profile of the source cluster (default: the KafkaMirror's address and Secrets).
    #[arg(long, value_name = "NAME", conflicts_with = "source_properties")]
    source_profile: Option<String>,
    /// Java client properties file for the source cluster.
    #[arg(long, value_name = "PATH")]
    source_properties: Option<PathBuf>,
    /// Profile of the target cluster (default: the KafkaConnect's cluster, as --user or as the
    /// workers' KafkaUser).
    #[arg(long, value_name = "NAME", conflicts_with = "target_properties")]
    target_profile: Option<String>,
    /// Java client properties file for the target cluster.
    #[arg(long, value_name = "PATH")]
    target_properties: Option<PathBuf>,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    MirrorCommand::Verify(verify): &MirrorCommand,
) -> Result<Report> {
    let kubernetes = connection.kubernetes()?;
    let namespace = kubernetes.namespace().await?;
    let mirror: KafkaMirrorSpec = spec(&namespace.get(KAFKA_MIRROR, &verify.name).await?)?;
    let name = &mirror.connect_ref.name;
    let resource = namespace.get(KAFKA_CONNECT, name).await?;
    let (connect, storage): (KafkaConnectSpec, _) = (spec(&resource)?, storage(&resource)?);
    let source = match explicit(&verify.source_profile, &verify.source_properties) {
        Some(arguments) => Box::pin(arguments.connector()).await,
        None => {
            let resolved = kubernetes.mirror_source(&mirror.source, &resource);
            Box::pin(resolved).await.and_then(|it| Connector::new(&it))
        }
    };
    let target = match explicit(&verify.target_profile, &verify.target_properties) {
        Some(arguments) => Box::pin(arguments.connector()).await,
        None => {
            let resolved = kubernetes.connect_cluster(name, &connect.cluster_ref);
            Box::pin(resolved).await.and_then(|it| Connector::new(&it))
        }
    };
    let source = source.and_then(|it| it.cluster()).map_err(|it| on_side("source", it))?;
    let target = target.and_then(|it| it.cluster()).map_err(|it| on_side("target", it))?;
    let verification = Verification {
        clusters: [&source, &target],
        kind: CopyKind::Mirror,
        link: None,
        topics: mirror.topic_filter(&storage),
        groups: mirror.group_filter(&storage),
        wait: verify.wait.unwrap_or_default(),
        allows_shorter_retention: verify.allow_shorter_retention,
    };
    let tolerance = Tolerance {
        duplicates: verify.allow_duplicates,
        shorter_retention: verify.allow_shorter_retention,
        more_partitions: verify.allow_more_partitions,
    };
    let mut report = Box::pin(verification.run()).await?.report(tolerance);
    add_gaps(&mut report, &Box::pin(namespace.get(KAFKA_MIRROR, &verify.name)).await?)?;
    Ok(report)
}

/// Records that neither cluster has any longer are known only to the operator.
fn add_gaps(report: &mut Report, mirror: &DynamicObject) -> Result<()> {
    let status = &mirror.data["status"];
    let gaps: Option<Vec<MirrorGap>> =
        serde_json::from_value(status["gaps"].clone()).map_err(|error| {
            Error::Failed(format!("cannot read status.gaps: {error}: upgrade this CLI"))
        })?;
    let lost = MirrorGap::warning(&gaps.unwrap_or_default(), mirror.annotations());
    report.failures.extend(lost.map(Error::Unhealthy));
    if status["lag"].is_null() || status["sourceAddress"].is_null() {
        let text = "the operator is not checking this mirror, so it is unknown whether the source \
                    deleted records before they were copied";
        report.warnings.push(text.to_owned());
    }
    Ok(())
}

fn spec<T: DeserializeOwned>(resource: &DynamicObject) -> Result<T> {
    T::deserialize(&resource.data["spec"]).map_err(|error| {
        let name = resource.name_any();
        Error::Failed(format!("cannot read the spec of {name}: {error}: upgrade this CLI"))
    })
}

fn storage(connect: &DynamicObject) -> Result<ConnectStorage> {
    serde_json::from_value(connect.data["status"]["storage"].clone()).map_err(|_| {
        let name = connect.name_any();
        Error::Unhealthy(format!(
            "KafkaConnect {name} has not started: see `barnabas why kafkaconnect/{name}`"
        ))
    })
}
