//! `barnabas backup`: reads a bucket directly, so it also works after the cluster is lost.

mod bucket;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use barnabas_backup_core::{BackupKey, Catalog, Generation, ReadBack, partial_warning};
use barnabas_backup_store::{
    BackupReader, Depth, ReadError, Verification, verify_generation, verify_topics,
};
use barnabas_objects::Bucket;
use clap::{Args, Subcommand};
use jiff::Timestamp;
use serde_json::{Value, json};

use self::bucket::BucketArguments;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::{Report, Table};

const GUARANTEE: &str = "a complete backup has all records that were committed before its recovery \
    point; transactions are atomic within each partition, but not across partitions";
const QUICK: &str = "no records were read: omit --quick to check that a restore can load them";
const UNREPORTED: &str = "the brokers may not know of this damage: add --report to tell them";

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// List the complete and partial backups, and the deleted or rewound topics that can be
    /// restored.
    ///
    /// Exits with 3 if no backup is complete.
    List {
        #[command(flatten)]
        bucket: BucketArguments,
        /// List the partitions and offsets of this backup instead.
        #[arg(long, value_name = "NUMBER")]
        generation: Option<u64>,
    },
    /// Check that all objects of a backup are intact, and that a restore can load them.
    ///
    /// Downloads the whole backup unless `--quick` is set. Exits with 3 if the backup is damaged.
    Verify(Verify),
}

#[derive(Debug, Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    bucket: BucketArguments,
    /// Backup to check. Defaults to the latest complete one.
    #[arg(long, value_name = "NUMBER")]
    generation: Option<u64>,
    /// Check only this existing or deleted topic, given by name or id.
    #[arg(long, conflicts_with = "key_file")]
    topic: Option<String>,
    /// Also check that this backup key decrypts the credentials.
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Compare only the sizes of segments, without downloading them.
    #[arg(long)]
    quick: bool,
    /// Report damage to the cluster, so that the next backup replaces the objects.
    #[arg(long)]
    report: bool,
}

/// The damaged objects of a generation, at most as many as the brokers track.
struct Damage {
    generation: u64,
    keys: Vec<String>,
}

impl Damage {
    fn of(generation: u64, verification: &Verification) -> Self {
        let keys: BTreeSet<&str> =
            verification.problems.iter().filter_map(|(_, error)| error.damaged_key()).collect();
        let keys = keys.into_iter().take(ReadBack::KEYS_MAX).map(str::to_owned).collect();
        Self { generation, keys }
    }

    async fn report(&self, connection: &ConnectionArguments) -> Result<()> {
        Ok(connection.cluster().await?.report_backup_damage(self.generation, &self.keys).await?)
    }
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &BackupCommand,
) -> Result<Report> {
    match command {
        BackupCommand::List { bucket, generation } => {
            let bucket = Box::pin(bucket.open(connection)).await?;
            list(&bucket, *generation).await.map_err(|error| failure(&error))
        }
        BackupCommand::Verify(verify) => {
            let key = verify.key_file.as_deref().map(read_key).transpose()?;
            let bucket = Box::pin(verify.bucket.open(connection)).await?;
            let result = verify.run(&bucket, key.as_ref()).await;
            let (mut report, damage) = result.map_err(|error| failure(&error))?;
            if !damage.keys.is_empty() {
                if verify.report {
                    report.failures.extend(Box::pin(damage.report(connection)).await.err());
                } else {
                    report.warnings.push(UNREPORTED.to_owned());
                }
            }
            report.warnings.extend(verify.quick.then(|| QUICK.to_owned()));
            Ok(report)
        }
    }
}

impl Verify {
    async fn run(
        &self,
        bucket: &Bucket,
        key: Option<&BackupKey>,
    ) -> std::result::Result<(Report, Damage), ReadError> {
        let reader = BackupReader::open(bucket).await?;
        let depth = if self.quick { Depth::Sizes } else { Depth::Checksums };
        if let Some(topic) = &self.topic {
            let choice = reader.choose_topic(topic, self.generation).await?;
            let (generation, topics) = (choice.generation(), [choice.topic]);
            let verification = verify_topics(&reader, &topics, depth).await?;
            let stale = topics[0].stale_partitions().count();
            let mut report = verdict(generation, stale, &verification);
            report.warnings.extend(partial_warning(&topics));
            return Ok((report, Damage::of(generation, &verification)));
        }
        let summary = reader.summary(self.generation).await?;
        let verification = verify_generation(&reader, &summary, key, depth).await?;
        if !verification.problems.is_empty() {
            // A backup that expired during the check is not damaged.
            reader.summary(Some(summary.generation)).await?;
        }
        let mut report = verdict(summary.generation, summary.stale_count, &verification);
        if summary.is_partial() && verification.problems.is_empty() {
            report.warnings.extend(partial_warning(&reader.generation(&summary).await?.topics));
        }
        if self.generation.is_none() {
            report.warnings.extend(partial_note(&reader.catalog().await?));
        }
        add_credentials_result(&mut report, summary.secrets.is_some(), key.is_some());
        Ok((report, Damage::of(summary.generation, &verification)))
    }
}

/// Success with `--key-file` must mean that the key restores the credentials.
fn add_credentials_result(report: &mut Report, has_credentials: bool, has_key: bool) {
    let absent = "the backup has no credentials, because the cluster had no backup key";
    match (has_credentials, has_key) {
        (false, false) => report.warnings.push(absent.to_owned()),
        (false, true) => report.failures.push(Error::NotFound(format!(
            "{absent}: give the key to the cluster, or omit --key-file"
        ))),
        (true, false) => {
            report.warnings.push("the credentials were not decrypted: use --key-file".to_owned());
        }
        (true, true) => {}
    }
}

async fn list(bucket: &Bucket, generation: Option<u64>) -> std::result::Result<Report, ReadError> {
    let reader = BackupReader::open(bucket).await?;
    if generation.is_some() {
        return Ok(partitions(&reader.generation(&reader.summary(generation).await?).await?));
    }
    let catalog = reader.catalog().await?;
    catalog.newest().ok_or(ReadError::NoBackup)?;
    Ok(overview(&catalog))
}

fn overview(catalog: &Catalog) -> Report {
    let mut backups =
        Table::new(&["generation", "recoveryPoint", "topics", "partitions", "bytes", "keyId"]);
    for it in catalog.generations.iter().filter(|it| !it.is_partial()) {
        backups.push([
            json!(it.generation),
            time(it.started_ms),
            json!(it.topic_count),
            json!(it.partition_count),
            json!(it.log_bytes),
            json!(it.secrets.as_ref().map(|secrets| &secrets.key_id)),
        ]);
    }
    let mut report = Report::from_table("backups", backups)
        .with_table("partialBackups", partial_backups(catalog))
        .with_table("deletedTopics", kept_topics(catalog, false))
        .with_table("rewoundTopics", kept_topics(catalog, true))
        .with_table("damagedBackups", damaged_backups(catalog));
    report.warnings.extend(catalog.rewind_warning());
    report.warnings.extend(partial_note(catalog));
    match catalog.latest() {
        Some(_) => report.warnings.push(GUARANTEE.to_owned()),
        None => report.failures.push(failure(&ReadError::NoBackup)),
    }
    report
}

fn kept_topics(catalog: &Catalog, is_rewound: bool) -> Table {
    let mut table = if is_rewound {
        Table::new(&["rewoundTopic", "id", "generation", "recoveryPoint", "rewound", "bytes"])
    } else {
        Table::new(&["deletedTopic", "id", "generation", "recoveryPoint", "deleted", "bytes"])
    };
    for it in catalog.deleted_topics.iter().filter(|it| it.is_rewound == is_rewound) {
        table.push([
            json!(it.name),
            json!(it.id.to_string()),
            json!(it.generation),
            time(it.backup_ms),
            time(it.deleted_ms),
            json!(it.log_bytes),
        ]);
    }
    table
}

/// The damage that the brokers have found.
fn damaged_backups(catalog: &Catalog) -> Table {
    let mut table = Table::new(&["damagedGeneration", "object"]);
    for (number, key) in &catalog.read_back.generations {
        if catalog.find(Some(*number)).is_some() {
            table.push([json!(number), json!(key)]);
        }
    }
    table
}

/// A separate table, so that a script which takes a number from `backups` gets a complete one.
fn partial_backups(catalog: &Catalog) -> Table {
    let mut table = Table::new(&[
        "partialGeneration",
        "recoveryPoint",
        "bytes",
        "keyId",
        "stale",
        "stalePartitions",
    ]);
    for it in catalog.generations.iter().filter(|it| it.is_partial()) {
        table.push([
            json!(it.generation),
            time(it.started_ms),
            json!(it.log_bytes),
            json!(it.secrets.as_ref().map(|secrets| &secrets.key_id)),
            json!(it.stale_count),
            json!(it.stale_partitions),
        ]);
    }
    table
}

fn partial_note(catalog: &Catalog) -> Option<String> {
    let number = catalog.newest().filter(|it| it.is_partial())?.generation;
    Some(format!(
        "the newest backup is partial, so it is only restored or verified by its number; \
         `backup list --generation {number}` shows its stale partitions"
    ))
}

fn partitions(generation: &Generation) -> Report {
    let mut table =
        Table::new(&["topic", "partition", "startOffset", "endOffset", "bytes", "staleAsOf"]);
    for topic in &generation.topics {
        for it in &topic.partitions {
            let bytes: u64 = it.segments.iter().map(|segment| segment.log_bytes).sum();
            let (start, end) = (json!(it.log_start_offset), json!(it.end_offset));
            let stale = match it.stale_since_ms {
                None => Value::Null,
                Some(0) => json!("never backed up"),
                Some(ms) => time(ms),
            };
            table.push([json!(topic.name), json!(it.partition), start, end, json!(bytes), stale]);
        }
    }
    let mut report = Report::from_table("partitions", table);
    report.warnings.extend(partial_warning(&generation.topics));
    report
}

fn verdict(generation: u64, stale: usize, verification: &Verification) -> Report {
    let Verification { objects, bytes, problems } = verification;
    let mut totals = Table::new(&["generation", "objects", "bytes", "damaged", "stale"]);
    totals.push([
        json!(generation),
        json!(objects),
        json!(bytes),
        json!(problems.len()),
        json!(stale),
    ]);
    let mut damage = Table::new(&["content", "problem"]);
    for (content, problem) in problems {
        damage.push([json!(content), json!(problem.to_string())]);
    }
    let mut report = Report::from_table("backups", totals).with_table("problems", damage);
    if problems.is_empty() {
        report.warnings.extend((stale == 0).then(|| GUARANTEE.to_owned()));
    } else {
        let message = format!("backup {generation} is damaged: check another with --generation");
        report.failures.push(Error::Unhealthy(message));
    }
    report
}

/// Rounds down, so that a recovery point is never overstated.
fn time(ms: i64) -> Value {
    json!(Timestamp::from_second(ms.div_euclid(1000)).ok().map(|time| time.to_string()))
}

fn read_key(path: &Path) -> Result<BackupKey> {
    let content = std::fs::read(path)
        .map_err(|error| Error::Usage(format!("cannot read {}: {error}", path.display())))?;
    BackupKey::parse(&content).map_err(|error| Error::Usage(error.to_string()))
}

fn failure(error: &ReadError) -> Error {
    let message = error.to_string();
    match error {
        ReadError::NoCluster
        | ReadError::NoBackup
        | ReadError::NoGeneration(_)
        | ReadError::Partial { .. }
        | ReadError::NoTopic(_) => Error::NotFound(message),
        _ if error.is_damage() => Error::Unhealthy(message),
        _ => Error::Failed(message),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_backup_core::{DeletedTopic, GenerationSummary, PartitionBackup, TopicBackup};
    use barnabas_objects::StoreError;

    use super::*;
    use crate::output::Format;

    #[test]
    fn damage_is_named_and_differs_from_outage() {
        let missing = ReadError::Store(StoreError::NotFound("a.log".to_owned()));
        let problems = vec![("orders-0".to_owned(), missing)];
        let verification = Verification { objects: 2, bytes: 9, problems };
        assert_eq!(Damage::of(7, &verification).keys, ["a.log"]);
        let report = verdict(7, 0, &verification);
        assert!(report.render(Format::Table).contains("orders-0  object a.log does not exist"));
        assert_eq!(report.failures[0].exit_code(), 3);
        assert!(verdict(7, 0, &Verification::default()).failures.is_empty());
        assert_eq!(failure(&StoreError::Unavailable("503".to_owned()).into()).exit_code(), 1);
    }

    #[test]
    fn key_check_fails_if_backup_has_no_credentials() {
        let exit_code = |(has_credentials, has_key)| {
            let mut report = Report::default();
            add_credentials_result(&mut report, has_credentials, has_key);
            report.failures.first().map(Error::exit_code)
        };
        let cases = [(false, true), (false, false), (true, false), (true, true)];
        assert_eq!(cases.map(exit_code), [Some(3), None, None, None]);
    }

    #[test]
    fn lists_partial_backups_apart_and_fails_without_complete_one() {
        let summary = |generation, stale_count| GenerationSummary {
            generation,
            stale_count,
            stale_partitions: vec!["orders-2".to_owned(); stale_count],
            ..GenerationSummary::default()
        };
        let listed = |generations| overview(&Catalog { generations, ..Catalog::default() });
        let report = listed(vec![summary(7, 0), summary(8, 1)]);
        assert_eq!(report.render(Format::Name), "7\n");
        let shown: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        assert_eq!(shown["partialBackups"][0]["stalePartitions"], json!(["orders-2"]));
        assert!(report.failures.is_empty() && report.warnings[0].contains("--generation 8"));
        assert_eq!(listed(vec![summary(8, 1), summary(9, 0)]).warnings, [GUARANTEE]);
        assert_eq!(listed(vec![summary(8, 1)]).failures[0].exit_code(), 3);
    }

    #[test]
    fn lists_rewound_topics_and_known_damage_apart() {
        let summary = GenerationSummary { generation: 7, ..GenerationSummary::default() };
        let topic = TopicBackup {
            name: "orders".to_owned(),
            id: barnabas_wire::Uuid::ZERO,
            configs: [].into(),
            replication_factor: 1,
            partitions: Vec::new(),
        };
        let entry = DeletedTopic::new(&topic, &summary, summary.topics.clone(), 0);
        let mut catalog = Catalog::default();
        catalog.complete(summary, vec![DeletedTopic { is_rewound: true, ..entry }]);
        catalog.read_back.generations = [6, 7].map(|it| (it, "a.pack".to_owned())).into();
        let report = overview(&catalog);
        let shown: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        assert_eq!(shown["deletedTopics"], json!([]));
        assert_eq!(shown["rewoundTopics"][0]["generation"], 7);
        assert_eq!(shown["damagedBackups"], json!([{"damagedGeneration": 7, "object": "a.pack"}]));
        assert!(report.warnings[0].contains("orders (generation 7)"));
    }

    #[test]
    fn shows_recovery_points_of_stale_partitions() {
        let log = |stale_since_ms| PartitionBackup { stale_since_ms, ..PartitionBackup::default() };
        let topic = TopicBackup {
            name: "orders".to_owned(),
            id: barnabas_wire::Uuid::ZERO,
            configs: Default::default(),
            replication_factor: 1,
            partitions: [None, Some(0), Some(1000)].map(log).into(),
        };
        let report = partitions(&Generation { topics: vec![topic] });
        let rows: Vec<Value> = serde_json::from_str(&report.render(Format::Json)).unwrap();
        let stale: Value = rows.iter().map(|row| row["staleAsOf"].clone()).collect();
        assert_eq!(stale, json!([null, "never backed up", "1970-01-01T00:00:01Z"]));
        assert!(report.warnings[0].contains("orders-0"));
    }

    #[test]
    fn rounds_recovery_point_down() {
        assert_eq!(time(1999), "1970-01-01T00:00:01Z");
    }
}
