//! `barnabas ui`: serves the web UI with data from the Kafka protocol.

mod connect;

use std::sync::Arc;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::{Client, ClientConfig};
use barnabas_runtime::machine;
use barnabas_security::sasl::Secret;
use barnabas_ui::{Access, Action, Backend, Host, Managed, Query, Schemas, SourceError, timed};
use clap::Args;
use futures::FutureExt;
use futures::future::BoxFuture;
use kube::ResourceExt;
use serde_json::{Value, json};
use tokio::signal;

use crate::cluster::client_config;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, KubernetesArguments, Namespace};
use crate::output::{Format, Report, Table};
use crate::text::{print_note, print_stdout, printable};

#[derive(Debug, Args)]
pub(crate) struct Ui {
    /// Local port; 0 selects a free port (default: 9080, or a free port if 9080 is in use).
    #[arg(short, long)]
    port: Option<u16>,
    /// Actions to enable, separated by commas: produce, resend, reset-offsets, create-topic.
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    actions: Vec<Action>,
}

/// Provides the views that need Kubernetes, and reports actions on the terminal.
struct CliHost {
    /// The KafkaCluster's namespace and name, or why it is unreadable. `None` without Kubernetes.
    resource: Option<Result<(Namespace, String)>>,
    /// The selected namespace, which for a tenant has no KafkaCluster.
    namespace: Option<Namespace>,
}

/// Serves the UI until interrupted.
pub(crate) async fn run(
    connection: &ConnectionArguments,
    ui: &Ui,
    output: Format,
) -> Result<Report> {
    let routes = barnabas_ui::Ui::new(Box::pin(backend(connection, &ui.actions)).await?);
    let token = format!("{:032x}", machine::random::<u128>());
    let access = Access::Token(Secret::new(&token));
    let bound = barnabas_ui::serve(ui.port, routes, access, Box::pin(std::future::pending())).await;
    let (address, server) = bound.map_err(|error| {
        Error::Failed(format!("failed to listen on 127.0.0.1: {error}; choose another --port"))
    })?;
    // Browsers never send the fragment, so the token stays out of request lines.
    let url = format!("http://{address}/#token={token}");
    let mut table = Table::new(&["url"]);
    table.push([json!(url)]);
    print_stdout(&Report::from_table("ui", table).with_text(url + "\n").render(output))?;
    let scope = if ui.actions.is_empty() { "read" } else { "read and write" };
    print_note(&format!(
        "Open this link in a browser. It gives {scope} access with your permissions until you \
         press Ctrl+C."
    ));
    tokio::select! {
        () = server => {}
        interrupted = signal::ctrl_c() => interrupted?,
    }
    Ok(Report::default())
}

async fn backend(connection: &ConnectionArguments, actions: &[Action]) -> Result<Backend> {
    let connector = connection.connector().await?;
    let metadata = connector.cluster()?.metadata(Some(&[])).await?;
    let mut config = client_config(&connector.bootstrap, connector.protocol)?;
    // The UI must keep working while the bootstrap broker restarts.
    config.bootstrap.extend(metadata.brokers.into_values().map(|it| (it.host, it.port)));
    let mut host = CliHost { resource: None, namespace: None };
    let mut managed = None;
    if let Some(kubernetes) = connection.in_kubernetes() {
        let (cluster, namespace) = Box::pin(kubernetes.cluster_ref()).await?;
        managed = Some(Managed { cluster, namespace });
        host.resource = Some(Box::pin(locate(kubernetes)).await);
        host.namespace = Some(kubernetes.namespace().await?);
    }
    let name = match &host.resource {
        Some(Ok((_, name))) => name.clone(),
        _ => connector.bootstrap.first().cloned().unwrap_or_default(),
    };
    let registry = connection.optional_registry().await;
    let registry = registry.map_err(|error| SourceError::Unavailable(error.to_string()));
    let dialer = connector.dialer;
    let connect = move |budget: Option<ResponseBudget>| {
        Client::new(Arc::clone(&dialer), ClientConfig { budget, ..config.clone() })
    };
    Ok(Backend {
        name,
        client: connect(None),
        connect: Box::new(connect),
        schemas: registry.transpose().map(Schemas::new),
        host: Arc::new(host),
        limits: Arc::new(barnabas_ui::ScanLimits::single_user()),
        owner: String::new(),
        actions: actions.iter().copied().collect(),
        managed,
    })
}

async fn locate(kubernetes: &KubernetesArguments) -> Result<(Namespace, String)> {
    let namespace = kubernetes.namespace().await?;
    let name = kubernetes.cluster_in(&namespace).await?.name_any();
    Ok((namespace, name))
}

impl Host for CliHost {
    fn status(&self) -> BoxFuture<'_, std::result::Result<Option<Value>, String>> {
        Box::pin(async move {
            let Some(resource) = &self.resource else { return Ok(None) };
            let (namespace, name) = resource.as_ref().map_err(ToString::to_string)?;
            let cluster = timed(namespace.get(KAFKA_CLUSTER, name).map(Ok)).await;
            let cluster = cluster.unwrap_or_else(|error| Err(error.into()));
            let cluster = cluster.map_err(|error| error.to_string())?;
            Ok(Some(cluster.data.get("status").cloned().unwrap_or_else(|| json!({}))))
        })
    }

    fn connect(&self) -> Query<'_, String> {
        Box::pin(async move {
            let namespace = self.namespace.as_ref();
            let namespace = namespace.ok_or_else(|| SourceError::not_found("Endpoint"))?;
            let cluster = self.resource.iter().flatten().next().map(|(_, name)| name.as_str());
            let found = timed(namespace.connect_resources(cluster).map(Ok)).await;
            let found = found.map_err(|error| SourceError::Unavailable(error.to_string()))?;
            Ok(connect::summary(&found).to_string())
        })
    }

    fn audit(&self, action: &str, target: &str) {
        print_note(&format!("{action}: {}", printable(target)));
    }
}
