//! An object store on the host's address in the test cluster's network. It outlives namespaces.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::seaweedfs::{ACCESS_KEY, BUCKET, SECRET_KEY, SeaweedFs};
use barnabas_testkit::store_proxy::StoreProxy;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::context::Fixture;

/// SeaweedFS behind a proxy that can hang.
pub(super) struct Store {
    pub proxy: StoreProxy,
    pub server: SeaweedFs,
    _dir: TempDir,
}

impl Store {
    /// Starts the store, and creates the Secret with its credentials.
    pub(super) fn start(fixture: &Fixture<'_>) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let server = SeaweedFs::start_on(fixture.local_cluster.slot().host().into(), dir.path())?;
        apply_credentials(fixture, SECRET_KEY)?;
        Ok(Self { proxy: StoreProxy::start(server.address(), Duration::ZERO)?, server, _dir: dir })
    }

    /// Moves the store to another port, which cuts off the clusters that use it.
    pub(super) fn change_endpoint(&mut self) -> Result<()> {
        self.proxy = StoreProxy::start(self.server.address(), Duration::ZERO)?;
        Ok(())
    }

    /// The value of `spec.tieredStorage`.
    pub(super) fn spec(&self, prefix: &str, backup: &Value) -> Value {
        json!({
            "url": url(prefix), "endpoint": self.proxy.endpoint(),
            "credentialsSecretName": "store", "backup": backup,
        })
    }
}

pub(super) fn url(prefix: &str) -> String {
    format!("s3://{BUCKET}/{prefix}")
}

pub(super) fn apply_credentials(fixture: &Fixture<'_>, secret_key: &str) -> Result<()> {
    let entries = json!({"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": secret_key});
    apply_secret(fixture, "store", &entries)
}

pub(super) fn apply_secret(fixture: &Fixture<'_>, name: &str, entries: &Value) -> Result<()> {
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": entries,
    });
    fixture.apply(&secret.to_string())
}
