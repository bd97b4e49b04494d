//! Members of a group with the classic protocol, each with a connection of its own.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use bytes::Bytes;

use crate::ensure;
use crate::error::Result;
use crate::kafka::{self, Connection};

/// The ID of the group that the members join.
pub const GROUP: &str = "large";
/// The first version in which a member without an id gets one, and is in.
const JOIN_VERSION: i16 = 3;
const SYNC_VERSION: i16 = 2;

/// One of many in a group.
pub struct Member {
    connection: Connection,
    id: String,
}

impl Member {
    /// Connects, and does not join yet.
    ///
    /// # Errors
    /// When nobody listens at the address.
    pub fn open(address: &str) -> Result<Self> {
        Ok(Self { connection: Connection::open(address)?, id: String::new() })
    }

    /// Asks to join, or to join again; the answer comes with the others'. A round that the group
    /// has not had yet is a new subscription, which makes all members join again.
    ///
    /// # Errors
    /// When the connection has ended.
    pub fn join(&mut self, round: u8) -> Result<()> {
        // No topics, and something of the member's own behind them.
        let mut metadata = vec![0; 100];
        metadata.push(round);
        let request = JoinGroupRequest {
            group_id: GROUP.to_owned(),
            session_timeout_ms: 45_000,
            rebalance_timeout_ms: 60_000,
            member_id: self.id.clone(),
            protocol_type: "consumer".to_owned(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "range".to_owned(),
                metadata: metadata.into(),
            }],
            ..JoinGroupRequest::default()
        };
        self.connection.send(&kafka::frame(&request, JOIN_VERSION)?)
    }
}

/// Lets all join that have asked, and hands each its assignment.
///
/// # Errors
/// When one is refused.
pub fn assign(members: &mut [Member]) -> Result<()> {
    let mut joined = Vec::new();
    for member in &mut *members {
        let answer = member.connection.receive::<JoinGroupRequest>(JOIN_VERSION)?;
        ensure!(answer.error_code == ErrorCode::NONE, "a member is refused: {answer:?}");
        member.id.clone_from(&answer.member_id);
        joined.push(answer);
    }
    let assignment = Bytes::from_static(&[0; 100]);
    for (member, answer) in members.iter_mut().zip(&joined) {
        let all = answer.members.iter().map(|other| SyncGroupRequestAssignment {
            member_id: other.member_id.clone(),
            assignment: assignment.clone(),
        });
        let request = SyncGroupRequest {
            group_id: GROUP.to_owned(),
            generation_id: answer.generation_id,
            member_id: member.id.clone(),
            assignments: all.collect(),
            ..SyncGroupRequest::default()
        };
        member.connection.send(&kafka::frame(&request, SYNC_VERSION)?)?;
    }
    for member in members {
        let answer = member.connection.receive::<SyncGroupRequest>(SYNC_VERSION)?;
        ensure!(answer.assignment == assignment, "a member gets nothing: {:?}", answer.error_code);
    }
    Ok(())
}
