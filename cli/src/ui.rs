//! `barnabas ui`: serves the web UI with data from the Kafka protocol.

mod connect;
mod groups;
mod query;
mod records;
mod schemas;
mod snapshot;

use barnabas_runtime::machine;
use barnabas_security::sasl::Secret;
use barnabas_ui::snapshot::{Section, Snapshot};
use barnabas_ui::{
    Access, Config, Member, NewestRecords, Query, SchemaSource, Source, SourceError,
};
use clap::Args;
use futures::FutureExt;
use kube::ResourceExt;
use serde_json::{Value, json};
use tokio::signal;

use self::query::{explain, timed};
use self::schemas::RemoteSchemas;
use self::snapshot::Sampler;
use crate::cluster::{Cluster, Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, KubernetesArguments, Namespace};
use crate::output::{Format, Report, Table};
use crate::text::{print_note, print_stdout};

/// `ConfigSource.DYNAMIC_TOPIC_CONFIG`.
const SET_ON_TOPIC: i8 = 1;

#[derive(Debug, Args)]
pub(crate) struct Ui {
    /// Local port; 0 selects a free port (default: 9080, or a free port if 9080 is in use).
    #[arg(short, long)]
    port: Option<u16>,
}

struct RemoteSource {
    name: String,
    sampler: Sampler,
    /// Has its own connections, so that a throttled fetch does not delay snapshots.
    cluster: Cluster,
    /// The KafkaCluster's namespace and name, or why it is unreadable. `None` without Kubernetes.
    resource: Option<Result<(Namespace, String)>>,
    /// The selected namespace, which for a tenant has no KafkaCluster.
    namespace: Option<Namespace>,
    schemas: Option<RemoteSchemas>,
}

/// Serves the UI until interrupted.
pub(crate) async fn run(
    connection: &ConnectionArguments,
    ui: &Ui,
    output: Format,
) -> Result<Report> {
    let source = Box::new(RemoteSource::connect(connection).await?);
    let token = format!("{:032x}", machine::random::<u128>());
    let access = Access::Token(Secret::new(&token));
    let bound = barnabas_ui::serve(ui.port, source, access, Box::pin(std::future::pending())).await;
    let (address, server) = bound.map_err(|error| {
        Error::Failed(format!("failed to listen on 127.0.0.1: {error}; choose another --port"))
    })?;
    // Browsers never send the fragment, so the token stays out of request lines.
    let url = format!("http://{address}/#token={token}");
    let mut table = Table::new(&["url"]);
    table.push([json!(url)]);
    print_stdout(&Report::from_table("ui", table).with_text(url + "\n").render(output))?;
    print_note(
        "Open this link in a browser. It gives read access with your permissions until you press \
         Ctrl+C.",
    );
    tokio::select! {
        () = server => {}
        interrupted = signal::ctrl_c() => interrupted?,
    }
    Ok(Report::default())
}

impl RemoteSource {
    async fn connect(connection: &ConnectionArguments) -> Result<Self> {
        let mut connector = connection.connector().await?;
        let metadata = connector.cluster()?.metadata(Some(&[])).await?;
        // The UI must keep working while the bootstrap broker restarts.
        let brokers = metadata.brokers.values();
        connector.bootstrap.extend(brokers.map(|it| snapshot::address(&it.host, it.port.into())));
        let resource = match connection.in_kubernetes() {
            Some(kubernetes) => Some(Box::pin(locate(kubernetes)).await),
            None => None,
        };
        let namespace = match connection.in_kubernetes() {
            Some(kubernetes) => Some(kubernetes.namespace().await?),
            None => None,
        };
        let name = match &resource {
            Some(Ok((_, name))) => name.clone(),
            _ => connector.bootstrap.first().cloned().unwrap_or_default(),
        };
        let sampler = Sampler::new(connector.cluster()?);
        let schemas = connection.optional_registry().await.transpose().map(RemoteSchemas::new);
        Ok(Self { name, sampler, cluster: connector.cluster()?, resource, namespace, schemas })
    }

    async fn status(&self) -> std::result::Result<Option<Value>, String> {
        let Some(resource) = &self.resource else { return Ok(None) };
        let (namespace, name) = resource.as_ref().map_err(ToString::to_string)?;
        let cluster = timed(namespace.get(KAFKA_CLUSTER, name)).await;
        let cluster = cluster.map_err(|error| error.to_string())?;
        Ok(Some(cluster.data.get("status").cloned().unwrap_or_else(|| json!({}))))
    }
}

async fn locate(kubernetes: &KubernetesArguments) -> Result<(Namespace, String)> {
    let namespace = kubernetes.namespace().await?;
    let name = kubernetes.cluster_in(&namespace).await?.name_any();
    Ok((namespace, name))
}

impl Source for RemoteSource {
    fn snapshot(&self) -> Query<'_, Snapshot> {
        Box::pin(async move {
            let (snapshot, status) = tokio::join!(self.sampler.take(), self.status());
            let mut snapshot = snapshot.map_err(|it| explain(&it, "Describe on the topics"))?;
            snapshot.name.clone_from(&self.name);
            match status {
                Ok(status) => snapshot.status = status,
                Err(cause) => drop(snapshot.gaps.insert(Section::Status, cause)),
            }
            Ok(snapshot)
        })
    }

    fn records<'a>(&'a self, topic: &'a str) -> Query<'a, NewestRecords> {
        Box::pin(async move {
            let newest = records::newest(&self.cluster, topic).await;
            newest.map_err(|error| explain(&error, "Read on this topic"))
        })
    }

    fn configs<'a>(&'a self, topic: &'a str) -> Query<'a, Vec<Config>> {
        Box::pin(async move {
            let resource = Resource { kind: ResourceKind::Topic, name: topic.to_owned() };
            let all = timed(self.cluster.configs(&resource)).await;
            let all = all.map_err(|error| explain(&error, "DescribeConfigs on this topic"))?;
            let set = all.into_iter().filter(|it| it.config_source == SET_ON_TOPIC);
            Ok(set.map(|it| Config { name: it.name, value: it.value }).collect())
        })
    }

    fn schemas(&self) -> Option<&dyn SchemaSource> {
        self.schemas.as_ref().map(|it| it as _)
    }

    fn endpoint<'a>(&'a self, name: &'a str) -> Query<'a, String> {
        Box::pin(async move {
            let namespace = self.namespace.as_ref().filter(|_| name == "connect");
            let namespace = namespace.ok_or_else(|| SourceError::not_found("Endpoint"))?;
            let cluster = self.resource.iter().flatten().next().map(|(_, name)| name.as_str());
            let found = timed(namespace.connect_resources(cluster).map(Ok::<_, Error>)).await;
            let found = found.map_err(|error| SourceError::Unavailable(error.to_string()))?;
            Ok(connect::summary(&found).to_string())
        })
    }

    fn members<'a>(&'a self, group: &'a str) -> Query<'a, Vec<Member>> {
        Box::pin(async move {
            let members = timed(groups::members(&self.cluster, group)).await;
            members.map_err(|error| explain(&error, "Describe on this group and its topics"))
        })
    }
}
