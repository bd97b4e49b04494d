//! The active controller of the cluster: in this process while it leads the quorum, else at the
//! other end of a connection.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::PeerAddress;
use barnabas_controller::{Request, Response, resend};
use barnabas_metadata::Image;
use barnabas_metadata_log::{MetadataLink, MetadataThread};
use barnabas_quorum::{Leadership, NodeId, QuorumView};
use barnabas_runtime::network::Dialer;
use barnabas_wire::ApiKey;
use barnabas_wire::api::EnvelopeRequest;
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::remote::{Remote, Verdict};
use super::voters::{add_voter_wait, change_here, change_there};
use super::{
    ControllerLink, ControllerUnavailable, Delivery, QuorumState, Reach, VoterChange, VoterChanged,
};

/// How long a request is tried, over elections and broken connections, unless `request.timeout.ms`
/// is set.
const ASK: Duration = Duration::from_secs(30);
/// Pause after an attempt that failed, if no other leader becomes known before.
const RETRY: Duration = Duration::from_millis(20);
/// The least time for a connection to the controller, or for a request that it serves at once.
const SOON: Duration = Duration::from_secs(2);
/// How long an answer waits until this node has applied what it says. Longer only when a disk is
/// stuck; the client then sees the effect a little later.
const APPLY: Duration = Duration::from_secs(10);

/// The way to the active controller, wherever it is.
#[derive(Debug)]
pub struct ClusterController {
    id: NodeId,
    /// The metadata of this node, which shows what a request has done.
    image: Arc<ArcSwap<Image>>,
    link: MetadataLink,
    leadership: watch::Receiver<Leadership>,
    kraft_version: watch::Receiver<i16>,
    /// The end of the image that is in effect on this node.
    applied: watch::Receiver<i64>,
    remote: Remote,
    /// [`SOON`], or `controller.quorum.request.timeout.ms` if that is longer.
    soon: Duration,
    /// `request.timeout.ms`, or [`ASK`] if that is not set.
    limit: Duration,
}

impl ClusterController {
    /// The controller as seen from a node with a metadata thread.
    #[must_use]
    pub fn new(
        id: i32,
        image: &Arc<ArcSwap<Image>>,
        thread: &MetadataThread,
        applied: watch::Receiver<i64>,
        dialer: &Arc<dyn Dialer>,
    ) -> Self {
        let soon = SOON.max(Duration::from_millis(thread.timeouts.request_ms));
        Self {
            id: NodeId(id),
            image: Arc::clone(image),
            link: MetadataLink::new(thread),
            leadership: thread.leadership.clone(),
            kraft_version: thread.kraft_version.clone(),
            applied,
            remote: Remote::new(dialer, id, soon),
            soon,
            limit: dialer.timeouts().request.unwrap_or(ASK),
        }
    }

    async fn ask_here(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        let answer = self.link.ask(request).await.map_err(|_| ControllerUnavailable)?;
        self.visible(answer.end_offset).await;
        Ok(answer.response)
    }

    async fn visible(&self, end_offset: i64) {
        let mut applied = self.applied.clone();
        let visible = applied.wait_for(|applied| *applied >= end_offset);
        if timeout(APPLY, visible).await.is_err() {
            tracing::warn!(offset = end_offset, "metadata is applied slowly");
        }
    }

    async fn ask_anywhere(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        let deadline = Instant::now() + self.limit;
        let mut leadership = self.leadership.clone();
        let before = self.image.load_full();
        // Whether an earlier attempt may have done what is asked.
        let mut maybe_done = false;
        loop {
            let now = leadership.borrow_and_update().clone();
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(ControllerUnavailable);
            }
            let mut sent = request.clone();
            if maybe_done {
                sent = resend::again(sent, &before);
            }
            let attempt = self.attempt(&now, sent, left);
            tokio::select! {
                biased;
                verdict = attempt => match verdict {
                    Verdict::Answered(response) if maybe_done => {
                        let image = self.image.load_full();
                        return Ok(resend::settle(&request, response, &before, &image));
                    }
                    Verdict::Answered(response) => return Ok(response),
                    verdict => {
                        maybe_done |= matches!(verdict, Verdict::Unknown);
                        pause(&mut leadership, deadline).await;
                    }
                },
                // The controller that was asked leads no longer, and may never answer.
                () = deposed(self.leadership.clone(), now.leader) => {
                    maybe_done |= now.leader.is_some();
                }
            }
        }
    }

    async fn attempt(&self, now: &Leadership, request: Request, left: Duration) -> Verdict {
        match (now.leader, &now.endpoint) {
            (Some(leader), _) if leader == self.id => match self.ask_here(request).await {
                Ok(response) => Verdict::Answered(response),
                Err(ControllerUnavailable) => Verdict::Unknown,
            },
            (Some(NodeId(id)), Some(endpoint)) => {
                let to = PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port };
                self.ask_there(&to, request, left).await
            }
            _ => Verdict::Unanswered,
        }
    }

    async fn ask_there(&self, to: &PeerAddress, request: Request, limit: Duration) -> Verdict {
        let seen = Remote::effect_is_seen(&request);
        let verdict = self.remote.ask(to, request, limit).await;
        if seen && matches!(verdict, Verdict::Answered(_)) {
            self.catch_up(to, limit).await;
        }
        verdict
    }

    /// Waits until this node has applied what the controller has just answered.
    async fn catch_up(&self, to: &PeerAddress, limit: Duration) {
        if let Some(view) = self.remote.describe_quorum(to, limit.min(self.soon)).await {
            self.visible(view.high_watermark.unwrap_or(-1)).await;
        }
    }

    async fn deliver_once(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        deadline: Instant,
    ) -> Delivery {
        let mut leadership = self.leadership.clone();
        let now = leadership.borrow_and_update().clone();
        let (id, endpoint) = match (now.leader, now.endpoint) {
            (Some(leader), _) if leader == self.id => return Delivery::Declined,
            (Some(NodeId(id)), Some(endpoint)) => (id, endpoint),
            _ => {
                pause(&mut leadership, deadline).await;
                return Delivery::Unanswered;
            }
        };
        let to = PeerAddress { id, host: endpoint.host, port: endpoint.port };
        let limit = deadline.saturating_duration_since(Instant::now());
        let delivery = tokio::select! {
            biased;
            delivery = self.remote.deliver(&to, envelope, limit) => delivery,
            () = deposed(self.leadership.clone(), now.leader) => Delivery::Unknown,
        };
        match &delivery {
            Delivery::Answered(_) if changes_metadata(api) => self.catch_up(&to, limit).await,
            Delivery::Answered(_) | Delivery::Declined | Delivery::Failed => {}
            Delivery::Unanswered | Delivery::Unknown => pause(&mut leadership, deadline).await,
        }
        delivery
    }

    async fn change_here(&self, change: VoterChange) -> VoterChanged {
        change_here(&self.link, self.remote.dialer.as_ref(), change, self.soon).await
    }

    async fn change_anywhere(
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
                    Some(self.change_here(change.clone()).await)
                }
                (Some(NodeId(id)), Some(endpoint)) => {
                    let to = PeerAddress { id, host: endpoint.host, port: endpoint.port };
                    change_there(peers, &to, change.clone(), left).await
                }
                _ => None,
            };
            match changed.filter(|changed| !changed.is_refusal()) {
                Some(changed) => return Ok(changed),
                None => pause(&mut leadership, deadline).await,
            }
        }
        Err(ControllerUnavailable)
    }

    async fn describe_anywhere(&self) -> Result<QuorumView, ControllerUnavailable> {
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

/// Whether clients look for the effect of the API on the broker that they asked.
fn changes_metadata(api: ApiKey) -> bool {
    !matches!(
        api,
        ApiKey::AddRaftVoter
            | ApiKey::DescribeQuorum
            | ApiKey::ListPartitionReassignments
            | ApiKey::RemoveRaftVoter
    )
}

/// Waits until another node leads. While nobody does, a request that is under way may have been
/// heard: asking again could find its own work done.
async fn deposed(mut leadership: watch::Receiver<Leadership>, asked: Option<NodeId>) {
    let other = |now: &Leadership| now.leader.is_some() && now.leader != asked;
    if leadership.wait_for(other).await.is_err() {
        // This node stops; the request ends by itself.
        std::future::pending::<()>().await;
    }
}

/// Waits until another leader is known, or for a moment.
async fn pause(leadership: &mut watch::Receiver<Leadership>, deadline: Instant) {
    let moment = async {
        tokio::select! {
            biased;
            changed = leadership.changed() => if changed.is_err() { sleep(RETRY).await },
            () = sleep(RETRY) => {}
        }
    };
    // The caller looks at the time.
    let _ = timeout_at(deadline, moment).await;
}

impl ControllerLink for ClusterController {
    fn ask(
        &self,
        reach: Reach,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>> {
        Box::pin(async move {
            match request {
                // The next request that is forwarded to this node may need them.
                Request::CreateAcls(_) | Request::DeleteAcls(_) if reach == Reach::Process => {
                    self.ask_here(request).await
                }
                _ if reach == Reach::Process => {
                    let answer = self.link.ask(request).await.map_err(|_| ControllerUnavailable)?;
                    Ok(answer.response)
                }
                _ => self.ask_anywhere(request).await,
            }
        })
    }

    fn deliver(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        deadline: Instant,
    ) -> BoxFuture<'_, Delivery> {
        Box::pin(self.deliver_once(api, envelope, deadline))
    }

    fn describe_quorum(
        &self,
        reach: Reach,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>> {
        Box::pin(async move {
            if reach == Reach::Process {
                return self.link.describe_quorum().await.map_err(|_| ControllerUnavailable);
            }
            self.describe_anywhere().await
        })
    }

    fn quorum_state(&self) -> QuorumState {
        QuorumState {
            leader: self.leadership.borrow().leader.map(|NodeId(id)| id),
            kraft_version: *self.kraft_version.borrow(),
        }
    }

    fn change_voters(
        &self,
        reach: Reach,
        change: VoterChange,
    ) -> BoxFuture<'_, Result<VoterChanged, ControllerUnavailable>> {
        Box::pin(async move {
            if reach == Reach::Process {
                return Ok(self.change_here(change).await);
            }
            self.change_anywhere(change).await
        })
    }

    fn peer(
        &self,
        request: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>> {
        Box::pin(async move { self.link.peer(request).await.map_err(|_| ControllerUnavailable) })
    }
}
