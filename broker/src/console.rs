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

/// Creates the console's routes. The Schema Registry must be enabled first.
pub(crate) fn api(
    config: &ConsoleConfig,
    node: &Node,
    listeners: &HttpListeners,
) -> Result<Arc<Console>, String> {
    let actions: Result<_, String> = config.actions.iter().map(|it| it.parse::<Action>()).collect();
    let actions = actions.map_err(|error| format!("console.actions: {error}"))?;
    let mut services = services(&node.cluster.identity.cluster_id, actions, node, listeners);
    if let Some((namespace, cluster)) = config.kubernetes_cluster.clone() {
        services.name = format!("{namespace}/{cluster}");
        services.managed = Some(Managed { cluster, namespace });
    }
    Ok(Console::start(services))
}

pub(crate) fn sessions(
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
    let controller = node.cluster.controller.clone();
    Services {
        name: name.to_owned(),
        actions,
        managed: None,
        cluster: listeners.cluster_access(),
        registry: node.schema_registry().map(|it| Arc::new(it.clone()) as Arc<dyn Api>),
        clock: Arc::clone(&node.clock),
        cpu: node.cpu.clone(),
        has_controller: Arc::new(move || {
            controller.get().is_some_and(|it| it.quorum_state().leader.is_some())
        }),
    }
}
