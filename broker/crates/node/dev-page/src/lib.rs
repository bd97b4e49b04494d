//! Serves the web UI of `barnabas-broker dev` from the broker's own state, without a Kafka client.
//!
//! `/api/topics` and `/api/groups` are summaries for scripts. The UI itself does not use them.

mod groups;
mod records;
mod schemas;
mod snapshot;
mod source;
mod topics;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use barnabas_metadata::image::ConfigResource;
use barnabas_runtime::machine;
use barnabas_ui::snapshot::Snapshot;
use barnabas_ui::{Access, Config, NewestRecords, Query, SchemaSource, Source, SourceError};
use tokio::sync::watch;

use crate::schemas::LocalSchemas;
pub use crate::source::PageSource;

struct LocalSource {
    node: Arc<dyn PageSource>,
    schemas: Option<LocalSchemas>,
}

/// Serves the page on loopback until `stop` becomes true. See [`barnabas_ui::serve`].
///
/// # Errors
///
/// Fails if the port cannot be bound.
pub async fn serve(
    port: Option<u16>,
    node: Arc<dyn PageSource>,
    mut stop: watch::Receiver<bool>,
) -> io::Result<(SocketAddr, impl Future<Output = ()> + Send)> {
    let stopped = async move {
        // The sender is dropped when the node stops.
        let _ = stop.wait_for(|stop| *stop).await;
    };
    let schemas = node.registry().map(LocalSchemas);
    let source = Box::new(LocalSource { node, schemas });
    barnabas_ui::serve(port, source, Access::Open, Box::pin(stopped)).await
}

impl Source for LocalSource {
    fn snapshot(&self) -> Query<'_, Snapshot> {
        Box::pin(async move { Ok(snapshot::take(&self.node).await) })
    }

    fn records<'a>(&'a self, topic: &'a str) -> Query<'a, NewestRecords> {
        Box::pin(async move {
            let image = self.node.image();
            let topic =
                image.topics.by_name(topic).ok_or_else(|| SourceError::not_found("Topic"))?;
            Ok(machine::wait_for_disk(|| records::newest(self.node.as_ref(), topic)))
        })
    }

    fn configs<'a>(&'a self, topic: &'a str) -> Query<'a, Vec<Config>> {
        Box::pin(async move {
            let image = self.node.image();
            image.topics.by_name(topic).ok_or_else(|| SourceError::not_found("Topic"))?;
            let set = image.configs.get(&ConfigResource::topic(topic)).cloned().unwrap_or_default();
            let configs = set
                .iter()
                .map(|(name, value)| Config { name: name.clone(), value: Some(value.clone()) });
            Ok(configs.collect())
        })
    }

    fn schemas(&self) -> Option<&dyn SchemaSource> {
        self.schemas.as_ref().map(|it| it as _)
    }

    fn endpoint<'a>(&'a self, name: &'a str) -> Query<'a, String> {
        Box::pin(async move {
            let json = match name {
                "topics" => serde_json::to_string(&machine::wait_for_disk(|| {
                    topics::list(self.node.as_ref())
                })),
                "groups" => serde_json::to_string(&groups::list(&self.node).await),
                _ => return Err(SourceError::not_found("Endpoint")),
            };
            json.map_err(|error| SourceError::Unavailable(error.to_string()))
        })
    }
}
