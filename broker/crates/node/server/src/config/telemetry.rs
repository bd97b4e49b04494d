//! `barnabas.telemetry.otlp.*`: the export of client metrics.

use barnabas_http::client::Url;
use barnabas_tls::{TlsSettings, TrustStore};

use super::error::SettingsError;
use super::settings::Settings;
use crate::telemetry::CollectorSettings;

const ENDPOINT: &str = "barnabas.telemetry.otlp.endpoint";
const TRUST_STORE: &str = "barnabas.telemetry.otlp.truststore.location";
/// The default OTLP path, used if the URL has none.
const PATH: &str = "/v1/metrics";

/// The collector settings; `None` if export is disabled.
pub(super) fn collector(settings: &Settings) -> Result<Option<CollectorSettings>, SettingsError> {
    let Some(text) = settings.text(ENDPOINT)? else { return Ok(None) };
    let text = text.trim_end_matches('/');
    let has_path = text.split_once("://").is_some_and(|(_, rest)| rest.contains('/'));
    let path = if has_path { "" } else { PATH };
    let Some(url) = Url::parse(&format!("{text}{path}")) else {
        // Do not echo the value, which may contain a password.
        let reason =
            "expected an OpenTelemetry collector URL without credentials, such as http://HOST:4318";
        return Err(SettingsError::invalid(ENDPOINT, reason));
    };
    let trusted = settings.text(TRUST_STORE)?;
    let tls = url.is_encrypted.then(|| {
        TlsSettings::read(|name| match name {
            "ssl.endpoint.identification.algorithm" => Some("https".to_owned()),
            "ssl.truststore.location" => trusted.map(str::to_owned),
            _ => None,
        })
    });
    let tls = tls.transpose();
    let mut tls = tls.map_err(|error| SettingsError::invalid(TRUST_STORE, error.to_string()))?;
    if let Some(tls) = &mut tls {
        tls.trust_store.get_or_insert(TrustStore::System);
    }
    Ok(Some(CollectorSettings { url, tls }))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn read(text: &str) -> Result<Option<CollectorSettings>, SettingsError> {
        collector(&Settings::parse(text, Path::new("f")).unwrap())
    }

    #[test]
    fn parses_collector_url() {
        assert!(read("").unwrap().is_none());
        assert!(read(&format!("{ENDPOINT}=")).unwrap().is_none());
        for (text, expected) in [
            ("http://otel:4318", "http://otel:4318/v1/metrics"),
            ("http://otel:4318/", "http://otel:4318/v1/metrics"),
            ("http://otel/otlp/v1/metrics", "http://otel/otlp/v1/metrics"),
        ] {
            let collector = read(&format!("{ENDPOINT}={text}")).unwrap().unwrap();
            assert_eq!(collector.url.to_string(), expected);
            assert!(collector.tls.is_none());
        }
        for text in ["otel:4318", "grpc://otel:4317", "http://me:hunter2@otel:4318"] {
            let error = read(&format!("{ENDPOINT}={text}")).unwrap_err().to_string();
            assert!(error.contains("http://HOST:4318") && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn https_collector_verifies_host_name() {
        let endpoint = format!("{ENDPOINT}=https://otel\n");
        let tls = |text: &str| read(text).unwrap().unwrap().tls.unwrap();
        let system = tls(&endpoint);
        assert!(system.verifies_host);
        assert_eq!(system.trust_store, Some(TrustStore::System));
        let custom = tls(&format!("{endpoint}{TRUST_STORE}=/ca.pem"));
        assert!(matches!(custom.trust_store, Some(TrustStore::File { .. })));
    }
}
