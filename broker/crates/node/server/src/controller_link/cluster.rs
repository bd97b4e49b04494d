//! Routes requests to the active controller: locally while this process leads the quorum, otherwise
//! over the network.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::PeerAddress;
use barnabas_controller::{Request, Response, resend};
use barnabas_metadata::{Image, NodeSoftware};
use barnabas_metadata_log::{MetadataLink, MetadataThread};
use barnabas_quorum::{Leadership, NodeId, QuorumView};
use barnabas_runtime::network::Dialer;
use barnabas_wire::ApiKey;
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::api::envelope::DefaultPrincipalData;
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::remote::{AttemptOutcome, RemoteController};
use super::voters::{add_voter_wait, change_local, change_remote};
use super::{
    ControllerLink, ControllerScope, ControllerUnavailable, ForwardOutcome, QuorumState,
    VoterChange, VoterChanged,
};

/// How long to retry across elections and disconnects, unless `request.timeout.ms` is set.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
/// Backoff after a failed attempt. A leader change ends it early.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);
/// Minimum timeout for connecting to the controller, and for requests that it serves immediately.
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a response waits for this node to apply the change. Exceeded only when a disk is stuck;
/// the client then sees the effect later.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// A link to the active controller, local or remote.
#[derive(Debug)]
pub struct ClusterController {
    id: NodeId,
    /// This node's metadata image, used to detect the effect of an earlier attempt.
    image: Arc<ArcSwap<Image>>,
    link: MetadataLink,
    leadership: watch::Receiver<Leadership>,
    kraft_version: watch::Receiver<i16>,
    voters: watch::Receiver<Vec<i32>>,
    /// The end offset of the image applied on this node.
    applied: watch::Receiver<i64>,
    remote: RemoteController,
    /// [`SHORT_TIMEOUT`], or `controller.quorum.request.timeout.ms` if that is longer.
    short_timeout: Duration,
    /// `request.timeout.ms`, or [`DEFAULT_TIMEOUT`] if that is not set.
    limit: Duration,
}

impl ClusterController {
    /// Creates the link for a node with a metadata thread.
    #[must_use]
    pub fn new(
        id: i32,
        image: &Arc<ArcSwap<Image>>,
        thread: &MetadataThread,
        applied: watch::Receiver<i64>,
        dialer: &Arc<dyn Dialer>,
    ) -> Self {
        let short_timeout = SHORT_TIMEOUT.max(Duration::from_millis(thread.timeouts.request_ms));
        Self {
            id: NodeId(id),
            image: Arc::clone(image),
            link: MetadataLink::new(thread),
            leadership: thread.leadership.clone(),
            kraft_version: thread.kraft_version.clone(),
            voters: thread.voters.clone(),
            applied,
            remote: RemoteController::new(dialer, id, short_timeout),
            short_timeout,
            limit: dialer.timeouts().request.unwrap_or(DEFAULT_TIMEOUT),
        }
    }

    async fn send_local(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        let reply = self.link.submit(request).await.map_err(|_| ControllerUnavailable)?;
        self.wait_applied(reply.end_offset).await;
        Ok(reply.response)
    }

    async fn wait_applied(&self, end_offset: i64) {
        let mut applied = self.applied.clone();
        let visible = applied.wait_for(|applied| *applied >= end_offset);
        if timeout(APPLY_TIMEOUT, visible).await.is_err() {
            tracing::warn!(offset = end_offset, "timed out waiting for metadata to be applied");
        }
    }

    async fn send_to_active(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        let deadline = Instant::now() + resend::retry_timeout(&request, self.limit);
        let mut leadership = self.leadership.clone();
        let before = self.image.load_full();
        // Whether an earlier attempt may have been applied.
        let mut maybe_done = false;
        loop {
            let now = leadership.borrow_and_update().clone();
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(ControllerUnavailable);
            }
            let mut sent = request.clone();
            if maybe_done {
                sent = resend::prepare_retry(sent, &before);
            }
            let attempt = self.attempt(&now, sent, left);
            tokio::select! {
                biased;
                outcome = attempt => match outcome {
                    AttemptOutcome::Responded(response) if maybe_done => {
                        let image = self.image.load_full();
                        return Ok(resend::adjust_response(&request, response, &before, &image));
                    }
                    AttemptOutcome::Responded(response) => return Ok(response),
                    outcome => {
                        maybe_done |= matches!(outcome, AttemptOutcome::Unknown);
                        pause(&mut leadership, deadline).await;
                    }
                },
                // The controller lost leadership and may never respond.
                () = leader_changed(self.leadership.clone(), now.leader) => {
                    maybe_done |= now.leader.is_some();
                }
            }
        }
    }

    async fn attempt(&self, now: &Leadership, request: Request, left: Duration) -> AttemptOutcome {
        match (now.leader, &now.endpoint) {
            (Some(leader), _) if leader == self.id => match self.send_local(request).await {
                Ok(response) => AttemptOutcome::Responded(response),
                Err(ControllerUnavailable) => AttemptOutcome::Unknown,
            },
            (Some(NodeId(id)), Some(endpoint)) => {
                let to = PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port };
                self.send_remote(&to, request, left).await
            }
            _ => AttemptOutcome::Unreachable,
        }
    }

    async fn send_remote(
        &self,
        to: &PeerAddress,
        request: Request,
        limit: Duration,
    ) -> AttemptOutcome {
        let is_client_visible = RemoteController::is_visible_to_clients(&request);
        let outcome = self.remote.send(to, request, limit).await;
        if is_client_visible && matches!(outcome, AttemptOutcome::Responded(_)) {
            self.catch_up(to, limit).await;
        }
        outcome
    }

    /// Waits until this node has applied the metadata up to the controller's high watermark.
    async fn catch_up(&self, to: &PeerAddress, limit: Duration) {
        if let Some(view) = self.remote.describe_quorum(to, limit.min(self.short_timeout)).await {
            self.wait_applied(view.high_watermark.unwrap_or(-1)).await;
        }
    }

    async fn deliver_once(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        needs_authorizer: bool,
        deadline: Instant,
    ) -> ForwardOutcome {
        let mut leadership = self.leadership.clone();
        let now = leadership.borrow_and_update().clone();
        let (id, endpoint) = match (now.leader, now.endpoint) {
            (Some(leader), _) if leader == self.id => return ForwardOutcome::Declined,
            (Some(NodeId(id)), Some(endpoint)) => (id, endpoint),
            _ => {
                pause(&mut leadership, deadline).await;
                return ForwardOutcome::Unreachable;
            }
        };
        if drops_groups(&self.image.load(), id, &envelope) {
            return ForwardOutcome::Declined;
        }
        let to = PeerAddress { id, host: endpoint.host, port: endpoint.port };
        let limit = deadline.saturating_duration_since(Instant::now());
        let deliver = async {
            if needs_authorizer && let Err(outcome) = self.remote.check_authorizer(&to, limit).await
            {
                return outcome;
            }
            let limit = deadline.saturating_duration_since(Instant::now());
            self.remote.deliver(&to, envelope, limit).await
        };
        let delivery = tokio::select! {
            biased;
            delivery = deliver => delivery,
            () = leader_changed(self.leadership.clone(), now.leader) => ForwardOutcome::Unknown,
        };
        match &delivery {
            ForwardOutcome::Responded(_) if awaits_metadata(api) => {
                self.catch_up(&to, limit).await;
            }
            ForwardOutcome::Responded(_) | ForwardOutcome::Declined | ForwardOutcome::Failed => {}
            ForwardOutcome::Unreachable | ForwardOutcome::Unknown => {
                pause(&mut leadership, deadline).await;
            }
        }
        delivery
    }

    async fn change_local(&self, change: VoterChange) -> VoterChanged {
        let dialer = self.remote.dialer.as_ref();
        change_local(&self.link, dialer, &self.image, change, self.short_timeout).await
    }

    async fn change_on_active(
        &self,
        change: VoterChange,
    ) -> Result<VoterChanged, ControllerUnavailable> {
        let wait = match &change {
            VoterChange::Add(request) => self.limit.max(add_voter_wait(request)),
            VoterChange::Remove(_) => self.limit,
        };
        let deadline = Instant::now() + wait;
        let mut leadership = self.leadership.clone();
        let peers = &self.remote.others;
        while Instant::now() < deadline {
            let now = leadership.borrow_and_update().clone();
            let left = deadline.saturating_duration_since(Instant::now());
            let changed = match (now.leader, now.endpoint) {
                (Some(leader), _) if leader == self.id => {
                    Some(self.change_local(change.clone()).await)
                }
                (Some(NodeId(id)), Some(endpoint)) => {
                    let to = PeerAddress { id, host: endpoint.host, port: endpoint.port };
                    change_remote(peers, &to, change.clone(), left).await
                }
                _ => None,
            };
            match changed.filter(|changed| !changed.is_not_leader()) {
                Some(changed) => return Ok(changed),
                None => pause(&mut leadership, deadline).await,
            }
        }
        Err(ControllerUnavailable)
    }

    async fn describe_on_active(&self) -> Result<QuorumView, ControllerUnavailable> {
        let deadline = Instant::now() + self.limit;
        let mut leadership = self.leadership.clone();
        while Instant::now() < deadline {
            let now = leadership.borrow_and_update().clone();
            let left = deadline.saturating_duration_since(Instant::now());
            let view = match (now.leader, now.endpoint) {
                (Some(leader), _) if leader == self.id => self.link.describe_quorum().await.ok(),
                (Some(NodeId(id)), Some(endpoint)) => {
                    let to = PeerAddress { id, host: endpoint.host, port: endpoint.port };
                    tokio::select! {
                        biased;
                        view = self.remote.describe_quorum(&to, left) => view,
                        _ = leadership.changed() => None,
                    }
                }
                _ => None,
            };
            match view {
                Some(view) => return Ok(view),
                None => pause(&mut leadership, deadline).await,
            }
        }
        Err(ControllerUnavailable)
    }
}

/// Whether the controller would ignore the principal's OAuth groups, and with them their deny ACLs.
/// The broker then authorizes the request itself.
fn drops_groups(image: &Image, controller: i32, envelope: &EnvelopeRequest) -> bool {
    image.cluster.controller(controller).is_some_and(|it| it.software() != NodeSoftware::Barnabas)
        && envelope.request_principal.clone().is_some_and(|bytes| {
            DefaultPrincipalData::from_bytes(bytes).is_ok_and(|it| !it.groups.is_empty())
        })
}

/// Whether clients expect the metadata of the broker that they called to reflect the response. For
/// example, a reassignment that is no longer listed must appear as complete.
fn awaits_metadata(api: ApiKey) -> bool {
    !matches!(api, ApiKey::AddRaftVoter | ApiKey::DescribeQuorum | ApiKey::RemoveRaftVoter)
}

/// Waits until another node is leader. A leaderless period is not enough: the request in flight may
/// have been applied, and a retry could conflict with it.
async fn leader_changed(mut leadership: watch::Receiver<Leadership>, target: Option<NodeId>) {
    let other = |now: &Leadership| now.leader.is_some() && now.leader != target;
    if leadership.wait_for(other).await.is_err() {
        // This node is stopping. The request will complete on its own.
        std::future::pending::<()>().await;
    }
}

/// Backs off briefly, or until the leader changes.
async fn pause(leadership: &mut watch::Receiver<Leadership>, deadline: Instant) {
    let backoff = async {
        tokio::select! {
            biased;
            changed = leadership.changed() => if changed.is_err() { sleep(RETRY_BACKOFF).await },
            () = sleep(RETRY_BACKOFF) => {}
        }
    };
    // The caller checks the deadline.
    let _ = timeout_at(deadline, backoff).await;
}

impl ControllerLink for ClusterController {
    fn send(
        &self,
        scope: ControllerScope,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>> {
        Box::pin(async move {
            match request {
                // Wait for the ACLs to be applied: the next forwarded request may depend on them.
                Request::CreateAcls(_) | Request::DeleteAcls(_)
                    if scope == ControllerScope::Process =>
                {
                    self.send_local(request).await
                }
                _ if scope == ControllerScope::Process => {
                    let reply =
                        self.link.submit(request).await.map_err(|_| ControllerUnavailable)?;
                    Ok(reply.response)
                }
                _ => self.send_to_active(request).await,
            }
        })
    }

    fn deliver(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        needs_authorizer: bool,
        deadline: Instant,
    ) -> BoxFuture<'_, ForwardOutcome> {
        Box::pin(self.deliver_once(api, envelope, needs_authorizer, deadline))
    }

    fn describe_quorum(
        &self,
        scope: ControllerScope,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>> {
        Box::pin(async move {
            if scope == ControllerScope::Process {
                return self.link.describe_quorum().await.map_err(|_| ControllerUnavailable);
            }
            self.describe_on_active().await
        })
    }

    fn quorum_state(&self) -> QuorumState {
        QuorumState {
            leader: self.leadership.borrow().leader.map(|NodeId(id)| id),
            kraft_version: *self.kraft_version.borrow(),
            voters: self.voters.borrow().clone(),
        }
    }

    fn change_voters(
        &self,
        scope: ControllerScope,
        change: VoterChange,
    ) -> BoxFuture<'_, Result<VoterChanged, ControllerUnavailable>> {
        Box::pin(async move {
            if scope == ControllerScope::Process {
                return Ok(self.change_local(change).await);
            }
            self.change_on_active(change).await
        })
    }

    fn peer(
        &self,
        request: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>> {
        Box::pin(async move { self.link.peer(request).await.map_err(|_| ControllerUnavailable) })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::FORMAT_FEATURE;
    use barnabas_metadata::feature::METADATA_VERSION;
    use barnabas_metadata::image::Provenance;
    use barnabas_metadata::record::{ControllerFeature, MetadataRecord, RegisterControllerRecord};

    use super::*;

    #[test]
    fn forwards_groups_only_to_controllers_that_read_them() {
        let (kafka, barnabas) = (1, 2);
        let controllers = [(kafka, METADATA_VERSION), (barnabas, FORMAT_FEATURE)];
        let records = controllers.map(|(controller_id, name)| {
            MetadataRecord::RegisterController(RegisterControllerRecord {
                controller_id,
                features: vec![ControllerFeature { name: name.to_owned(), ..Default::default() }],
                ..Default::default()
            })
        });
        let image = Image::from_records(&records, Provenance::default()).unwrap();
        let envelope = |groups| {
            let principal = DefaultPrincipalData { groups, ..Default::default() };
            EnvelopeRequest { request_principal: principal.to_bytes().ok(), ..Default::default() }
        };
        let member = envelope(vec!["oauth:p:a".to_owned()]);
        assert!(drops_groups(&image, kafka, &member));
        assert!(!drops_groups(&image, barnabas, &member));
        assert!(!drops_groups(&image, kafka, &envelope(Vec::new())));
    }
}
