//! The registry of one broker.

mod in_process;
mod lost_ids;
mod reading;
mod writing;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_http_api::header::{ACCEPT, CONTENT_TYPE};
use barnabas_http_api::{Api, ApiRequest, ApiResponse, Caller, ClusterAccess};
use barnabas_metadata::image::TenantsImage;
use barnabas_registry::{Image, Parser};
use barnabas_runtime::Clock;
use barnabas_runtime::cpu::CpuPool;
use barnabas_runtime::fair::FairSemaphore;
use bytes::Bytes;
use futures::future::{BoxFuture, join};

pub use self::in_process::Registered;
use crate::access::Access;
use crate::batch;
use crate::cache::SchemaCache;
use crate::log::{SchemaLog, TopicLink};
use crate::replay::Replay;
use crate::route::{Call, Route, with_allowed_methods};
use crate::view::{MEDIA_TYPE, View};

/// How long a change may wait for a leader and its replicas, or any request may compute.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Concurrent reads that parse schemas or scan the image. They can take seconds and much memory,
/// so they must not fill the CPU pool.
const HEAVY_READS_MAX: usize = 2;
/// The ids skipped after a failover. Copied records may use schemas that the link had not copied.
const FAILOVER_ID_GAP: i32 = 10_000;

/// The registry's broker configs.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// `schema.registry.takeover`.
    pub takeover: bool,
    /// `schema.registry.max.bytes`.
    pub max_bytes: usize,
}

/// The cluster's tenants.
pub trait Tenants: std::fmt::Debug + Send + Sync {
    /// The tenants in this broker's metadata.
    fn image(&self) -> TenantsImage;

    /// Counts a change for which the tenant had no room.
    fn count_rejection(&self, tenant: &str);
}

/// The registry's state on this broker, for metrics.
#[derive(Clone, Debug)]
pub struct Stats {
    /// The next offset to apply; `None` while loading.
    pub offset: Option<i64>,
    /// Whether this broker leads `_schemas-0`.
    pub is_leader: bool,
    /// Whether the topic is linked, or is foreign and was not taken over.
    pub is_read_only: bool,
    /// Records that replay could not apply.
    pub skipped_records: u64,
    /// `schema.registry.max.bytes`.
    pub max_bytes: usize,
}

/// A handle to the registry. Clones share it.
#[derive(Clone, Debug)]
pub struct SchemaRegistry(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    settings: Settings,
    replay: Replay,
    cluster: Arc<dyn ClusterAccess>,
    tenants: Arc<dyn Tenants>,
    clock: Arc<dyn Clock>,
    cache: SchemaCache,
    cpu: CpuPool,
    workers: FairSemaphore,
    /// Held from planning a change until it is applied.
    writer: FairSemaphore,
}

impl SchemaRegistry {
    /// Creates an empty registry. It serves requests once [`Self::run`] has loaded the log.
    #[must_use]
    pub fn new(
        settings: Settings,
        log: Arc<dyn SchemaLog>,
        cluster: Arc<dyn ClusterAccess>,
        tenants: Arc<dyn Tenants>,
        clock: Arc<dyn Clock>,
        cpu: CpuPool,
    ) -> Self {
        Self(Arc::new(Shared {
            settings,
            replay: Replay::new(log, cluster.cluster_id()),
            cluster,
            tenants,
            clock,
            cache: SchemaCache::default(),
            cpu,
            workers: FairSemaphore::new(HEAVY_READS_MAX, 1),
            writer: FairSemaphore::new(1, 0),
        }))
    }

    /// Creates and follows `_schemas`. Never returns.
    pub async fn run(self) {
        join(self.0.replay.run(), self.restore_lost_ids()).await;
    }

    /// Must be called whenever [`SchemaLog::leader`] may have changed.
    pub fn metadata_changed(&self) {
        self.0.replay.metadata_changed();
    }

    /// This broker's latest image, without ACLs. Empty until the log is loaded.
    #[must_use]
    pub fn image(&self) -> Arc<Image> {
        self.0.replay.image.load_full()
    }

    /// Whether Kafka clients, such as a mirror or another registry, may still write to the topic.
    /// `None` until the log is loaded.
    #[must_use]
    pub fn accepts_producers(&self) -> Option<bool> {
        if let Some(link) = self.0.replay.log.link() {
            // The registry does not own a copy, so users may delete it.
            return Some(matches!(link, TopicLink::ReadOnly { .. }));
        }
        self.0.replay.offset().map(|_| !self.0.settings.takeover && !self.image().is_owned())
    }

    /// Checks the batches that a Kafka client produces to the topic. Call it in the CPU pool.
    ///
    /// # Errors
    ///
    /// Returns a message if they are unreadable, or claim to come from this registry.
    pub fn check_produced(&self, records: &Bytes) -> Result<(), String> {
        let forged = "Only the Schema Registry may set the header barnabas.cluster to this \
                      cluster's id. To restore a backup, disable the registry first.";
        match batch::is_foreign(records, &self.0.replay.cluster_id) {
            Ok(true) => Ok(()),
            Ok(false) => Err(forged.to_owned()),
            Err(error) => Err(format!("The Schema Registry cannot read the batch: {error}")),
        }
    }

    /// The current state.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let Shared { replay, cluster, settings, .. } = &*self.0;
        Stats {
            offset: replay.offset(),
            is_leader: replay.log.leader().is_ok_and(|leader| leader.node_id == cluster.node_id()),
            is_read_only: self.is_read_only(&self.image()),
            skipped_records: replay.skipped.load(Ordering::Relaxed),
            max_bytes: settings.max_bytes,
        }
    }

    fn is_read_only(&self, image: &Image) -> bool {
        match self.0.replay.log.link() {
            Some(link) => matches!(link, TopicLink::ReadOnly { .. }),
            None => image.is_foreign() && !self.0.settings.takeover,
        }
    }

    /// The image on which to plan a change. The first change after a failover skips ids.
    fn base_image(&self, image: &Image, link: Option<&TopicLink>) -> Image {
        let epoch = self.0.replay.record_epoch.load(Ordering::SeqCst);
        match link {
            Some(TopicLink::FailedOver { epoch_floor }) if epoch < *epoch_floor => {
                image.skipping_ids(FAILOVER_ID_GAP)
            }
            _ => image.clone(),
        }
    }

    fn view<'a>(
        &'a self,
        image: &'a Image,
        parser: &'a dyn Parser,
        caller: &'a Caller,
        call: &'a Call,
    ) -> View<'a> {
        let (access, cluster_id) = (Access { caller, image }, &self.0.replay.cluster_id);
        View { image, access, parser, call, cluster_id, is_read_only: self.is_read_only(image) }
    }

    async fn respond(&self, caller: &Caller, request: ApiRequest) -> ApiResponse {
        let path = request.path.clone();
        let call = match Call::parse(request) {
            Ok(call) => call,
            Err(error) => return with_allowed_methods(error.into(), path),
        };
        let outcome = match call.route {
            Route::Read(route) => self.serve_read(caller, &call, route).await,
            Route::Write(route) => Box::pin(self.serve_write(caller, &call, route)).await,
        };
        outcome.unwrap_or_else(|failure| failure.0.into())
    }
}

impl Api for SchemaRegistry {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        Box::pin(async move {
            let accepted = request.header(ACCEPT).unwrap_or_default();
            let offered = [MEDIA_TYPE, "application/vnd.schemaregistry+json", "application/json"];
            let media_type = offered.into_iter().find(|it| accepted.contains(it));
            let response = self.respond(&caller, request).await;
            match response.headers.get(CONTENT_TYPE) {
                Some(current) if current.as_bytes().ends_with(b"json") => {
                    response.with_content_type(media_type.unwrap_or(MEDIA_TYPE))
                }
                _ => response,
            }
        })
    }

    fn openapi(&self) -> &'static str {
        include_str!("../openapi.json")
    }
}
