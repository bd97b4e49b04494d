//! Why the broker does not start or stops: each says the cause and the next step.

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
use barnabas_server::tls::ListenerError;
use barnabas_storage::directory::MetaPropertiesError;
use barnabas_storage::{DiskError, LogError};
use thiserror::Error;

use crate::scram::AddScramError;

/// Why a node does not start or stop.
#[derive(Debug, Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum StartError {
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error(transparent)]
    Tls(#[from] ListenerError),
    #[error(transparent)]
    TokenKeys(#[from] TokenKeysError),
    #[error(transparent)]
    OwnToken(#[from] OwnTokenError),
    #[error(transparent)]
    Collector(#[from] CollectorError),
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
    #[error("none of the log directories can be used")]
    NoLogDir,
    #[error(transparent)]
    LogDirs(#[from] DirectoryFailure),
    #[error("a log could not be closed, it will be recovered at the next start: {0}")]
    Close(LogError),
    #[error(
        "{0:?} is not a cluster id: expected letters, digits, - and _, at most 64; \
         by custom 22 characters of base64"
    )]
    ClusterId(String),
    #[error(
        "{} is not formatted: run `barnabas-broker format --cluster-id ID --config FILE` once, \
         or start with --cluster-id ID",
        .0.display()
    )]
    NotFormatted(PathBuf),
    #[error(
        "{} is formatted already: add --ignore-formatted to leave it as it is, \
         or remove its data first",
        .0.display()
    )]
    AlreadyFormatted(PathBuf),
    #[error(
        "the metadata log is in {}, but is expected in {}: set metadata.log.dir to where it is \
         (without it, the first of log.dirs counts)",
        .found.display(), .expected.display()
    )]
    MetadataElsewhere { found: PathBuf, expected: PathBuf },
    #[error("the voters of the metadata quorum: {0}")]
    Voters(String),
    #[error(
        "an empty metadata directory needs to know who votes: add --standalone if this is the only \
         controller, --initial-controllers for several that begin together, \
         --no-initial-controllers to join a quorum that runs, or set controller.quorum.voters"
    )]
    VotersUnsaid,
    #[error("cannot format: {0}")]
    Features(String),
    #[error(
        "STORAGE_FORMAT_ARGS: {0}; expected --release-version, --feature, --add-scram, and at most \
         one of --standalone, --initial-controllers and --no-initial-controllers"
    )]
    FormatVariable(clap::error::ErrorKind),
    #[error(
        "{} was formatted with {name} level {feature_level}, which this release does not support: \
         it reads the feature levels of Apache Kafka 3.3 to 4.3. No file was changed. If the node \
         has never run, remove its data and format it with --release-version 4.3",
        .dir.display()
    )]
    UnsupportedLevel { dir: PathBuf, name: String, feature_level: i16 },
    #[error("--add-scram: {0}")]
    AddScram(#[from] AddScramError),
    #[error("log filter {0:?}: {1}")]
    LogFilter(String, String),
    #[error(
        "cannot listen on {address} ({name}): {source}; another address is set by listeners, \
         or with `dev` by --port"
    )]
    Listen { name: String, address: String, source: io::Error },
    #[error("cannot serve HTTP on {address}: {source}")]
    Http { address: SocketAddr, source: io::Error },
    #[error("cannot start the runtime: {0}")]
    Runtime(io::Error),
}
