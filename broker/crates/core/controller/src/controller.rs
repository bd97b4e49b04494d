//! The active controller and its state.

use barnabas_metadata::image::{Delta, Image};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metadata::usage::Reports;
use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::error::FatalControllerError;
use crate::schedule::Schedule;
use crate::session::Sessions;
use crate::space::SpaceReports;
use crate::token_index::TokenIndex;
use crate::topic_index::TopicIndex;
use crate::{ControllerConfig, Quorum};

/// The active controller.
///
/// Its state includes every record that it has written, committed or not.
#[derive(Debug)]
pub struct Controller {
    pub(crate) config: ControllerConfig,
    pub(crate) state: Image,
    pub(crate) sessions: Sessions,
    pub(crate) space: SpaceReports,
    pub(crate) usage_reports: Reports,
    pub(crate) schedule: Schedule,
    pub(crate) token_index: TokenIndex,
    pub(crate) topic_index: TopicIndex,
    pub(crate) random: StdRng,
    /// Milliseconds since the epoch; 0 until it is set.
    pub(crate) wall_ms: i64,
    /// The offset of the next record.
    pub(crate) next_offset: i64,
    /// Number of elections from the ELR that have not been reported yet.
    eligible_elections: u64,
}

impl Controller {
    /// Creates a controller that becomes active at `now_ms`. `state` must contain all records of
    /// earlier epochs, committed. Every unfenced broker gets a new session, except `exited`: a
    /// broker whose previous incarnation must have exited because this process holds its
    /// directories.
    #[must_use]
    pub fn new(
        config: ControllerConfig,
        state: Image,
        next_offset: i64,
        now_ms: u64,
        exited: Option<i32>,
    ) -> Self {
        let mut sessions = Sessions::default();
        for broker in state.cluster.brokers() {
            if !broker.fenced && Some(broker.id) != exited {
                sessions.touch(broker.id, broker.epoch, now_ms);
            }
        }
        let random = StdRng::seed_from_u64(config.seed);
        let schedule = Schedule::new(&config, now_ms);
        let topic_index = TopicIndex::new(&state.topics);
        Self {
            config,
            state,
            sessions,
            space: SpaceReports::default(),
            usage_reports: Reports::default(),
            schedule,
            token_index: TokenIndex::default(),
            topic_index,
            random,
            wall_ms: 0,
            next_offset,
            eligible_elections: 0,
        }
    }

    /// Sets the offset of the next record. Needed because the quorum writes voter records to the
    /// same log.
    pub fn set_next_offset(&mut self, offset: i64) {
        self.next_offset = offset;
    }

    /// Sets the wall-clock time, by which delegation tokens expire.
    pub fn set_wall_ms(&mut self, wall_ms: i64) {
        self.wall_ms = wall_ms;
    }

    /// Sets the current state of the quorum.
    pub fn set_quorum(&mut self, quorum: Quorum) {
        self.config.quorum = quorum;
    }

    /// The metadata with everything written so far.
    #[must_use]
    pub fn state(&self) -> &Image {
        &self.state
    }

    /// How many eligible leader replicas (KIP-966) were elected since the last call.
    pub fn take_eligible_elections(&mut self) -> u64 {
        std::mem::take(&mut self.eligible_elections)
    }

    fn elects_eligible(&self, record: &MetadataRecord) -> bool {
        let MetadataRecord::PartitionChange(change) = record else { return false };
        let topic = self.state.topics.by_id(change.topic_id);
        let partition = topic.and_then(|topic| topic.partition(change.partition_id));
        partition.is_some_and(|partition| partition.elr.contains(&change.leader))
    }

    pub(crate) fn apply(&mut self, records: &[MetadataRecord]) -> Result<(), FatalControllerError> {
        if records.is_empty() {
            return Ok(());
        }
        let mut delta = Delta::new(&self.state);
        for record in records {
            delta.replay(record)?;
        }
        let eligible = records.iter().filter(|record| self.elects_eligible(record)).count();
        self.eligible_elections += eligible as u64;
        self.next_offset += records.len() as i64;
        let (state, changes) = delta.finish(self.state.provenance);
        self.topic_index.update(&self.state.topics, &state.topics, &changes);
        self.state = state;
        Ok(())
    }

    /// Returns the state that would result from applying `records`.
    pub(crate) fn preview(
        &self,
        records: &[MetadataRecord],
    ) -> Result<Image, FatalControllerError> {
        let mut delta = Delta::new(&self.state);
        for record in records {
            delta.replay(record)?;
        }
        Ok(delta.finish(self.state.provenance).0)
    }
}
