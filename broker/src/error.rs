//! Fatal errors. Each message states the cause and the next step.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use barnabas_metadata_log::MetadataError;
use barnabas_oauth::own_token::OwnTokenError;
use barnabas_oauth::token_keys::TokenKeysError;
use barnabas_partitions::{DirectoryFailure, OpenDirError};
use barnabas_server::config::SettingsError;
use barnabas_server::lifecycle::LifecycleError;
use barnabas_server::telemetry::CollectorError;
use barnabas_server::tiered_storage::OpenBucketError;
use barnabas_server::tls::ListenerError;
use barnabas_storage::directory::MetaPropertiesError;
use barnabas_storage::{DiskError, LogError};
use thiserror::Error;

use crate::scram::AddScramError;

/// An error that prevents startup or stops a node.
#[derive(Debug, Error)]
#[expect(missing_docs, reason = "the error messages document the variants")]
pub enum StartError {
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("{0}")]
    ZooKeeperMode(String),
    #[error(transparent)]
    Tls(#[from] ListenerError),
    #[error(transparent)]
    TokenKeys(#[from] TokenKeysError),
    #[error(transparent)]
    OwnToken(#[from] OwnTokenError),
    #[error(transparent)]
    Collector(#[from] CollectorError),
    #[error(transparent)]
    OpenBucket(#[from] OpenBucketError),
    #[error(transparent)]
    MetaProperties(#[from] MetaPropertiesError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    LogDir(#[from] OpenDirError),
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    #[error(transparent)]
    Lifecycle(#[from] LifecycleError),
    #[error("{source}; cannot connect to {peer}: check that node, DNS and network policies")]
    PeerUnreachable { source: LifecycleError, peer: String },
    #[error("none of the log directories can be used")]
    NoLogDir,
    #[error(transparent)]
    LogDirs(#[from] DirectoryFailure),
    #[error("failed to close a log; it will be recovered at the next start: {0}")]
    Close(LogError),
    #[error(
        "{0:?} is not a cluster id: expected up to 64 letters, digits, - and _ (usually 22 \
         base64 characters)"
    )]
    ClusterId(String),
    #[error(
        "{} is not formatted: run `barnabas-broker format --cluster-id ID --config FILE` once, \
         or start with --cluster-id ID",
        .0.display()
    )]
    NotFormatted(PathBuf),
    #[error(
        "log.dirs is not set, and the system may clear its default: set log.dirs to a persistent \
         directory, or to {} for disposable data",
        .0.display()
    )]
    TemporaryLogDir(PathBuf),
    #[error("failed to write {}: {source}", path.display())]
    WriteConfig { path: PathBuf, source: io::Error },
    #[error(
        "{} is not formatted, and {} on the same volume has the data of node {node}: attach this \
         node's own volume",
        dir.display(),
        other.display()
    )]
    SharedVolume { dir: PathBuf, other: PathBuf, node: i32 },
    #[error(
        "{} is already formatted: add --ignore-formatted to skip it, or remove its data first",
        .0.display()
    )]
    AlreadyFormatted(PathBuf),
    #[error(
        "the metadata log is in {}, but is expected in {}: set metadata.log.dir to its location \
         (the default is the first of log.dirs)",
        .found.display(), .expected.display()
    )]
    MetadataDirMismatch { found: PathBuf, expected: PathBuf },
    #[error(
        "this node is the only controller and has partitions in {}, but no metadata in {}: mount \
         or restore that volume. To start an empty cluster instead, run `barnabas-broker format \
         --ignore-formatted`",
        .partitions.display(), .metadata.display()
    )]
    MetadataDirEmpty { metadata: PathBuf, partitions: PathBuf },
    #[error("invalid initial voters: {0}")]
    Voters(String),
    #[error(
        "formatting the metadata directory requires initial voters: use --standalone for a \
         single controller, --initial-controllers for several, --no-initial-controllers to join \
         an existing quorum, or set controller.quorum.voters"
    )]
    VotersUnspecified,
    #[error("cannot format: {0}")]
    Features(String),
    #[error(
        "STORAGE_FORMAT_ARGS: {0}; expected --release-version, --feature, --add-scram, and at most \
         one of --standalone, --initial-controllers and --no-initial-controllers"
    )]
    FormatVariable(clap::error::ErrorKind),
    #[error(
        "{} was formatted with {name} level {feature_level}, which this release does not support: \
         it reads the feature levels of Apache Kafka 3.3 to 4.4. No file was changed. If the node \
         has never run, remove its data and format it with --release-version 4.4",
        .dir.display()
    )]
    UnsupportedLevel { dir: PathBuf, name: String, feature_level: i16 },
    #[error("--add-scram: {0}")]
    AddScram(#[from] AddScramError),
    #[error("cannot use {url}: {cause}")]
    BucketCheck { url: String, cause: String },
    #[error("invalid log filter {0:?}: {1}")]
    LogFilter(String, String),
    #[error(
        "cannot listen on {address} ({name}): {source}; change the address in listeners, or use \
         --port with `dev`"
    )]
    Listen { name: String, address: String, source: io::Error },
    #[error("cannot serve HTTP on {address}: {source}")]
    Http { address: SocketAddr, source: io::Error },
    #[error(
        "cannot listen on {address}: {source}; change {setting}, or use --registry-port and \
         --rest-port with `dev`"
    )]
    HttpApi { setting: &'static str, address: String, source: io::Error },
    #[error("failed to start the console: {0}")]
    Console(String),
    #[error("failed to start the runtime: {0}")]
    Runtime(io::Error),
}
