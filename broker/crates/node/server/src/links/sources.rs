//! Connections to the sources of cluster links. They never use the node's TLS or SASL settings.

mod credentials;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_client::cluster::{Client, ClientConfig};
use barnabas_client::{ResponseBudget, RestrictedDialer, SaslFailure};
use barnabas_client_config::PropertiesError;
use barnabas_http::proxy::Proxies;
use barnabas_links::SourceAccess;
use barnabas_metadata::link::{LinkDefinition, Problem, Reason};
use barnabas_oauth::own_token::TokenDialer;
use barnabas_runtime::machine::wait_for_disk;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_runtime::{Machine, Unpoisoned};
use barnabas_security::SecurityProtocol;
use futures::future::BoxFuture;

use self::credentials::{CredentialsDir, SourceCredentials};
use crate::config::BrokerConfig;

/// The size of each pool of a client's [`ResponseBudget`]. Clients share no budget, so a stalled
/// source delays no other link.
const RESPONSE_POOL_BYTES: u32 = 32 << 20;
const RESPONSE_BYTES_MAX: usize = 100 << 20;
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(300);

/// Creates the clients of cluster links.
#[derive(Debug)]
pub(crate) struct Sources {
    environment: Environment,
    /// By the name of the credentials, so that clients share stores and tokens.
    dialers: Mutex<BTreeMap<String, Weak<CredentialsDialer>>>,
}

#[derive(Clone, Debug)]
struct Environment {
    dir: Option<CredentialsDir>,
    is_restricted: bool,
    /// Its dialer applies the address rules.
    machine: Machine,
}

/// Connects with the current content of a credentials file.
#[derive(Debug)]
struct CredentialsDialer {
    name: String,
    environment: Environment,
    loaded: tokio::sync::Mutex<Option<(SourceCredentials, Arc<dyn Dialer>)>>,
}

impl Sources {
    pub(crate) fn new(config: &BrokerConfig, machine: &Machine) -> Self {
        let settings = config.settings();
        let dir = CredentialsDir::new(settings.values());
        let is_restricted = settings.boolean("barnabas.link.restrict.addresses").unwrap_or(true);
        Self::with_settings(dir, is_restricted, machine.clone())
    }

    fn with_settings(
        dir: Option<CredentialsDir>,
        is_restricted: bool,
        mut machine: Machine,
    ) -> Self {
        if is_restricted {
            machine.dialer = Arc::new(RestrictedDialer(machine.dialer));
        }
        Self { environment: Environment { dir, is_restricted, machine }, dialers: Mutex::default() }
    }

    fn dialer(&self, name: &str) -> Arc<CredentialsDialer> {
        let mut dialers = self.dialers.lock().unpoisoned();
        if let Some(dialer) = dialers.get(name).and_then(Weak::upgrade) {
            return dialer;
        }
        let dialer = Arc::new(CredentialsDialer {
            name: name.to_owned(),
            environment: self.environment.clone(),
            loaded: tokio::sync::Mutex::default(),
        });
        dialers.retain(|_, dialer| dialer.strong_count() > 0);
        dialers.insert(name.to_owned(), Arc::downgrade(&dialer));
        dialer
    }
}

impl SourceAccess for Sources {
    fn client(&self, definition: &LinkDefinition) -> BoxFuture<'static, Result<Client, Problem>> {
        let mut config = ClientConfig::new("barnabas-link", definition.bootstrap_addresses());
        let budget = ResponseBudget::new(RESPONSE_POOL_BYTES, RECEIVE_TIMEOUT);
        config.budget = Some(budget.with_max_response_bytes(RESPONSE_BYTES_MAX));
        let plaintext = Arc::clone(&self.environment.machine.dialer);
        let dialer = definition.credentials.as_deref().map(|name| self.dialer(name));
        Box::pin(async move {
            let Some(dialer) = dialer else { return Ok(Client::new(plaintext, config)) };
            let (protocol, _) = dialer.load().await.map_err(|error| Problem {
                reason: Reason::CredentialsInvalid,
                subject: String::new(),
                message: format!("The credentials {} cannot be used: {error}.", dialer.name),
            })?;
            config.security_protocol = protocol;
            Ok(Client::new(dialer, config))
        })
    }
}

impl CredentialsDialer {
    /// Reads the files, and builds a new dialer if they have changed.
    async fn load(&self) -> Result<(SecurityProtocol, Arc<dyn Dialer>), PropertiesError> {
        let mut loaded = self.loaded.lock().await;
        let previous = loaded.take();
        let dir = self.environment.dir.as_ref();
        let credentials = wait_for_disk(|| SourceCredentials::read(dir, &self.name))?;
        let protocol = credentials.properties.protocol()?;
        let dialer = match previous {
            Some((previous, dialer)) if previous.has_same_files(&credentials) => dialer,
            _ => self.build(&credentials)?,
        };
        *loaded = Some((credentials, Arc::clone(&dialer)));
        Ok((protocol, dialer))
    }

    fn build(&self, credentials: &SourceCredentials) -> Result<Arc<dyn Dialer>, PropertiesError> {
        let Environment { is_restricted, machine, .. } = &self.environment;
        let network = Arc::clone(&machine.dialer);
        let Some(endpoint) = &credentials.endpoint else {
            return wait_for_disk(|| credentials.properties.dialer(network));
        };
        let transport = wait_for_disk(|| credentials.properties.transport(network))?;
        // A proxy would resolve the endpoint's name without the address rules.
        let proxies = if *is_restricted { Proxies::default() } else { Proxies::from_environment() };
        let dialer = TokenDialer::start(transport, endpoint, proxies, machine)
            .map_err(|error| PropertiesError::Invalid(error.to_string()))?;
        Ok(Arc::new(dialer))
    }
}

impl Dialer for CredentialsDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let (_, dialer) = self.load().await.map_err(|error| {
                let message = format!("the credentials {} cannot be used: {error}", self.name);
                SaslFailure::NoToken.with_message(message)
            })?;
            dialer.dial(&host, port).await
        })
    }
}
