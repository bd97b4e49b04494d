//! Preparing log directories for a cluster.

use std::io::Write;
use std::path::{Path, PathBuf};

use barnabas_metadata_log::{METADATA_DIR, WATERMARK_FILE, write_bootstrap, write_voters};
use barnabas_runtime::machine;
use barnabas_server::config::{BrokerConfig, Settings, Unknown};
use barnabas_storage::directory::{MetaProperties, MetaPropertiesError};
use barnabas_storage::{Disk, DiskError, RealDisk};
use barnabas_wire::Uuid;

use crate::bootstrap::Bootstrap;
use crate::cli::{FormatArguments, Source};
use crate::environment;
use crate::error::StartError;
use crate::voters::FirstVoters;

/// Longest cluster id, in bytes.
const CLUSTER_ID_MAX: usize = 64;

/// A log directory that is ready for use.
#[derive(Clone, Debug)]
pub struct Formatted {
    /// Where it is.
    pub path: PathBuf,
    /// Its `meta.properties`.
    pub meta: MetaProperties,
}

/// `barnabas-broker format`.
pub(crate) fn command(arguments: &FormatArguments) -> Result<(), StartError> {
    let config = read(&arguments.source)?;
    check_cluster_id(&arguments.cluster_id)?;
    let voters = FirstVoters::new(&arguments.voters, &config)?;
    let bootstrap = Bootstrap::new(&arguments.bootstrap, config.quorum.voters.is_empty())?;
    let disk = RealDisk;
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

/// Only a new metadata directory takes users. As in Apache Kafka, that is no failure: scripts may
/// format before each start.
fn warn_of_missing_users(dir: &Path) {
    // Not a log line: whoever typed the command reads it.
    let _ = writeln!(
        std::io::stderr(),
        "warning: {} is formatted already, so the users of --add-scram were not added. While the \
         cluster runs, add them with `kafka-configs.sh --bootstrap-server HOST:PORT --alter \
         --entity-type users --entity-name NAME --add-config 'SCRAM-SHA-512=[password=PASSWORD]'`. \
         If the node has never run, remove its data and format it again.",
        dir.display()
    );
}

/// The configuration that a file and its overrides give.
pub(crate) fn read(source: &Source) -> Result<BrokerConfig, StartError> {
    let unknown = if source.ignore_unknown { Unknown::Ignore } else { Unknown::Refuse };
    let mut settings = Settings::read(&source.config, unknown)?;
    for text in &source.overrides {
        settings.apply_override(text)?;
    }
    settings.apply_java_options(&environment::java_options(&environment::variables()))?;
    Ok(BrokerConfig::new(settings)?)
}

/// The node's directories, each formatted for it: those that are not are, when the cluster is
/// known; the first voters matter to a metadata directory that is empty. One that cannot be read
/// or written is left out: the node starts without it, as Kafka does, unless it holds the metadata
/// log or no other is left.
///
/// # Errors
/// If a directory belongs to another node or cluster, or the disk fails that a node cannot do
/// without.
pub fn prepare(
    disk: &dyn Disk,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    voters: &FirstVoters,
) -> Result<Vec<Formatted>, StartError> {
    prepare_with(disk, config, cluster_id, voters, &Bootstrap::default())
}

/// [`prepare`], with the records that empty directories get.
pub(crate) fn prepare_with(
    disk: &dyn Disk,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    voters: &FirstVoters,
    bootstrap: &Bootstrap,
) -> Result<Vec<Formatted>, StartError> {
    if let Some(id) = cluster_id {
        check_cluster_id(id)?;
    }
    check_metadata_dir(disk, config)?;
    let mut formatted = Vec::new();
    let mut missing = Vec::new();
    for dir in directories(config) {
        match MetaProperties::load(disk, &dir) {
            Ok(Some(meta)) => formatted.push((dir, meta)),
            Ok(None) => missing.push(dir),
            Err(MetaPropertiesError::Disk(error)) => do_without(config, &dir, error)?,
            Err(error) => return Err(error.into()),
        }
    }
    MetaProperties::check(&formatted, cluster_id, config.node_id)?;
    // A directory added to a formatted node joins the cluster of the others.
    let known = formatted.first().map(|(_, meta)| meta.cluster_id.clone());
    let cluster_id = cluster_id.map(str::to_owned).or(known);
    if cluster_id.is_some() && missing.contains(&config.metadata_log_dir) {
        check_voters(voters)?;
    }
    for dir in missing {
        let Some(cluster_id) = &cluster_id else { return Err(StartError::NotFormatted(dir)) };
        match format(disk, &dir, cluster_id, config, voters, bootstrap) {
            Ok(meta) => {
                let path = dir.display();
                tracing::info!(dir = %path, cluster_id, "formatted an empty log directory");
                formatted.push((dir, meta));
            }
            Err(StartError::Disk(error)) => do_without(config, &dir, error)?,
            Err(error) => return Err(error),
        }
    }
    if !formatted.iter().any(|(dir, _)| config.log_dirs.contains(dir)) {
        return Err(StartError::NoLogDir);
    }
    let order = |dir: &PathBuf| config.log_dirs.iter().position(|known| known == dir);
    formatted.sort_by_key(|(dir, _)| order(dir).unwrap_or(usize::MAX));
    Ok(formatted.into_iter().map(|(path, meta)| Formatted { path, meta }).collect())
}

/// A controller that is formatted without voters would wait for a quorum that nobody began.
fn check_voters(voters: &FirstVoters) -> Result<(), StartError> {
    if *voters == FirstVoters::Unsaid { Err(StartError::VotersUnsaid) } else { Ok(()) }
}

/// The metadata log lies in the first of `log.dirs`, unless `metadata.log.dir` is set. A node that
/// looked for it elsewhere would begin with an empty one: without its vote, alone even without its
/// topics.
fn check_metadata_dir(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
    let expected = &config.metadata_log_dir;
    for dir in config.log_dirs.iter().filter(|dir| *dir != expected) {
        // A directory that cannot be read is judged later.
        if matches!(disk.metadata(&dir.join(METADATA_DIR)), Ok(Some(_))) {
            let (found, expected) = (dir.clone(), expected.clone());
            return Err(StartError::MetadataElsewhere { found, expected });
        }
    }
    Ok(())
}

/// Goes on without a directory that fails, if that is possible.
pub(crate) fn do_without(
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

/// The cluster of the node's directories; none when no directory is formatted.
pub(crate) fn cluster_of(
    disk: &dyn Disk,
    config: &BrokerConfig,
) -> Result<Option<String>, StartError> {
    for dir in directories(config) {
        match MetaProperties::load(disk, &dir) {
            Ok(Some(meta)) => return Ok(Some(meta.cluster_id)),
            // `prepare` knows whether the node can do without a directory that fails.
            Ok(None) | Err(MetaPropertiesError::Disk(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}

/// What is written last says that the directory is formatted.
fn format(
    disk: &dyn Disk,
    dir: &Path,
    cluster_id: &str,
    config: &BrokerConfig,
    voters: &FirstVoters,
    bootstrap: &Bootstrap,
) -> Result<MetaProperties, StartError> {
    disk.create_dir(dir)?;
    // It describes the metadata log of an earlier format.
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

/// A random id that none of the reserved ones is: of a log directory, or of a cluster. None looks
/// like an option of a command line.
pub(crate) fn new_id() -> Uuid {
    loop {
        let id = Uuid::from_random(machine::random());
        if let Some(id) = id.filter(|id| !id.is_reserved_dir() && !id.to_string().starts_with('-'))
        {
            return id;
        }
    }
}

/// `log.dirs`, and the metadata log's if it is another one.
fn directories(config: &BrokerConfig) -> Vec<PathBuf> {
    let mut dirs = config.log_dirs.clone();
    if !dirs.contains(&config.metadata_log_dir) {
        dirs.push(config.metadata_log_dir.clone());
    }
    dirs
}

fn check_cluster_id(id: &str) -> Result<(), StartError> {
    let valid = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    // Apache Kafka takes base64 with its padding, too, and compose files have such ids.
    let digits = id.strip_suffix("==").unwrap_or(id);
    if !digits.is_empty() && id.len() <= CLUSTER_ID_MAX && digits.bytes().all(valid) {
        return Ok(());
    }
    Err(StartError::ClusterId(id.to_owned()))
}
