//! Loads the keys (JWKS) that verify OAUTHBEARER tokens at startup, and refreshes them.

mod endpoint;
mod file;
mod known;

use std::path::PathBuf;
use std::sync::Arc;

use barnabas_runtime::Machine;
use barnabas_security::sasl::InvalidJwks;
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

/// A startup failure caused by `sasl.oauthbearer.jwks.endpoint.url` or the file that it names.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokenKeysError {
    /// The file cannot be read.
    #[error("failed to read {} (sasl.oauthbearer.jwks.endpoint.url): {source}", path.display())]
    Read {
        /// The file that could not be read.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file has no keys.
    #[error("invalid JWKS file {} (sasl.oauthbearer.jwks.endpoint.url): {source}", path.display())]
    Content {
        /// The file that has no usable keys.
        path: PathBuf,
        /// The parse error.
        source: InvalidJwks,
    },
    /// The endpoint's TLS settings cannot be loaded.
    #[error("invalid TLS settings for JWKS endpoint {url}: {source}")]
    Tls {
        /// The URL that the keys are fetched from.
        url: String,
        /// The cause.
        source: TlsError,
    },
}

impl TokenKeysReader {
    /// Reads the JWKS files and creates the endpoint clients.
    ///
    /// # Errors
    ///
    /// Fails if a file is unreadable or invalid, or if TLS settings cannot be loaded.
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

    /// Fetches the initial keys, so that the first clients can authenticate. Failed requests are
    /// retried by [`Self::run`].
    pub async fn fetch_initial(&mut self) {
        join_all(self.endpoints.iter_mut().map(Endpoint::refresh)).await;
    }

    /// Refreshes the keys until the node stops.
    pub async fn run(self) {
        let endpoints = join_all(self.endpoints.into_iter().map(Endpoint::run));
        tokio::join!(file::watch(self.files), endpoints);
    }
}
