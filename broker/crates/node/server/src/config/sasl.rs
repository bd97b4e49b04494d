//! `sasl.*`: how clients authenticate to listeners, and this node to others.

mod tokens;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_net::ListenerRole;
use barnabas_oauth::own_token::TokenEndpoint;
use barnabas_oauth::token_keys::KnownKeys;
use barnabas_runtime::machine;
use barnabas_security::sasl::{LoginModule, Mechanism, SaslCredentials, Secret, random_text};

use super::error::SettingsError;
use super::listener::Listener;
use super::settings::Settings;

use tokens::TokenSource;

pub use tokens::TokenValidation;
pub(super) use tokens::issuer_trust;

const ENABLED: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const REAUTHENTICATION: &str = "connections.max.reauth.ms";
/// Class names of Apache Kafka's login modules.
const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const BEARER_MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
/// The prefix of JAAS options that define PLAIN users.
const USER: &str = "user_";

/// The SASL configuration.
#[derive(Clone, Debug, Default)]
pub struct SaslConfig {
    /// The listeners with SASL, by name.
    pub listeners: BTreeMap<String, Arc<SaslListener>>,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
    /// `sasl.server.max.receive.size`: the largest request before authentication.
    pub max_message_bytes: usize,
    /// Seed for the fake SCRAM challenges sent for unknown users.
    pub seed: Secret,
    /// Credentials for connections to brokers, if required.
    pub to_brokers: Option<Credentials>,
    /// Credentials for connections to controllers, if required.
    pub to_controllers: Option<Credentials>,
    /// The OAuth endpoints that issue this node's tokens, if any.
    pub token_endpoints: Vec<TokenEndpoint>,
}

/// The SASL configuration of one listener.
#[derive(Debug)]
pub struct SaslListener {
    /// `sasl.enabled.mechanisms`, each with its `connections.max.reauth.ms`.
    pub mechanisms: Arc<[(Mechanism, Option<i64>)]>,
    /// Restricts SASL to TLS (`true`) or plaintext (`false`) connections. `None` means both.
    pub is_encrypted: Option<bool>,
    /// PLAIN passwords by user.
    pub passwords: BTreeMap<String, Secret>,
    /// OAUTHBEARER token validation; `None` if the mechanism is disabled.
    pub tokens: Option<TokenValidation>,
}

/// The listeners to configure SASL for.
#[derive(Clone, Copy, Debug)]
pub(super) struct SaslRequirements<'a> {
    /// This node's listeners.
    pub(super) listeners: &'a [Listener],
    /// The inter-broker listener, if it requires SASL.
    pub(super) brokers: Option<&'a str>,
    /// The controller listener, if it requires SASL.
    pub(super) controllers: Option<&'a str>,
}

impl SaslConfig {
    /// The token verification keys of all listeners.
    #[must_use]
    pub fn token_keys(&self) -> Vec<Arc<KnownKeys>> {
        let tokens = self.listeners.values().filter_map(|listener| listener.tokens.as_ref());
        tokens.map(|tokens| Arc::clone(&tokens.keys)).collect()
    }

    pub(super) fn new(
        settings: &Settings,
        needs: SaslRequirements<'_>,
    ) -> Result<Self, SettingsError> {
        let mut listeners = BTreeMap::new();
        for entry in needs.listeners {
            let mut protocols = entry.protocols().filter(|protocol| protocol.has_sasl());
            let Some(protocol) = protocols.next() else { continue };
            let is_single = entry.migration_protocol.is_some() && protocols.next().is_none();
            let is_encrypted = is_single.then(|| protocol.has_tls());
            let listener = SaslListener { is_encrypted, ..listener(settings, &entry.name)? };
            listeners.insert(entry.name.clone(), Arc::new(listener));
        }
        if settings.values().contains_key(JAAS) {
            tracing::warn!(
                "{JAAS} is ignored, as in Apache Kafka: use \
                 listener.name.<listener>.<mechanism>.{JAAS}"
            );
        }
        if let Some(file) = settings.jaas() {
            file.warn_of_ignored_sections();
        }
        let mut token_endpoints = Vec::new();
        let mut login = |to, name| login(settings, to, name, &mut token_endpoints);
        let name = "sasl.mechanism.inter.broker.protocol";
        let to_brokers = needs.brokers.map(|to| login(to, name)).transpose()?;
        let name = "sasl.mechanism.controller.protocol";
        if needs.controllers.is_some() && is_controller(needs.listeners) {
            check_among_controllers(settings, name)?;
        }
        let to_controllers = needs.controllers.map(|to| login(to, name)).transpose()?;
        let is_enabled = |listener: &str, login: &Option<Credentials>| {
            let enabled = listeners.get(listener).map(|listener| &listener.mechanisms);
            enabled.zip(login.as_ref()).is_none_or(|(enabled, login)| {
                enabled.iter().any(|(mechanism, _)| *mechanism == login.mechanism())
            })
        };
        for (to, login, name) in [
            (needs.brokers, &to_brokers, "sasl.mechanism.inter.broker.protocol"),
            (needs.controllers, &to_controllers, "sasl.mechanism.controller.protocol"),
        ] {
            if to.is_some_and(|to| !is_enabled(to, login)) {
                return Err(SettingsError::invalid(
                    name,
                    format!("is not among {ENABLED}: add it"),
                ));
            }
        }
        Ok(Self {
            listeners,
            seed: Secret::new(random_text(&machine::random::<[u8; 32]>())),
            failure_delay: Duration::from_millis(
                settings.number("connection.failed.authentication.delay.ms")?,
            ),
            max_message_bytes: usize::try_from(settings.integer("sasl.server.max.receive.size")?)
                .unwrap_or(usize::MAX),
            to_brokers,
            to_controllers,
            token_endpoints,
        })
    }
}

/// Only controllers bind a controller listener.
fn is_controller(listeners: &[Listener]) -> bool {
    listeners.iter().any(|listener| listener.role == ListenerRole::Controller)
}

/// Rejects SCRAM between controllers. Its credentials are in the metadata, which is available only
/// once a quorum has formed. Brokers can still use it.
fn check_among_controllers(settings: &Settings, name: &'static str) -> Result<(), SettingsError> {
    let Mechanism::Scram(mechanism) = configured_mechanism(settings, name)? else { return Ok(()) };
    let reason = format!(
        "{} needs metadata, which is unavailable until the controllers form a quorum: set it to \
         PLAIN or OAUTHBEARER on nodes that are controllers",
        mechanism.name()
    );
    Err(SettingsError::invalid(name, reason))
}

fn listener(settings: &Settings, listener: &str) -> Result<SaslListener, SettingsError> {
    let names = match listener_setting(settings, listener, None, ENABLED) {
        Some(names) => names.split(',').map(|name| name.trim().to_owned()).collect(),
        None => settings.list(ENABLED)?,
    };
    let mut mechanisms: Vec<(Mechanism, Option<i64>)> = Vec::new();
    let (mut passwords, mut accepted) = (BTreeMap::new(), None);
    for name in names.iter().filter(|name| !name.is_empty()) {
        let mechanism = mechanism(ENABLED, name)?;
        if mechanisms.iter().any(|(entry, _)| *entry == mechanism) {
            continue;
        }
        mechanisms.push((mechanism, session_lifetime_ms(settings, listener, mechanism)?));
        if mechanism == Mechanism::OauthBearer {
            accepted = Some(tokens::validation(settings, listener)?);
        }
        if mechanism == Mechanism::Plain {
            let Some(module) = login_module(settings, listener, mechanism)? else {
                let options = "user_alice=\"alice's password\"";
                return Err(missing(settings, listener, mechanism, options));
            };
            passwords = module
                .options
                .into_iter()
                .filter_map(|(name, value)| Some((name.strip_prefix(USER)?.to_owned(), value)))
                .collect();
        }
    }
    if mechanisms.is_empty() {
        let reason = format!("{listener} needs at least one mechanism, such as SCRAM-SHA-512");
        return Err(SettingsError::invalid(ENABLED, reason));
    }
    let mechanisms = mechanisms.into();
    Ok(SaslListener { mechanisms, is_encrypted: None, passwords, tokens: accepted })
}

fn mechanism(config: &'static str, name: &str) -> Result<Mechanism, SettingsError> {
    Mechanism::from_name(name).ok_or_else(|| {
        let supported = Mechanism::ALL.map(Mechanism::name).join(", ");
        SettingsError::invalid(config, format!("{name} is not supported: expected {supported}"))
    })
}

/// The session lifetime in ms. `None` (unlimited) for 0 or less.
fn session_lifetime_ms(
    settings: &Settings,
    listener: &str,
    mechanism: Mechanism,
) -> Result<Option<i64>, SettingsError> {
    let override_value = listener_setting(settings, listener, Some(mechanism), REAUTHENTICATION)
        .or_else(|| listener_setting(settings, listener, None, REAUTHENTICATION));
    let ms = match override_value {
        // Already validated by `Settings::set`.
        Some(text) => text.parse().unwrap_or(0),
        None => settings.integer(REAUTHENTICATION)?,
    };
    Ok(Some(ms).filter(|ms| *ms > 0))
}

fn configured_mechanism(
    settings: &Settings,
    config: &'static str,
) -> Result<Mechanism, SettingsError> {
    mechanism(config, settings.text(config)?.unwrap_or_default())
}

/// This node's credentials for the listener `to` on other nodes: the user in the listener's login
/// module, or a token. An OAuth token endpoint is added to `endpoints`.
fn login(
    settings: &Settings,
    to: &str,
    config: &'static str,
    endpoints: &mut Vec<TokenEndpoint>,
) -> Result<Credentials, SettingsError> {
    let mechanism = configured_mechanism(settings, config)?;
    if mechanism == Mechanism::OauthBearer {
        return Ok(match tokens::token_source(settings, to)? {
            TokenSource::File(path) => Credentials::TokenFile(path),
            TokenSource::Endpoint(endpoint) => {
                let token = Arc::clone(&endpoint.token);
                endpoints.push(*endpoint);
                Credentials::Issued(token)
            }
        });
    }
    let options = "username=\"…\" password=\"…\"";
    let module = login_module(settings, to, mechanism)?;
    let Some(LoginModule { mut options, .. }) = module else {
        return Err(missing(settings, to, mechanism, options));
    };
    match (options.remove("username"), options.remove("password")) {
        (Some(user), Some(password)) => {
            let user = user.reveal().to_owned();
            Ok(Credentials::Fixed(SaslCredentials { mechanism, user, password }))
        }
        _ => {
            let is_inline = inline_module(settings, to, mechanism).is_some();
            let name = match settings.jaas() {
                Some(file) if !is_inline => file.location(to),
                _ => setting(to, Some(mechanism), JAAS),
            };
            let reason = format!("{name} has no username and password for this node: add both");
            Err(SettingsError::invalid(JAAS, reason))
        }
    }
}

/// As in Kafka, the listener's `sasl.jaas.config` takes precedence over the JAAS file.
fn login_module(
    settings: &Settings,
    listener: &str,
    mechanism: Mechanism,
) -> Result<Option<LoginModule>, SettingsError> {
    let Some(text) = inline_module(settings, listener, mechanism) else {
        return module_in_file(settings, listener, mechanism);
    };
    let invalid = |reason: String| {
        let name = setting(listener, Some(mechanism), JAAS);
        SettingsError::invalid(JAAS, format!("{name}: {reason}"))
    };
    let module = LoginModule::parse(text).map_err(|error| invalid(error.to_string()))?;
    let expected = class(mechanism);
    if module.class != expected {
        return Err(invalid(format!("{} is not supported: expected {expected}", module.class)));
    }
    Ok(Some(module))
}

fn inline_module<'a>(
    settings: &'a Settings,
    listener: &str,
    mechanism: Mechanism,
) -> Option<&'a str> {
    listener_setting(settings, listener, Some(mechanism), JAAS).filter(|text| !text.is_empty())
}

fn module_in_file(
    settings: &Settings,
    listener: &str,
    mechanism: Mechanism,
) -> Result<Option<LoginModule>, SettingsError> {
    let Some(file) = settings.jaas() else { return Ok(None) };
    match file.module(listener, class(mechanism)) {
        Ok(module) => Ok(module),
        // OAUTHBEARER can be configured without a login module.
        Err(reason) if mechanism == Mechanism::OauthBearer => {
            tracing::warn!(listener, "ignoring the JAAS file for OAUTHBEARER: {reason}");
            Ok(None)
        }
        Err(reason) => Err(SettingsError::invalid("java.security.auth.login.config", reason)),
    }
}

fn class(mechanism: Mechanism) -> &'static str {
    match mechanism {
        Mechanism::Plain => PLAIN_MODULE,
        Mechanism::Scram(_) => SCRAM_MODULE,
        Mechanism::OauthBearer => BEARER_MODULE,
    }
}

fn missing(
    settings: &Settings,
    listener: &str,
    mechanism: Mechanism,
    options: &str,
) -> SettingsError {
    let name = setting(listener, Some(mechanism), JAAS);
    let place = settings.jaas().map_or_else(
        || "a JAAS file named by -Djava.security.auth.login.config in KAFKA_OPTS".to_owned(),
        |file| file.location(listener),
    );
    let reason = format!(
        "{name} is missing: set it to {} required {options}; or add that module to {place}",
        class(mechanism)
    );
    SettingsError::invalid(JAAS, reason)
}

fn listener_setting<'a>(
    settings: &'a Settings,
    listener: &str,
    mechanism: Option<Mechanism>,
    name: &str,
) -> Option<&'a str> {
    settings.values().get(&setting(listener, mechanism, name)).map(String::as_str)
}

/// `listener.name.<listener>.[<mechanism>.]<name>`, in lower case.
fn setting(listener: &str, mechanism: Option<Mechanism>, name: &str) -> String {
    let listener = listener.to_ascii_lowercase();
    match mechanism {
        Some(mechanism) => {
            let mechanism = mechanism.name().to_ascii_lowercase();
            format!("listener.name.{listener}.{mechanism}.{name}")
        }
        None => format!("listener.name.{listener}.{name}"),
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use barnabas_security::sasl::TokenRules;

    use super::super::{BrokerConfig, Settings};
    use super::*;

    const NODE: &str = "process.roles=broker,controller\nnode.id=1\nlog.dirs=/tmp/a\n\
        listeners=SASL_PLAINTEXT://:9092,CONTROLLER://localhost:9093\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n\
        security.inter.broker.protocol=SASL_PLAINTEXT\n";
    const SCRAM: &str = "sasl.enabled.mechanisms=SCRAM-SHA-512\n\
        sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n\
        listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=\
        org.apache.kafka.common.security.scram.ScramLoginModule required \
        username=\"admin\" password=\"hunter2\";\n";
    const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    /// A broker-only node that authenticates to controllers.
    const BROKER: &str = "process.roles=broker\nnode.id=2\nlog.dirs=/tmp/a\n\
        listeners=SASL_PLAINTEXT://:9092\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n\
        listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
        sasl.mechanism.controller.protocol=SCRAM-SHA-256\n";

    fn config(extra: &str) -> Result<BrokerConfig, SettingsError> {
        config_of(NODE, extra)
    }

    fn config_of(node: &str, extra: &str) -> Result<BrokerConfig, SettingsError> {
        BrokerConfig::new(Settings::parse(&format!("{node}{extra}"), Path::new("f"))?)
    }

    #[test]
    fn accepts_apache_kafka_config() {
        let jvm_settings = "ssl.provider=SunJSSE\nssl.secure.random.implementation=SHA1PRNG\n";
        let config = config(&format!("{SCRAM}{jvm_settings}")).expect("config should be valid");
        assert_eq!(
            config.settings().inert().count(),
            2,
            "both settings should be reported as inert"
        );
        let login = config.sasl.to_brokers.as_ref();
        let Some(Credentials::Fixed(login)) = login else {
            panic!("expected fixed credentials: {login:?}")
        };
        assert_eq!((login.mechanism.name(), login.user.as_str()), ("SCRAM-SHA-512", "admin"));
        assert!(login.password.is("hunter2"));
        assert!(config.sasl.to_controllers.is_none());
        let names: Vec<_> = config.sasl.listeners.keys().collect();
        assert_eq!(names, ["SASL_PLAINTEXT"]);
        assert!(!format!("{config:?}").contains("hunter2"));
    }

    #[test]
    fn broker_only_node_uses_scram_to_controllers() {
        let name = "listener.name.controller.scram-sha-256.sasl.jaas.config";
        let missing = config_of(BROKER, SCRAM)
            .expect_err("missing credentials should be rejected")
            .to_string();
        assert!(missing.contains(&format!("{name} is missing")), "{missing}");
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule required";
        let extra = format!("{SCRAM}{name}={module} username=\"node-2\" password=\"hunter3\";\n");
        let config = config_of(BROKER, &extra).expect("config should be valid");
        let login = config.sasl.to_controllers.as_ref();
        let Some(Credentials::Fixed(login)) = login else {
            panic!("expected fixed credentials: {login:?}")
        };
        assert_eq!((login.mechanism.name(), login.user.as_str()), ("SCRAM-SHA-256", "node-2"));
        assert!(login.password.is("hunter3"));
    }

    #[test]
    fn overrides_mechanisms_per_listener() {
        let extra = format!(
            "{SCRAM}connections.max.reauth.ms=9\n\
             listener.name.sasl_plaintext.sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n\
             listener.name.sasl_plaintext.plain.connections.max.reauth.ms=5\n\
             listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN} user_a=b user_c=d;\n"
        );
        let config = config(&extra).expect("config should be valid");
        let listener = &config.sasl.listeners["SASL_PLAINTEXT"];
        let lifetimes: Vec<_> = listener.mechanisms.iter().map(|(_, life_ms)| *life_ms).collect();
        assert_eq!(lifetimes, [Some(9), Some(5)]);
        assert!(listener.passwords.keys().eq(["a", "c"]));
    }

    #[test]
    fn parses_token_validation_rules() {
        let extra = format!(
            "{SCRAM}\
             listener.name.sasl_plaintext.sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\n\
             sasl.oauthbearer.jwks.endpoint.url=file:///etc/keys.json\n\
             sasl.oauthbearer.expected.issuer=https://issuer\n\
             sasl.oauthbearer.expected.audience=kafka, other\n\
             listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler\n\
             listener.name.sasl_plaintext.sasl.oauthbearer.sub.claim.name=azp\n"
        );
        let config = config(&extra).expect("config should be valid");
        let tokens = config.sasl.listeners["SASL_PLAINTEXT"]
            .tokens
            .as_ref()
            .expect("OAUTHBEARER should be enabled");
        let expected = TokenRules {
            audiences: vec!["kafka".to_owned(), "other".to_owned()],
            allows_unverified_audience: false,
            issuer: Some("https://issuer".to_owned()),
            clock_skew_s: 30,
            user_claim: "azp".to_owned(),
            scope_claim: "scope".to_owned(),
            groups_claim: None,
            checks_type: false,
        };
        assert_eq!(tokens.rules, expected);
    }

    #[test]
    fn nodes_authenticate_with_tokens() {
        let classes = "org.apache.kafka.common.security.oauthbearer";
        let extra = format!(
            "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,\
             CONTROLLER:SASL_PLAINTEXT\n\
             sasl.enabled.mechanisms=OAUTHBEARER\n\
             sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n\
             sasl.mechanism.controller.protocol=OAUTHBEARER\n\
             sasl.oauthbearer.jwks.endpoint.url=file:///etc/keys.json\n\
             sasl.oauthbearer.expected.issuer=https://issuer\n\
             sasl.oauthbearer.token.endpoint.url=file:///etc/token\n\
             sasl.oauthbearer.jwt.retriever.class={classes}.FileJwtRetriever\n\
             sasl.oauthbearer.jwt.validator.class={classes}.BrokerJwtValidator\n\
             listener.name.sasl_plaintext.oauthbearer.sasl.login.callback.handler.class=\
             {classes}.OAuthBearerLoginCallbackHandler\n\
             listener.name.controller.sasl.oauthbearer.token.endpoint.url=file:///etc/other\n"
        );
        let config = config(&extra).expect("config should be valid");
        let file = |credentials: &Option<Credentials>| match credentials {
            Some(Credentials::TokenFile(path)) => path.clone(),
            other => panic!("{other:?}"),
        };
        assert_eq!(file(&config.sasl.to_brokers), PathBuf::from("/etc/token"));
        assert_eq!(file(&config.sasl.to_controllers), PathBuf::from("/etc/other"));
    }

    #[test]
    fn errors_name_the_missing_setting() {
        let controller = "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,\
            CONTROLLER:SASL_PLAINTEXT\n";
        let controller_prefix = format!("{SCRAM}{controller}sasl.mechanism.controller.protocol=");
        let jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
        let cases = [
            (String::new(), "GSSAPI is not supported"),
            ("sasl.enabled.mechanisms=PLAIN\n".to_owned(), jaas),
            (
                format!("sasl.enabled.mechanisms=PLAIN\n{jaas}={PLAIN} user_a=hunter2\n"),
                "the semicolon at the end is missing",
            ),
            (
                format!("sasl.enabled.mechanisms=PLAIN\n{jaas}=org.example.Login required;\n"),
                "org.example.Login is not supported",
            ),
            (SCRAM.replace("protocol=SCRAM-SHA-512", "protocol=SCRAM-SHA-256"), "is missing"),
            (SCRAM.replace("username=", "user="), "has no username and password"),
            (
                format!("{controller_prefix}SCRAM-SHA-512\n"),
                "set it to PLAIN or OAUTHBEARER on nodes that are controllers",
            ),
            (format!("{controller_prefix}OAUTHBEARER\n"), "save the token to a file"),
            ("sasl.enabled.mechanisms=OAUTHBEARER\n".to_owned(), "set this to file:///path"),
        ];
        for (extra, expected) in cases {
            let message = config(&extra).expect_err(&extra).to_string();
            assert!(message.contains(expected), "{extra}: {message}");
            assert!(!message.contains("hunter2"), "{message}");
        }
    }
}
