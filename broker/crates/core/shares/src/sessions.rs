//! Share sessions: which partitions each member of a share group fetches from this broker
//! (`ShareSessionCache`).
//!
//! A session belongs to the connection of its member, and ends with it. Then the member's records
//! are free for others.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::{ErrorCode, Uuid};

/// Partitions that a session may have.
const PARTITIONS_MAX: usize = 10_000;
/// Epochs with a meaning of their own.
const FIRST: i32 = 0;
const LAST: i32 = -1;

/// A partition, by the topic's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicPartition {
    /// The topic that the partition belongs to.
    pub topic_id: Uuid,
    /// The partition's number.
    pub partition: i32,
}

/// What a ShareFetch says of its session.
#[derive(Debug)]
pub struct SessionRequest<'a, C> {
    /// The share group of the member that fetches.
    pub group_id: &'a str,
    /// The member that the session belongs to.
    pub member_id: &'a str,
    /// 0 begins a session, -1 ends it, else the next of the session.
    pub epoch: i32,
    /// Partitions that the session has from now on, unless they are forgotten, too.
    pub added: Vec<TopicPartition>,
    /// Partitions that it no longer has.
    pub forgotten: Vec<TopicPartition>,
    /// Whether the request acknowledges records.
    pub acknowledges: bool,
    /// Where the request came from.
    pub connection: C,
}

/// The request's session cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SessionError {
    /// Records of another session are acknowledged, or there are too many partitions.
    #[error("a new share session has no records to acknowledge, and up to 10,000 partitions")]
    Invalid,
    /// The session has ended, with its connection at the latest.
    #[error("no such share session")]
    NotFound,
    /// A request was lost or repeated.
    #[error("not the next epoch of the share session")]
    InvalidEpoch,
    /// `group.share.max.share.sessions`.
    #[error("the broker has no room for another share session")]
    Full,
}

impl SessionError {
    /// Kafka's error code.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Invalid => ErrorCode::INVALID_REQUEST,
            Self::NotFound => ErrorCode::SHARE_SESSION_NOT_FOUND,
            Self::InvalidEpoch => ErrorCode::INVALID_SHARE_SESSION_EPOCH,
            Self::Full => ErrorCode::SHARE_SESSION_LIMIT_REACHED,
        }
    }
}

/// A session that is over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ended {
    /// The share group of the session's member.
    pub group_id: String,
    /// Its member, whose records are free.
    pub member_id: String,
    /// Where the member may have records.
    pub partitions: Vec<TopicPartition>,
}

type Member = (String, String);

#[derive(Debug)]
struct Session<C> {
    epoch: i32,
    partitions: BTreeSet<TopicPartition>,
    /// Partitions that it had before: the member may still have records there.
    former: BTreeSet<TopicPartition>,
    connection: C,
}

/// All share sessions of one broker. `C` names connections.
#[derive(Debug)]
pub struct ShareSessions<C> {
    most: usize,
    by_member: BTreeMap<Member, Session<C>>,
    by_connection: BTreeSet<(C, Member)>,
}

impl<C: Clone + Ord> ShareSessions<C> {
    /// No sessions, and room for `most`.
    #[must_use]
    pub fn new(most: usize) -> Self {
        Self { most, by_member: BTreeMap::new(), by_connection: BTreeSet::new() }
    }

    /// The partitions that a ShareFetch is about, in an order that gives each its turn to be the
    /// first; none if the session is about to [end](Self::end).
    ///
    /// # Errors
    /// If the request does not fit its session.
    pub fn fetch(
        &mut self,
        request: SessionRequest<'_, C>,
    ) -> Result<Vec<TopicPartition>, SessionError> {
        let member = (request.group_id.to_owned(), request.member_id.to_owned());
        if request.epoch == FIRST {
            return self.begin(member, request);
        }
        let session = self.next(&member, request.epoch)?;
        if request.epoch == LAST {
            return Ok(Vec::new());
        }
        let forgotten: BTreeSet<TopicPartition> = request.forgotten.into_iter().collect();
        for partition in &forgotten {
            session.former.extend(session.partitions.take(partition));
        }
        // Whoever gives up a partition may name it once more, to acknowledge what it still has.
        let mut added = request.added;
        added.retain(|partition| !forgotten.contains(partition));
        let is_new = |partition: &&TopicPartition| !session.partitions.contains(*partition);
        let more = added.iter().filter(is_new).count();
        if session.partitions.len() + more > PARTITIONS_MAX {
            return Err(SessionError::Invalid);
        }
        session.partitions.extend(added);
        if session.partitions.len() + session.former.len() > PARTITIONS_MAX {
            // The locks of records there end by themselves.
            session.former.clear();
        }
        let mut partitions: Vec<_> = session.partitions.iter().copied().collect();
        if !partitions.is_empty() {
            let turn = usize::try_from(request.epoch).unwrap_or(0) % partitions.len();
            partitions.rotate_left(turn);
        }
        Ok(partitions)
    }

    /// A ShareAcknowledge has come.
    ///
    /// # Errors
    /// If the request does not fit its session.
    pub fn acknowledge(
        &mut self,
        group_id: &str,
        member_id: &str,
        epoch: i32,
    ) -> Result<(), SessionError> {
        if epoch == FIRST {
            return Err(SessionError::InvalidEpoch);
        }
        self.next(&(group_id.to_owned(), member_id.to_owned()), epoch).map(|_| ())
    }

    /// Ends the session of a member, if there is one.
    pub fn end(&mut self, group_id: &str, member_id: &str) -> Option<Ended> {
        let member = (group_id.to_owned(), member_id.to_owned());
        let session = self.by_member.remove(&member)?;
        self.by_connection.remove(&(session.connection, member));
        Some(Ended {
            group_id: group_id.to_owned(),
            member_id: member_id.to_owned(),
            partitions: session.partitions.union(&session.former).copied().collect(),
        })
    }

    /// Ends the sessions of a connection that is closed.
    pub fn hang_up(&mut self, connection: &C) -> Vec<Ended> {
        let first = (connection.clone(), Member::default());
        let sessions = self.by_connection.range(first..);
        let of_connection = sessions.take_while(|(other, _)| other == connection);
        let members: Vec<Member> = of_connection.map(|(_, member)| member.clone()).collect();
        members.iter().filter_map(|(group, member)| self.end(group, member)).collect()
    }

    /// Whether members of a group have sessions.
    #[must_use]
    pub fn has_members(&self, group_id: &str) -> bool {
        let next = self.by_member.range((group_id.to_owned(), String::new())..).next();
        next.is_some_and(|((group, _), _)| group == group_id)
    }

    /// How many sessions there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_member.len()
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_member.is_empty()
    }

    fn begin(
        &mut self,
        member: Member,
        request: SessionRequest<'_, C>,
    ) -> Result<Vec<TopicPartition>, SessionError> {
        let partitions: BTreeSet<TopicPartition> = request.added.into_iter().collect();
        if request.acknowledges || partitions.len() > PARTITIONS_MAX {
            return Err(SessionError::Invalid);
        }
        // The member keeps the records that it has.
        let before = self.end(&member.0, &member.1);
        let former = before.into_iter().flat_map(|session| session.partitions);
        let former = former.take(PARTITIONS_MAX - partitions.len()).collect();
        if self.by_member.len() >= self.most {
            return Err(SessionError::Full);
        }
        let asked = partitions.iter().copied().collect();
        let connection = request.connection;
        self.by_connection.insert((connection.clone(), member.clone()));
        self.by_member.insert(member, Session { epoch: 1, partitions, former, connection });
        Ok(asked)
    }

    /// The session, with its epoch moved on.
    fn next(&mut self, member: &Member, epoch: i32) -> Result<&mut Session<C>, SessionError> {
        let session = self.by_member.get_mut(member).ok_or(SessionError::NotFound)?;
        if epoch != LAST {
            if session.epoch != epoch {
                return Err(SessionError::InvalidEpoch);
            }
            session.epoch = epoch.checked_add(1).unwrap_or(1);
        }
        Ok(session)
    }
}
