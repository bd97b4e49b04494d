//! Service account keys and kubeconfigs for a test cluster.

use std::fs;
use std::path::PathBuf;

use rcgen::KeyPair;

use crate::error::Result;

pub(super) use crate::pki::{Ca, Subject};

impl Ca {
    /// Writes the key pair that signs the tokens of service accounts, `accounts.key` and
    /// `accounts.pub`.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn service_accounts(&self) -> Result<()> {
        let accounts = KeyPair::generate()?;
        fs::write(self.dir().join("accounts.key"), accounts.serialize_pem())?;
        fs::write(self.dir().join("accounts.pub"), accounts.public_key_pem())?;
        Ok(())
    }

    /// Writes `FILE.kubeconfig` for the certificate `FILE`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn kubeconfig(&self, file: &str, server: &str) -> Result<PathBuf> {
        let path = self.dir().join(format!("{file}.kubeconfig"));
        let dir = self.dir().display();
        let content = format!(
            "apiVersion: v1
kind: Config
clusters:
- name: bed
  cluster: {{server: '{server}', certificate-authority: {dir}/ca.crt}}
users:
- name: {file}
  user: {{client-certificate: {dir}/{file}.crt, client-key: {dir}/{file}.key}}
contexts:
- name: bed
  context: {{cluster: bed, user: {file}}}
current-context: bed
"
        );
        fs::write(&path, content)?;
        Ok(path)
    }
}
