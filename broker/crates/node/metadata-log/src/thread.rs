//! The metadata thread: a sequential event loop with group commit.

use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_controller::{
    Controller, ControllerConfig, DeferredResponses, Quorum, RECORDS_PER_BATCH_MAX, Request,
};
use barnabas_metadata::image::{PublicationQueue, PublishedImage};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metrics::{QuorumState, unclean_elections};
use barnabas_quorum::{
    Epoch, Event, FetchProgress, KRAFT_VERSION_MAX, Leadership, LogPosition, LogView, NodeId,
    QuorumView, RoleName, Timeouts,
};
use barnabas_runtime::disk::DiskThreads;
use barnabas_runtime::machine;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot, watch};

use super::command::{Command, ControllerReply};
use super::driver::{Driver, DriverEvent};
use super::{MetadataError, MetadataOptions, failure_detector, snapshot, transport};

/// Capacity of the command queue.
const QUEUE_CAPACITY: usize = 4_096;
/// Maximum number of commands handled between syncs.
const GROUP_MAX: usize = 1_024;
/// Capacity of the image channel to the broker. Further images are coalesced.
const IMAGE_QUEUE_CAPACITY: usize = 64;

/// A running metadata thread.
#[derive(Debug)]
pub struct MetadataThread {
    pub(crate) commands: mpsc::Sender<Command>,
    /// Committed images, to be applied in order.
    pub published: mpsc::Receiver<PublishedImage>,
    /// The last known quorum leader.
    pub leadership: watch::Receiver<Leadership>,
    /// The `kraft.version` level in the local log.
    pub kraft_version: watch::Receiver<i16>,
    /// The ids of the voters in the local log.
    pub voters: watch::Receiver<Vec<i32>>,
    /// The error that stopped the thread, if any.
    pub failure: watch::Receiver<Option<Arc<MetadataError>>>,
    /// Metadata replication progress.
    pub progress: watch::Receiver<FetchProgress>,
    /// Why the last request to another member of the quorum failed.
    pub last_failure: watch::Receiver<Option<String>>,
    /// Time without metadata progress after which the node is considered stalled.
    pub stall_timeout_ms: u64,
    /// The quorum's timeouts.
    pub timeouts: Timeouts,
}

/// Opens the metadata log and starts its thread. A single voter has elected itself on return, and
/// becomes active once the election is durable.
///
/// The caller must drain `published` until the thread exits, because the thread waits to deliver
/// its final images.
///
/// # Errors
///
/// Fails if the log cannot be opened or the thread cannot be spawned.
pub fn start(mut options: MetadataOptions) -> Result<MetadataThread, MetadataError> {
    let (commands, mut queue) = mpsc::channel(QUEUE_CAPACITY);
    let (publish, published) = mpsc::channel(IMAGE_QUEUE_CAPACITY);
    let (fail, failure) = watch::channel(None);
    let channels = options.metrics.as_ref().map(|metrics| metrics.quorum.channels.clone());
    let (report_failure, last_failure) = watch::channel(None);
    let (progress_sender, progress) = watch::channel(FetchProgress::default());
    let timeouts = options.quorum.timeouts;
    // Long enough for one request to time out and for the next one to succeed.
    let retried_ms = 2 * timeouts.request_ms.max(timeouts.fetch_ms);
    let stall_timeout_ms = options.controller.session_timeout_ms.max(retried_ms);
    let transport = options.dialer.as_ref().map(|dialer| {
        transport::start(dialer, &options.quorum, channels, commands.downgrade(), report_failure)
    });
    let mut driver = Driver::start(&mut options, transport)?;
    driver.sync_schedule.awaited();
    let (leader, leadership) = watch::channel(driver.raft.leadership());
    let (version_sender, kraft_version) = watch::channel(driver.raft.history().kraft_version());
    let (voters_sender, voters) = watch::channel(voter_ids(&driver));
    if let Some(dialer) = options.dialer.as_ref().filter(|_| options.quorum.is_controller) {
        failure_detector::start(
            dialer,
            options.quorum.node,
            timeouts,
            leadership.clone(),
            commands.downgrade(),
        );
    }
    let mut state = ThreadState {
        first_offset: driver.log.end().offset,
        driver,
        controller: None,
        epoch: Epoch(0),
        config: options.controller.clone(),
        deferred: DeferredResponses::default(),
        publish,
        images: PublicationQueue::default(),
        leader,
        kraft_version: version_sender,
        voters: voters_sender,
        progress: progress_sender,
        published: 0,
        snapshots: DiskThreads::start("metadata-snapshot", 1).map_err(MetadataError::Thread)?,
        snapshotting: None,
        raft_due_ms: None,
        stopping: None,
        stopped: false,
        options,
    };
    let body = async move {
        if let Err(error) = state.run(&mut queue).await {
            let location = super::driver::location(&state.driver);
            tracing::error!(%error, location, "the metadata log failed");
            let _ = fail.send(Some(Arc::new(error)));
        }
    };
    machine::spawn_thread("metadata", body).map_err(MetadataError::Thread)?;
    Ok(MetadataThread {
        commands,
        published,
        leadership,
        kraft_version,
        voters,
        failure,
        progress,
        last_failure,
        stall_timeout_ms,
        timeouts,
    })
}

#[derive(Debug)]
struct ThreadState {
    driver: Driver,
    /// The log end offset at startup.
    first_offset: i64,
    controller: Option<Controller>,
    epoch: Epoch,
    config: ControllerConfig,
    deferred: DeferredResponses<(ControllerReply, oneshot::Sender<ControllerReply>)>,
    publish: mpsc::Sender<PublishedImage>,
    images: PublicationQueue,
    leader: watch::Sender<Leadership>,
    kraft_version: watch::Sender<i16>,
    voters: watch::Sender<Vec<i32>>,
    progress: watch::Sender<FetchProgress>,
    /// The end offset of the last image that the broker was given.
    published: i64,
    /// Writes snapshots, one at a time.
    snapshots: DiskThreads,
    /// Receives the result of the snapshot in progress.
    snapshotting: Option<oneshot::Receiver<Result<LogPosition, MetadataError>>>,
    /// The quorum core's next deadline.
    raft_due_ms: Option<u64>,
    stopping: Option<oneshot::Sender<()>>,
    stopped: bool,
    options: MetadataOptions,
}

impl ThreadState {
    async fn run(&mut self, queue: &mut mpsc::Receiver<Command>) -> Result<(), MetadataError> {
        self.sync_if_due()?;
        self.publish();
        while !self.stopped {
            self.report_progress();
            let wait = self.wait();
            tokio::select! {
                biased;
                written = written(&mut self.snapshotting) => self.snapshot_written(written)?,
                command = queue.recv() => match command {
                    Some(command) => self.handle(command)?,
                    None => break,
                },
                () = wait_for_capacity(&self.publish), if self.images.is_waiting() => {}
                () = tokio::time::sleep(wait) => {}
            }
            for _ in 0..GROUP_MAX {
                match queue.try_recv() {
                    Ok(command) => self.handle(command)?,
                    Err(_) => break,
                }
            }
            self.tick()?;
            self.sync_if_due()?;
            self.publish();
        }
        self.driver.flush()?;
        self.driver.log.close(self.driver.raft.high_watermark())?;
        if let Some(reply) = self.stopping.take() {
            let _ = reply.send(());
        }
        while let Some(published) = self.images.pop() {
            // Fails only if the receiver was dropped.
            let _ = self.publish.send(published).await;
        }
        Ok(())
    }

    /// Publishes images to the broker once this node has caught up after startup. Never blocks, so
    /// a busy broker cannot stall the quorum.
    fn publish(&mut self) {
        if !self.images.is_open() {
            if !self.driver.raft.is_current() && !is_seeded(Bug::ShowPastMetadata) {
                return;
            }
            self.images.open();
        }
        while let Some(published) = self.images.pop() {
            let image = Arc::clone(&published.image);
            match self.publish.try_send(published) {
                Ok(()) => {
                    self.published = image.provenance.end_offset();
                    self.images.mark_delivered(image);
                }
                Err(TrySendError::Full(published)) => return self.images.put_back(published),
                Err(TrySendError::Closed(_)) => return self.images.clear(),
            }
        }
    }

    /// Returns the time until the next deadline.
    fn wait(&mut self) -> Duration {
        let now_ms = self.driver.now_ms();
        self.raft_due_ms = self.driver.raft.deadline();
        let controller = self.controller.as_ref().and_then(Controller::deadline);
        let sync = self.driver.sync_schedule.deadline();
        let deadline = [self.raft_due_ms, controller, sync].into_iter().flatten().min();
        deadline.map_or(Duration::from_secs(3600), |at| {
            Duration::from_millis(at.saturating_sub(now_ms))
        })
    }

    fn handle(&mut self, command: Command) -> Result<(), MetadataError> {
        match command {
            Command::Submit { request, reply } => self.handle_request(&request, reply)?,
            Command::Describe { reply } => {
                let now_ms = self.driver.now_ms();
                if let Some(view) = self.driver.raft.describe(now_ms, &self.driver.log) {
                    let _ = reply.send(self.in_wall_time(view, now_ms));
                }
            }
            Command::Peer { request, reply } => {
                // Sync promptly: the requester waits for the voter change to commit.
                if request.changes_voters() {
                    self.driver.sync_schedule.awaited();
                }
                self.driver.peer(request, reply)?;
            }
            Command::PeerEvent(event) => {
                // Sync promptly: the leader waits for the next Fetch to acknowledge these records.
                self.driver.sync_schedule.awaited();
                self.driver.step(event)?;
            }
            Command::Shutdown { reply } => {
                self.stopping = Some(reply);
                self.driver.step(Event::Shutdown)?;
            }
        }
        self.handle_driver_events()
    }

    fn handle_request(
        &mut self,
        request: &Request,
        reply: oneshot::Sender<ControllerReply>,
    ) -> Result<(), MetadataError> {
        // A resigned leader's state may be stale.
        if self.driver.raft.leading().is_none() {
            self.deactivate();
        }
        let now_ms = self.driver.now_ms();
        let quorum = self.quorum();
        let Some(controller) = &mut self.controller else { return Ok(()) };
        controller.set_next_offset(self.driver.log.end().offset);
        controller.set_wall_ms(self.driver.wall_ms());
        controller.set_quorum(quorum);
        let outcome = match controller.handle(now_ms, request) {
            Ok(outcome) => outcome,
            Err(fault) => return self.resign(&fault.into()),
        };
        if let Some(reason) = &outcome.rejection {
            tracing::warn!(%reason, "broker registration rejected");
        }
        let mut end_offset = self.deferred.end_offset();
        if let Some(version) = outcome.kraft_version {
            match self.driver.upgrade(self.epoch, version)? {
                Some(end) => end_offset = end,
                None => return self.step_down(),
            }
            self.driver.sync_schedule.awaited();
            tracing::info!(
                version,
                "upgraded kraft.version; voters are now stored in the metadata log"
            );
        }
        if !outcome.records.is_empty() {
            match self.propose(outcome.records)? {
                Some(end) => end_offset = end,
                None => return Ok(()),
            }
        }
        let result = ControllerReply { response: outcome.response, end_offset };
        let high_watermark = self.driver.raft.high_watermark().unwrap_or(-1);
        let committed = self.deferred.defer(end_offset, high_watermark, (result, reply));
        if let Some((result, reply)) = committed {
            let _ = reply.send(result);
        }
        Ok(())
    }

    /// Appends records, split into batches as needed. Returns their end offset.
    fn propose(&mut self, mut records: Vec<MetadataRecord>) -> Result<Option<i64>, MetadataError> {
        let Some(controller) = &mut self.controller else { return Ok(None) };
        let eligible = controller.take_eligible_elections();
        if let Some(metrics) = &self.options.metrics {
            metrics.eligible_elections.inc_by(eligible);
        }
        let version = controller.state().features.metadata_version_or_oldest();
        loop {
            let rest = records.split_off(records.len().min(RECORDS_PER_BATCH_MAX));
            let unclean = unclean_elections(&records);
            let is_change = !matches!(records[..], [MetadataRecord::NoOp(_)]);
            let end = self.driver.propose(self.epoch, records, version)?;
            if let Some(end) = end.filter(|_| is_change) {
                self.deferred.changed(end);
                self.driver.sync_schedule.awaited();
            }
            if end.is_none() {
                // This node resigned. The controller has already applied the unwritten records and
                // would report success on a retry, so discard it.
                self.deactivate();
            } else if let Some(metrics) = &self.options.metrics {
                metrics.unclean_elections.inc_by(unclean);
            }
            if rest.is_empty() || end.is_none() {
                return Ok(end);
            }
            records = rest;
        }
    }

    /// Resigns after a controller fault. The next controller starts from the committed state.
    fn resign(&mut self, error: &MetadataError) -> Result<(), MetadataError> {
        tracing::error!(%error, "resigning as active controller");
        self.step_down()
    }

    fn step_down(&mut self) -> Result<(), MetadataError> {
        self.deactivate();
        let epoch = self.epoch;
        self.driver.step(Event::Resign { epoch })
    }

    fn quorum(&self) -> Quorum {
        let raft = &self.driver.raft;
        Quorum {
            kraft_version: raft.history().kraft_version(),
            voters: voter_ids(&self.driver),
            upgrade_blocker: raft
                .check_upgrade(KRAFT_VERSION_MAX)
                .err()
                .map(|error| error.to_string()),
        }
    }

    fn report_active(&self, active: bool) {
        if let Some(metrics) = &self.options.metrics {
            metrics.active.set(active.into());
        }
    }

    fn report_leader(&self) {
        send_if_changed(&self.leader, self.driver.raft.leadership());
        send_if_changed(&self.kraft_version, self.driver.raft.history().kraft_version());
        send_if_changed(&self.voters, voter_ids(&self.driver));
        if let Some(metrics) = &self.options.metrics {
            let state = quorum_state(self.options.quorum.node, &self.driver);
            metrics.quorum.observe(self.driver.now_ms(), state);
        }
    }

    fn report_progress(&mut self) {
        let raft = &self.driver.raft;
        let is_current = raft.is_current();
        // An established leader is up to date even while idle.
        self.driver.steps += u64::from(is_current && raft.leading().is_some());
        self.progress.send_replace(FetchProgress {
            steps: self.driver.steps,
            is_current,
            has_no_peers: raft.has_no_peers(),
            published: self.published,
        });
    }

    fn deactivate(&mut self) {
        self.controller = None;
        self.report_active(false);
        // Dropping the reply senders fails their requests with `NotController`.
        self.deferred.clear();
    }

    fn tick(&mut self) -> Result<(), MetadataError> {
        let now_ms = self.driver.now_ms();
        // Use the deadline from before the wait, because the core omits expired deadlines.
        if self.raft_due_ms.is_some_and(|at| at <= now_ms) {
            self.driver.step(Event::Tick)?;
        }
        if let Some(controller) = &mut self.controller
            && controller.deadline().is_some_and(|at| at <= now_ms)
        {
            controller.set_next_offset(self.driver.log.end().offset);
            controller.set_wall_ms(self.driver.wall_ms());
            match controller.tick(now_ms) {
                Ok(batches) => {
                    for records in batches {
                        self.propose(records)?;
                    }
                }
                Err(fault) => self.resign(&fault.into())?,
            }
        }
        self.handle_driver_events()
    }

    /// Syncs and handles the resulting events until no sync is due.
    fn sync_if_due(&mut self) -> Result<(), MetadataError> {
        self.handle_driver_events()?;
        while self.driver.sync_schedule.begin(self.driver.now_ms()) {
            self.driver.flush()?;
            self.handle_driver_events()?;
        }
        Ok(())
    }

    /// Handles pending driver events.
    fn handle_driver_events(&mut self) -> Result<(), MetadataError> {
        loop {
            self.report_leader();
            let driver_events = self.driver.take_events();
            if driver_events.is_empty() {
                return Ok(());
            }
            for event in driver_events {
                match event {
                    DriverEvent::Committed { offset, published } => {
                        self.committed(offset, published)?;
                    }
                    DriverEvent::Established(epoch) => self.activate(epoch)?,
                    DriverEvent::LeaderChanged => {
                        // Sync the first records of the epoch promptly.
                        self.driver.sync_schedule.awaited();
                        self.deactivate();
                    }
                    DriverEvent::ShutdownComplete => self.stopped = true,
                }
            }
        }
    }

    fn committed(
        &mut self,
        offset: i64,
        published: Option<PublishedImage>,
    ) -> Result<(), MetadataError> {
        if let Some(published) = published {
            self.images.push(published);
        }
        while let Some((response, reply)) = self.deferred.pop_committed(offset) {
            let _ = reply.send(response);
        }
        self.snapshot_if_due()
    }

    /// Activates the controller. All records of earlier epochs must be committed and applied.
    fn activate(&mut self, epoch: Epoch) -> Result<(), MetadataError> {
        self.epoch = epoch;
        let config = ControllerConfig {
            quorum: self.quorum(),
            node_id: self.driver.raft.leadership().leader.map_or(0, |leader| leader.0),
            // A re-elected controller must not generate the same topic IDs.
            seed: if is_seeded(Bug::ReuseTopicIds) { 1 } else { machine::random() },
            ..self.config.clone()
        };
        let now_ms = self.driver.now_ms();
        let open = self.driver.in_transaction();
        let next_offset = self.driver.log.end().offset + i64::from(open);
        let image = self.driver.image().as_ref().clone();
        // A registration from before startup belongs to a previous incarnation.
        let restarted_broker = self.options.local_broker.filter(|id| {
            image.cluster.broker(*id).is_some_and(|broker| broker.epoch < self.first_offset)
        });
        let mut controller = Controller::new(config, image, next_offset, now_ms, restarted_broker);
        controller.set_wall_ms(self.driver.wall_ms());
        let records = controller.activate()?;
        self.controller = Some(controller);
        self.report_active(true);
        if open {
            self.propose(vec![Controller::abort_record()])?;
        }
        if !records.is_empty() {
            self.propose(records)?;
        }
        self.driver.sync_schedule.awaited();
        tracing::info!(%epoch, "became the active controller");
        Ok(())
    }

    fn snapshot_if_due(&mut self) -> Result<(), MetadataError> {
        let now_ms = self.driver.now_ms();
        if self.snapshotting.is_some() || !self.driver.snapshot_schedule.is_due(now_ms) {
            return Ok(());
        }
        let Some((image, mut contents)) = self.driver.snapshot_contents() else { return Ok(()) };
        self.driver.snapshot_schedule.begin(now_ms);
        let (disk, dir) = (Arc::clone(&self.driver.log.disk), self.driver.log.dir.clone());
        let (report, written) = oneshot::channel();
        let job = move || {
            contents.records = image.records();
            if is_seeded(Bug::LoseAclsOfSnapshot) {
                contents.records.retain(|it| !matches!(it, MetadataRecord::AccessControlEntry(_)));
            }
            let written = snapshot::write(disk.as_ref(), &dir, &contents).map(|()| contents.id);
            // The thread may have stopped; the next start finds the file.
            let _ = report.send(written);
        };
        // At most one snapshot is in progress.
        if self.snapshots.submit(job).is_ok() {
            self.snapshotting = Some(written);
        }
        Ok(())
    }

    fn snapshot_written(
        &mut self,
        result: Result<LogPosition, MetadataError>,
    ) -> Result<(), MetadataError> {
        match result {
            Ok(id) => {
                tracing::info!(offset = id.offset, epoch = %id.epoch, "wrote metadata snapshot");
                self.driver.log.add_snapshot(id)?;
                let options = &self.options;
                let now_ms = self.driver.wall_ms();
                self.driver.log.clean(options.retention_bytes, options.retention_ms, now_ms)
            }
            Err(error) => {
                // Not fatal: the log still contains all records.
                tracing::error!(%error, "failed to write a metadata snapshot");
                Ok(())
            }
        }
    }

    /// Converts the view's monotonic timestamps to wall-clock time.
    fn in_wall_time(&self, mut view: QuorumView, now_ms: u64) -> QuorumView {
        let wall_ms = u64::try_from(self.driver.wall_ms()).unwrap_or(0);
        let convert = |at: &mut Option<u64>| {
            *at = at.map(|at| wall_ms.saturating_sub(now_ms.saturating_sub(at)));
        };
        for replica in view.voters.iter_mut().chain(&mut view.observers) {
            convert(&mut replica.last_fetch_ms);
            convert(&mut replica.last_caught_up_ms);
        }
        view
    }
}

/// The state of the quorum that metrics report.
fn quorum_state(node: NodeId, driver: &Driver) -> QuorumState {
    let raft = &driver.raft;
    let is_voter = raft.voters().iter().any(|voter| voter.key.id == node);
    let role = raft.role();
    let id = |node: Option<NodeId>| node.map_or(-1, |node| node.0);
    QuorumState {
        role: match role {
            RoleName::Follower if !is_voter => "observer",
            RoleName::Follower => "follower",
            RoleName::Unattached => "unattached",
            RoleName::Prospective => "prospective",
            RoleName::Candidate => "candidate",
            RoleName::Leader => "leader",
            RoleName::Resigned => "resigned",
        },
        is_electing: matches!(role, RoleName::Prospective | RoleName::Candidate),
        leader: id(raft.leader()),
        vote: id(raft.vote()),
        epoch: raft.epoch().0,
        high_watermark: raft.high_watermark().unwrap_or(-1),
        end_offset: driver.log.end().offset,
    }
}

/// Waits until the image channel has capacity.
async fn wait_for_capacity(publish: &mpsc::Sender<PublishedImage>) {
    // The permit is released immediately. The next send detects a closed channel.
    let _ = publish.reserve().await;
}

/// Waits for the snapshot in progress to complete.
async fn written(
    snapshotting: &mut Option<oneshot::Receiver<Result<LogPosition, MetadataError>>>,
) -> Result<LogPosition, MetadataError> {
    let Some(writing) = snapshotting else { return std::future::pending().await };
    let written = writing.await;
    *snapshotting = None;
    match written {
        Ok(written) => written,
        Err(_) => std::future::pending().await,
    }
}

fn send_if_changed<T: PartialEq>(sender: &watch::Sender<T>, now: T) {
    sender.send_if_modified(|value| {
        let changed = *value != now;
        *value = now;
        changed
    });
}

fn voter_ids(driver: &Driver) -> Vec<i32> {
    driver.raft.voters().iter().map(|voter| voter.key.id.0).collect()
}
