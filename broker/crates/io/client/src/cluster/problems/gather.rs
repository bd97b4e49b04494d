//! Gathers facts with the permissions of the client's user.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::min_isr::MIN_ISR;
use barnabas_metadata::usage::TenantUsage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::DescribeLogDirsResponse;
use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsResult, DescribeLogDirsTopic};
use futures::future::{join, join_all};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::facts::{Facts, PartitionFacts, Volume};
use super::judge::find;
use super::problem::{Problem, broker_names};
use crate::PeerAddress;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::link_wire::{backup_request, parse_reply};
use crate::cluster::{Client, ConfigQuery, Metadata, Moves};

/// Short, so that a hung broker does not hide what the others report.
const BROKER_TIMEOUT: Duration = Duration::from_secs(2);
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of topics in a DescribeConfigs request.
const TOPICS_MAX: usize = 1_000;

/// The problems that a user can see. The cluster is healthy only if both lists are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Diagnosis {
    /// Most urgent first.
    pub problems: Vec<Problem>,
    /// What may hide further problems, at most once for each subject.
    pub unchecked: Vec<Unchecked>,
}

/// Facts that could not be read, or only in part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unchecked {
    /// Which facts.
    pub subject: Subject,
    /// The missing permission, the silent brokers or the error.
    pub cause: String,
}

/// A source of facts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Subject {
    /// Free space and damage.
    Volumes,
    /// The `min.insync.replicas` of under-replicated topics.
    MinIsr,
    /// The usage and limits of tenants.
    Tenants,
    /// The errors of backups.
    Backups,
}

/// The requests that are not sent, because ACLs would deny them and brokers audit every denial.
#[derive(Clone, Debug, Default)]
pub struct Denials {
    /// The usage of tenants.
    pub tenants: bool,
    /// The status of backups.
    pub backups: bool,
    /// The configs of these topics.
    pub topics: BTreeSet<String>,
}

/// The part of a broker's backup status that matters here.
#[derive(Default, Deserialize)]
#[serde(default)]
struct BackupStatus {
    enabled: bool,
    error: Option<String>,
}

impl Display for Unchecked {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let subject = match self.subject {
            Subject::Volumes => "free space and lost records were",
            Subject::MinIsr => "min.insync.replicas was",
            Subject::Tenants => "the limits of tenants were",
            Subject::Backups => "backups were",
        };
        write!(formatter, "{subject} not checked: {}", self.cause)
    }
}

impl Client {
    /// Finds the problems of the topics in `metadata`, and those of the cluster that the user may
    /// see. `log_dirs` is the result of [`Client::describe_log_dirs`] for all topics.
    pub async fn diagnose(
        &self,
        metadata: &Metadata,
        moves: &Moves,
        log_dirs: &[(i32, DescribeLogDirsResponse)],
    ) -> Diagnosis {
        let mut denials = Denials::default();
        let (facts, unchecked) = self.gather_facts(metadata, moves, log_dirs, &mut denials).await;
        Diagnosis { problems: find(PartitionFacts::all(metadata, moves), &facts), unchecked }
    }

    /// The input of [`Client::diagnose`], for a caller that polls. Adds the topics whose configs
    /// cannot be described to `denials`.
    pub async fn gather_facts(
        &self,
        metadata: &Metadata,
        moves: &Moves,
        log_dirs: &[(i32, DescribeLogDirsResponse)],
        denials: &mut Denials,
    ) -> (Facts, Vec<Unchecked>) {
        let lagging = lagging_topics(metadata, moves);
        let asked: Vec<String> =
            lagging.iter().filter(|it| !denials.topics.contains(*it)).cloned().collect();
        let min_isr = timed(QUERY_TIMEOUT, Box::pin(self.min_isr_of(&asked)));
        let (min_isr, (mut facts, of_extensions)) =
            join(min_isr, Box::pin(self.extension_facts(metadata, denials))).await;
        facts.brokers = metadata.brokers.keys().copied().collect();
        let mut causes = vec![(Subject::Volumes, add_log_dirs(&mut facts, metadata, log_dirs))];
        causes.push(match min_isr {
            Ok(found) => {
                denials.topics.extend(asked.into_iter().filter(|it| !found.contains_key(it)));
                facts.min_isr = found;
                let is_partial = facts.min_isr.len() < lagging.len();
                (Subject::MinIsr, is_partial.then(|| lacks("DescribeConfigs on some topics")))
            }
            Err(error) => (Subject::MinIsr, Some(error.to_string())),
        });
        let causes = causes.into_iter().chain(of_extensions);
        let unchecked =
            causes.filter_map(|(subject, cause)| Some(Unchecked { subject, cause: cause? }));
        (facts, unchecked.collect())
    }

    /// Omits the topics whose configs cannot be described.
    async fn min_isr_of(&self, topics: &[String]) -> Result<BTreeMap<String, usize>> {
        let (keys, mut found) = ([MIN_ISR.to_owned()], BTreeMap::new());
        for names in topics.chunks(TOPICS_MAX) {
            let query = ConfigQuery::new(ConfigResourceType::Topic, names);
            let query = ConfigQuery { keys: Some(&keys), ..query };
            for (name, result) in self.describe_configs(query).await? {
                let config = result.unwrap_or_default().into_iter().find(|it| it.name == MIN_ISR);
                if let Some(value) = config.and_then(|it| it.value?.parse::<usize>().ok()) {
                    found.insert(name, value);
                }
            }
        }
        Ok(found)
    }

    /// Returns the facts that Apache Kafka lacks, and why each is incomplete.
    async fn extension_facts(
        &self,
        metadata: &Metadata,
        denials: &Denials,
    ) -> (Facts, Vec<(Subject, Option<String>)>) {
        let level = timed(QUERY_TIMEOUT, Box::pin(self.extensions_level())).await;
        if matches!(level, Ok(None)) {
            return (Facts { lacks_reserve: true, ..Facts::default() }, Vec::new());
        }
        let mut queries = Vec::new();
        for broker in metadata.brokers.values() {
            queries.push(timed(BROKER_TIMEOUT, Box::pin(self.backup_summary(broker, denials))));
        }
        let tenants = self.tenants_if(!matches!(level, Ok(Some(0))), denials);
        let (tenants, backups) = join(tenants, join_all(queries)).await;
        let (mut facts, mut of_backups, mut has_bucket) = (Facts::default(), None, false);
        for (id, result) in metadata.brokers.keys().zip(backups) {
            match result {
                Ok(Some(BackupStatus { enabled, error })) => {
                    has_bucket = true;
                    facts.backup_errors.extend(error.filter(|_| enabled).map(|it| (*id, it)));
                }
                Ok(None) => facts.lacks_bucket = true,
                Err(error) => of_backups = Some(cause(&error)),
            }
        }
        facts.lacks_bucket &= !has_bucket;
        let of_tenants = tenants.as_ref().err().map(cause);
        facts.tenants = tenants.unwrap_or_default();
        let of_backups = of_backups.filter(|_| !facts.lacks_bucket);
        (facts, vec![(Subject::Tenants, of_tenants), (Subject::Backups, of_backups)])
    }

    async fn tenants_if(&self, may_exist: bool, denials: &Denials) -> Result<Vec<TenantUsage>> {
        if !may_exist {
            return Ok(Vec::new());
        }
        deny_if(denials.tenants)?;
        Ok(timed(QUERY_TIMEOUT, Box::pin(self.tenant_usage(None, BROKER_TIMEOUT))).await?.0)
    }

    /// Returns `None` if the broker has no bucket.
    async fn backup_summary(
        &self,
        broker: &PeerAddress,
        denials: &Denials,
    ) -> Result<Option<BackupStatus>> {
        deny_if(denials.backups)?;
        parse_reply(self.send(broker, backup_request()).await?)
    }
}

fn deny_if(is_denied: bool) -> Result<()> {
    let code = if is_denied { ErrorCode::CLUSTER_AUTHORIZATION_FAILED } else { ErrorCode::NONE };
    Ok(Rejection::check("cluster", code, None)?)
}

async fn timed<T>(limit: Duration, query: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(limit, query).await.unwrap_or(Err(ClientError::TimedOut(limit)))
}

fn lagging_topics(metadata: &Metadata, moves: &Moves) -> Vec<String> {
    let partitions = PartitionFacts::all(metadata, moves);
    let lagging = partitions.filter(|it| it.has_leader && it.lagging().next().is_some());
    let topics: BTreeSet<&str> = lagging.map(|it| it.topic).collect();
    topics.into_iter().map(str::to_owned).collect()
}

/// Adds volumes and damage. Returns why they are incomplete.
pub(super) fn add_log_dirs(
    facts: &mut Facts,
    metadata: &Metadata,
    responses: &[(i32, DescribeLogDirsResponse)],
) -> Option<String> {
    let mut silent: BTreeSet<i32> = metadata.brokers.keys().copied().collect();
    let mut is_denied = false;
    for (broker, response) in responses {
        is_denied |= response.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        for dir in response.results.iter().filter(|dir| dir.error_code.is_none()) {
            silent.remove(broker);
            let volume = volume(*broker, dir, metadata);
            // The members of a tenant get the replicas of its topics, but no capacity.
            is_denied |= volume.is_none() && !facts.lacks_reserve;
            facts.volumes.extend(volume);
            for topic in &dir.topics {
                for replica in topic.partitions.iter().filter(|it| !it.damage.is_empty()) {
                    let is_lost = replica.damage.iter().any(|it| it.is_lost);
                    let damage = facts.damage.entry(topic.name.clone()).or_default();
                    damage.insert((replica.partition_index, *broker), is_lost);
                }
            }
        }
    }
    if is_denied {
        return Some(lacks("Describe on the cluster"));
    }
    (!silent.is_empty()).then(|| format!("{} described no log directory", broker_names(&silent)))
}

fn volume(broker: i32, dir: &DescribeLogDirsResult, metadata: &Metadata) -> Option<Volume> {
    let size = |topic: &DescribeLogDirsTopic| {
        let sizes = topic.partitions.iter().filter_map(|it| u64::try_from(it.partition_size).ok());
        sizes.fold(0, u64::saturating_add)
    };
    let visible = dir.topics.iter().filter(|it| metadata.topics.contains_key(&it.name));
    Some(Volume {
        broker,
        total: u64::try_from(dir.total_bytes).ok().filter(|total| *total > 0)?,
        usable: u64::try_from(dir.usable_bytes).ok()?,
        log_bytes: dir.topics.iter().map(size).fold(0, u64::saturating_add),
        largest: Volume::largest(visible.map(|it| (it.name.as_str(), size(it)))),
    })
}

fn cause(error: &ClientError) -> String {
    match error {
        ClientError::Rejected(it) if it.is_unauthorized() => {
            lacks("DescribeConfigs on the cluster")
        }
        // The message of `parse_reply` would name cluster links.
        ClientError::Rejected(it) => it.code.to_string(),
        error => error.to_string(),
    }
}

fn lacks(permission: &str) -> String {
    format!("the user lacks {permission}")
}
