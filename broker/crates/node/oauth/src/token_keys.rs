//! The keys that sign tokens of OAUTHBEARER: read before the node serves, and again while it runs.

mod endpoint;
mod file;
mod known;

use std::path::PathBuf;
use std::sync::Arc;

use barnabas_runtime::Machine;
use barnabas_security::sasl::InvalidKeys;
use barnabas_tls::TlsError;
use futures::future::join_all;

use endpoint::Endpoint;
use file::KeysFile;

pub use known::{KeyEndpoint, KeySource, KnownKeys};

/// Keeps the keys of all listeners up to date.
#[derive(Debug)]
pub struct TokenKeysReader {
    files: Vec<KeysFile>,
    endpoints: Vec<Endpoint>,
}

/// Keys that a node cannot start with; who wrote `sasl.oauthbearer.jwks.endpoint.url`, or the file,
/// is at fault.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokenKeysError {
    /// The file cannot be read.
    #[error("the keys of sasl.oauthbearer.jwks.endpoint.url in {}: {source}", path.display())]
    Read {
        /// The file that could not be read.
        path: PathBuf,
        /// What the operating system reported.
        source: std::io::Error,
    },
    /// The file has no keys.
    #[error("the keys of sasl.oauthbearer.jwks.endpoint.url in {}: {source}", path.display())]
    Content {
        /// The file that has no usable keys.
        path: PathBuf,
        /// What is wrong with its content.
        source: InvalidKeys,
    },
    /// It is not known whom to trust.
    #[error("TLS with {url}, which has the keys for tokens: {source}")]
    Tls {
        /// The URL that the keys are fetched from.
        url: String,
        /// What is wrong with the settings of TLS.
        source: TlsError,
    },
}

impl TokenKeysReader {
    /// Reads the files, and what connections to endpoints need.
    ///
    /// # Errors
    /// [`TokenKeysError`].
    pub fn open(listeners: Vec<Arc<KnownKeys>>, machine: &Machine) -> Result<Self, TokenKeysError> {
        let mut reader = Self { files: Vec::new(), endpoints: Vec::new() };
        for keys in listeners {
            match keys.source.clone() {
                KeySource::File(path) => {
                    let mut file = KeysFile::new(path, keys);
                    file.refresh()?;
                    reader.files.push(file);
                }
                KeySource::Endpoint(settings) => {
                    reader.endpoints.push(Endpoint::new(*settings, keys, machine)?);
                }
            }
        }
        Ok(reader)
    }

    /// Asks every endpoint once, so that the first clients are not refused. Those that do not
    /// answer are asked again later.
    pub async fn begin(&mut self) {
        join_all(self.endpoints.iter_mut().map(Endpoint::refresh)).await;
    }

    /// Takes over new keys until the node ends.
    pub async fn run(self) {
        let endpoints = join_all(self.endpoints.into_iter().map(Endpoint::run));
        tokio::join!(file::watch(self.files), endpoints);
    }
}
