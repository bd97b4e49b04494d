//! Builds the provider's client, and replaces it when its credentials or CAs change.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use barnabas_objects::{Provider, Reply, StoreError, StoreSettings};
use barnabas_runtime::Unpoisoned;
use barnabas_tls::{TrustStore, trusted_certificates};
use object_store::aws::{AmazonS3Builder, Checksum};
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::list::PaginatedListStore;
use object_store::multipart::MultipartStore;
use object_store::{
    BackoffConfig, Certificate, ClientOptions, HeaderMap, HeaderValue, ObjectStore, RetryConfig,
};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use url::Url;

use crate::credentials::{self, Options};
use crate::threads;

pub(crate) const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// Few, so that a lasting failure is reported with its cause and not as a timeout.
const MAX_RETRIES: usize = 3;
/// A slow part is retried for this long, within the lifetime of its signature.
const RETRY_WINDOW: Duration = Duration::from_secs(300);
/// GCS and R2 throttle more frequent writes to one object, such as a manifest or the probe.
pub(crate) const WRITE_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) trait Backend: ObjectStore + MultipartStore + PaginatedListStore {}

impl<T: ObjectStore + MultipartStore + PaginatedListStore> Backend for T {}

/// What protects the body of a request to S3.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Integrity {
    /// The signature covers the body's SHA-256.
    Signed,
    /// The signature covers the body's CRC-64/NVME.
    Crc,
    /// A CRC of zero, to test that the store rejects a mismatch.
    WrongCrc,
}

pub(crate) struct Client {
    pub(crate) settings: StoreSettings,
    pub(crate) runtime: &'static Runtime,
    /// Whether the latest trial of CRCs passed, and no request with one has failed since.
    pub(crate) verifies_crc: AtomicBool,
    options: ClientOptions,
    loaded: Mutex<Option<Loaded>>,
}

struct Loaded {
    /// Built on first use.
    backends: BTreeMap<Integrity, Arc<dyn Backend>>,
    credentials: Options,
    authorities: Vec<Vec<u8>>,
    checked: Instant,
}

impl Client {
    pub(crate) fn new(settings: &StoreSettings) -> Result<Self, StoreError> {
        let (options, runtime) = (http_options(settings)?, threads::runtime()?);
        Ok(Self {
            settings: settings.clone(),
            runtime,
            verifies_crc: AtomicBool::new(false),
            options,
            loaded: Mutex::default(),
        })
    }

    /// Starts a request on the store's threads. Dropping the reply cancels it.
    pub(crate) fn start<T, F>(
        self: &Arc<Self>,
        integrity: Integrity,
        request: impl FnOnce(Arc<dyn Backend>) -> F + Send + 'static,
    ) -> Reply<'static, T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, StoreError>> + Send + 'static,
    {
        let client = Arc::clone(self);
        let future: Reply<'static, T> = Box::pin(async move {
            let result = request(client.backend(integrity)?).await;
            if integrity == Integrity::Crc && result.is_err() {
                // The store or its policy may have changed since the trial.
                client.verifies_crc.store(false, Ordering::Relaxed);
            }
            result
        });
        let mut task = JoinSet::new();
        task.spawn_on(future, self.runtime.handle());
        Box::pin(async move {
            let result = task.join_next().await.and_then(Result::ok);
            result.unwrap_or_else(|| Err(StoreError::Unavailable("its task failed".to_owned())))
        })
    }

    pub(crate) fn backend(&self, integrity: Integrity) -> Result<Arc<dyn Backend>, StoreError> {
        let mut loaded = self.loaded.lock().unpoisoned();
        let recent = loaded.as_ref().filter(|it| it.checked.elapsed() < RELOAD_INTERVAL);
        if let Some(backend) = recent.and_then(|it| it.backends.get(&integrity)) {
            return Ok(Arc::clone(backend));
        }
        let credentials = credentials::read(&self.settings, |name| std::env::var(name).ok())?;
        let authorities = match (self.settings.ca_file.clone(), self.settings.ca_pem.clone()) {
            (Some(path), _) => certificates(&TrustStore::File { path, password: None })?,
            (None, Some(pem)) => certificates(&TrustStore::Inline(pem))?,
            (None, None) => Vec::new(),
        };
        let unchanged = loaded
            .take()
            .filter(|it| it.credentials == credentials && it.authorities == authorities);
        let mut backends = unchanged.map_or_default(|it| it.backends);
        let backend = match backends.remove(&integrity) {
            Some(backend) => backend,
            None => self.build(integrity, &credentials, &authorities)?,
        };
        backends.insert(integrity, Arc::clone(&backend));
        *loaded = Some(Loaded { backends, credentials, authorities, checked: Instant::now() });
        Ok(backend)
    }

    fn build(
        &self,
        integrity: Integrity,
        credentials: &Options,
        authorities: &[Vec<u8>],
    ) -> Result<Arc<dyn Backend>, StoreError> {
        let url = &self.settings.url;
        // The library's message may quote the key.
        let invalid = |_| {
            StoreError::Invalid(format!("{url}: malformed credentials or CAs: check their files"))
        };
        let mut options = self.options.clone();
        for der in certificates(&TrustStore::System)?.iter().chain(authorities) {
            options = options.with_root_certificate(Certificate::from_der(der).map_err(invalid)?);
        }
        let built = match url.provider {
            Provider::S3 => s3(&self.settings, credentials, options, integrity),
            Provider::Gcs => gcs(&self.settings, credentials, options),
            Provider::Azure => azure(&self.settings, credentials, options),
            Provider::Directory => return Err(StoreError::Invalid(format!("{url} is local"))),
        };
        let backend = built.map_err(invalid)?;
        if integrity == Integrity::Signed {
            tracing::info!(%url, "loaded the credentials of the object store");
        }
        Ok(backend)
    }
}

fn certificates(store: &TrustStore) -> Result<Vec<Vec<u8>>, StoreError> {
    trusted_certificates(store).map_err(|error| StoreError::Invalid(error.to_string()))
}

fn http_options(settings: &StoreSettings) -> Result<ClientOptions, StoreError> {
    // The container image has no system certificates, so `build` supplies the roots. `Bucket`
    // sets the deadlines.
    let options = ClientOptions::new().with_no_system_certificates(true).with_timeout_disabled();
    let Some(endpoint) = &settings.endpoint else { return Ok(options) };
    let url = Url::parse(endpoint)
        .map_err(|error| StoreError::Invalid(format!("invalid endpoint {endpoint}: {error}")))?;
    Ok(options.with_allow_http(url.scheme() == "http"))
}

pub(crate) fn retry(settings: &StoreSettings) -> RetryConfig {
    let retry_timeout = settings.request_timeout.max(RETRY_WINDOW);
    let mut backoff = BackoffConfig::default();
    let is_r2 = settings.endpoint.as_ref().is_some_and(|it| it.contains(".r2.cloudflarestorage."));
    if settings.url.provider == Provider::Gcs || is_r2 {
        backoff.init_backoff = WRITE_INTERVAL;
    }
    RetryConfig { backoff, max_retries: MAX_RETRIES, retry_timeout }
}

type Built = object_store::Result<Arc<dyn Backend>>;

fn s3(
    settings: &StoreSettings,
    credentials: &Options,
    mut options: ClientOptions,
    integrity: Integrity,
) -> Built {
    if integrity == Integrity::WrongCrc {
        let mut headers = HeaderMap::new();
        headers.insert("x-amz-checksum-crc64nvme", HeaderValue::from_static("AAAAAAAAAAA="));
        options = options.with_default_headers(headers);
    }
    let bucket = &settings.url.bucket;
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_unsigned_payload(integrity != Integrity::Signed)
        .with_client_options(options)
        .with_retry(retry(settings))
        .with_disable_bulk_delete(true);
    for (name, value) in credentials {
        builder = builder.with_config(name.to_ascii_lowercase().parse()?, value);
    }
    if let Some(region) = &settings.region {
        builder = builder.with_region(region);
    }
    if settings.sends_checksums {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    } else if integrity == Integrity::Crc {
        builder = builder.with_checksum_algorithm(Checksum::CRC64NVME);
    }
    if let Some(key) = &settings.kms_key_id {
        builder = builder.with_sse_kms_encryption(key);
    }
    builder = match &settings.endpoint {
        Some(endpoint) => builder.with_endpoint(endpoint),
        // Amazon's wildcard certificate does not cover bucket names with dots.
        None => builder.with_virtual_hosted_style_request(!bucket.contains('.')),
    };
    Ok(Arc::new(builder.build()?))
}

fn gcs(settings: &StoreSettings, credentials: &Options, options: ClientOptions) -> Built {
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(&settings.url.bucket)
        .with_client_options(options)
        .with_retry(retry(settings))
        .with_disable_bulk_delete(true);
    for (name, value) in credentials {
        builder = builder.with_config(name.to_ascii_lowercase().parse()?, value);
    }
    if let Some(endpoint) = &settings.endpoint {
        builder = builder.with_base_url(endpoint);
    }
    Ok(Arc::new(builder.build()?))
}

fn azure(settings: &StoreSettings, credentials: &Options, options: ClientOptions) -> Built {
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(settings.account.clone().unwrap_or_default())
        .with_container_name(&settings.url.bucket)
        .with_client_options(options)
        .with_retry(retry(settings));
    for (name, value) in credentials {
        builder = builder.with_config(name.to_ascii_lowercase().parse()?, value);
    }
    if let Some(endpoint) = &settings.endpoint {
        builder = builder.with_endpoint(endpoint.clone());
    }
    Ok(Arc::new(builder.build()?))
}
