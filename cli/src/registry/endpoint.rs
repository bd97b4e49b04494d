//! A registry's URLs and credentials, from the properties of Confluent's Java client.
//!
//! Credentials go only to the URLs in the same file, and Kafka credentials only on request.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::Credentials as SaslLogin;
use barnabas_registry_client::{
    Credentials, HttpTransport, RegistryClient, RegistryUrl, Transport,
};
use barnabas_runtime::network::{Dialer, TcpDialer};
use percent_encoding::percent_decode_str;

use super::failover::Failover;
use crate::error::{Error, Result};
use crate::properties::{self, Properties};
use crate::text::print_note;

pub(crate) const URL: &str = "schema.registry.url";
const PREFIX: &str = "schema.registry.";
const BASIC_SOURCE: &str = "basic.auth.credentials.source";
const USER_INFO: &str = "basic.auth.user.info";
const BEARER_SOURCE: &str = "bearer.auth.credentials.source";
const TOKEN: &str = "bearer.auth.token";
const ISSUER: &str = "bearer.auth.issuer.endpoint.url";
const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Endpoint {
    pub properties: Properties,
    /// Alternative routes to the registry.
    pub dialers: Vec<Arc<dyn Dialer>>,
}

impl Endpoint {
    pub(crate) fn direct(properties: Properties) -> Self {
        Self { properties, dialers: vec![Arc::new(TcpDialer)] }
    }

    /// Applies a URL from the command line. Any but a configured one keeps only the trusted CAs.
    pub(crate) fn with_url(self, text: &str) -> Result<Self> {
        if text.contains('@') {
            return Err(Error::Usage(format!(
                "the registry URL must not contain credentials: set {URL} and {USER_INFO} in a \
                 client properties file"
            )));
        }
        let url: RegistryUrl = text.parse()?;
        let is_same = |entry: &&str| split_url(entry).is_ok_and(|(known, _)| known == url);
        let known = self.urls().find(is_same).map(str::to_owned);
        if let Some(entry) = known {
            return Ok(Self { properties: self.properties.with(URL, entry), ..self });
        }
        if [BASIC_SOURCE, USER_INFO, BEARER_SOURCE, TOKEN].iter().any(|it| self.get(it).is_some()) {
            print_note(&format!("sending no credentials to {url}, which is not in {URL}"));
        }
        let mut properties = Properties::default().with(URL, text.to_owned());
        for (name, value) in self.properties.iter() {
            if name.starts_with("schema.registry.ssl.truststore.") {
                properties = properties.with(name, value.to_owned());
            }
        }
        Ok(Self::direct(properties))
    }

    /// Creates a client, which connects on first use. `None` if there is no URL.
    pub(crate) fn client(&self) -> Result<Option<RegistryClient>> {
        let mut instances: Vec<Arc<dyn Transport>> = Vec::new();
        for entry in self.urls() {
            let (url, user_info) = split_url(entry)?;
            let credentials = self.credentials(user_info)?;
            for dialer in self.dialers.iter().cloned() {
                let with_tls = |inner| {
                    let dialer = self.tls().dialer(inner);
                    dialer.map_err(|error| Error::Usage(format!("{PREFIX}ssl.*: {error}")))
                };
                let http = HttpTransport::new(url.clone(), credentials.clone(), dialer, with_tls)?;
                instances.push(Arc::new(http));
            }
        }
        Ok((!instances.is_empty())
            .then(|| RegistryClient::new(Arc::new(Failover::new(instances)), TIMEOUT)))
    }

    fn urls(&self) -> impl Iterator<Item = &str> {
        let list = self.properties.get(URL).unwrap_or_default();
        list.split(',').map(str::trim).filter(|entry| !entry.is_empty())
    }

    /// Authentication configs have the prefix optionally.
    fn get(&self, name: &str) -> Option<&str> {
        self.properties.get(&format!("{PREFIX}{name}")).or_else(|| self.properties.get(name))
    }

    /// Excludes the unprefixed `ssl.*` configs, which hold the client certificate for Kafka.
    fn tls(&self) -> Properties {
        let own =
            self.properties.iter().filter_map(|(name, it)| Some((name.strip_prefix(PREFIX)?, it)));
        own.fold(Properties::default(), |all, (name, value)| all.with(name, value.to_owned()))
            .with("security.protocol", "SSL".to_owned())
    }

    fn credentials(&self, in_url: Option<&str>) -> Result<Credentials> {
        let source = |name: &str| self.get(name).map(str::to_ascii_uppercase);
        let required =
            |name: &str| self.get(name).ok_or_else(|| Error::Usage(format!("{name} is missing")));
        let invalid =
            |name: &str, expected: &str| Err(Error::Usage(format!("{name}: expected {expected}")));
        let bearer =
            source(BEARER_SOURCE).or_else(|| self.get(TOKEN).map(|_| "STATIC_TOKEN".into()));
        let basic =
            source(BASIC_SOURCE).or_else(|| self.get(USER_INFO).map(|_| "USER_INFO".into()));
        match (basic.as_deref().filter(|it| *it != "URL"), bearer.as_deref()) {
            (None, None) => Ok(in_url.map_or(Credentials::None, |info| {
                let (user, password) = info.split_once(':').unwrap_or((info, ""));
                let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
                Credentials::Basic(decode(user), decode(password))
            })),
            (Some(_), Some(_)) => invalid("basic.auth.* and bearer.auth.*", "only one of them"),
            (Some("USER_INFO"), _) => match required(USER_INFO)?.split_once(':') {
                Some((user, password)) => Ok(Credentials::Basic(user.into(), password.into())),
                None => invalid(USER_INFO, "USERNAME:PASSWORD"),
            },
            (Some("SASL_INHERIT"), _) => match self.properties.credentials()? {
                SaslLogin::Fixed(it) => {
                    Ok(Credentials::Basic(it.user, it.password.reveal().into()))
                }
                _ => invalid("SASL_INHERIT", "a username and password in sasl.jaas.config"),
            },
            (Some(_), _) => invalid(BASIC_SOURCE, "USER_INFO, SASL_INHERIT or URL"),
            (_, Some("STATIC_TOKEN")) => Ok(Credentials::Bearer(required(TOKEN)?.to_owned())),
            (_, Some("OAUTHBEARER")) => token_file(ISSUER, self.get(ISSUER)),
            (_, Some("SASL_OAUTHBEARER_INHERIT")) => {
                token_file(properties::TOKEN_URL, self.properties.get(properties::TOKEN_URL))
            }
            (_, Some(_)) => {
                invalid(BEARER_SOURCE, "STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT")
            }
        }
    }
}

/// Separates `USER:PASSWORD@` from a configured URL.
fn split_url(entry: &str) -> Result<(RegistryUrl, Option<&str>)> {
    if let Some((scheme, rest)) = entry.split_once("://")
        && let Some((info, address)) = rest.rsplit_once('@')
        && !info.contains(['/', '?', '#'])
    {
        return Ok((format!("{scheme}://{address}").parse()?, Some(info)));
    }
    Ok((entry.parse()?, None))
}

/// Reads the file for each request, because tokens are rotated.
fn token_file(config: &str, url: Option<&str>) -> Result<Credentials> {
    let path = url.and_then(|url| url.strip_prefix("file://")).map(PathBuf::from);
    let path = path.ok_or_else(|| {
        Error::Usage(format!("set {config} to a token file, as in file:///run/secrets/token"))
    })?;
    Ok(Credentials::BearerFrom(Arc::new(move || {
        let token = properties::content(&path).map(|it| String::from_utf8_lossy(&it).into_owned());
        let token = token.map_err(|error| format!("failed to read {}: {error}", path.display()));
        Box::pin(std::future::ready(token))
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KAFKA: &str = "schema.registry.url=https://a.invalid, https://b.invalid/x\n\
        sasl.mechanism=PLAIN\nssl.keystore.key=kafka\n\
        sasl.jaas.config=a.B required username=\"kafka\" password=\"secret\";\n";

    fn endpoint(extra: &str) -> Endpoint {
        Endpoint::direct(Properties::parse(&format!("{KAFKA}{extra}")).unwrap())
    }

    fn sent(endpoint: &Endpoint) -> String {
        match endpoint.credentials(split_url(endpoint.urls().next().unwrap()).unwrap().1).unwrap() {
            Credentials::Basic(user, password) => format!("{user} {password}"),
            Credentials::Bearer(token) => token,
            Credentials::BearerFrom(_) => "file".to_owned(),
            Credentials::None => String::new(),
        }
    }

    #[test]
    fn sends_credentials_only_to_configured_urls() {
        for (extra, expected) in [
            ("", ""),
            ("basic.auth.credentials.source=SASL_INHERIT", "kafka secret"),
            ("basic.auth.user.info=a:b:c", "a b:c"),
            ("schema.registry.basic.auth.user.info=a:b", "a b"),
            ("bearer.auth.token=t", "t"),
            ("schema.registry.url=https://a:b%2F@b.invalid/x", "a b/"),
        ] {
            assert_eq!(sent(&endpoint(extra)), expected);
            assert_eq!(sent(&endpoint(extra).with_url("https://b.invalid/x/").unwrap()), expected);
            for other in ["http://b.invalid/x", "https://b.invalid:1/x", "https://b.invalid/y"] {
                assert_eq!(sent(&endpoint(extra).with_url(other).unwrap()), "", "{other}");
            }
        }
    }

    #[test]
    fn presents_only_registry_certificate() {
        assert_eq!(endpoint("").tls().get("ssl.keystore.key"), None);
        let own = endpoint("schema.registry.ssl.keystore.key=own");
        assert_eq!(own.tls().get("ssl.keystore.key"), Some("own"));
        assert_eq!(own.with_url("https://c.invalid").unwrap().tls().get("ssl.keystore.key"), None);
    }

    #[test]
    fn rejects_invalid_settings_without_printing_secrets() {
        let errors = [
            endpoint("").with_url("https://a:hunter2@a.invalid").err(),
            endpoint("basic.auth.user.info=hunter2").client().err(),
            endpoint("basic.auth.credentials.source=hunter2").client().err(),
            endpoint("schema.registry.url=https://a.invalid/hunter2@b.invalid").client().err(),
        ];
        for error in errors.map(Option::unwrap) {
            assert!(error.exit_code() == 2 && !error.to_string().contains("hunter2"), "{error}");
        }
    }
}
