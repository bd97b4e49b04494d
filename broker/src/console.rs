//! Connects the console and the developer page to a node.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_console::{
    Action, Console, Managed, OidcSignIn, Services, SessionConfig, Sessions, read_key, watch_key,
};
use barnabas_http_api::Api;
use barnabas_oauth::code_flow::CodeFlow;
use barnabas_runtime::{Machine, machine};
use barnabas_server::Node;
use barnabas_server::config::ConsoleConfig;
use barnabas_server::http_api::HttpListeners;

/// The parts of the console that can fail, created before the node joins the cluster.
pub(crate) struct PreparedConsole {
    pub(crate) sessions: Arc<Sessions>,
    actions: BTreeSet<Action>,
    kubernetes_cluster: Option<(String, String)>,
}

impl PreparedConsole {
    pub(crate) fn new(
        config: &ConsoleConfig,
        machine: &Machine,
        node: &Node,
        listeners: &HttpListeners,
    ) -> Result<Self, String> {
        let actions: Result<BTreeSet<Action>, String> =
            config.actions.iter().map(|it| it.parse::<Action>()).collect();
        let actions = actions.map_err(|error| format!("console.actions: {error}"))?;
        let sessions = sessions(config, machine, node, listeners)?;
        Ok(Self { sessions, actions, kubernetes_cluster: config.kubernetes_cluster.clone() })
    }

    /// Creates the console's routes. The Schema Registry must be enabled first.
    pub(crate) fn start(self, node: &Node, listeners: &HttpListeners) -> Arc<Console> {
        let name = &node.cluster.identity.cluster_id;
        let mut services = services(name, self.actions, node, listeners);
        if let Some((namespace, cluster)) = self.kubernetes_cluster {
            services.name = format!("{namespace}/{cluster}");
            services.managed = Some(Managed { cluster, namespace });
        }
        Console::start(services)
    }
}

fn sessions(
    config: &ConsoleConfig,
    machine: &Machine,
    node: &Node,
    listeners: &HttpListeners,
) -> Result<Arc<Sessions>, String> {
    let key = read_key(&config.key_file)?;
    let oidc = match &config.oidc {
        Some(oidc) => Some(OidcSignIn {
            flow: CodeFlow::new(oidc.flow.clone(), &oidc.redirect_url, machine)?,
            users: listeners.console_users(&oidc.listener),
            rules: oidc.tokens.rules.clone(),
            keys: Arc::clone(&oidc.tokens.keys),
            prefix: oidc.tokens.principal_prefix.clone(),
            uses_id_token: oidc.uses_id_token,
        }),
        None => None,
    };
    let sessions = Arc::new(Sessions::new(SessionConfig {
        key: key.clone(),
        cluster_id: node.cluster.identity.cluster_id.to_string(),
        timeout: config.session_timeout,
        url: config.url.clone(),
        oidc,
        revocations: listeners.revocations(),
        clock: Arc::clone(&node.clock),
    })?);
    machine::spawn(watch_key(config.key_file.clone(), key, Arc::downgrade(&sessions)));
    Ok(sessions)
}

pub(crate) fn services(
    name: &str,
    actions: BTreeSet<Action>,
    node: &Node,
    listeners: &HttpListeners,
) -> Services {
    let health = Arc::clone(&node.monitoring.health);
    Services {
        name: name.to_owned(),
        actions,
        managed: None,
        cluster: listeners.cluster_access(),
        registry: node.schema_registry().map(|it| Arc::new(it.clone()) as Arc<dyn Api>),
        clock: Arc::clone(&node.clock),
        cpu: node.cpu.clone(),
        has_controller: Arc::new(move || health.has_controller()),
    }
}
