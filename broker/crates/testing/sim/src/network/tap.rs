//! Reads along on connections to controllers: what they promise each other and their brokers.

use std::collections::BTreeMap;

use barnabas_partitions::PartitionKey;
use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, RequestPartitionData, ResponsePartitionData,
};
use barnabas_wire::api::begin_quorum_epoch::BeginQuorumEpochRequest;
use barnabas_wire::api::envelope::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::api::fetch::FetchRequest;
use barnabas_wire::api::fetch_snapshot::FetchSnapshotRequest;
use barnabas_wire::api::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use barnabas_wire::api::vote::{VoteRequest, VoteResponse};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, ResponseHeader, Uuid};
use bytes::{Buf, Bytes, BytesMut};
use tokio::time::Instant;

/// Length of a frame's length.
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

/// What was said.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Heard {
    /// A voter gave its vote, or asked for others' because it voted for itself.
    Voted {
        /// Who voted.
        voter: VoterKey,
        /// In which epoch.
        epoch: i32,
        /// For whom.
        candidate: VoterKey,
    },
    /// A controller says that it leads the quorum.
    Leads {
        /// In which epoch.
        epoch: i32,
        /// Which one.
        leader: i32,
    },
    /// A node fetches the metadata log.
    Fetches {
        /// Its id.
        node: i32,
        /// The quorum's epoch, as the node knows it.
        epoch: i32,
        /// The high watermark of the node's own log; -1 if unknown.
        committed: i64,
    },
    /// A node fetches a snapshot that is to replace its metadata log.
    FetchesSnapshot {
        /// Its id.
        node: i32,
        /// The quorum's epoch, as the node knows it.
        epoch: i32,
        /// The end offset of the snapshot.
        end: i64,
    },
    /// A controller is asked to change the voters.
    VotersRequested(VoterChange),
    /// The controller responds with success.
    VotersChanged(VoterChange),
    /// The active controller accepted a change of an ISR.
    Altered {
        /// Id of the topic.
        topic: Uuid,
        /// What the leader asked for.
        wanted: RequestPartitionData,
        /// The controller's answer for the partition.
        made: ResponsePartitionData,
    },
    /// A leader confirmed the marker of a transaction.
    Marked {
        /// Where the marker is.
        partition: PartitionKey,
        /// The end of the log before the marker came.
        end: i64,
        /// The leader's high watermark when it answered.
        high_watermark: i64,
    },
}

/// Reads along on one connection. Side 0 asks, side 1 answers.
#[derive(Debug, Default)]
pub(super) struct Tap {
    partial: [BytesMut; 2],
    /// Requests without an answer, by correlation id.
    asked: BTreeMap<i32, (i16, Question)>,
}

#[derive(Debug)]
enum Question {
    Vote(VoteRequest),
    Alter(AlterPartitionRequest),
    Voters(VoterChange),
    /// In an Envelope, with the version of the request inside.
    ForwardedVoters(VoterChange, i16),
}

impl Tap {
    /// A side sent these bytes.
    pub(super) fn sent(&mut self, side: usize, bytes: &[u8], heard: &mut Vec<Heard>) {
        self.partial[side].extend_from_slice(bytes);
        while let Some(frame) = next_frame(&mut self.partial[side]) {
            // What cannot be read is not for this ear: the other side will judge it.
            let _ = match side {
                0 => self.asks(frame, heard),
                _ => self.answers(frame, heard),
            };
        }
    }

    fn asks(&mut self, frame: Bytes, heard: &mut Vec<Heard>) -> Option<()> {
        let mut decoder = Decoder::new(frame);
        let header = RequestHeader::decode(&mut decoder).ok()?;
        let version = header.api_version;
        let question =
            match header.api_key {
                ApiKey::Vote => {
                    let request = VoteRequest::decode(&mut decoder, version).ok()?;
                    heard.extend(own_votes(&request));
                    Question::Vote(request)
                }
                ApiKey::BeginQuorumEpoch => {
                    let request = BeginQuorumEpochRequest::decode(&mut decoder, version).ok()?;
                    let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
                    heard.extend(partitions.map(|data| Heard::Leads {
                        epoch: data.leader_epoch,
                        leader: data.leader_id,
                    }));
                    return Some(());
                }
                ApiKey::Fetch => {
                    heard.extend(fetch(&FetchRequest::decode(&mut decoder, version).ok()?));
                    return Some(());
                }
                ApiKey::FetchSnapshot => {
                    let request = FetchSnapshotRequest::decode(&mut decoder, version).ok()?;
                    heard.extend(snapshot_fetch(&request));
                    return Some(());
                }
                ApiKey::AlterPartition => {
                    Question::Alter(AlterPartitionRequest::decode(&mut decoder, version).ok()?)
                }
                ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter => {
                    let change = voter_change(&header, &mut decoder)?;
                    heard.push(Heard::VotersRequested(change));
                    Question::Voters(change)
                }
                ApiKey::Envelope => {
                    let envelope = EnvelopeRequest::decode(&mut decoder, version).ok()?;
                    let mut inside = Decoder::new(envelope.request_data.0);
                    let forwarded = RequestHeader::decode(&mut inside).ok()?;
                    let change = voter_change(&forwarded, &mut inside)?;
                    heard.push(Heard::VotersRequested(change));
                    Question::ForwardedVoters(change, forwarded.api_version)
                }
                _ => return None,
            };
        self.asked.insert(header.correlation_id, (version, question));
        Some(())
    }

    fn answers(&mut self, frame: Bytes, heard: &mut Vec<Heard>) -> Option<()> {
        let correlation = i32::from_be_bytes(*frame.first_chunk()?);
        let (version, question) = self.asked.remove(&correlation)?;
        let mut decoder = Decoder::new(frame);
        match question {
            Question::Vote(request) => {
                ResponseHeader::decode(&mut decoder, ApiKey::Vote, version).ok()?;
                let response = VoteResponse::decode(&mut decoder, version).ok()?;
                heard.extend(votes(&request, &response));
            }
            Question::Alter(request) => {
                ResponseHeader::decode(&mut decoder, ApiKey::AlterPartition, version).ok()?;
                let response = AlterPartitionResponse::decode(&mut decoder, version).ok()?;
                heard.extend(changes(request, &response));
            }
            Question::Voters(change) => heard.extend(voters_changed(change, version, &mut decoder)),
            Question::ForwardedVoters(change, forwarded_version) => {
                ResponseHeader::decode(&mut decoder, ApiKey::Envelope, version).ok()?;
                let envelope = EnvelopeResponse::decode(&mut decoder, version).ok()?;
                let mut inside = Decoder::new(envelope.response_data?.0);
                heard.extend(voters_changed(change, forwarded_version, &mut inside));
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

fn fetch(request: &FetchRequest) -> Option<Heard> {
    let partition = request.topics.first()?.partitions.first()?;
    // The field's default, `i64::MAX`, means that the sender does not report it.
    let committed = Some(partition.high_watermark).filter(|it| *it != i64::MAX).unwrap_or(-1);
    let (node, epoch) = (request.replica_state.replica_id, partition.current_leader_epoch);
    Some(Heard::Fetches { node, epoch, committed })
}

fn snapshot_fetch(request: &FetchSnapshotRequest) -> Option<Heard> {
    let partition = request.topics.first()?.partitions.first()?;
    let (epoch, end) = (partition.current_leader_epoch, partition.snapshot_id.end_offset);
    Some(Heard::FetchesSnapshot { node: request.replica_id, epoch, end })
}

/// Who asks for votes has given itself its own.
fn own_votes(request: &VoteRequest) -> impl Iterator<Item = Heard> {
    let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.filter(|data| !data.pre_vote).map(|data| {
        let candidate = (data.replica_id, data.replica_directory_id);
        Heard::Voted { voter: candidate, epoch: data.replica_epoch, candidate }
    })
}

fn votes(request: &VoteRequest, response: &VoteResponse) -> impl Iterator<Item = Heard> {
    let asked = request.topics.iter().flat_map(|topic| &topic.partitions);
    let answered = response.topics.iter().flat_map(|topic| &topic.partitions);
    let granted = asked.zip(answered).filter(|(asked, answered)| {
        !asked.pre_vote && answered.vote_granted && answered.error_code == ErrorCode::NONE
    });
    granted.map(|(asked, _)| Heard::Voted {
        voter: (request.voter_id, asked.voter_directory_id),
        epoch: asked.replica_epoch,
        candidate: (asked.replica_id, asked.replica_directory_id),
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
fn voters_changed(change: VoterChange, version: i16, response: &mut Decoder) -> Option<Heard> {
    let code = if change.adds {
        ResponseHeader::decode(response, ApiKey::AddRaftVoter, version).ok()?;
        AddRaftVoterResponse::decode(response, version).ok()?.error_code
    } else {
        ResponseHeader::decode(response, ApiKey::RemoveRaftVoter, version).ok()?;
        RemoveRaftVoterResponse::decode(response, version).ok()?.error_code
    };
    (code == ErrorCode::NONE).then_some(Heard::VotersChanged(change))
}

fn changes(request: AlterPartitionRequest, response: &AlterPartitionResponse) -> Vec<Heard> {
    let mut heard = Vec::new();
    if response.error_code != ErrorCode::NONE {
        return heard;
    }
    for topic in request.topics {
        let answered = response.topics.iter().find(|answered| answered.topic_id == topic.topic_id);
        let answered = answered.map_or(&[][..], |answered| &answered.partitions);
        for wanted in topic.partitions {
            let made = answered.iter().find(|made| made.partition_index == wanted.partition_index);
            if let Some(made) = made.filter(|made| made.error_code == ErrorCode::NONE) {
                heard.push(Heard::Altered { topic: topic.topic_id, wanted, made: made.clone() });
            }
        }
    }
    heard
}

#[cfg(test)]
mod tests;
