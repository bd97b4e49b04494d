//! Where a store is, and how to authenticate to it.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use crate::error::StoreError;
use crate::key;

/// The kind of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    /// Amazon S3 or a compatible store.
    S3,
    /// Google Cloud Storage.
    Gcs,
    /// Azure Blob Storage.
    Azure,
    /// A local directory.
    Directory,
}

/// `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `az://CONTAINER/PREFIX` or `file:///PATH`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketUrl {
    /// The kind of store.
    pub provider: Provider,
    /// The bucket or container; empty for a directory.
    pub bucket: String,
    /// The prefix or the directory's absolute path, without leading and trailing slashes.
    pub prefix: String,
}

/// The source of a store's credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Credentials {
    /// None, which only a directory accepts.
    None,
    /// The files in a directory, such as a mounted Secret.
    Files(PathBuf),
    /// The entries of a Secret that is not mounted.
    Secret(SecretEntries),
    /// The identity that the cloud gives to the pod or machine.
    WorkloadIdentity,
}

/// Credentials by the names of their files. `Debug` omits the values.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretEntries {
    /// The name of the Secret.
    pub name: String,
    /// The values by key.
    pub values: BTreeMap<String, String>,
}

impl fmt::Debug for SecretEntries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecretEntries").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The settings of a store. Printing them reveals no secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreSettings {
    /// The bucket and prefix.
    pub url: BucketUrl,
    /// The service's URL, if it is not the provider's default.
    pub endpoint: Option<String>,
    /// The S3 region.
    pub region: Option<String>,
    /// The Azure storage account.
    pub account: Option<String>,
    /// PEM certificates to trust in addition to the public CAs.
    pub ca_file: Option<PathBuf>,
    /// The certificates themselves, if there is no `ca_file`.
    pub ca_pem: Option<String>,
    /// The source of credentials.
    pub credentials: Credentials,
    /// Whether uploads to S3 have a checksum header, as Object Lock requires.
    pub sends_checksums: bool,
    /// The key with which S3 encrypts uploads (SSE-KMS).
    pub kms_key_id: Option<String>,
    /// The deadline of a request, including its retries.
    pub request_timeout: Duration,
}

impl StoreSettings {
    /// The defaults for `url`, without credentials.
    #[must_use]
    pub fn new(url: BucketUrl) -> Self {
        Self {
            url,
            endpoint: None,
            region: None,
            account: None,
            ca_file: None,
            ca_pem: None,
            credentials: Credentials::None,
            sends_checksums: false,
            kms_key_id: None,
            request_timeout: Duration::from_secs(30),
        }
    }

    /// Checks that the settings fit the provider.
    ///
    /// # Errors
    ///
    /// Names the first setting that is missing or does not apply.
    pub fn check(&self) -> Result<(), StoreError> {
        let provider = self.url.provider;
        let is_cloud = provider != Provider::Directory;
        let has_credentials = self.credentials != Credentials::None;
        let is_label = |text: &String| {
            text.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
        };
        let problem = if is_cloud && !has_credentials {
            "no credentials: set a credentials directory, or enable workload identity"
        } else if !is_cloud && (has_credentials || self.endpoint.is_some()) {
            "a directory has no endpoint and no credentials: remove them"
        } else if provider == Provider::Azure && self.account.is_none() {
            "no storage account: set the account that has the container"
        } else if provider != Provider::S3 && (self.sends_checksums || self.kms_key_id.is_some()) {
            "checksums and the KMS key apply only to S3: remove them"
        } else if !self.region.iter().chain(&self.account).all(is_label) {
            "the region and the account may contain only letters, digits, - and _"
        } else if !self.endpoint.as_deref().is_none_or(is_endpoint) {
            "invalid endpoint: use https://HOST[:PORT] or http://HOST[:PORT], without credentials"
        } else {
            return Ok(());
        };
        Err(StoreError::Invalid(format!("{}: {problem}", self.url)))
    }

    /// Whether an object can belong to both stores, as far as the settings show.
    #[must_use]
    pub fn overlaps(&self, other: &Self) -> bool {
        let (ours, theirs) = (format!("{}/", self.url), format!("{}/", other.url));
        (&self.endpoint, &self.account) == (&other.endpoint, &other.account)
            && (ours.starts_with(&theirs) || theirs.starts_with(&ours))
    }
}

fn is_endpoint(text: &str) -> bool {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    rest.is_some_and(|rest| {
        rest.starts_with(|it| it != '/' && it != ':')
            && rest.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.:/[]".contains(&it))
    })
}

impl FromStr for BucketUrl {
    type Err = StoreError;

    /// Errors do not repeat the text, which may contain credentials by mistake.
    fn from_str(text: &str) -> Result<Self, StoreError> {
        let invalid = || {
            StoreError::Invalid(
                "expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or \
                 file:///PATH; buckets and prefixes consist of letters, digits and -_.="
                    .to_owned(),
            )
        };
        let (scheme, rest) = text.split_once("://").ok_or_else(invalid)?;
        let rest = rest.trim_end_matches('/');
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let provider = match scheme {
            "s3" => Provider::S3,
            "gs" => Provider::Gcs,
            "az" => Provider::Azure,
            "file" if bucket.is_empty() && !prefix.is_empty() => Provider::Directory,
            _ => return Err(invalid()),
        };
        if provider != Provider::Directory {
            key::check(rest).map_err(|_| invalid())?;
        }
        Ok(Self { provider, bucket: bucket.to_owned(), prefix: prefix.to_owned() })
    }
}

impl fmt::Display for BucketUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match self.provider {
            Provider::S3 => "s3",
            Provider::Gcs => "gs",
            Provider::Azure => "az",
            Provider::Directory => "file",
        };
        let slash = if self.prefix.is_empty() { "" } else { "/" };
        write!(f, "{scheme}://{}{slash}{}", self.bucket, self.prefix)
    }
}
