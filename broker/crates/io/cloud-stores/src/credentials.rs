//! Maps credential files and workload identities to options of `object_store`.

use std::io::ErrorKind;
use std::path::Path;

use barnabas_objects::{Credentials, Provider, StoreError, StoreSettings};

/// Names and secret values. In lowercase, the names are config keys of `object_store`.
pub(crate) type Options = Vec<(&'static str, String)>;

const GOOGLE_KEY: &str = "GOOGLE_SERVICE_ACCOUNT_KEY";

/// Incomplete files are an error: `object_store` would fall back to the machine's identity.
pub(crate) fn read(
    settings: &StoreSettings,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Options, StoreError> {
    let provider = settings.url.provider;
    let is_plaintext = settings.endpoint.as_ref().is_some_and(|it| it.starts_with("http://"));
    match &settings.credentials {
        Credentials::Files(dir) => {
            from_entries(provider, &dir.display().to_string(), |name| file(dir, name))
        }
        Credentials::Secret(secret) => {
            let source = format!("Secret {}", secret.name);
            from_entries(provider, &source, |name| Ok(secret.values.get(name).cloned()))
        }
        // S3 signs each request. The others send a bearer token with all of the identity's access.
        Credentials::WorkloadIdentity if is_plaintext && provider != Provider::S3 => {
            let cause = "workload identity would send its token unencrypted";
            Err(StoreError::Invalid(format!("{}: {cause}: use an https:// endpoint", settings.url)))
        }
        Credentials::WorkloadIdentity => {
            let names = identity_variables(provider).iter();
            Ok(names.filter_map(|&name| Some((name, variable(name)?))).collect())
        }
        Credentials::None => Err(StoreError::Invalid(format!("{}: no credentials", settings.url))),
    }
}

/// The variables that a cloud sets in a pod. Others cannot redirect or reconfigure the client.
fn identity_variables(provider: Provider) -> &'static [&'static str] {
    match provider {
        Provider::S3 => &[
            "AWS_DEFAULT_REGION",
            "AWS_REGION",
            "AWS_ROLE_ARN",
            "AWS_ROLE_SESSION_NAME",
            "AWS_WEB_IDENTITY_TOKEN_FILE",
            "AWS_ENDPOINT_URL_STS",
            "AWS_CONTAINER_CREDENTIALS_FULL_URI",
            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
        ],
        Provider::Azure => &[
            "AZURE_CLIENT_ID",
            "AZURE_TENANT_ID",
            "AZURE_AUTHORITY_HOST",
            "AZURE_FEDERATED_TOKEN_FILE",
        ],
        Provider::Gcs | Provider::Directory => &[],
    }
}

/// `read` returns an entry of `source` by name. An empty entry counts as missing.
fn from_entries(
    provider: Provider,
    source: &str,
    read: impl Fn(&str) -> Result<Option<String>, StoreError>,
) -> Result<Options, StoreError> {
    let entry = |name: &'static str| -> Result<Option<(&'static str, String)>, StoreError> {
        let text = read(name)?.unwrap_or_default().trim().to_owned();
        if name != GOOGLE_KEY && !text.bytes().all(|it| (b' '..=b'~').contains(&it)) {
            let cause = format!("cannot read {name} in {source}: expected one line of ASCII text");
            return Err(StoreError::Invalid(cause));
        }
        Ok((!text.is_empty()).then_some((name, text)))
    };
    let alternatives: &[&[&'static str]] = match provider {
        Provider::S3 => &[&["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]],
        Provider::Gcs => &[&[GOOGLE_KEY]],
        Provider::Azure => &[&["AZURE_STORAGE_ACCOUNT_KEY"], &["AZURE_STORAGE_SAS_TOKEN"]],
        Provider::Directory => &[],
    };
    for names in alternatives {
        let found: Result<Option<Options>, _> = names.iter().map(|&name| entry(name)).collect();
        if let Some(mut options) = found? {
            if provider == Provider::S3 {
                options.extend(entry("AWS_SESSION_TOKEN")?);
            }
            return Ok(options);
        }
    }
    let expected: Vec<String> = alternatives.iter().map(|names| names.join(" and ")).collect();
    let expected = expected.join(" or ");
    Err(StoreError::Invalid(format!("incomplete credentials in {source}: provide {expected}")))
}

fn file(dir: &Path, name: &str) -> Result<Option<String>, StoreError> {
    let path = dir.join(name);
    match std::fs::read_to_string(&path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StoreError::Invalid(format!("cannot read {}: {error}", path.display()))),
    }
}

// These tests build no client, because one without keys would contact a metadata service.
#[cfg(test)]
mod tests {
    use barnabas_objects::SecretEntries;
    use object_store::aws::AmazonS3ConfigKey;
    use object_store::azure::AzureConfigKey;

    use super::*;

    /// Reads the options with every environment variable set.
    fn options(url: &str, credentials: Credentials) -> Result<Options, StoreError> {
        let settings = StoreSettings { credentials, ..StoreSettings::new(url.parse().unwrap()) };
        read(&settings, |_| Some("variable".to_owned()))
    }

    #[test]
    fn incomplete_files_do_not_fall_back_to_the_environment() {
        let dir = tempfile::tempdir().unwrap();
        let files = |url| options(url, Credentials::Files(dir.path().to_owned()));
        let write = |name, text| std::fs::write(dir.path().join(name), text).unwrap();
        write("AWS_ACCESS_KEY_ID", "id\n");
        write("AWS_SECRET_ACCESS_KEY", "\n");
        for url in ["s3://b", "gs://b", "az://b"] {
            assert!(files(url).unwrap_err().to_string().contains("incomplete credentials"));
            assert!(options(url, Credentials::None).is_err());
        }
        write("AWS_SECRET_ACCESS_KEY", "hunter\n2");
        assert!(!files("s3://b").unwrap_err().to_string().contains("hunter"));
        write("AWS_SECRET_ACCESS_KEY", "key");
        write("AWS_SESSION_TOKEN", "token");
        let values: Vec<_> = files("s3://b").unwrap().into_iter().map(|it| it.1).collect();
        assert_eq!(values, ["id", "key", "token"]);
    }

    #[test]
    fn reads_secret_like_files_and_never_prints_it() {
        let values = [("AZURE_STORAGE_SAS_TOKEN".to_owned(), "hunter2\n".to_owned())].into();
        let secret = Credentials::Secret(SecretEntries { name: "store".to_owned(), values });
        assert!(!format!("{secret:?}").contains("hunter"));
        assert_eq!(options("az://b", secret.clone()).unwrap()[0].1, "hunter2");
        let error = options("s3://b", secret).unwrap_err().to_string();
        assert!(error.contains("incomplete credentials in Secret store"), "{error}");
    }

    #[test]
    fn bearer_tokens_of_an_identity_need_tls() {
        let is_accepted = |url: &str, scheme: &str| {
            let settings = StoreSettings {
                credentials: Credentials::WorkloadIdentity,
                endpoint: Some(format!("{scheme}://127.0.0.1")),
                ..StoreSettings::new(url.parse().unwrap())
            };
            read(&settings, |_| None).is_ok()
        };
        let urls = ["s3://b", "gs://b", "az://b"];
        assert_eq!(urls.map(|url| is_accepted(url, "http")), [true, false, false]);
        assert_eq!(urls.map(|url| is_accepted(url, "https")), [true; 3]);
    }

    #[test]
    fn identity_variables_are_config_keys() {
        let names = |url| {
            let options = options(url, Credentials::WorkloadIdentity).unwrap();
            options.into_iter().map(|it| it.0.to_ascii_lowercase())
        };
        let s3: Vec<AmazonS3ConfigKey> = names("s3://b").map(|it| it.parse().unwrap()).collect();
        assert!(s3.contains(&AmazonS3ConfigKey::WebIdentityTokenFile));
        assert!(!s3.contains(&AmazonS3ConfigKey::Endpoint));
        let azure: Vec<AzureConfigKey> = names("az://b").map(|it| it.parse().unwrap()).collect();
        assert!(azure.contains(&AzureConfigKey::FederatedTokenFile));
    }
}
