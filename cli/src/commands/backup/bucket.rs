//! Finds the bucket and its credentials, in the flags or in a KafkaCluster.

use std::path::PathBuf;

use barnabas_cloud_stores::CloudStores;
use barnabas_crds::cluster::TieredStorage;
use barnabas_objects::{Bucket, BucketUrl, Credentials, SecretEntries, StoreSettings};
use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde::Deserialize;
use serde_json::Map;

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{Namespace, SECRET, secret_text};
use crate::text::print_note;

/// The entry of the Secret with the endpoint's CAs.
const CA_ENTRY: &str = "ca.crt";

#[derive(Debug, Default, Args)]
pub(crate) struct BucketArguments {
    /// The cluster's bucket and prefix, as an `s3://`, `gs://`, `az://` or `file://` URL. Defaults
    /// to the KafkaCluster's `tieredStorage` and its Secrets. Another endpoint, region or account
    /// needs your own credentials.
    url: Option<String>,
    /// Endpoint of the object store, if it is not the provider's default.
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// S3 region.
    #[arg(long)]
    region: Option<String>,
    /// Azure storage account.
    #[arg(long)]
    account: Option<String>,
    /// Additional CA certificates for the endpoint, in PEM format.
    #[arg(long, value_name = "FILE")]
    endpoint_ca: Option<PathBuf>,
    /// Directory with one file per credential, such as `AWS_ACCESS_KEY_ID`.
    #[arg(long, value_name = "DIR")]
    credentials_dir: Option<PathBuf>,
    /// Use the cloud identity of this pod or machine.
    #[arg(long, conflicts_with = "credentials_dir")]
    workload_identity: bool,
}

impl BucketArguments {
    pub(super) async fn open(&self, connection: &ConnectionArguments) -> Result<Bucket> {
        let settings = match (&self.url, connection.in_kubernetes()) {
            (Some(url), _) => self.settings(url)?,
            (None, Some(kubernetes)) => {
                let namespace = kubernetes.namespace().await?;
                let cluster = kubernetes.cluster_in(&namespace).await?;
                let settings = self.cluster_settings(&namespace, &cluster).await?;
                let at = settings.endpoint.as_ref().map_or_default(|it| format!(" at {it}"));
                print_note(&format!("reading the backups in {}{at}", settings.url));
                settings
            }
            (None, None) => {
                let text = "specify the bucket's URL, or select a KafkaCluster with -n or -c";
                return Err(Error::Usage(text.to_owned()));
            }
        };
        settings.check().map_err(|error| Error::Usage(error.to_string()))?;
        Bucket::open(&CloudStores, &settings).map_err(|error| Error::Usage(error.to_string()))
    }

    /// The settings that the flags give.
    fn settings(&self, url: &str) -> Result<StoreSettings> {
        let url = url.parse::<BucketUrl>().map_err(|error| Error::Usage(error.to_string()))?;
        Ok(StoreSettings {
            endpoint: self.endpoint.as_deref().map(trim_endpoint),
            region: self.region.clone(),
            account: self.account.clone(),
            ca_file: self.endpoint_ca.clone(),
            credentials: match &self.credentials_dir {
                Some(directory) => Credentials::Files(directory.clone()),
                None if self.workload_identity => Credentials::WorkloadIdentity,
                None => Credentials::None,
            },
            ..StoreSettings::new(url)
        })
    }

    /// Completes the flags from `tieredStorage`. This machine's identity is never used unasked,
    /// because the KafkaCluster decides which endpoint gets its token.
    async fn cluster_settings(
        &self,
        namespace: &Namespace,
        cluster: &DynamicObject,
    ) -> Result<StoreSettings> {
        let name = cluster.name_any();
        let storage = TieredStorage::deserialize(&cluster.data["spec"]["tieredStorage"]);
        let TieredStorage { url, access, .. } = storage.map_err(|_| {
            Error::NotFound(format!("KafkaCluster {name} has no tieredStorage, and so no backups"))
        })?;
        let mut settings = self.settings(&url)?;
        let endpoint = access.endpoint.as_deref().map(trim_endpoint);
        // Each of these can select the host that gets the credentials.
        let is_elsewhere = [
            (&settings.endpoint, &endpoint),
            (&settings.region, &access.region),
            (&settings.account, &access.account),
        ]
        .into_iter()
        .any(|(flag, own)| flag.is_some() && flag != own);
        if is_elsewhere && settings.credentials == Credentials::None {
            return Err(Error::Usage(format!(
                "the credentials of KafkaCluster {name} are only sent to its own store: with \
                 another --endpoint, --region or --account, add --credentials-dir"
            )));
        }
        settings.endpoint = settings.endpoint.or(endpoint);
        settings.region = settings.region.or(access.region);
        settings.account = settings.account.or(access.account);
        if let Some(secret) = access.ca_secret_name.filter(|_| settings.ca_file.is_none()) {
            let pem = read_secret(namespace, &secret).await?.values.remove(CA_ENTRY);
            let missing = || Error::Failed(format!("Secret {secret} has no entry {CA_ENTRY}"));
            settings.ca_pem = Some(pem.ok_or_else(missing)?);
        }
        if settings.credentials == Credentials::None {
            let secret = access.credentials_secret_name.ok_or_else(|| {
                Error::Usage(format!(
                    "KafkaCluster {name} has no Secret with credentials: add --credentials-dir, or \
                     --workload-identity for this machine's identity"
                ))
            })?;
            settings.credentials = Credentials::Secret(read_secret(namespace, &secret).await?);
        }
        Ok(settings)
    }
}

/// A missing Secret is a failure, because the exit code of `NotFound` means that no backup exists.
async fn read_secret(namespace: &Namespace, name: &str) -> Result<SecretEntries> {
    let secret = namespace.get(SECRET, name).await.map_err(|error| {
        Error::Failed(format!(
            "{error}\nTo use files instead of Secrets, add --credentials-dir or --endpoint-ca."
        ))
    })?;
    let keys = secret.data["data"].as_object().into_iter().flat_map(Map::keys);
    let values = keys.filter_map(|key| Some((key.clone(), secret_text(&secret.data, key)?)));
    Ok(SecretEntries { name: name.to_owned(), values: values.collect() })
}

fn trim_endpoint(endpoint: &str) -> String {
    endpoint.trim_end_matches('/').to_owned()
}

// These tests open no store.
#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::kubernetes::mock::serve;

    async fn settings(flags: &BucketArguments, storage: &Value) -> Result<StoreSettings> {
        let secret = |data: Value| json!({"metadata": {}, "data": data});
        let routes = json!({
            "secrets/store": secret(json!({"AWS_ACCESS_KEY_ID": "aWQ="})),
            "secrets/ca": secret(json!({"ca.crt": "cGVt"})),
            "secrets/denied": 403,
        });
        let cluster = json!({"metadata": {"name": "events"}, "spec": {"tieredStorage": storage}});
        let (namespace, cluster) = (serve(routes).await, serde_json::from_value(cluster).unwrap());
        Box::pin(flags.cluster_settings(&namespace, &cluster)).await
    }

    #[tokio::test]
    async fn takes_bucket_and_secrets_from_cluster() {
        let storage = json!({
            "url": "s3://kafka/events", "endpoint": "https://store.test/", "region": "eu",
            "credentialsSecretName": "store", "caSecretName": "ca",
        });
        let found = settings(&BucketArguments::default(), &storage).await.unwrap();
        let values = [("AWS_ACCESS_KEY_ID".to_owned(), "id".to_owned())].into();
        let expected = StoreSettings {
            endpoint: Some("https://store.test".to_owned()),
            region: Some("eu".to_owned()),
            ca_pem: Some("pem".to_owned()),
            credentials: Credentials::Secret(SecretEntries { name: "store".to_owned(), values }),
            ..StoreSettings::new("s3://kafka/events".parse().unwrap())
        };
        assert_eq!(found, expected);
    }

    #[tokio::test]
    async fn flags_override_cluster_and_need_no_secret() {
        let storage = json!({
            "url": "s3://kafka/events", "endpoint": "https://store.test",
            "credentialsSecretName": "denied", "caSecretName": "denied",
        });
        let flags = BucketArguments {
            endpoint: Some("https://other.test".to_owned()),
            endpoint_ca: Some("ca.pem".into()),
            credentials_dir: Some("s3".into()),
            ..BucketArguments::default()
        };
        let found = settings(&flags, &storage).await.unwrap();
        assert_eq!(found, flags.settings("s3://kafka/events").unwrap());
    }

    #[tokio::test]
    async fn sends_secret_only_to_store_of_cluster() {
        let storage = json!({
            "url": "s3://b", "endpoint": "https://store.test", "credentialsSecretName": "store",
        });
        let text = |it: &str| Some(it.to_owned());
        for flags in [
            BucketArguments { endpoint: text("https://other.test"), ..BucketArguments::default() },
            BucketArguments { region: text("other"), ..BucketArguments::default() },
            BucketArguments { account: text("other"), ..BucketArguments::default() },
        ] {
            let error = settings(&flags, &storage).await.unwrap_err();
            assert!(error.to_string().contains("only sent to its own store"), "{error}");
        }
        let same =
            BucketArguments { endpoint: text("https://store.test/"), ..BucketArguments::default() };
        assert!(settings(&same, &storage).await.is_ok());
    }

    #[tokio::test]
    async fn names_what_is_missing_and_assumes_no_identity() {
        for (storage, code, text) in [
            (Value::Null, 3, "no tieredStorage"),
            (json!({"url": "gs://b", "workloadIdentity": {}}), 2, "--workload-identity"),
            (json!({"url": "s3://b", "credentialsSecretName": "gone"}), 1, "Secret gone"),
            (json!({"url": "s3://b", "caSecretName": "store"}), 1, "no entry ca.crt"),
        ] {
            let error = settings(&BucketArguments::default(), &storage).await.unwrap_err();
            assert!(error.exit_code() == code && error.to_string().contains(text), "{error}");
        }
    }
}
