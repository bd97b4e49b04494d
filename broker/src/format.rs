//! Formats log directories.

use std::io::Write;
use std::path::{Path, PathBuf};

use barnabas_metadata_log::{METADATA_DIR, WATERMARK_FILE, write_bootstrap, write_voters};
use barnabas_runtime::machine;
use barnabas_server::config::{BrokerConfig, Settings, UnknownConfigPolicy};
use barnabas_storage::directory::{DirectoryName, MetaProperties, MetaPropertiesError};
use barnabas_storage::{Disk, DiskError, RealDisk};
use barnabas_wire::Uuid;

use crate::bootstrap::Bootstrap;
use crate::cli::{ConfigSource, FormatArguments};
use crate::environment;
use crate::error::StartError;
use crate::voters::InitialVoters;

/// Longest cluster id, in bytes.
const CLUSTER_ID_MAX: usize = 64;
/// The snapshot that formatting writes. It has only the initial voters.
const VOTERS_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// A log directory that is ready for use.
#[derive(Clone, Debug)]
pub struct FormattedDir {
    /// The directory's path.
    pub path: PathBuf,
    /// The contents of `meta.properties`.
    pub meta: MetaProperties,
}

/// `barnabas-broker format`.
pub(crate) fn command(arguments: &FormatArguments) -> Result<(), StartError> {
    let config = read(&arguments.source)?;
    check_cluster_id(&arguments.cluster_id)?;
    let voters = InitialVoters::new(&arguments.voters, &config)?;
    let bootstrap = Bootstrap::new(&arguments.bootstrap, config.quorum.voters.is_empty())?;
    let disk = RealDisk;
    check_named(&disk, &config)?;
    let has_metadata = MetaProperties::load(&disk, &config.metadata_log_dir)?.is_some();
    if !has_metadata {
        check_voters(&voters)?;
    }
    for dir in directories(&config) {
        if let Some(meta) = MetaProperties::load(&disk, &dir)? {
            if !arguments.ignore_formatted {
                return Err(StartError::AlreadyFormatted(dir));
            }
            MetaProperties::check(&[(dir, meta)], Some(&arguments.cluster_id), config.node_id)?;
            continue;
        }
        let meta = format(&disk, &dir, &arguments.cluster_id, &config, &voters, &bootstrap)?;
        println!(
            "Formatted {} for cluster {} with metadata.version {}: directory id {}.",
            dir.display(),
            meta.cluster_id,
            bootstrap.version,
            meta.directory_id,
        );
    }
    if has_metadata && !arguments.bootstrap.add_scram.is_empty() {
        warn_of_missing_users(&config.metadata_log_dir);
    }
    Ok(())
}

/// Users can only be added to a new metadata directory. As in Apache Kafka, this is not an error,
/// because scripts may run `format` before each start.
fn warn_of_missing_users(dir: &Path) {
    // User-facing output, so bypass the logger.
    let _ = writeln!(
        std::io::stderr(),
        "warning: {} is already formatted, so the --add-scram users were not added. Add them to \
         the running cluster with `kafka-configs.sh --bootstrap-server HOST:PORT --alter \
         --entity-type users --entity-name NAME --add-config \
         'SCRAM-SHA-512=[password=PASSWORD]'`. If the node has never run, remove its data and \
         format it again.",
        dir.display()
    );
}

/// Reads the config file and applies the overrides.
pub(crate) fn read(source: &ConfigSource) -> Result<BrokerConfig, StartError> {
    Ok(BrokerConfig::new(settings(source, Settings::new)?)?)
}

/// Applies the file, the overrides and the environment to the settings that `empty` creates.
pub(crate) fn settings(
    source: &ConfigSource,
    empty: fn(UnknownConfigPolicy) -> Settings,
) -> Result<Settings, StartError> {
    let unknown = if source.ignore_unknown {
        UnknownConfigPolicy::Ignore
    } else {
        UnknownConfigPolicy::Reject
    };
    let mut settings = empty(unknown).with_file(&source.config)?;
    for text in &source.overrides {
        settings.apply_override(text)?;
    }
    if source.in_container {
        environment::volume::apply_to_file(&mut settings, Path::new("/"))?;
    }
    let variables = environment::variables();
    settings.apply_java_options(&environment::java_options(&variables))?;
    environment::links::apply(&mut settings, &variables)?;
    Ok(settings)
}

/// Returns the node's log directories, formatting empty directories if the cluster ID is known.
/// `voters` applies only to an empty metadata directory. As in Kafka, directories with I/O errors
/// are skipped.
///
/// # Errors
///
/// Fails if a directory belongs to another node or cluster, or if the metadata directory or all log
/// directories are unusable.
pub fn prepare(
    disk: &dyn Disk,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    voters: &InitialVoters,
) -> Result<Vec<FormattedDir>, StartError> {
    prepare_with(disk, config, cluster_id, voters, &Bootstrap::default())
}

/// Like [`prepare`], with custom bootstrap records.
pub(crate) fn prepare_with(
    disk: &dyn Disk,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    voters: &InitialVoters,
    bootstrap: &Bootstrap,
) -> Result<Vec<FormattedDir>, StartError> {
    if let Some(id) = cluster_id {
        check_cluster_id(id)?;
    }
    check_named(disk, config)?;
    check_metadata_dir(disk, config)?;
    let mut formatted = Vec::new();
    let mut missing = Vec::new();
    for dir in directories(config) {
        match MetaProperties::load(disk, &dir) {
            Ok(Some(meta)) => formatted.push((dir, meta)),
            Ok(None) => missing.push(dir),
            Err(MetaPropertiesError::Disk(error)) => skip_failed_dir(config, &dir, error)?,
            Err(error) => return Err(error.into()),
        }
    }
    MetaProperties::check(&formatted, cluster_id, config.node_id)?;
    // A directory added to a formatted node joins the cluster of the others.
    let stored_id = formatted.first().map(|(_, meta)| meta.cluster_id.clone());
    let cluster_id = cluster_id.map(str::to_owned).or(stored_id);
    if cluster_id.is_some() && missing.contains(&config.metadata_log_dir) {
        check_voters(voters)?;
        check_no_partitions(disk, config, voters)?;
    }
    for dir in missing {
        let Some(cluster_id) = &cluster_id else { return Err(StartError::NotFormatted(dir)) };
        match format(disk, &dir, cluster_id, config, voters, bootstrap) {
            Ok(meta) => {
                let path = dir.display();
                tracing::info!(dir = %path, cluster_id, "formatted an empty log directory");
                formatted.push((dir, meta));
            }
            Err(StartError::Disk(error)) => skip_failed_dir(config, &dir, error)?,
            Err(error) => return Err(error),
        }
    }
    if !formatted.iter().any(|(dir, _)| config.log_dirs.contains(dir)) {
        return Err(StartError::NoLogDir);
    }
    let order = |dir: &PathBuf| config.log_dirs.iter().position(|path| path == dir);
    formatted.sort_by_key(|(dir, _)| order(dir).unwrap_or(usize::MAX));
    Ok(formatted.into_iter().map(|(path, meta)| FormattedDir { path, meta }).collect())
}

/// Checks that all directories are formatted for this node. Changes nothing.
pub(crate) fn check_formatted(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
    check_metadata_dir(disk, config)?;
    let mut formatted = Vec::new();
    for dir in directories(config) {
        match MetaProperties::load(disk, &dir)? {
            Some(meta) => formatted.push((dir, meta)),
            None => return Err(StartError::NotFormatted(dir)),
        }
    }
    Ok(MetaProperties::check(&formatted, None, config.node_id)?)
}

/// Fails if the default of `log.dir` would be formatted. Systems clear `/tmp`.
fn check_named(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
    let settings = config.settings();
    let metadata_dir = settings.text("metadata.log.dir")?.map(Path::new);
    let is_named = |dir: &Path| settings.names_log_dirs() || metadata_dir == Some(dir);
    match config.log_dirs.first() {
        Some(dir) if !is_named(dir) && matches!(MetaProperties::load(disk, dir), Ok(None)) => {
            Err(StartError::TemporaryLogDir(dir.clone()))
        }
        _ => Ok(()),
    }
}

/// A controller formatted without voters would wait forever for a quorum.
fn check_voters(voters: &InitialVoters) -> Result<(), StartError> {
    if *voters == InitialVoters::Unspecified { Err(StartError::VotersUnspecified) } else { Ok(()) }
}

/// Fails if a sole controller without metadata has partitions. It would start an empty cluster.
fn check_no_partitions(
    disk: &dyn Disk,
    config: &BrokerConfig,
    voters: &InitialVoters,
) -> Result<(), StartError> {
    let count = voters.set(config, Uuid::ZERO).map_or(config.quorum.voters.len(), |set| set.len());
    let metadata = &config.metadata_log_dir;
    if !config.roles.controller || count != 1 || has_metadata(disk, metadata) {
        return Ok(());
    }
    for dir in config.log_dirs.iter().filter(|dir| *dir != metadata) {
        // Unreadable directories are handled later.
        let entries = disk.list(dir).unwrap_or_default();
        if entries.iter().any(|entry| DirectoryName::parse(&entry.name).is_some()) {
            let (metadata, partitions) = (metadata.clone(), dir.clone());
            return Err(StartError::MetadataDirEmpty { metadata, partitions });
        }
    }
    Ok(())
}

/// Whether `dir` has a metadata segment or snapshot, as after a restore without `meta.properties`.
fn has_metadata(disk: &dyn Disk, dir: &Path) -> bool {
    let entries = disk.list(&dir.join(METADATA_DIR)).unwrap_or_default();
    entries.iter().filter(|entry| entry.name != VOTERS_SNAPSHOT).any(|entry| {
        Path::new(&entry.name).extension().is_some_and(|it| it == "log" || it == "checkpoint")
    })
}

/// Fails if the metadata log is outside `metadata.log.dir` (by default the first of `log.dirs`).
/// The node would otherwise start with an empty log and lose its vote. A single node would also
/// lose its topics.
fn check_metadata_dir(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
    let expected = &config.metadata_log_dir;
    for dir in config.log_dirs.iter().filter(|dir| *dir != expected) {
        // Unreadable directories are handled later.
        if matches!(disk.metadata(&dir.join(METADATA_DIR)), Ok(Some(_))) {
            let (found, expected) = (dir.clone(), expected.clone());
            return Err(StartError::MetadataDirMismatch { found, expected });
        }
    }
    Ok(())
}

/// Fails if an unformatted log directory has a formatted one beside it. Where the directory's name
/// contains the node ID, a volume of another node would otherwise look empty.
pub(crate) fn check_exclusive(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
    for dir in directories(config) {
        let Some(volume) = dir.parent() else { continue };
        if MetaProperties::load(disk, &dir)?.is_some() {
            continue;
        }
        for other in disk.list(volume)?.iter().map(|entry| volume.join(&entry.name)) {
            // Files and `lost+found` cannot be read as log directories.
            if let Ok(Some(meta)) = MetaProperties::load(disk, &other) {
                return Err(StartError::SharedVolume { dir, other, node: meta.node_id });
            }
        }
    }
    Ok(())
}

/// Logs and skips a failed directory. Fails if it holds the metadata log.
pub(crate) fn skip_failed_dir(
    config: &BrokerConfig,
    dir: &Path,
    error: DiskError,
) -> Result<(), StartError> {
    if *dir == config.metadata_log_dir {
        return Err(error.into());
    }
    tracing::error!(dir = %dir.display(), %error, "starting without a log directory that failed");
    Ok(())
}

/// Returns the stored cluster ID, or `None` if no directory is formatted.
pub(crate) fn stored_cluster_id(
    disk: &dyn Disk,
    config: &BrokerConfig,
) -> Result<Option<String>, StartError> {
    for dir in directories(config) {
        match MetaProperties::load(disk, &dir) {
            Ok(Some(meta)) => return Ok(Some(meta.cluster_id)),
            // `prepare` decides whether a failed directory is fatal.
            Ok(None) | Err(MetaPropertiesError::Disk(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}

/// Formats one directory. Writes `meta.properties` last, because it marks completion.
fn format(
    disk: &dyn Disk,
    dir: &Path,
    cluster_id: &str,
    config: &BrokerConfig,
    voters: &InitialVoters,
    bootstrap: &Bootstrap,
) -> Result<MetaProperties, StartError> {
    disk.create_dir(dir)?;
    // An existing watermark belongs to a previous metadata log.
    match disk.remove_file(&dir.join(WATERMARK_FILE)) {
        Err(error) if !error.is_not_found() => return Err(error.into()),
        _ => {}
    }
    write_bootstrap(disk, dir, bootstrap.records.clone())?;
    let node_id = config.node_id;
    let holds_metadata = dir == config.metadata_log_dir;
    let given = voters.directory(node_id).filter(|_| holds_metadata);
    let directory_id = given.unwrap_or_else(new_id);
    if holds_metadata && let Some(voters) = voters.set(config, directory_id) {
        write_voters(disk, dir, voters)?;
    }
    let meta = MetaProperties { cluster_id: cluster_id.to_owned(), node_id, directory_id };
    meta.store(disk, dir)?;
    Ok(meta)
}

/// Generates a random directory or cluster ID. Avoids reserved IDs, and a leading `-`, which would
/// parse as a command-line option.
pub(crate) fn new_id() -> Uuid {
    loop {
        let id = Uuid::from_random(machine::random());
        if let Some(id) = id.filter(|id| !id.is_reserved_dir() && !id.to_string().starts_with('-'))
        {
            return id;
        }
    }
}

/// Returns `log.dirs`, plus the metadata directory if it is separate.
fn directories(config: &BrokerConfig) -> Vec<PathBuf> {
    let mut dirs = config.log_dirs.clone();
    if !dirs.contains(&config.metadata_log_dir) {
        dirs.push(config.metadata_log_dir.clone());
    }
    dirs
}

fn check_cluster_id(id: &str) -> Result<(), StartError> {
    let valid = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    // Apache Kafka accepts padded base64, and some Compose files use it.
    let digits = id.strip_suffix("==").unwrap_or(id);
    if !digits.is_empty() && id.len() <= CLUSTER_ID_MAX && digits.bytes().all(valid) {
        return Ok(());
    }
    Err(StartError::ClusterId(id.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_the_default_dir_only_if_it_is_named() {
        let disk = barnabas_storage::SimDisk::new(0);
        let start = |extra: &str| {
            let text = format!(
                "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
                 listeners=PLAINTEXT://localhost:9092\ncontroller.quorum.voters=2@host:1\n{extra}"
            );
            let config = BrokerConfig::new(Settings::parse(&text, Path::new("file")).unwrap());
            prepare(&disk, &config.unwrap(), Some("cluster"), &InitialVoters::Known).map(drop)
        };
        for extra in ["", "log.dirs=", "metadata.log.dir=/metadata"] {
            assert!(matches!(start(extra), Err(StartError::TemporaryLogDir(_))), "{extra}");
        }
        start("log.dirs=/tmp/kafka-logs").unwrap();
        start("").unwrap();
    }

    #[test]
    fn sole_controller_does_not_start_empty_beside_partitions() {
        let root = tempfile::tempdir().unwrap();
        let (metadata, data) = (root.path().join("metadata"), root.path().join("data"));
        let start = |voters: &str| {
            let mut settings = Settings::default();
            let text = format!(
                "process.roles=broker,controller node.id=1 controller.listener.names=CONTROLLER \
                 listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093 \
                 controller.quorum.voters={voters}"
            );
            text.split(' ').for_each(|setting| settings.apply_override(setting).unwrap());
            for (name, dir) in [("metadata.log.dir", &metadata), ("log.dirs", &data)] {
                settings.apply_override(&format!("{name}={}", dir.display())).unwrap();
            }
            let config = BrokerConfig::new(settings).unwrap();
            prepare(&RealDisk, &config, Some("cluster"), &InitialVoters::Known).map(drop)
        };
        start("1@localhost:9093").unwrap();
        std::fs::create_dir(data.join("orders-0")).unwrap();
        start("1@localhost:9093").unwrap();
        std::fs::remove_dir_all(&metadata).unwrap();
        assert!(matches!(start("1@localhost:9093"), Err(StartError::MetadataDirEmpty { .. })));
        start("1@localhost:9093,2@localhost:9094,3@localhost:9095").unwrap();
        for (restored, starts) in [
            (VOTERS_SNAPSHOT, false),
            ("00000000000000000000.log", true),
            ("00000000000000000042-0000000001.checkpoint", true),
        ] {
            std::fs::remove_dir_all(&metadata).unwrap();
            std::fs::create_dir_all(metadata.join(METADATA_DIR)).unwrap();
            std::fs::write(metadata.join(METADATA_DIR).join(restored), "records").unwrap();
            assert_eq!(start("1@localhost:9093").is_ok(), starts, "{restored}");
        }
    }
}
