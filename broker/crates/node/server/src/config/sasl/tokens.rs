//! `sasl.oauthbearer.*`: token validation on listeners, and this node's own token.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::IssuedToken;
use barnabas_http::client::Url;
use barnabas_oauth::own_token::{CLIENT_ID, CLIENT_SECRET, TokenEndpoint, client_credentials};
use barnabas_oauth::token_keys::{KeyEndpoint, KeySource, KnownKeys};
use barnabas_oauth::{ALLOWED_URLS, IssuerPolicy};
use barnabas_security::sasl::{Mechanism, RefreshIntervals, Secret, TokenRenewal, TokenRules};
use barnabas_tls::{TlsError, TlsSettings, TrustStore};

use super::{JAAS, SettingsError, listener_setting, login_module, setting};
use crate::config::settings::Settings;

const KEYS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const GROUPS_CLAIM: &str = "barnabas.sasl.oauthbearer.groups.claim.name";
const PRINCIPAL_PREFIX: &str = "barnabas.sasl.oauthbearer.principal.prefix";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const ANY_ISSUER: &str = "sasl.oauthbearer.allow.unverified.issuer";
const TRUST_STORE: &str = "ssl.truststore.";
/// These keys sign only the tokens of the local Kubernetes cluster, which can have several issuer
/// names.
const KUBERNETES_KEYS: &str = "https://kubernetes.default.svc/openid/v1/jwks";

/// OAUTHBEARER token validation settings.
#[derive(Clone, Debug)]
pub struct TokenValidation {
    /// Required claims.
    pub rules: TokenRules,
    /// Signature verification keys.
    pub keys: Arc<KnownKeys>,
    /// Prepended to the user and group names from a token. May be empty.
    pub principal_prefix: String,
    /// Whether a token may name a user who also signs in another way.
    pub allows_shared_names: bool,
}

/// The source of this node's token.
#[derive(Debug)]
pub(super) enum TokenSource {
    /// A file that is refreshed externally.
    File(PathBuf),
    /// An OAuth server.
    Endpoint(Box<TokenEndpoint>),
}

/// Reads a listener's token validation settings.
pub(super) fn validation(
    settings: &Settings,
    listener: &str,
) -> Result<TokenValidation, SettingsError> {
    let configs = Configs { settings, listener };
    let audiences = match configs.listener_override("sasl.oauthbearer.expected.audience") {
        Some(list) => list.split(',').map(|audience| audience.trim().to_owned()).collect(),
        None => settings.list("sasl.oauthbearer.expected.audience")?,
    };
    let claim = |name, default: &str| -> Result<String, SettingsError> {
        Ok(configs.text(name)?.unwrap_or(default).to_owned())
    };
    let rules = TokenRules {
        audiences,
        allows_unverified_audience: configs
            .boolean("sasl.oauthbearer.allow.unverified.audience")?,
        issuer: configs.text(ISSUER)?.map(str::to_owned),
        clock_skew_s: configs.integer("sasl.oauthbearer.clock.skew.seconds")?,
        user_claim: claim("sasl.oauthbearer.sub.claim.name", "sub")?,
        scope_claim: claim("sasl.oauthbearer.scope.claim.name", "scope")?,
        groups_claim: configs.text(GROUPS_CLAIM)?.filter(|it| !it.is_empty()).map(str::to_owned),
        checks_type: configs.boolean("barnabas.sasl.oauthbearer.check.access.token.type")?,
    };
    let principal_prefix = configs.text(PRINCIPAL_PREFIX)?.unwrap_or_default().to_owned();
    // With any other prefix, one provider's tokens could name the groups of another.
    let provider = principal_prefix.strip_prefix("oauth:").and_then(|it| it.strip_suffix(':'));
    if rules.groups_claim.is_some() && provider.is_none_or(|it| it.is_empty() || it.contains(':')) {
        let reason = format!(
            "the groups of {listener} need a provider name: set {PRINCIPAL_PREFIX} to \
             oauth:PROVIDER:, which also renames its users to User:oauth:PROVIDER:NAME"
        );
        return Err(SettingsError::invalid(GROUPS_CLAIM, reason));
    }
    let keys = Arc::new(KnownKeys::new(configs.keys()?));
    let allows_any_issuer =
        configs.boolean(ANY_ISSUER)? || configs.text(KEYS_URL)? == Some(KUBERNETES_KEYS);
    if rules.issuer.is_none() && !allows_any_issuer {
        let reason = format!(
            "{listener} would accept the tokens of every issuer that shares the signing keys: set \
             this to the iss claim of your tokens, or set {ANY_ISSUER}=true"
        );
        return Err(SettingsError::invalid(ISSUER, reason));
    }
    let allows_shared_names = configs.boolean("barnabas.sasl.oauthbearer.allow.shared.names")?;
    Ok(TokenValidation { rules, keys, principal_prefix, allows_shared_names })
}

/// The source of the token that this node presents to the listener `to` on other nodes.
pub(super) fn token_source(settings: &Settings, to: &str) -> Result<TokenSource, SettingsError> {
    let configs = Configs { settings, listener: to };
    let module = login_module(settings, to, Mechanism::OauthBearer)?;
    let text = configs.text(TOKEN_URL)?.unwrap_or_default();
    if let Some(path) = file(text) {
        return Ok(TokenSource::File(path));
    }
    let Some(url) = configs.address(TOKEN_URL, text)? else {
        let reason = format!(
            "this node needs a token to connect to {to}: set this to the https:// address of an \
             OAuth server, or save the token to a file and set this to file:///path/to/it"
        );
        return Err(SettingsError::invalid(TOKEN_URL, reason));
    };
    let options = module.map_or_default(|module| module.options);
    let endpoint = configs.token_endpoint(url, &options)?;
    Ok(TokenSource::Endpoint(Box::new(endpoint)))
}

/// How `listener` trusts its identity provider at `url`, the value of the config `name`.
pub(in crate::config) fn issuer_trust(
    settings: &Settings,
    listener: &str,
    name: &'static str,
    url: &Url,
) -> Result<(Option<TlsSettings>, IssuerPolicy), SettingsError> {
    let configs = Configs { settings, listener };
    let module = login_module(settings, listener, Mechanism::OauthBearer)?;
    let options = module.map_or_default(|module| module.options);
    let tls = configs.tls(name, url, &options)?;
    let policy = configs.policy(tls.as_ref(), &options)?;
    Ok((tls, policy))
}

/// The path in `file:/path`, `file:///path` or `file://localhost/path` (RFC 8089). As in Apache
/// Kafka, percent-encoding is not decoded.
fn file(url: &str) -> Option<PathBuf> {
    let (_, rest) =
        url.split_once(':').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("file"))?;
    let path = match rest.strip_prefix("//") {
        Some(rest) => rest.strip_prefix("localhost").unwrap_or(rest),
        None => rest,
    };
    path.starts_with('/').then(|| PathBuf::from(path))
}

fn has_trust_store(options: &BTreeMap<String, Secret>) -> bool {
    options.keys().any(|name| name.starts_with(TRUST_STORE))
}

/// The configs of OAUTHBEARER for one listener.
struct Configs<'a> {
    settings: &'a Settings,
    listener: &'a str,
}

impl<'a> Configs<'a> {
    /// The listener-specific value of a config.
    fn listener_override(&self, name: &str) -> Option<&'a str> {
        let lookup = |mechanism| listener_setting(self.settings, self.listener, mechanism, name);
        lookup(Some(Mechanism::OauthBearer))
            .or_else(|| lookup(None))
            .filter(|text| !text.is_empty())
    }

    fn text(&self, name: &'static str) -> Result<Option<&'a str>, SettingsError> {
        match self.listener_override(name) {
            Some(text) => Ok(Some(text)),
            None => self.settings.text(name),
        }
    }

    fn boolean(&self, name: &'static str) -> Result<bool, SettingsError> {
        match self.listener_override(name) {
            Some(text) => Ok(text.trim().eq_ignore_ascii_case("true")),
            None => self.settings.boolean(name),
        }
    }

    fn integer(&self, name: &'static str) -> Result<i64, SettingsError> {
        // Already validated by `Settings::set`.
        match self.listener_override(name).and_then(|text| text.parse().ok()) {
            Some(number) => Ok(number),
            None => self.settings.integer(name),
        }
    }

    /// Parses a URL and checks it against the allow list. `None` if it is not an HTTP(S) URL.
    fn address(&self, name: &'static str, text: &str) -> Result<Option<Url>, SettingsError> {
        let Some(url) = Url::parse(text) else { return Ok(None) };
        if !url.is_encrypted && !url.is_local() {
            let reason = format!("{text} is a remote URL: only https:// is allowed");
            return Err(SettingsError::invalid(name, reason));
        }
        if !self.settings.list(ALLOWED_URLS)?.iter().any(|allowed| allowed == text) {
            let reason = format!("{text} is not allowed: add it to {ALLOWED_URLS} in this file");
            return Err(SettingsError::invalid(name, reason));
        }
        Ok(Some(url))
    }

    fn token_endpoint(
        &self,
        url: Url,
        options: &BTreeMap<String, Secret>,
    ) -> Result<TokenEndpoint, SettingsError> {
        let Some(client) = client_credentials(|name| self.text(name).ok().flatten(), options)
        else {
            let module = setting(self.listener, Some(Mechanism::OauthBearer), JAAS);
            let reason = format!(
                "{url} requires client credentials: set this and {CLIENT_SECRET}, or clientId \
                 and clientSecret in {module}"
            );
            return Err(SettingsError::invalid(CLIENT_ID, reason));
        };
        let pause = |name| -> Result<Duration, SettingsError> {
            Ok(Duration::from_millis(u64::try_from(self.integer(name)?).unwrap_or_default()))
        };
        let renewal = TokenRenewal::new(
            pause("sasl.login.retry.backoff.ms")?,
            pause("sasl.login.retry.backoff.max.ms")?,
        );
        let tls = self.tls(TOKEN_URL, &url, options)?;
        let policy = self.policy(tls.as_ref(), options)?;
        let token = Arc::new(IssuedToken::new(url.to_string()));
        Ok(TokenEndpoint { url, client, renewal, tls, policy, token })
    }

    fn keys(&self) -> Result<KeySource, SettingsError> {
        let module = login_module(self.settings, self.listener, Mechanism::OauthBearer)?;
        let text = self.text(KEYS_URL)?.unwrap_or_default();
        if let Some(path) = file(text) {
            return Ok(KeySource::File(path));
        }
        let Some(url) = self.address(KEYS_URL, text)? else {
            let reason = format!(
                "{} accepts tokens, and needs the keys that sign them: set this to the https:// \
                 address of the issuer's key set (JWKS), or save the key set to a file, and set \
                 this to file:///path/to/it",
                self.listener
            );
            return Err(SettingsError::invalid(KEYS_URL, reason));
        };
        let options = module.map_or_default(|module| module.options);
        let tls = self.tls(KEYS_URL, &url, &options)?;
        let token_file = self.text("barnabas.sasl.oauthbearer.jwks.endpoint.token.file")?;
        let intervals = RefreshIntervals {
            refresh_ms: self.integer("sasl.oauthbearer.jwks.endpoint.refresh.ms")?,
            retry_ms: self.integer("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms")?,
            retry_max_ms: self.integer("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")?,
        };
        let token_file = token_file.map(PathBuf::from);
        let policy = self.policy(tls.as_ref(), &options)?;
        let endpoint = KeyEndpoint { url, token_file, intervals, tls, policy };
        Ok(KeySource::Endpoint(Box::new(endpoint)))
    }

    /// As in Apache Kafka, a trust store in the login module is the only one trusted, and otherwise
    /// the system's CAs are. The listener's store is for clients, so it does not replace them.
    fn policy(
        &self,
        tls: Option<&TlsSettings>,
        options: &BTreeMap<String, Secret>,
    ) -> Result<IssuerPolicy, SettingsError> {
        let listed = self.settings.list(ALLOWED_URLS)?;
        let urls = listed.iter().filter_map(|text| Url::parse(text));
        let allowed_urls = urls.filter(|url| url.is_encrypted || url.is_local()).collect();
        let has_own_store = tls.is_some_and(|tls| tls.trust_store != Some(TrustStore::System));
        let adds_system_roots = has_own_store && !has_trust_store(options);
        Ok(IssuerPolicy { allowed_urls, adds_system_roots })
    }

    /// TLS settings for the issuer, if the URL in config `name` uses HTTPS.
    fn tls(
        &self,
        name: &'static str,
        url: &Url,
        options: &BTreeMap<String, Secret>,
    ) -> Result<Option<TlsSettings>, SettingsError> {
        let tls = url.is_encrypted.then(|| self.tls_settings(options)).transpose();
        tls.map_err(|error| SettingsError::invalid(name, error.to_string()))
    }

    /// Uses the login module's options, falling back to the listener's trust store and then to the
    /// system CAs.
    fn tls_settings(&self, options: &BTreeMap<String, Secret>) -> Result<TlsSettings, TlsError> {
        let mut tls = TlsSettings::read(|name| {
            if name == "ssl.endpoint.identification.algorithm" {
                return Some("https".to_owned());
            }
            if name.starts_with(TRUST_STORE) && !has_trust_store(options) {
                let broker_default = || self.settings.values().get(name).map(String::as_str);
                return self.listener_override(name).or_else(broker_default).map(str::to_owned);
            }
            options.get(name).map(|value| value.reveal().to_owned())
        })?;
        tls.trust_store.get_or_insert(TrustStore::System);
        Ok(tls)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const URL: &str = "https://issuer.example.com/keys";

    fn keys(extra: &str) -> Result<KeySource, String> {
        let settings = Settings::parse(extra, Path::new("f")).map_err(|error| error.to_string())?;
        Configs { settings: &settings, listener: "A" }.keys().map_err(|error| error.to_string())
    }

    #[test]
    fn groups_require_provider_prefix() {
        let rules = |prefix: &str| {
            let text = format!(
                "{KEYS_URL}=file:///keys\n{ISSUER}=i\n{PRINCIPAL_PREFIX}={prefix}\n\
                 listener.name.a.{GROUPS_CLAIM}=teams\n\
                 listener.name.a.barnabas.sasl.oauthbearer.check.access.token.type=true\n"
            );
            let settings = Settings::parse(&text, Path::new("f")).unwrap();
            let other = validation(&settings, "B").unwrap().rules;
            assert_eq!((other.groups_claim, other.checks_type), (None, false));
            validation(&settings, "A").ok().map(|it| (it.rules.groups_claim, it.rules.checks_type))
        };
        assert_eq!(rules("oauth:corp:"), Some((Some("teams".to_owned()), true)));
        for prefix in ["", "sso:", "oauth:", "oauth::", "oauth:corp", "oauth:corp:a:"] {
            assert_eq!(rules(prefix), None, "{prefix}");
        }
    }

    #[test]
    fn requires_issuer_or_opt_out() {
        let kubernetes = format!("{KEYS_URL}={KUBERNETES_KEYS}\n{ALLOWED_URLS}={KUBERNETES_KEYS}");
        for (extra, is_valid) in [
            (String::new(), false),
            (format!("{ISSUER}="), false),
            (format!("listener.name.b.{ISSUER}=i"), false),
            (format!("{ANY_ISSUER}=true\nlistener.name.a.{ANY_ISSUER}=false"), false),
            (format!("listener.name.a.oauthbearer.{ISSUER}=i"), true),
            (format!("{ANY_ISSUER}=true"), true),
            (kubernetes, true),
        ] {
            let text = format!("{KEYS_URL}=file:///keys\n{extra}\n");
            let settings = Settings::parse(&text, Path::new("f")).unwrap();
            let error = validation(&settings, "A").err().map(|it| it.to_string());
            assert_eq!(error.is_none(), is_valid, "{extra}: {error:?}");
            assert!(error.is_none_or(|it| it.contains(ISSUER) && it.contains(ANY_ISSUER)));
        }
    }

    #[test]
    fn issuer_url_must_be_allowed() {
        let jwks_setting = |url: &str| format!("{KEYS_URL}={url}\n");
        let error = keys(&jwks_setting(URL)).expect_err("unlisted URL should be rejected");
        assert!(error.contains(&format!("add it to {ALLOWED_URLS}")), "{error}");
        let other = format!("{}{ALLOWED_URLS}=https://issuer.example.com\n", jwks_setting(URL));
        assert!(
            keys(&other).expect_err("prefix match should be rejected").contains("is not allowed")
        );
        let remote = "http://issuer.example.com/keys";
        let error = keys(&format!("{}{ALLOWED_URLS}={remote}\n", jwks_setting(remote)))
            .expect_err("remote HTTP URL should be rejected");
        assert!(error.contains("only https://"), "{error}");
        let local = "http://localhost:8080/keys";
        let source = keys(&format!("{}{ALLOWED_URLS}={URL}, {local}\n", jwks_setting(local)));
        let Ok(KeySource::Endpoint(endpoint)) = source else { panic!("{source:?}") };
        assert!(endpoint.tls.is_none());
        assert!(
            keys(&jwks_setting("ftp://issuer/keys"))
                .expect_err("FTP URL should be rejected")
                .contains("https:// address")
        );
    }

    #[test]
    fn client_credentials_come_from_configs_or_login_module() {
        let url = "https://issuer.example.com/token";
        let token = |extra: &str| {
            let text = format!("{TOKEN_URL}={url}\n{extra}");
            let settings = Settings::parse(&text, Path::new("f")).expect("input should parse");
            token_source(&settings, "A").map_err(|error| error.to_string())
        };
        assert!(token("").expect_err("unlisted URL should be rejected").contains("is not allowed"));
        let allowed = format!("{ALLOWED_URLS}={url}\n");
        assert!(
            token(&allowed)
                .expect_err("client credentials should be required")
                .contains("clientSecret in listener")
        );
        let module = format!(
            "{allowed}listener.name.a.oauthbearer.sasl.jaas.config=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
             clientId=\"node\" clientSecret=\"hunter2\" scope=\"kafka\";\n"
        );
        let configs = format!("{module}{CLIENT_ID}=other\n{CLIENT_SECRET}=hunter3\n");
        for (text, id, secret) in [(&module, "node", "hunter2"), (&configs, "other", "hunter3")] {
            let source = token(text).expect("config should be valid");
            assert!(!format!("{source:?}").contains("hunter"));
            let TokenSource::Endpoint(endpoint) = source else {
                panic!("expected a token endpoint")
            };
            let TokenEndpoint { client, tls, .. } = *endpoint;
            assert_eq!((client.id.as_str(), client.scope.as_deref()), (id, Some("kafka")));
            assert!(client.secret.is(secret) && tls.is_some());
        }
    }

    #[test]
    fn parses_file_url_variants() {
        for url in ["file:/a/b", "file:///a/b", "FILE:/a/b", "file://localhost/a/b"] {
            assert_eq!(file(url), Some(PathBuf::from("/a/b")), "{url}");
        }
        for url in ["file:a/b", "file://a/b", "file://localhost.a/b", "file:", "/a/b"] {
            assert_eq!(file(url), None, "{url}");
        }
    }

    #[test]
    fn restricts_redirects_to_allowed_urls() {
        let listed = format!("{URL},http://issuer.example.com/keys,file:/keys");
        let source = keys(&format!("{KEYS_URL}={URL}\n{ALLOWED_URLS}={listed}\n"));
        let Ok(KeySource::Endpoint(endpoint)) = source else { panic!("{source:?}") };
        assert_eq!(endpoint.policy.allowed_urls, [Url::parse(URL).expect("input should parse")]);
    }

    #[test]
    fn login_module_trust_store_overrides_listener() {
        let base = format!("{KEYS_URL}={URL}\n{ALLOWED_URLS}={URL}\n");
        let trusted = |extra: &str| {
            let source = keys(&format!("{base}{extra}"));
            let Ok(KeySource::Endpoint(endpoint)) = source else { panic!("{source:?}") };
            let tls = endpoint.tls.expect("TLS should be enabled");
            assert!(tls.verifies_host && tls.key_store.is_none());
            let store = match tls.trust_store.expect("trust store should be set") {
                TrustStore::File { path, .. } => path.display().to_string(),
                TrustStore::System => "system".to_owned(),
                TrustStore::Inline(_) => "inline".to_owned(),
            };
            if endpoint.policy.adds_system_roots { format!("{store} and system") } else { store }
        };
        assert_eq!(trusted(""), "system");
        let all = "ssl.keystore.location=/k\nssl.truststore.location=/all\n\
            ssl.endpoint.identification.algorithm=\n";
        assert_eq!(trusted(all), "/all and system");
        let listener_override = format!("{all}listener.name.a.ssl.truststore.location=/own\n");
        assert_eq!(trusted(&listener_override), "/own and system");
        let module = format!(
            "{listener_override}listener.name.a.oauthbearer.sasl.jaas.config=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
             ssl.truststore.location=\"/module\";\n"
        );
        assert_eq!(trusted(&module), "/module");
        let only_type = module.replace("location=\"/module", "type=\"PEM");
        assert_eq!(trusted(&only_type), "system");
    }
}
