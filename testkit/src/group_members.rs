//! Classic-protocol group members, each with its own connection.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use bytes::Bytes;

use crate::ensure;
use crate::error::Result;
use crate::kafka::{self, Connection};

/// The ID of the group that the members join.
pub const GROUP: &str = "large";
/// In this version a member without an ID joins in a single round trip.
const JOIN_VERSION: i16 = 3;
const SYNC_VERSION: i16 = 2;

/// A group member.
pub struct Member {
    connection: Connection,
    id: String,
}

impl Member {
    /// Connects without joining.
    ///
    /// # Errors
    ///
    /// Fails if the connection cannot be opened.
    pub fn open(address: &str) -> Result<Self> {
        Ok(Self { connection: Connection::open(address)?, id: String::new() })
    }

    /// Sends JoinGroup without waiting for the response. A new `round` changes the subscription,
    /// which triggers a rebalance.
    ///
    /// # Errors
    ///
    /// Fails if the connection is closed.
    pub fn join(&mut self, round: u8) -> Result<()> {
        // An empty subscription followed by user data.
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

/// Completes the pending joins and distributes assignments with SyncGroup.
///
/// # Errors
///
/// Fails if a member is rejected.
pub fn assign(members: &mut [Member]) -> Result<()> {
    let mut joined = Vec::new();
    for member in &mut *members {
        let response = member.connection.receive::<JoinGroupRequest>(JOIN_VERSION)?;
        ensure!(response.error_code == ErrorCode::NONE, "failed to join the group: {response:?}");
        member.id.clone_from(&response.member_id);
        joined.push(response);
    }
    let assignment = Bytes::from_static(&[0; 100]);
    for (member, response) in members.iter_mut().zip(&joined) {
        let all = response.members.iter().map(|other| SyncGroupRequestAssignment {
            member_id: other.member_id.clone(),
            assignment: assignment.clone(),
        });
        let request = SyncGroupRequest {
            group_id: GROUP.to_owned(),
            generation_id: response.generation_id,
            member_id: member.id.clone(),
            assignments: all.collect(),
            ..SyncGroupRequest::default()
        };
        member.connection.send(&kafka::frame(&request, SYNC_VERSION)?)?;
    }
    for member in members {
        let response = member.connection.receive::<SyncGroupRequest>(SYNC_VERSION)?;
        ensure!(response.assignment == assignment, "no assignment: {:?}", response.error_code);
    }
    Ok(())
}
