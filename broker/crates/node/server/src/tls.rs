//! TLS for a node's listeners and its connections to other nodes.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_metadata::config::split_listener_prefix;
use barnabas_runtime::machine;
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_tls::{TlsConnector, TlsDialer, TlsError, TlsListener, TlsSettings};

use crate::config::BrokerConfig;

/// Interval between checks for changed key and trust stores.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// A node's TLS contexts.
#[derive(Debug, Default)]
pub struct NodeTls {
    contexts: Vec<Context>,
}

/// TLS of one listener, for one direction.
#[derive(Debug)]
struct Context {
    listener: String,
    protocol: SecurityProtocol,
    direction: Direction,
}

#[derive(Debug)]
enum Direction {
    Incoming(Arc<TlsListener>),
    Outgoing(Arc<TlsConnector>),
}

/// A listener's `ssl.*` configs are unusable.
#[derive(Debug, thiserror::Error)]
#[error("TLS of the listener {listener}: {source}")]
pub struct ListenerError {
    listener: String,
    source: TlsError,
}

impl NodeTls {
    /// Loads the stores of all TLS listeners that this node serves or connects to.
    ///
    /// # Errors
    ///
    /// [`ListenerError`].
    pub fn new(config: &BrokerConfig) -> Result<Self, ListenerError> {
        let (tls, errors) = Self::load(config, &LiveConfig::new(config.file()));
        errors.into_iter().next().map_or(Ok(tls), Err)
    }

    /// The errors of all listeners that cannot use the `ssl.*` configs in `live`. Reads files.
    #[must_use]
    pub fn errors(config: &BrokerConfig, live: &LiveConfig) -> Vec<ListenerError> {
        Self::load(config, live).1
    }

    fn load(config: &BrokerConfig, live: &LiveConfig) -> (Self, Vec<ListenerError>) {
        let (mut tls, mut errors) = (Self::default(), Vec::new());
        for listener in &config.listeners {
            let protocol = listener.protocols().find(|protocol| protocol.has_tls());
            let added = tls.add(live, &listener.name, protocol.unwrap_or_default(), |settings| {
                Ok(Direction::Incoming(Arc::new(TlsListener::new(settings)?)))
            });
            errors.extend(added.err());
        }
        let brokers = &config.inter_broker_listener_name;
        let trusts = |name| live.for_listener(brokers, name).is_some();
        // A controller only probes brokers for liveness, which works without TLS.
        let needs_brokers = config.roles.broker
            || trusts("ssl.truststore.location")
            || trusts("ssl.truststore.certificates");
        let controllers = config.controller_listener_names.first();
        for listener in controllers.into_iter().chain(needs_brokers.then_some(brokers)) {
            let added = tls.add(live, listener, config.protocol(listener), |settings| {
                Ok(Direction::Outgoing(Arc::new(TlsConnector::new(settings)?)))
            });
            errors.extend(added.err());
        }
        (tls, errors)
    }

    fn add(
        &mut self,
        live: &LiveConfig,
        listener: &str,
        protocol: SecurityProtocol,
        create: impl FnOnce(TlsSettings) -> Result<Direction, TlsError>,
    ) -> Result<(), ListenerError> {
        if !protocol.has_tls() {
            return Ok(());
        }
        let failed = |source| ListenerError { listener: listener.to_owned(), source };
        let direction = settings(live, listener, protocol).and_then(create).map_err(failed)?;
        self.contexts.push(Context { listener: listener.to_owned(), protocol, direction });
        Ok(())
    }

    /// The TLS acceptor of a listener; `None` for plaintext.
    #[must_use]
    pub fn listener(&self, name: &str) -> Option<Arc<TlsListener>> {
        self.contexts.iter().find_map(|context| match &context.direction {
            Direction::Incoming(listener) if context.listener == name => Some(Arc::clone(listener)),
            _ => None,
        })
    }

    /// A dialer for a listener on other nodes, with TLS if the listener requires it.
    #[must_use]
    pub fn dialer(&self, listener: &str, plain: &Arc<dyn Dialer>) -> Arc<dyn Dialer> {
        let connector = self.contexts.iter().find_map(|context| match &context.direction {
            Direction::Outgoing(connector) if context.listener == listener => {
                Some(Arc::clone(connector))
            }
            _ => None,
        });
        match connector {
            Some(connector) => Arc::new(TlsDialer::new(Arc::clone(plain), connector)),
            None => Arc::clone(plain),
        }
    }

    /// Checks proposed configs without applying them. `changed` has the full names of the configs
    /// that are set or deleted. Reads files.
    ///
    /// # Errors
    /// [`ListenerError`] for the first affected listener that could not use them.
    pub fn validate(&self, proposed: &LiveConfig, changed: &[&str]) -> Result<(), ListenerError> {
        self.contexts.iter().try_for_each(|context| {
            let failed = |source| ListenerError { listener: context.listener.clone(), source };
            context.validate(proposed, changed).map_err(failed)
        })
    }

    /// Applies changed configs to future connections.
    pub fn configure(&self, live: &LiveConfig) {
        for context in &self.contexts {
            let settings = settings(live, &context.listener, context.protocol);
            context.report(settings.and_then(|settings| context.update(Some(settings))));
        }
    }

    /// Reloads changed stores until the node stops. Calls `checked` after each check.
    pub(crate) async fn watch(&self, checked: impl Fn()) {
        while !self.contexts.is_empty() {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            machine::wait_for_disk(|| {
                for context in &self.contexts {
                    context.report(context.update(None));
                }
            });
            checked();
        }
    }
}

impl Context {
    fn update(&self, settings: Option<TlsSettings>) -> Result<bool, TlsError> {
        match &self.direction {
            Direction::Incoming(listener) => listener.update(settings),
            Direction::Outgoing(connector) => connector.update(settings),
        }
    }

    fn validate(&self, proposed: &LiveConfig, changed: &[&str]) -> Result<(), TlsError> {
        let applicable =
            changed.iter().copied().filter_map(|name| match split_listener_prefix(name) {
                Some(prefix) => {
                    prefix.listener.eq_ignore_ascii_case(&self.listener).then_some(prefix.name)
                }
                None => Some(name),
            });
        let changed: Vec<&str> = applicable.filter(|name| name.starts_with("ssl.")).collect();
        if changed.is_empty() {
            return Ok(());
        }
        let settings = settings(proposed, &self.listener, self.protocol)?;
        match &self.direction {
            Direction::Incoming(listener) => listener.validate(&settings, &changed),
            Direction::Outgoing(connector) => connector.validate(&settings, &changed),
        }
    }

    fn report(&self, updated: Result<bool, TlsError>) {
        let listener = &self.listener;
        match updated {
            Ok(false) => {}
            Ok(true) => tracing::info!(%listener, "new certificates or TLS settings are in use"),
            Err(error) => {
                tracing::error!(%listener, %error, "unusable TLS config, keeping its old value");
            }
        }
    }
}

fn settings(
    live: &LiveConfig,
    listener: &str,
    protocol: SecurityProtocol,
) -> Result<TlsSettings, TlsError> {
    TlsSettings::read(|name| {
        if name == "ssl.client.auth" && protocol.has_sasl() {
            // On SASL listeners, only the listener-prefixed config enables mTLS (KIP-684).
            return live.listener_override(listener, name);
        }
        live.for_listener(listener, name)
    })
}
