//! `console.*`, except the listener's address.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_http::client::Url;
use barnabas_http_api::ApiKind;
use barnabas_metadata::config::OIDC_RESERVED_PARAMETERS;
use barnabas_oauth::code_flow::CodeFlowConfig;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::Mechanism;

use super::error::SettingsError;
use super::http_api::HttpApiConfig;
use super::sasl::{SaslConfig, TokenValidation, issuer_trust};
use super::settings::Settings;

const CLIENT_ID: &str = "console.oidc.client.id";
const ISSUER: &str = "console.oidc.issuer";
const KEY_FILE: &str = "console.session.key.file";
const OAUTH_LISTENER: &str = "console.oauth.listener";
const PARAMETERS: &str = "console.oidc.authorization.parameters";
const URL: &str = "console.url";

/// The configuration of an enabled console.
#[derive(Clone, Debug)]
pub struct ConsoleConfig {
    /// `console.session.key.file`.
    pub key_file: PathBuf,
    /// `console.session.timeout.ms`.
    pub session_timeout: Duration,
    /// `console.actions`. The console checks the names when it starts.
    pub actions: Vec<String>,
    /// `console.url`, as a browser sends it in `Origin`.
    pub url: Option<String>,
    /// The namespace and name of the KafkaCluster.
    pub kubernetes_cluster: Option<(String, String)>,
    /// Sign-in with OIDC, if it is enabled.
    pub oidc: Option<OidcConfig>,
}

/// `console.oidc.*`.
#[derive(Clone, Debug)]
pub struct OidcConfig {
    /// The listener that validates tokens.
    pub listener: String,
    /// Its rules and keys.
    pub tokens: TokenValidation,
    /// Whether the ID token identifies a user, instead of the access token.
    pub uses_id_token: bool,
    /// The console's callback.
    pub redirect_url: String,
    /// The identity provider and the client.
    pub flow: CodeFlowConfig,
}

impl ConsoleConfig {
    pub(super) fn read(
        settings: &Settings,
        apis: &[HttpApiConfig],
        sasl: &SaslConfig,
    ) -> Result<Option<Self>, SettingsError> {
        let Some(api) = apis.iter().find(|it| it.kind == ApiKind::Console) else { return Ok(None) };
        let name = &api.security.name;
        let is_secure = api.security.protocols().any(|it| it == SecurityProtocol::SaslSsl);
        let Some(listener) = sasl.listeners.get(name).filter(|_| is_secure) else {
            let reason = format!("{name} lacks TLS or SASL: name a SASL_SSL listener");
            return Err(SettingsError::invalid(api.setting, reason));
        };
        let url = origin(settings)?;
        let oidc = oidc(settings, sasl, name, url.as_deref())?;
        let has_passwords = listener.mechanisms.iter().any(|it| it.0 != Mechanism::OauthBearer);
        if !has_passwords && oidc.is_none() {
            let reason = format!("{name} has no passwords: enable SCRAM, or set {CLIENT_ID}");
            return Err(SettingsError::invalid(api.setting, reason));
        }
        let Some(key_file) = text(settings, KEY_FILE)? else {
            let reason = "the console needs a key: save the output of `openssl rand -hex 32` to a \
                          file, the same on all brokers";
            return Err(SettingsError::invalid(KEY_FILE, reason));
        };
        Ok(Some(Self {
            key_file: key_file.into(),
            session_timeout: Duration::from_millis(settings.number("console.session.timeout.ms")?),
            actions: settings.list("console.actions")?,
            url,
            kubernetes_cluster: kubernetes_cluster(settings)?,
            oidc,
        }))
    }
}

fn oidc(
    settings: &Settings,
    sasl: &SaslConfig,
    default_listener: &str,
    url: Option<&str>,
) -> Result<Option<OidcConfig>, SettingsError> {
    let (client_id, listener) = match (text(settings, CLIENT_ID)?, text(settings, OAUTH_LISTENER)?)
    {
        (Some(client_id), listener) => (client_id, listener.unwrap_or(default_listener)),
        (None, Some(_)) => {
            let reason = "OIDC needs the console's client id at the identity provider";
            return Err(SettingsError::invalid(CLIENT_ID, reason));
        }
        (None, None) => return Ok(None),
    };
    let listener = listener.to_ascii_uppercase();
    let Some(tokens) = sasl.listeners.get(&listener).and_then(|it| it.tokens.as_ref()) else {
        let reason = format!("{listener} accepts no tokens: name a listener with OAUTHBEARER");
        return Err(SettingsError::invalid(OAUTH_LISTENER, reason));
    };
    let Some(url) = url else {
        let reason = "OIDC needs the address at which browsers reach the console";
        return Err(SettingsError::invalid(URL, reason));
    };
    let issuer = text(settings, ISSUER)?.or(tokens.rules.issuer.as_deref()).and_then(Url::parse);
    let Some(issuer) = issuer.filter(|it| it.is_encrypted || it.is_local()) else {
        let reason = "set this to the https:// issuer URL of the identity provider";
        return Err(SettingsError::invalid(ISSUER, reason));
    };
    let (tls, policy) = issuer_trust(settings, &listener, ISSUER, &issuer)?;
    let uses_id_token = text(settings, "console.oidc.identity")? == Some("id-token");
    let mut scopes = settings.list("console.oidc.scopes")?;
    if uses_id_token && !scopes.iter().any(|it| it == "openid") {
        scopes.insert(0, "openid".to_owned());
    }
    let flow = CodeFlowConfig {
        issuer,
        token_issuer: tokens.rules.issuer.clone(),
        client_id: client_id.to_owned(),
        client_secret_file: text(settings, "console.oidc.client.secret.file")?.map(PathBuf::from),
        scopes,
        parameters: parameters(settings)?,
        tls,
        policy,
    };
    let redirect_url = format!("{url}/auth/callback");
    Ok(Some(OidcConfig { listener, tokens: tokens.clone(), uses_id_token, redirect_url, flow }))
}

fn parameters(settings: &Settings) -> Result<Vec<(String, String)>, SettingsError> {
    let parse = |entry: &String| match entry.split_once('=').map(|it| (it.0.trim(), it.1.trim())) {
        None | Some(("", _)) => {
            Err(SettingsError::invalid(PARAMETERS, "expected NAME=VALUE, separated by commas"))
        }
        Some((name, _)) if OIDC_RESERVED_PARAMETERS.contains(&name) => {
            Err(SettingsError::invalid(PARAMETERS, format!("{name} is reserved: remove it")))
        }
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
    };
    settings.list(PARAMETERS)?.iter().map(parse).collect()
}

fn origin(settings: &Settings) -> Result<Option<String>, SettingsError> {
    let Some(url) = text(settings, URL)? else { return Ok(None) };
    let origin = url.trim_end_matches('/').trim_end_matches(":443").to_ascii_lowercase();
    let authority = origin.strip_prefix("https://");
    if authority.is_none_or(|it| it.contains(['/', '?', '#', '@'])) || Url::parse(&origin).is_none()
    {
        return Err(SettingsError::invalid(URL, "expected https://HOST[:PORT], without a path"));
    }
    Ok(Some(origin))
}

fn kubernetes_cluster(settings: &Settings) -> Result<Option<(String, String)>, SettingsError> {
    let setting = "console.kubernetes.cluster";
    let Some(cluster) = text(settings, setting)? else { return Ok(None) };
    match cluster.split_once('/') {
        None | Some(("", _) | (_, "")) => {
            Err(SettingsError::invalid(setting, "expected NAMESPACE/NAME"))
        }
        Some((namespace, name)) => Ok(Some((namespace.to_owned(), name.to_owned()))),
    }
}

fn text<'a>(settings: &'a Settings, name: &'static str) -> Result<Option<&'a str>, SettingsError> {
    Ok(settings.text(name)?.map(str::trim))
}
