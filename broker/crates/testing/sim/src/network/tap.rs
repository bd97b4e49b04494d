//! Decodes traffic to controllers into protocol events for the observer.

use std::collections::BTreeMap;

use barnabas_partitions::PartitionKey;
use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, RequestPartitionData, ResponsePartitionData,
};
use barnabas_wire::api::begin_quorum_epoch::BeginQuorumEpochRequest;
use barnabas_wire::api::envelope::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::api::fetch::{FetchRequest, FetchResponse};
use barnabas_wire::api::fetch_snapshot::FetchSnapshotRequest;
use barnabas_wire::api::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use barnabas_wire::api::vote::{VoteRequest, VoteResponse};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, ResponseHeader, Uuid};
use bytes::{Buf, Bytes, BytesMut};
use tokio::time::Instant;

/// Size of a frame's length prefix.
const PREFIX: usize = 4;

/// A voter of the metadata quorum: its id and its log directory.
pub type VoterKey = (i32, Uuid);

/// A request to add or remove a voter whose response has to wait for the commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VoterChange {
    /// The voter's node id.
    pub voter: i32,
    /// Whether the voter is added.
    pub adds: bool,
    /// When the request was sent; distinguishes it from its retries.
    pub sent: Instant,
}

/// A metadata snapshot on its way to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SnapshotTransfer {
    /// The node id.
    pub node: i32,
    /// The quorum's epoch, as the node knows it.
    pub epoch: i32,
    /// The end offset of the snapshot.
    pub end: i64,
}

/// A protocol event captured on the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WireEvent {
    /// A voter granted its vote, or voted for itself by becoming a candidate.
    Voted {
        /// The voter.
        voter: VoterKey,
        /// The quorum epoch.
        epoch: i32,
        /// The candidate that received the vote.
        candidate: VoterKey,
    },
    /// A controller sent BeginQuorumEpoch.
    Leads {
        /// The quorum epoch.
        epoch: i32,
        /// Node id of the leader.
        leader: i32,
    },
    /// A node fetches the metadata log.
    Fetches,
    /// The leader responds to a Fetch with the id of a snapshot.
    OffersSnapshot {
        /// The snapshot, and the node that fetched.
        snapshot: SnapshotTransfer,
        /// The high watermark that the node reported for its own log; -1 if unknown.
        committed: i64,
    },
    /// A node fetches a snapshot that is to replace its metadata log.
    FetchesSnapshot(SnapshotTransfer),
    /// A controller received a voter change request.
    VotersRequested(VoterChange),
    /// The controller responds with success.
    VotersChanged(VoterChange),
    /// The active controller accepted a change of an ISR.
    Altered {
        /// Id of the topic.
        topic: Uuid,
        /// The leader's request for the partition.
        requested: RequestPartitionData,
        /// The controller's response for the partition.
        applied: ResponsePartitionData,
    },
    /// A leader confirmed the marker of a transaction.
    Marked {
        /// The partition that received the marker.
        partition: PartitionKey,
        /// The log end offset before the marker.
        end: i64,
        /// The leader's high watermark at response time.
        high_watermark: i64,
    },
}

/// Decoder for one connection. Side 0 sends requests and side 1 responses.
#[derive(Debug, Default)]
pub(super) struct Tap {
    partial: [BytesMut; 2],
    /// In-flight requests by correlation id.
    in_flight: BTreeMap<i32, (i16, PendingRequest)>,
}

#[derive(Debug)]
enum PendingRequest {
    Vote(VoteRequest),
    Fetch(FetchRequest),
    Alter(AlterPartitionRequest),
    Voters(VoterChange),
    /// In an Envelope, with the version of the request inside.
    ForwardedVoters(VoterChange, i16),
}

impl Tap {
    /// A side sent these bytes.
    pub(super) fn sent(&mut self, side: usize, bytes: &[u8], events: &mut Vec<WireEvent>) {
        self.partial[side].extend_from_slice(bytes);
        while let Some(frame) = next_frame(&mut self.partial[side]) {
            // Ignore undecodable frames; the receiver handles them.
            let _ = match side {
                0 => self.on_request(frame, events),
                _ => self.on_response(frame, events),
            };
        }
    }

    fn on_request(&mut self, frame: Bytes, events: &mut Vec<WireEvent>) -> Option<()> {
        let mut decoder = Decoder::new(frame);
        let header = RequestHeader::decode(&mut decoder).ok()?;
        let version = header.api_version;
        let pending = match header.api_key {
            ApiKey::Vote => {
                let request = VoteRequest::decode(&mut decoder, version).ok()?;
                events.extend(self_votes(&request));
                PendingRequest::Vote(request)
            }
            ApiKey::BeginQuorumEpoch => {
                let request = BeginQuorumEpochRequest::decode(&mut decoder, version).ok()?;
                let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
                events.extend(partitions.map(|data| WireEvent::Leads {
                    epoch: data.leader_epoch,
                    leader: data.leader_id,
                }));
                return Some(());
            }
            ApiKey::Fetch => {
                let request = FetchRequest::decode(&mut decoder, version).ok()?;
                events.push(WireEvent::Fetches);
                PendingRequest::Fetch(request)
            }
            ApiKey::FetchSnapshot => {
                let request = FetchSnapshotRequest::decode(&mut decoder, version).ok()?;
                events.extend(snapshot_fetch(&request));
                return Some(());
            }
            ApiKey::AlterPartition => {
                PendingRequest::Alter(AlterPartitionRequest::decode(&mut decoder, version).ok()?)
            }
            ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter => {
                let change = voter_change(&header, &mut decoder)?;
                events.push(WireEvent::VotersRequested(change));
                PendingRequest::Voters(change)
            }
            ApiKey::Envelope => {
                let envelope = EnvelopeRequest::decode(&mut decoder, version).ok()?;
                let mut inside = Decoder::new(envelope.request_data.0);
                let forwarded = RequestHeader::decode(&mut inside).ok()?;
                let change = voter_change(&forwarded, &mut inside)?;
                events.push(WireEvent::VotersRequested(change));
                PendingRequest::ForwardedVoters(change, forwarded.api_version)
            }
            _ => return None,
        };
        self.in_flight.insert(header.correlation_id, (version, pending));
        Some(())
    }

    fn on_response(&mut self, frame: Bytes, events: &mut Vec<WireEvent>) -> Option<()> {
        let correlation = i32::from_be_bytes(*frame.first_chunk()?);
        let (version, pending) = self.in_flight.remove(&correlation)?;
        let mut decoder = Decoder::new(frame);
        match pending {
            PendingRequest::Vote(request) => {
                ResponseHeader::decode(&mut decoder, ApiKey::Vote, version).ok()?;
                let response = VoteResponse::decode(&mut decoder, version).ok()?;
                events.extend(votes(&request, &response));
            }
            PendingRequest::Fetch(request) => {
                ResponseHeader::decode(&mut decoder, ApiKey::Fetch, version).ok()?;
                let response = FetchResponse::decode(&mut decoder, version).ok()?;
                events.extend(snapshot_offer(&request, &response));
            }
            PendingRequest::Alter(request) => {
                ResponseHeader::decode(&mut decoder, ApiKey::AlterPartition, version).ok()?;
                let response = AlterPartitionResponse::decode(&mut decoder, version).ok()?;
                events.extend(changes(request, &response));
            }
            PendingRequest::Voters(change) => {
                events.extend(voters_changed(change, version, &mut decoder));
            }
            PendingRequest::ForwardedVoters(change, forwarded_version) => {
                ResponseHeader::decode(&mut decoder, ApiKey::Envelope, version).ok()?;
                let envelope = EnvelopeResponse::decode(&mut decoder, version).ok()?;
                let mut inside = Decoder::new(envelope.response_data?.0);
                events.extend(voters_changed(change, forwarded_version, &mut inside));
            }
        }
        Some(())
    }
}

fn next_frame(partial: &mut BytesMut) -> Option<Bytes> {
    let length = usize::try_from(i32::from_be_bytes(*partial.first_chunk()?)).ok()?;
    if partial.len() < PREFIX + length {
        return None;
    }
    partial.advance(PREFIX);
    Some(partial.split_to(length).freeze())
}

fn snapshot_offer(request: &FetchRequest, response: &FetchResponse) -> Option<WireEvent> {
    let end = response.responses.first()?.partitions.first()?.snapshot_id.end_offset;
    let partition = request.topics.first()?.partitions.first()?;
    // The field's default, `i64::MAX`, means that the sender does not report it.
    let committed = Some(partition.high_watermark).filter(|it| *it != i64::MAX).unwrap_or(-1);
    let (node, epoch) = (request.replica_state.replica_id, partition.current_leader_epoch);
    let snapshot = SnapshotTransfer { node, epoch, end };
    (end >= 0).then_some(WireEvent::OffersSnapshot { snapshot, committed })
}

fn snapshot_fetch(request: &FetchSnapshotRequest) -> Option<WireEvent> {
    let partition = request.topics.first()?.partitions.first()?;
    let (epoch, end) = (partition.current_leader_epoch, partition.snapshot_id.end_offset);
    Some(WireEvent::FetchesSnapshot(SnapshotTransfer { node: request.replica_id, epoch, end }))
}

/// A candidate has implicitly voted for itself.
fn self_votes(request: &VoteRequest) -> impl Iterator<Item = WireEvent> {
    let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.filter(|data| !data.pre_vote).map(|data| {
        let candidate = (data.replica_id, data.replica_directory_id);
        WireEvent::Voted { voter: candidate, epoch: data.replica_epoch, candidate }
    })
}

fn votes(request: &VoteRequest, response: &VoteResponse) -> impl Iterator<Item = WireEvent> {
    let requested = request.topics.iter().flat_map(|topic| &topic.partitions);
    let result = response.topics.iter().flat_map(|topic| &topic.partitions);
    let granted = requested.zip(result).filter(|(requested, result)| {
        !requested.pre_vote && result.vote_granted && result.error_code == ErrorCode::NONE
    });
    granted.map(|(requested, _)| WireEvent::Voted {
        voter: (request.voter_id, requested.voter_directory_id),
        epoch: requested.replica_epoch,
        candidate: (requested.replica_id, requested.replica_directory_id),
    })
}

/// `None` for other APIs, and for auto-join, whose addition is acknowledged before the commit.
fn voter_change(header: &RequestHeader, body: &mut Decoder) -> Option<VoterChange> {
    let (version, sent) = (header.api_version, Instant::now());
    match header.api_key {
        ApiKey::AddRaftVoter => {
            let request = AddRaftVoterRequest::decode(body, version).ok()?;
            let change = VoterChange { voter: request.voter_id, adds: true, sent };
            request.ack_when_committed.then_some(change)
        }
        ApiKey::RemoveRaftVoter => {
            let request = RemoveRaftVoterRequest::decode(body, version).ok()?;
            Some(VoterChange { voter: request.voter_id, adds: false, sent })
        }
        _ => None,
    }
}

/// Reads the response to a change, header included.
fn voters_changed(change: VoterChange, version: i16, response: &mut Decoder) -> Option<WireEvent> {
    let code = if change.adds {
        ResponseHeader::decode(response, ApiKey::AddRaftVoter, version).ok()?;
        AddRaftVoterResponse::decode(response, version).ok()?.error_code
    } else {
        ResponseHeader::decode(response, ApiKey::RemoveRaftVoter, version).ok()?;
        RemoveRaftVoterResponse::decode(response, version).ok()?.error_code
    };
    (code == ErrorCode::NONE).then_some(WireEvent::VotersChanged(change))
}

fn changes(request: AlterPartitionRequest, response: &AlterPartitionResponse) -> Vec<WireEvent> {
    let mut events = Vec::new();
    if response.error_code != ErrorCode::NONE {
        return events;
    }
    for topic in request.topics {
        let result = response.topics.iter().find(|result| result.topic_id == topic.topic_id);
        let result = result.map_or(&[][..], |result| &result.partitions);
        for requested in topic.partitions {
            let applied =
                result.iter().find(|applied| applied.partition_index == requested.partition_index);
            if let Some(applied) = applied.filter(|applied| applied.error_code == ErrorCode::NONE) {
                events.push(WireEvent::Altered {
                    topic: topic.topic_id,
                    requested,
                    applied: applied.clone(),
                });
            }
        }
    }
    events
}

#[cfg(test)]
mod tests;
