//! `KAFKA_TLS_*`, and the stores that are mounted in `certs/`.

use std::path::PathBuf;

use barnabas_server::config::{Settings, SettingsError, read_text};

use super::{Bitnami, CONFIG_DIRS, Listener, TLS_PREFIX, mounted};
use crate::environment::set_default;

const CLIENT_AUTH: &str = "ssl.client.auth";
const PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";
const TRUST_STORE: &str = "KAFKA_TLS_TRUSTSTORE_FILE";
const TYPE: &str = "KAFKA_TLS_TYPE";

impl Bitnami<'_> {
    pub(super) fn apply_tls(
        &self,
        settings: &mut Settings,
        listeners: &[Listener],
    ) -> Result<(), SettingsError> {
        if !listeners.iter().any(|listener| listener.protocol.has_tls()) {
            return Ok(());
        }
        for Listener { name, .. } in listeners {
            let variable = format!("{TLS_PREFIX}{}_CLIENT_AUTH", name.to_ascii_uppercase());
            self.derive(settings, &format!("listener.name.{name}.{CLIENT_AUTH}"), &variable)?;
        }
        self.derive(settings, CLIENT_AUTH, "KAFKA_TLS_CLIENT_AUTH")?;
        if self.is_primary {
            set_default(settings, CLIENT_AUTH, "required")?;
        }
        // A node that is configured in another way keeps its own stores and passwords.
        let has_stores = mounted(self.root, "certs").is_some() || self.text(TRUST_STORE).is_some();
        if !self.is_primary && !has_stores {
            return Ok(());
        }
        let is_pem = match self.text(TYPE).map(str::to_ascii_uppercase).as_deref() {
            None | Some("JKS") => false,
            Some("PEM") => true,
            Some(other) => {
                let reason = format!("{other} is unsupported: expected JKS or PEM");
                return Err(SettingsError::Invalid { name: TYPE, reason });
            }
        };
        if !has_any(settings, ["ssl.keystore.location", "ssl.keystore.key"]) {
            self.apply_key_store(settings, is_pem)?;
        }
        if !has_any(settings, ["ssl.truststore.location", "ssl.truststore.certificates"]) {
            self.derive(settings, "ssl.truststore.location", TRUST_STORE)?;
            let name = if is_pem { "kafka.truststore.pem" } else { "kafka.truststore.jks" };
            if let Ok(path) = self.certificate_file(name) {
                set_default(settings, "ssl.truststore.location", &path.display().to_string())?;
            }
        }
        self.derive(settings, "ssl.key.password", PASSWORD)?;
        if !is_pem {
            self.derive(settings, "ssl.keystore.password", PASSWORD)?;
            self.derive(settings, "ssl.truststore.password", PASSWORD)?;
        }
        Ok(())
    }

    fn apply_key_store(&self, settings: &mut Settings, is_pem: bool) -> Result<(), SettingsError> {
        if is_pem {
            let key = read_text(&self.certificate_file("kafka.keystore.key")?)?;
            let chain = read_text(&self.certificate_file("kafka.keystore.pem")?)?;
            set_default(settings, "ssl.keystore.key", &key)?;
            return set_default(settings, "ssl.keystore.certificate.chain", &chain);
        }
        let path = self.certificate_file("kafka.keystore.jks")?;
        set_default(settings, "ssl.keystore.location", &path.display().to_string())
    }

    fn certificate_file(&self, name: &str) -> Result<PathBuf, SettingsError> {
        let name = format!("certs/{name}");
        mounted(self.root, &name).ok_or_else(|| SettingsError::Invalid {
            name: "ssl.keystore.location",
            reason: format!("a listener uses TLS: set this, or mount /{}/{name}", CONFIG_DIRS[0]),
        })
    }
}

/// Whether one of the configs is set, for all listeners or for one.
fn has_any(settings: &Settings, names: [&str; 2]) -> bool {
    settings.values().keys().any(|key| names.iter().any(|name| key.ends_with(name)))
}
