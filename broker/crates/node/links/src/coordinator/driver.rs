//! Runs the rounds of one link.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::Client;
use barnabas_link_core::coordinator::{Observation, Plan, Planner, Query, Round, problem};
use barnabas_metadata::Image;
use barnabas_metadata::link::{
    BrokerReport, GroupOffsets, Link, LinkPhase, LinkRequest, LinkState, LinkStep, Problem, Reason,
    TopicChange, TopicStep,
};
use futures::future::join_all;
use tokio::time::{sleep, timeout};

use super::board::Board;
use super::observer::Observer;
use crate::context::LinkContext;

const BACKOFF: Duration = Duration::from_millis(500);
/// How long to wait for a step to appear in the local image.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(2);
const CYCLE_CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// Bounds a round even if the source keeps a response trickling.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(120);
/// How often the groups with copied offsets are checked against the source.
const EXPIRY_INTERVAL_MS: i64 = 600_000;

struct Driver<'a> {
    context: &'a LinkContext,
    board: &'a Board,
    name: &'a str,
    planner: Planner,
    observer: Observer,
    client: Option<Client>,
    /// The revision after this coordinator's last step. Any later one needs a new claim.
    revision: Option<i64>,
    /// Why the controller rejected the source's cluster id.
    pin_rejection: Option<Problem>,
    next_expiry_ms: Option<i64>,
}

/// Coordinates a link for as long as it is this broker's. Returns `name`.
pub(super) async fn run(context: &LinkContext, board: &Board, name: String) -> String {
    let mut driver = Driver {
        context,
        board,
        name: &name,
        planner: Planner::default(),
        observer: Observer::default(),
        client: None,
        revision: None,
        pin_rejection: None,
        next_expiry_ms: None,
    };
    while let Some(link) = Board::assigned(context, &name) {
        // An edit interrupts every wait, so a failover never waits for the source.
        let edited = board.until(|| {
            Board::assigned(context, &name).is_none_or(|it| it.definition != link.definition)
        });
        tokio::select! {
            biased;
            () = edited => driver.planner.reset(),
            () = Box::pin(driver.round(&link)) => {}
        }
    }
    board.remove(&name);
    name.clone()
}

impl Driver<'_> {
    async fn round(&mut self, link: &Link) {
        if self.revision != Some(link.revision) {
            return self.claim(link).await;
        }
        let Some(Plan { offsets, floors, gone, steps, mut status, pause_ms }) =
            self.plan(link).await
        else {
            return;
        };
        status.problems.extend(self.pin_rejection.take());
        self.board.publish(status);
        if let Some(offsets) = offsets {
            let groups: Vec<String> = offsets.iter().map(|it| it.group.clone()).collect();
            let outcomes = if offsets.is_empty() {
                Vec::new()
            } else {
                self.context.cluster.sync_offsets(link.name.clone(), link.revision, offsets).await
            };
            self.planner.offsets_stored(&groups, &outcomes);
        }
        if !floors.is_empty() {
            self.context.cluster.sync_offsets(link.name.clone(), link.revision, floors).await;
        }
        for mut step in steps {
            if let LinkStep::Topics(changes) = &mut step {
                self.drop_conflicts(changes).await;
                if changes.is_empty() {
                    continue;
                }
            }
            if !self.send(link, step).await {
                self.planner.reset();
                sleep(BACKOFF).await;
                break;
            }
        }
        if link.state() == LinkState::Mirroring {
            self.expire_offsets(link, gone).await;
        }
        sleep(Duration::from_millis(pause_ms.unsigned_abs())).await;
    }

    /// Passes on the confirmations of `gone`, and finds the groups for later surveys to confirm.
    async fn expire_offsets(&mut self, link: &Link, gone: Vec<GroupOffsets>) {
        let (cluster, now_ms) = (&self.context.cluster, self.now_ms());
        if !gone.is_empty() {
            cluster.sync_offsets(link.name.clone(), link.revision, gone).await;
        }
        if self.next_expiry_ms <= Some(now_ms) && self.observer.groups.expirable.is_empty() {
            self.observer.groups.expirable = cluster.expirable_groups(link.name.clone()).await;
            self.next_expiry_ms = Some(now_ms + EXPIRY_INTERVAL_MS);
        }
    }

    /// Fences earlier coordinators, or waits until the image has this coordinator's revision.
    async fn claim(&mut self, link: &Link) {
        if self.revision > Some(link.revision) {
            return sleep(BACKOFF).await;
        }
        self.planner.reset();
        self.observer.rebootstrap();
        (self.client, self.next_expiry_ms) = (None, None);
        if matches!(link.phase, LinkPhase::Finished(_)) {
            self.revision = Some(link.revision);
        } else if !self.send(link, LinkStep::Claim).await {
            sleep(BACKOFF).await;
        }
    }

    /// Returns `None` if the link has changed meanwhile.
    async fn plan(&mut self, link: &Link) -> Option<Plan> {
        let (context, started_ms) = (self.context, self.now_ms());
        let query = self.planner.query(&context.image.load_full(), link, started_ms);
        let observed = match query {
            Some(query) => Some(Box::pin(self.observe(link, query)).await),
            None => None,
        };
        let reports = reports(context, link).await;
        let image = context.image.load_full();
        let link = image.links.get(self.name).filter(|current| {
            current.revision == link.revision && current.source_cluster_id == link.source_cluster_id
        })?;
        let round = Round {
            image: &image,
            link,
            config: &context.static_config.with_image(context.node_id, &image),
            reports: &reports,
            started_ms,
            now_ms: self.now_ms(),
            wall_ms: context.partitions.clock().wall_ms(),
        };
        Some(self.planner.plan(&round, observed))
    }

    async fn observe(&mut self, link: &Link, query: Query) -> Result<Observation, Problem> {
        let client = match self.client.take() {
            Some(client) => client,
            None => self.context.sources.client(&link.definition).await?,
        };
        let observed =
            timeout(SOURCE_TIMEOUT, Box::pin(self.observer.observe(&client, link, query)));
        let Ok(result) = observed.await else {
            let message = format!(
                "The source did not respond within {SOURCE_TIMEOUT:?}. Check its brokers and the \
                 network."
            );
            return Err(problem(Reason::SourceUnreachable, "", message));
        };
        self.client = Some(client);
        result
    }

    /// Keeps topics that are in use from being claimed, which would interrupt their producers.
    async fn drop_conflicts(&mut self, changes: &mut Vec<TopicChange>) {
        let context = self.context;
        let image = context.image.load_full();
        let claims: Vec<TopicChange> = changes.extract_if(.., |it| is_claim(&image, it)).collect();
        let calls: Vec<_> =
            claims.iter().map(|it| context.cluster.is_empty(it.name.clone())).collect();
        let results = join_all(calls).await;
        let empty = claims.iter().zip(&results).filter(|(_, is_empty)| **is_empty == Some(true));
        let empty: Vec<String> = empty.map(|(claim, _)| claim.name.clone()).collect();
        let originals = originals(self.client.as_ref(), &context.cluster_id, &empty).await;
        let mut problems = Vec::new();
        for (claim, is_empty) in claims.into_iter().zip(results) {
            let (reason, state) = match is_empty {
                _ if originals.contains(&claim.name) => (
                    Reason::TopicConflict,
                    "is the original of the source's read-only copy. Exclude it, or promote or \
                     fail over the source's link first",
                ),
                Some(true) => {
                    changes.push(claim);
                    continue;
                }
                Some(false) => (
                    Reason::TopicConflict,
                    "has had records. Delete it, or exclude it from the link",
                ),
                None => (Reason::CopyUnavailable, "is unavailable. Check its partitions' leaders"),
            };
            let message = format!("Topic {} exists in this cluster and {state}.", claim.name);
            problems.push(problem(reason, &claim.name, message));
        }
        self.planner.topics_rejected(problems, self.now_ms());
    }

    /// Returns whether the controller accepted the step.
    async fn send(&mut self, link: &Link, step: LinkStep) -> bool {
        let context = self.context;
        let before: Arc<Image> = context.image.load_full();
        let is_pin = matches!(step, LinkStep::Pin { .. });
        let changes = if let LinkStep::Topics(changes) = &step { changes.len() } else { 1 };
        let (name, now_ms) = (link.name.clone(), context.partitions.clock().wall_ms());
        let request = LinkRequest::Step { name, revision: link.revision, now_ms, step };
        let Some(response) = context.cluster.controller(request).await else {
            // The step may still be in flight. A new claim keeps a delayed Stop from applying.
            self.revision = None;
            return false;
        };
        if response.error_code != 0 {
            let cause = response.message;
            tracing::debug!(link = self.name, %cause, "the controller rejected a link step");
            self.pin_rejection = is_pin.then(|| problem(Reason::SourceUnsupported, "", cause));
            return false;
        }
        self.revision = Some(response.revision);
        let has_effect = response.rejected.len() < changes;
        self.planner.topics_rejected(response.rejected, self.now_ms());
        if has_effect {
            // A round on an older image is harmless, but repeats the step.
            let applied = self.board.until(|| !context.image.load().links.is_same(&before.links));
            let _ = timeout(IMAGE_TIMEOUT, applied).await;
        }
        true
    }

    fn now_ms(&self) -> i64 {
        self.context.partitions.clock().monotonic_ms()
    }
}

fn is_claim(image: &Image, change: &TopicChange) -> bool {
    matches!(change.step, TopicStep::Add(_))
        && !change.topic_id.is_zero()
        && !image.is_read_only(&change.name)
}

/// The `topics` that the source copies from this cluster. Claiming one would leave it read-only on
/// both sides. Errors are ignored: the source may be Kafka, or deny the request.
async fn originals(
    client: Option<&Client>,
    cluster_id: &str,
    topics: &[String],
) -> BTreeSet<String> {
    let Some(client) = client.filter(|_| !topics.is_empty()) else { return BTreeSet::new() };
    let linked = timeout(CYCLE_CHECK_TIMEOUT, Box::pin(client.linked_topics(topics))).await;
    let Ok(Ok(mut linked)) = linked else { return BTreeSet::new() };
    linked.retain(|_, it| it.is_read_only() && it.source_cluster_id == cluster_id);
    linked.into_keys().collect()
}

/// Polls the leaders of the link's partitions. Unreachable ones are omitted.
async fn reports(context: &LinkContext, link: &Link) -> Vec<BrokerReport> {
    if matches!(
        (link.phase, link.state()),
        (LinkPhase::Finished(_), _) | (LinkPhase::Mirroring, LinkState::FailingOver)
    ) {
        return Vec::new();
    }
    let mut calls = Vec::new();
    for leader in leaders(&context.image.load_full(), link) {
        calls.push(context.cluster.report(leader, link.name.clone()));
    }
    join_all(calls).await.into_iter().flatten().collect()
}

fn leaders(image: &Image, link: &Link) -> BTreeSet<i32> {
    let topics = image.links.topics_of(&link.name).filter_map(|it| image.topics.by_id(it.topic_id));
    let partitions = topics.flat_map(|topic| topic.partitions.values());
    partitions.filter(|it| it.has_leader()).map(|it| it.leader).collect()
}
