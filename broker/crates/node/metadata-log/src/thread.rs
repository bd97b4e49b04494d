//! The metadata thread: one event after the other, one sync for all that came together.

use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_controller::{
    Controller, ControllerConfig, DeferredAnswers, Quorum, RECORDS_PER_BATCH_MAX, Request,
};
use barnabas_metadata::image::{PublicationQueue, Published};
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

use super::command::{Command, ControllerAnswer};
use super::driver::{Driver, Happening};
use super::{MetadataError, MetadataOptions, failure_detector, snapshot, transport};

/// Commands that may wait; senders wait beyond.
const QUEUE: usize = 4_096;
/// Commands handled between two syncs at most.
const GROUP_MAX: usize = 1_024;
/// Images that may wait to be applied by the broker; those beyond become one.
const PUBLISHED: usize = 64;

/// A running metadata thread.
#[derive(Debug)]
pub struct MetadataThread {
    pub(crate) commands: mpsc::Sender<Command>,
    /// Images as they are committed; to be applied in turn.
    pub published: mpsc::Receiver<Published>,
    /// The leader of the quorum, as far as this node knows.
    pub leadership: watch::Receiver<Leadership>,
    /// The level of `kraft.version` in its log.
    pub kraft_version: watch::Receiver<i16>,
    /// Says why the thread stopped, if it did not have to.
    pub failure: watch::Receiver<Option<Arc<MetadataError>>>,
    /// How far the thread has come.
    pub progress: watch::Receiver<FetchProgress>,
    /// Why the last request to another member of the quorum failed.
    pub last_failure: watch::Receiver<Option<String>>,
    /// How long metadata may stand still before the node counts as stalled.
    pub stall_timeout_ms: u64,
    /// The quorum's timeouts.
    pub timeouts: Timeouts,
}

/// Opens the metadata log and starts its thread. A quorum of one has elected itself on return, and
/// is active as soon as that is durable.
///
/// The receiver of images has to be read until the thread is gone: the last ones wait for it.
///
/// # Errors
/// If the log cannot be opened or the thread not be started.
pub fn start(mut options: MetadataOptions) -> Result<MetadataThread, MetadataError> {
    let (commands, mut queue) = mpsc::channel(QUEUE);
    let (publish, published) = mpsc::channel(PUBLISHED);
    let (fail, failure) = watch::channel(None);
    let channels = options.metrics.as_ref().map(|metrics| metrics.quorum.channels.clone());
    let (report_failure, last_failure) = watch::channel(None);
    let (show_progress, progress) = watch::channel(FetchProgress::default());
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
    let (show_version, kraft_version) = watch::channel(driver.raft.history().kraft_version());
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
        answers: DeferredAnswers::default(),
        publish,
        images: PublicationQueue::default(),
        leader,
        kraft_version: show_version,
        progress: show_progress,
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
            let place = super::driver::place(&state.driver);
            tracing::error!(%error, place, "the metadata log failed");
            let _ = fail.send(Some(Arc::new(error)));
        }
    };
    machine::spawn_thread("metadata", body).map_err(MetadataError::Thread)?;
    Ok(MetadataThread {
        commands,
        published,
        leadership,
        kraft_version,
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
    /// Where the log ended when this process began.
    first_offset: i64,
    controller: Option<Controller>,
    epoch: Epoch,
    config: ControllerConfig,
    answers: DeferredAnswers<(ControllerAnswer, oneshot::Sender<ControllerAnswer>)>,
    publish: mpsc::Sender<Published>,
    images: PublicationQueue,
    leader: watch::Sender<Leadership>,
    kraft_version: watch::Sender<i16>,
    progress: watch::Sender<FetchProgress>,
    /// The end offset of the last image that the broker was given.
    published: i64,
    /// Writes snapshots, one at a time.
    snapshots: DiskThreads,
    /// Hears of the snapshot that is being written.
    snapshotting: Option<oneshot::Receiver<Result<LogPosition, MetadataError>>>,
    /// When the quorum core wants to be looked at.
    raft_due_ms: Option<u64>,
    stopping: Option<oneshot::Sender<()>>,
    stopped: bool,
    options: MetadataOptions,
}

impl ThreadState {
    async fn run(&mut self, queue: &mut mpsc::Receiver<Command>) -> Result<(), MetadataError> {
        self.settle()?;
        self.publish();
        while !self.stopped {
            self.show_progress();
            let wait = self.wait();
            tokio::select! {
                biased;
                written = written(&mut self.snapshotting) => self.snapshot_written(written)?,
                command = queue.recv() => match command {
                    Some(command) => self.handle(command)?,
                    None => break,
                },
                () = has_room(&self.publish), if self.images.is_waiting() => {}
                () = tokio::time::sleep(wait) => {}
            }
            for _ in 0..GROUP_MAX {
                match queue.try_recv() {
                    Ok(command) => self.handle(command)?,
                    Err(_) => break,
                }
            }
            self.tick()?;
            self.settle()?;
            self.publish();
        }
        self.driver.flush()?;
        self.driver.log.close(self.driver.raft.high_watermark())?;
        if let Some(reply) = self.stopping.take() {
            let _ = reply.send(());
        }
        while let Some(published) = self.images.pop() {
            // Fails only when nobody wants to know any more.
            let _ = self.publish.send(published).await;
        }
        Ok(())
    }

    /// Gives images to the broker, from the moment when everything that was known at the start is
    /// committed. The quorum does not wait for a broker that is busy.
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
                    self.images.shown(image);
                }
                Err(TrySendError::Full(published)) => return self.images.put_back(published),
                Err(TrySendError::Closed(_)) => return self.images.clear(),
            }
        }
    }

    /// Until something has to be done without being asked.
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
            Command::Ask { request, reply } => self.ask(&request, reply)?,
            Command::Describe { reply } => {
                let now_ms = self.driver.now_ms();
                if let Some(view) = self.driver.raft.describe(now_ms, &self.driver.log) {
                    let _ = reply.send(self.in_wall_time(view, now_ms));
                }
            }
            Command::Peer { request, reply } => {
                // A change of the voters is waited for.
                if request.changes_voters() {
                    self.driver.sync_schedule.awaited();
                }
                self.driver.peer(request, reply)?;
            }
            Command::Answered(event) => {
                // What a follower fetched is acknowledged by its next Fetch: leaders wait for it.
                self.driver.sync_schedule.awaited();
                self.driver.step(event)?;
            }
            Command::Shutdown { reply } => {
                self.stopping = Some(reply);
                self.driver.step(Event::Shutdown)?;
            }
        }
        self.follow()
    }

    fn ask(
        &mut self,
        request: &Request,
        reply: oneshot::Sender<ControllerAnswer>,
    ) -> Result<(), MetadataError> {
        // A leader that has resigned does not know what its successor has changed.
        if self.driver.raft.leading().is_none() {
            self.lose();
        }
        let now_ms = self.driver.now_ms();
        // Few requests are about features; heartbeats and the like need not have it put together.
        let concerns_quorum =
            matches!(request, Request::UpdateFeatures(_) | Request::BrokerRegistration(_));
        let quorum = concerns_quorum.then(|| self.quorum());
        let Some(controller) = &mut self.controller else { return Ok(()) };
        controller.set_next_offset(self.driver.log.end().offset);
        controller.set_wall_ms(self.driver.wall_ms());
        if let Some(quorum) = quorum {
            controller.set_quorum(quorum);
        }
        let outcome = match controller.handle(now_ms, request) {
            Ok(outcome) => outcome,
            Err(fault) => return self.resign(&fault.into()),
        };
        let mut end_offset = self.answers.end_offset();
        if let Some(version) = outcome.kraft_version {
            match self.driver.upgrade(self.epoch, version)? {
                Some(end) => end_offset = end,
                None => return self.step_down(),
            }
            self.driver.sync_schedule.awaited();
            tracing::info!(
                version,
                "kraft.version is raised: the voters are in the log from now on"
            );
        }
        if !outcome.records.is_empty() {
            match self.propose(outcome.records)? {
                Some(end) => end_offset = end,
                None => return Ok(()),
            }
            self.driver.sync_schedule.awaited();
        }
        let answer = ControllerAnswer { response: outcome.response, end_offset };
        let high_watermark = self.driver.raft.high_watermark().unwrap_or(-1);
        let committed = self.answers.defer(end_offset, high_watermark, (answer, reply));
        if let Some((answer, reply)) = committed {
            let _ = reply.send(answer);
        }
        Ok(())
    }

    /// Appends records, in as many batches as they need; returns where they end.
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
            let end = self.driver.propose(self.epoch, records, version)?;
            if end.is_none() {
                // This node resigned. The controller took the records for written: asked once more,
                // it would say that everything is done.
                self.lose();
            } else if let Some(metrics) = &self.options.metrics {
                metrics.unclean_elections.inc_by(unclean);
            }
            if rest.is_empty() || end.is_none() {
                return Ok(end);
            }
            records = rest;
        }
    }

    /// A controller that contradicts itself starts over from what is committed.
    fn resign(&mut self, error: &MetadataError) -> Result<(), MetadataError> {
        tracing::error!(%error, "the controller resigns");
        self.step_down()
    }

    fn step_down(&mut self) -> Result<(), MetadataError> {
        self.lose();
        let epoch = self.epoch;
        self.driver.step(Event::Resign { epoch })
    }

    fn quorum(&self) -> Quorum {
        let raft = &self.driver.raft;
        Quorum {
            kraft_version: raft.history().kraft_version(),
            voters: raft.voters().iter().map(|voter| voter.key.id.0).collect(),
            obstacle: raft.check_upgrade(KRAFT_VERSION_MAX).err().map(|error| error.to_string()),
        }
    }

    fn show_active(&self, active: bool) {
        if let Some(metrics) = &self.options.metrics {
            metrics.active.set(active.into());
        }
    }

    fn show_leader(&self) {
        show(&self.leader, self.driver.raft.leadership());
        show(&self.kraft_version, self.driver.raft.history().kraft_version());
        if let Some(metrics) = &self.options.metrics {
            let state = quorum_state(self.options.quorum.node, &self.driver);
            metrics.quorum.observe(self.driver.now_ms(), state);
        }
    }

    fn show_progress(&mut self) {
        let raft = &self.driver.raft;
        let is_current = raft.is_current();
        // An established leader has everything, also while it appends nothing.
        self.driver.steps += u64::from(is_current && raft.leading().is_some());
        self.progress.send_replace(FetchProgress {
            steps: self.driver.steps,
            is_current,
            has_nobody_to_ask: raft.has_nobody_to_ask(),
            published: self.published,
        });
    }

    fn lose(&mut self) {
        self.controller = None;
        self.show_active(false);
        // A dropped reply means: not the active controller.
        self.answers.clear();
    }

    fn tick(&mut self) -> Result<(), MetadataError> {
        let now_ms = self.driver.now_ms();
        // As it was before the wait: what is due by now is no deadline any more.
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
                        if !matches!(records[..], [MetadataRecord::NoOp(_)]) {
                            self.driver.sync_schedule.awaited();
                        }
                        self.propose(records)?;
                    }
                }
                Err(fault) => self.resign(&fault.into())?,
            }
        }
        self.follow()
    }

    /// Syncs what was appended, and everything that follows from it being durable.
    fn settle(&mut self) -> Result<(), MetadataError> {
        self.follow()?;
        while self.driver.sync_schedule.begin(self.driver.now_ms()) {
            self.driver.flush()?;
            self.follow()?;
        }
        Ok(())
    }

    /// Acts on what happened in the quorum.
    fn follow(&mut self) -> Result<(), MetadataError> {
        loop {
            self.show_leader();
            let happenings = self.driver.take_happenings();
            if happenings.is_empty() {
                return Ok(());
            }
            for happening in happenings {
                match happening {
                    Happening::Committed { offset, published } => {
                        self.committed(offset, published)?;
                    }
                    Happening::Established(epoch) => self.activate(epoch)?,
                    Happening::LeaderChanged => {
                        // The records of an epoch start are waited for.
                        self.driver.sync_schedule.awaited();
                        self.lose();
                    }
                    Happening::ShutdownComplete => self.stopped = true,
                }
            }
        }
    }

    fn committed(
        &mut self,
        offset: i64,
        published: Option<Published>,
    ) -> Result<(), MetadataError> {
        if let Some(published) = published {
            self.images.push(published);
        }
        while let Some((answer, reply)) = self.answers.pop_committed(offset) {
            let _ = reply.send(answer);
        }
        self.snapshot_if_due()
    }

    /// Everything before this epoch is committed and in the image.
    fn activate(&mut self, epoch: Epoch) -> Result<(), MetadataError> {
        self.epoch = epoch;
        let config = ControllerConfig {
            quorum: self.quorum(),
            node_id: self.driver.raft.leadership().leader.map_or(0, |leader| leader.0),
            // A controller that leads again must not give out the same topic ids.
            seed: if is_seeded(Bug::ReuseTopicIds) { 1 } else { machine::random() },
            ..self.config.clone()
        };
        let now_ms = self.driver.now_ms();
        let open = self.driver.in_transaction();
        let next_offset = self.driver.log.end().offset + i64::from(open);
        let image = self.driver.image().as_ref().clone();
        // What registered before this process began is of an earlier one.
        let ended = self.options.local_broker.filter(|id| {
            image.cluster.broker(*id).is_some_and(|broker| broker.epoch < self.first_offset)
        });
        let mut controller = Controller::new(config, image, next_offset, now_ms, ended);
        let records = controller.activate()?;
        self.controller = Some(controller);
        self.show_active(true);
        if open {
            self.propose(vec![Controller::abort_record()])?;
        }
        if !records.is_empty() {
            self.propose(records)?;
        }
        self.driver.sync_schedule.awaited();
        tracing::info!(%epoch, "active controller");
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
        // There is never more than one to write.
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
                tracing::info!(offset = id.offset, epoch = %id.epoch, "metadata snapshot");
                self.driver.log.add_snapshot(id)?;
                let options = &self.options;
                let now_ms = self.driver.wall_ms();
                self.driver.log.clean(options.retention_bytes, options.retention_ms, now_ms)
            }
            Err(error) => {
                // The log still has everything.
                tracing::error!(%error, "cannot write a metadata snapshot");
                Ok(())
            }
        }
    }

    /// The quorum's times are monotonic; peers and people want the clock on the wall.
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

/// Waits until the broker can be given another image.
async fn has_room(publish: &mpsc::Sender<Published>) {
    // The permit is not kept. Without a broker, the next image finds that out.
    let _ = publish.reserve().await;
}

/// Waits until the snapshot that is being written is.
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

fn show<T: PartialEq>(shown: &watch::Sender<T>, now: T) {
    shown.send_if_modified(|shown| {
        let changed = *shown != now;
        *shown = now;
        changed
    });
}
