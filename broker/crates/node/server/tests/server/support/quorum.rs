//! A mock metadata quorum that commits the controller's records immediately.

use std::sync::{Arc, Mutex, Weak};

use barnabas_controller::{
    Controller, ControllerConfig, Request, Response, TokenConfig, bootstrap_records,
};
use barnabas_metadata::Image;
use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::image::{Delta, ImageChanges, Provenance};
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::QuorumView;
use barnabas_security::sasl::DelegationKey;
use barnabas_server::Node;
use barnabas_server::controller_link::{
    ControllerLink, ControllerScope, ControllerUnavailable, QuorumState,
};
use futures::future::BoxFuture;

/// `delegation.token.secret.key` of the controller.
pub(crate) const TOKEN_SECRET: &str = "secret of tests";

/// The metadata of a cluster, and the nodes that follow it.
#[derive(Debug, Default)]
pub(crate) struct Quorum {
    committed: tokio::sync::Mutex<Committed>,
    nodes: Mutex<Vec<Arc<Node>>>,
}

#[derive(Debug, Default)]
struct Committed {
    image: Image,
    /// The image before the last change.
    before: Image,
}

impl Quorum {
    /// Starts the quorum of a newly formatted cluster.
    pub(crate) async fn start() -> Arc<Self> {
        let quorum = Arc::new(Self::default());
        let records = controller(&Image::default()).activate().unwrap();
        quorum.commit(&records).await;
        quorum
    }

    /// Adds a node and applies the current image as one change.
    pub(super) async fn admit(self: &Arc<Self>, node: &Arc<Node>) {
        let committed = self.committed.lock().await;
        self.add(node);
        apply(node, &Image::default(), &committed.image).await;
    }

    /// Adds a node and applies the previous image, then the last change.
    pub(super) async fn admit_behind(self: &Arc<Self>, node: &Arc<Node>) {
        let committed = self.committed.lock().await;
        self.add(node);
        apply(node, &Image::default(), &committed.before).await;
        apply(node, &committed.before, &committed.image).await;
    }

    fn add(self: &Arc<Self>, node: &Arc<Node>) {
        node.cluster.controller.set(Arc::new(Link(Arc::downgrade(self)))).unwrap();
        self.nodes.lock().unwrap().push(Arc::clone(node));
    }

    /// Stops publishing metadata to the node.
    pub(crate) fn remove(&self, removed: &Arc<Node>) {
        self.nodes.lock().unwrap().retain(|node| !Arc::ptr_eq(node, removed));
    }

    /// Commits records, bypassing the controller, and applies them on all nodes.
    pub(crate) async fn commit(&self, records: &[MetadataRecord]) -> Image {
        let mut committed = self.committed.lock().await;
        self.append(&mut committed, records).await;
        committed.image.clone()
    }

    /// Blocks the controller until the returned guard is dropped.
    pub(crate) async fn pause(&self) -> impl Drop {
        self.committed.lock().await
    }

    pub(crate) async fn image(&self) -> Image {
        self.committed.lock().await.image.clone()
    }

    async fn append(&self, committed: &mut Committed, records: &[MetadataRecord]) {
        if records.is_empty() {
            return;
        }
        let mut delta = Delta::new(&committed.image);
        for record in records {
            delta.replay(record).unwrap();
        }
        let offset = next_offset(&committed.image) + i64::try_from(records.len()).unwrap() - 1;
        let provenance = Provenance { offset, epoch: 1, last_contained_log_timestamp: 0 };
        let (image, changes) = delta.finish(provenance);
        committed.before = std::mem::replace(&mut committed.image, image.clone());
        let (image, nodes) = (Arc::new(image), self.nodes.lock().unwrap().clone());
        for node in nodes {
            node.apply(&image, &changes).await;
        }
    }

    async fn handle(&self, request: &Request) -> Response {
        let mut committed = self.committed.lock().await;
        let outcome = controller(&committed.image).handle(0, request).unwrap();
        self.append(&mut committed, &outcome.records).await;
        outcome.response
    }
}

/// Creates a newly activated controller, so that every broker has a fresh session.
fn controller(image: &Image) -> Controller {
    let next_offset = next_offset(image);
    let config = ControllerConfig {
        bootstrap: bootstrap_records(MetadataVersion::LATEST_PRODUCTION),
        // Vary the seed to keep topic IDs unique.
        seed: next_offset.unsigned_abs(),
        tokens: TokenConfig { key: DelegationKey::new(TOKEN_SECRET), ..TokenConfig::default() },
        ..ControllerConfig::default()
    };
    Controller::new(config, image.clone(), next_offset, 0, None)
}

fn next_offset(image: &Image) -> i64 {
    image.provenance.end_offset()
}

/// Applies the difference between two images to a node.
async fn apply(node: &Node, before: &Image, image: &Image) {
    node.apply(&Arc::new(image.clone()), &ImageChanges::between(before, image)).await;
}

/// Connects a node to the mock quorum.
#[derive(Debug)]
struct Link(Weak<Quorum>);

impl ControllerLink for Link {
    fn send(
        &self,
        _: ControllerScope,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>> {
        Box::pin(async move {
            let quorum = self.0.upgrade().ok_or(ControllerUnavailable)?;
            Ok(quorum.handle(&request).await)
        })
    }

    fn describe_quorum(
        &self,
        _: ControllerScope,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }

    fn quorum_state(&self) -> QuorumState {
        QuorumState::default()
    }

    fn peer(
        &self,
        _: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }
}
