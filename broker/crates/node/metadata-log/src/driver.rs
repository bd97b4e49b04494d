//! Executes the quorum core's actions and applies committed records.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::image::{Image, ImageChanges, Loader, PublishedImage};
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::{
    Action, ControlRecord, ElectionState, Epoch, Event, FetchBody, FetchRead, FetchResponse,
    FetchSnapshotResponse, InitialState, LogPosition, LogView, Raft, Request, Response,
    SnapshotRead, SnapshotSchedule, SyncSchedule, Token, VoterHistory, VoterSet,
};
use barnabas_runtime::Clock;
use barnabas_storage::AppendError;
use barnabas_storage::disk::OpenMode;
use barnabas_wire::ErrorCode;
use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::batch::{BatchContent, DecodedBatch, control_batch, metadata_batch};
use super::log::{METADATA_DIR, MetadataLog, verify_served};
use super::snapshot::{self, Snapshot, SnapshotContents};
use super::transport::OutgoingRequest;
use super::{MetadataError, MetadataLoss, MetadataOptions, integrity, state};

/// Maximum number of peer requests awaiting a response.
const WAITING_MAX: usize = 4_096;

/// An event for the metadata thread to handle.
#[derive(Debug)]
pub(super) enum DriverEvent {
    /// All committed records were applied. `published` is `None` inside a metadata transaction.
    Committed { offset: i64, published: Option<PublishedImage> },
    /// This node leads and has applied everything before its epoch.
    Established(Epoch),
    /// The leader changed or became unknown.
    LeaderChanged,
    /// Graceful shutdown completed.
    ShutdownComplete,
}

/// A batch that this node proposed and that is not yet committed.
#[derive(Debug)]
struct PendingBatch {
    base_offset: i64,
    epoch: i32,
    timestamp_ms: i64,
    bytes: u64,
    records: Arc<Vec<MetadataRecord>>,
}

#[derive(Debug)]
pub(super) struct Driver {
    pub(super) raft: Raft,
    pub(super) log: MetadataLog,
    clock: Arc<dyn Clock>,
    /// Sends requests to peers. `None` if there are no peers.
    transport: Option<mpsc::Sender<OutgoingRequest>>,
    loader: Loader,
    /// The first offset that is not in the image.
    applied: i64,
    pending: VecDeque<PendingBatch>,
    waiting: BTreeMap<Token, oneshot::Sender<Response>>,
    next_token: u64,
    next_proposal: u64,
    accepted: Option<u64>,
    pub(super) sync_schedule: SyncSchedule,
    pub(super) snapshot_schedule: SnapshotSchedule,
    driver_events: Vec<DriverEvent>,
    /// See [`barnabas_quorum::FetchProgress::steps`].
    pub(super) steps: u64,
    /// The furthest snapshot position fetched since the log last grew, in bytes. Keeps a transfer
    /// that restarts repeatedly from being reported as progress.
    transferred: u64,
}

impl Driver {
    pub(super) fn start(
        options: &mut MetadataOptions,
        transport: Option<mpsc::Sender<OutgoingRequest>>,
    ) -> Result<Self, MetadataError> {
        let log = MetadataLog::open(options)?;
        let mut voters = initial_voters(options, &log)?;
        let mut loader = Loader::default();
        let mut applied = log.start_offset();
        let mut driver_events = Vec::new();
        if let Some((id, snapshot)) = newest_snapshot(options, &log)? {
            for record in &snapshot.control {
                voters.apply(id.offset - 1, record);
            }
            let published = load_snapshot(&mut loader, id, &snapshot)?;
            driver_events.push(DriverEvent::Committed { offset: id.offset, published });
            applied = id.offset;
        }
        log.replay(applied, log.end().offset, |batch| {
            if let BatchContent::Control(records) = &batch.content {
                for (offset, record) in (batch.base_offset..).zip(records) {
                    voters.apply(offset, record);
                }
            }
            Ok(())
        })?;
        let election = stored_election(options, &log, voters.voters())?;
        let clock = Arc::clone(&options.clock);
        let initial = InitialState {
            election,
            voters,
            high_watermark: log.latest_snapshot().map(|id| id.offset),
        };
        let now_ms = now_ms(clock.as_ref());
        let (raft, actions) = Raft::start(options.quorum.clone(), initial, now_ms, &log);
        let (bytes, interval_ms) = (options.snapshot_bytes, options.snapshot_interval_ms);
        let mut driver = Self {
            raft,
            log,
            clock,
            transport,
            loader,
            applied,
            pending: VecDeque::new(),
            waiting: BTreeMap::new(),
            next_token: 0,
            next_proposal: 0,
            accepted: None,
            sync_schedule: SyncSchedule::default(),
            snapshot_schedule: SnapshotSchedule::new(bytes, interval_ms, now_ms),
            driver_events,
            steps: 0,
            transferred: 0,
        };
        let mut events = VecDeque::new();
        driver.execute(actions, &mut events)?;
        driver.run(events)?;
        Ok(driver)
    }

    pub(super) fn now_ms(&self) -> u64 {
        now_ms(self.clock.as_ref())
    }

    pub(super) fn wall_ms(&self) -> i64 {
        self.clock.wall_ms()
    }

    /// The committed metadata.
    pub(super) fn image(&self) -> &Arc<Image> {
        self.loader.image()
    }

    pub(super) fn in_transaction(&self) -> bool {
        self.loader.in_transaction()
    }

    pub(super) fn take_events(&mut self) -> Vec<DriverEvent> {
        std::mem::take(&mut self.driver_events)
    }

    pub(super) fn step(&mut self, event: Event) -> Result<(), MetadataError> {
        let is_fetched = matches!(&event, Event::Response { response: Response::Fetch(fetch), .. }
            if fetch.error == ErrorCode::NONE);
        self.run(VecDeque::from([event]))?;
        self.steps += u64::from(is_fetched && self.raft.is_current());
        Ok(())
    }

    /// Handles a peer's request. The response may be deferred.
    pub(super) fn peer(
        &mut self,
        request: Request,
        reply: oneshot::Sender<Response>,
    ) -> Result<(), MetadataError> {
        self.waiting.retain(|_, waiting| !waiting.is_closed());
        if self.waiting.len() >= WAITING_MAX {
            return Ok(());
        }
        self.next_token += 1;
        let token = Token(self.next_token);
        self.waiting.insert(token, reply);
        self.step(Event::Request { token, request })
    }

    /// Appends records as one batch if this node leads in `epoch`. Returns their end offset.
    pub(super) fn propose(
        &mut self,
        epoch: Epoch,
        records: Vec<MetadataRecord>,
        version: MetadataVersion,
    ) -> Result<Option<i64>, MetadataError> {
        let base_offset = self.log.end().offset;
        let timestamp_ms = self.wall_ms();
        let batch = metadata_batch(base_offset, epoch, timestamp_ms, &records, version)?;
        self.next_proposal += 1;
        let proposal = self.next_proposal;
        let bytes = batch.len() as u64;
        self.step(Event::Propose { proposal, epoch, batch })?;
        if self.accepted != Some(proposal) {
            return Ok(None);
        }
        let end = base_offset + records.len() as i64;
        let records = Arc::new(records);
        let epoch = epoch.0;
        self.pending.push_back(PendingBatch { base_offset, epoch, timestamp_ms, bytes, records });
        Ok(Some(end))
    }

    /// Upgrades `kraft.version` if this node leads in `epoch` and the core accepts it. Returns the
    /// new log end offset.
    pub(super) fn upgrade(
        &mut self,
        epoch: Epoch,
        version: i16,
    ) -> Result<Option<i64>, MetadataError> {
        let before = self.log.end().offset;
        self.step(Event::UpgradeKraftVersion { epoch, version })?;
        let end = self.log.end().offset;
        Ok((end > before).then_some(end))
    }

    /// Makes the log durable and lets the core commit.
    pub(super) fn flush(&mut self) -> Result<(), MetadataError> {
        let end_offset = if is_seeded(Bug::SkipMetadataSync) {
            self.log.end().offset
        } else {
            self.log.flush(self.raft.high_watermark())?
        };
        self.step(Event::Flushed { end_offset })
    }

    fn run(&mut self, mut events: VecDeque<Event>) -> Result<(), MetadataError> {
        while let Some(event) = events.pop_front() {
            let actions = self.raft.step(self.now_ms(), &self.log, event);
            self.execute(actions, &mut events)?;
        }
        if !self.raft.is_fetching_snapshot() {
            self.log.abandon_incoming();
        }
        Ok(())
    }

    fn execute(
        &mut self,
        actions: Vec<Action>,
        events: &mut VecDeque<Event>,
    ) -> Result<(), MetadataError> {
        for action in actions {
            match action {
                Action::Send { id, to, endpoint, request } => {
                    let outgoing = OutgoingRequest { id, to, endpoint, request };
                    let transport = self.transport.as_ref();
                    if transport.is_none_or(|transport| transport.try_send(outgoing).is_err()) {
                        events.push_back(Event::Unreachable { id });
                    }
                }
                Action::Respond { token, response } => self.respond(token, response),
                Action::RespondFetch { token, read } => self.respond_to_fetch(token, &read)?,
                Action::RespondSnapshot { token, read } => {
                    self.respond_to_fetch_snapshot(token, &read)?;
                }
                Action::RejectProposal { .. } => self.accepted = None,
                Action::Flush => self.sync_schedule.appended(),
                Action::HighWatermark { offset } => self.commit(offset)?,
                Action::LeaderChanged { epoch, leader } => {
                    let leader = leader.map(|id| id.0);
                    tracing::debug!(%epoch, ?leader, "metadata quorum leader changed");
                    self.pending.clear();
                    self.transferred = 0;
                    self.driver_events.push(DriverEvent::LeaderChanged);
                }
                Action::LeadershipEstablished { epoch } => {
                    self.driver_events.push(DriverEvent::Established(epoch));
                }
                Action::ShutdownComplete => self.driver_events.push(DriverEvent::ShutdownComplete),
                Action::Fatal(fault) => return Err(fault.into()),
                change => self.execute_storage_action(change, events)?,
            }
        }
        Ok(())
    }

    /// Executes a storage action synchronously, as the core requires.
    fn execute_storage_action(
        &mut self,
        action: Action,
        events: &mut VecDeque<Event>,
    ) -> Result<(), MetadataError> {
        let now_ms = self.wall_ms();
        match action {
            Action::WriteQuorumState(election) => {
                let history = self.raft.history();
                let voters = history.voters().iter().map(|voter| voter.key.id);
                let disk = self.log.disk.as_ref();
                state::store(disk, &self.log.dir, &election, history.kraft_version(), voters)?;
            }
            Action::AppendControl { epoch, records } => {
                let batch = control_batch(self.log.end().offset, epoch, now_ms, &records);
                self.append(&batch, epoch, events)?;
            }
            Action::Append { proposal, epoch, batch } => {
                self.accepted = Some(proposal);
                self.append(&batch, epoch, events)?;
            }
            Action::AppendFetched { epoch, records } => {
                if let Err(error) = self.append(&records, epoch, events) {
                    if !is_invalid_batch(&error) && !is_seeded(Bug::IgnoreMetadataWriteErrors) {
                        return Err(error);
                    }
                    tracing::warn!(%error, "dropped invalid metadata batches; fetching them again");
                    events.push_front(Event::LogChanged { control: Vec::new() });
                }
            }
            Action::Truncate { end_offset } => {
                self.log.truncate(end_offset, now_ms)?;
                events.push_front(Event::LogChanged { control: Vec::new() });
            }
            Action::WriteSnapshot { id, position, bytes } => {
                self.log.write_incoming(id, position, &bytes)?;
                let end = position + bytes.len() as u64;
                self.steps += u64::from(end > self.transferred);
                self.transferred = self.transferred.max(end);
            }
            Action::InstallSnapshot { id } => {
                let control = self.install(id, now_ms)?;
                events.push_front(Event::SnapshotInstalled { control });
            }
            _ => {}
        }
        Ok(())
    }

    fn append(
        &mut self,
        records: &Bytes,
        epoch: Epoch,
        events: &mut VecDeque<Event>,
    ) -> Result<(), MetadataError> {
        let before = self.log.end().offset;
        let control = self.log.append(records, epoch, self.wall_ms())?;
        if self.log.end().offset > before {
            self.steps += 1;
            self.transferred = 0;
        }
        events.push_front(Event::LogChanged { control });
        Ok(())
    }

    fn install(
        &mut self,
        id: LogPosition,
        now_ms: i64,
    ) -> Result<Vec<ControlRecord>, MetadataError> {
        let snapshot = self.log.install_incoming(id, now_ms)?;
        let before = Arc::clone(self.image());
        self.loader = Loader::default();
        let mut published = load_snapshot(&mut self.loader, id, &snapshot)?;
        if let Some(PublishedImage { image, changes }) = &mut published {
            // A snapshot does not record deletions, so compare the images.
            *changes = ImageChanges::between(&before, image);
        }
        self.applied = id.offset;
        self.transferred = 0;
        self.driver_events.push(DriverEvent::Committed { offset: id.offset, published });
        Ok(snapshot.control)
    }

    /// Applies everything below the offset and publishes it as one image.
    fn commit(&mut self, offset: i64) -> Result<(), MetadataError> {
        while self.applied < offset {
            let pending = self.pending.front().map_or(offset, |pending| pending.base_offset);
            if pending > self.applied {
                let until = pending.min(offset);
                let (loader, snapshots) = (&mut self.loader, &mut self.snapshot_schedule);
                self.log.replay(self.applied, until, |batch| {
                    snapshots.committed(batch.bytes as u64);
                    load_batch(loader, &batch)
                })?;
                self.applied = until;
            } else if let Some(pending) = self.pending.pop_front() {
                let PendingBatch { base_offset, epoch, timestamp_ms, bytes, records } = pending;
                self.snapshot_schedule.committed(bytes);
                let record_count = records.len() - usize::from(is_seeded(Bug::LoseRecordOfImage));
                self.loader.load(base_offset, epoch, timestamp_ms, &records[..record_count])?;
                self.applied = base_offset + records.len() as i64;
            }
        }
        let published = self.loader.publish();
        self.driver_events.push(DriverEvent::Committed { offset, published });
        Ok(())
    }

    fn respond(&mut self, token: Token, response: Response) {
        if let Some(reply) = self.waiting.remove(&token) {
            // A disconnected peer retries.
            let _ = reply.send(response);
        }
    }

    fn respond_to_fetch(&mut self, token: Token, read: &FetchRead) -> Result<(), MetadataError> {
        let end = self.log.end().offset;
        let records = self.log.read(read.offset, end, read.max_bytes as usize)?;
        // Followers would reject a corrupt batch for as long as this node leads.
        verify_served(&records, read.offset).map_err(|source| MetadataError::Batch {
            location: self.log.dir.display().to_string(),
            source,
        })?;
        let response = FetchResponse {
            error: ErrorCode::NONE,
            leadership: read.leadership.clone(),
            high_watermark: read.high_watermark,
            log_start_offset: read.log_start_offset,
            body: FetchBody::Records(records),
        };
        self.respond(token, Response::Fetch(response));
        Ok(())
    }

    fn respond_to_fetch_snapshot(
        &mut self,
        token: Token,
        read: &SnapshotRead,
    ) -> Result<(), MetadataError> {
        let path = self.log.dir.join(snapshot::file_name(read.id));
        let file = self.log.disk.open(&path, OpenMode::Read)?;
        let left = read.size.saturating_sub(read.position).min(u64::from(read.max_bytes));
        let bytes = integrity::read(file.as_ref(), read.position, left as usize)?;
        if (bytes.len() as u64) < left {
            return Err(MetadataError::TornSnapshot(path.display().to_string()));
        }
        let response = FetchSnapshotResponse {
            error: ErrorCode::NONE,
            leadership: read.leadership.clone(),
            snapshot: read.id,
            size: read.size,
            position: read.position,
            bytes,
        };
        self.respond(token, Response::FetchSnapshot(response));
        Ok(())
    }

    /// Prepares a snapshot of the committed image. Returns `None` if the latest snapshot is
    /// current.
    pub(super) fn snapshot_contents(&self) -> Option<(Arc<Image>, SnapshotContents)> {
        let image = Arc::clone(self.image());
        let provenance = image.provenance;
        let id = LogPosition { offset: provenance.end_offset(), epoch: Epoch(provenance.epoch) };
        if id.offset <= self.log.latest_snapshot().map_or(0, |latest| latest.offset) {
            return None;
        }
        let history = self.raft.history();
        // The log may contain a newer, uncommitted version.
        let kraft_version = history.kraft_version_at(id.offset);
        let control = if kraft_version > 0 {
            vec![
                ControlRecord::KraftVersion(kraft_version),
                ControlRecord::Voters(history.voters_at(id.offset).clone()),
            ]
        } else {
            Vec::new()
        };
        let contents = SnapshotContents {
            id,
            timestamp_ms: provenance.last_contained_log_timestamp,
            control,
            records: Vec::new(),
            version: image.features.metadata_version_or_oldest(),
        };
        Some((image, contents))
    }
}

/// Monotonic time, clamped to be non-negative for the core.
fn now_ms(clock: &dyn Clock) -> u64 {
    u64::try_from(clock.monotonic_ms()).unwrap_or(0)
}

/// The voters that formatting wrote to the bootstrap snapshot, or else the static ones. Apache
/// Kafka 4.4 writes that snapshot for static quorums too, without voters.
fn initial_voters(
    options: &MetadataOptions,
    log: &MetadataLog,
) -> Result<VoterHistory, MetadataError> {
    let (mut voters, mut version) = (options.static_voters.clone(), 0);
    for record in log.read_snapshot(LogPosition::BOOTSTRAP)?.unwrap_or_default().control {
        match record {
            ControlRecord::KraftVersion(found) => version = found,
            ControlRecord::Voters(found) if !found.is_empty() => voters = found,
            _ => {}
        }
    }
    Ok(VoterHistory::new(voters, version))
}

fn newest_snapshot(
    options: &MetadataOptions,
    log: &MetadataLog,
) -> Result<Option<(LogPosition, Snapshot)>, MetadataError> {
    let Some(id) = log.latest_snapshot() else { return Ok(None) };
    let snapshot = log.read_snapshot(id).map_err(|error| match error {
        MetadataError::Batch { .. } | MetadataError::TornSnapshot(_) => MetadataError::Lost {
            loss: MetadataLoss::Snapshot(Box::new(error)),
            is_controller: options.quorum.is_controller,
        },
        other => other,
    })?;
    Ok(snapshot.map(|snapshot| (id, snapshot)))
}

/// Reads `quorum-state`. The file is written before the first record, so it was lost if a non-empty
/// log lacks it. That is an error only for a voter in a multi-voter quorum.
fn stored_election(
    options: &MetadataOptions,
    log: &MetadataLog,
    voters: &VoterSet,
) -> Result<ElectionState, MetadataError> {
    let is_controller = options.quorum.is_controller;
    let has_other_voters =
        is_controller && voters.len() > 1 && voters.contains(&options.quorum.key());
    match state::find(log.disk.as_ref(), &log.dir)? {
        None if has_other_voters && log.end().offset > 0 => {
            let loss = MetadataLoss::QuorumState(state::path(&log.dir));
            Err(MetadataError::Lost { loss, is_controller })
        }
        found => Ok(found.unwrap_or_default()),
    }
}

/// Whether an append failed because of the batches, and not because of this node's log or disk.
fn is_invalid_batch(error: &MetadataError) -> bool {
    matches!(
        error,
        MetadataError::Append(AppendError::Batch(_) | AppendError::OffsetOutOfOrder { .. })
    )
}

/// Replays a snapshot so that its last record has the last offset that the snapshot covers.
pub(super) fn load_snapshot(
    loader: &mut Loader,
    id: LogPosition,
    snapshot: &Snapshot,
) -> Result<Option<PublishedImage>, MetadataError> {
    let base = id.offset - snapshot.records.len() as i64;
    loader.load(base, id.epoch.0, snapshot.timestamp_ms, &snapshot.records)?;
    loader.advance(id.offset - 1, id.epoch.0, snapshot.timestamp_ms);
    Ok(loader.publish())
}

pub(super) fn load_batch(loader: &mut Loader, batch: &DecodedBatch) -> Result<(), MetadataError> {
    match &batch.content {
        BatchContent::Control(_) => {
            loader.advance(batch.last_offset, batch.epoch, batch.timestamp_ms);
        }
        BatchContent::Metadata(records) => {
            loader.load(batch.base_offset, batch.epoch, batch.timestamp_ms, records)?;
        }
    }
    Ok(())
}

/// Describes the log's location for error messages.
pub(super) fn location(driver: &Driver) -> String {
    format!("{METADATA_DIR} in {}", driver.log.dir.display())
}
