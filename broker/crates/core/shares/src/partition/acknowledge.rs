//! Members say what became of their records.

use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::ErrorCode;

use super::runs::{Delivery, Fate, Lock};
use super::{Limits, SharePartition, WriteNumber, lock, released, state};

/// What a member says of a record (`AcknowledgeType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckType {
    /// There was none at this offset.
    Gap,
    /// It was processed.
    Accept,
    /// Somebody should get it again.
    Release,
    /// Nobody should get it again.
    Reject,
    /// The member needs more time (KIP-1222).
    Renew,
}

impl AckType {
    fn from_id(id: i8) -> Option<Self> {
        match id {
            0 => Some(Self::Gap),
            1 => Some(Self::Accept),
            2 => Some(Self::Release),
            3 => Some(Self::Reject),
            4 => Some(Self::Renew),
            _ => None,
        }
    }
}

/// What a member says of a run of records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    /// The first of them.
    pub first: i64,
    /// The last of them.
    pub last: i64,
    /// What it says.
    pub kind: AckType,
}

/// An acknowledgement that cannot be taken; then none of the request is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AckError {
    /// The request makes no sense.
    #[error("the acknowledged offsets or their types are not valid")]
    Invalid,
    /// The member does not have the record, or no longer.
    #[error("the member does not have the record any longer: its lock may have ended")]
    NotAcquired,
    /// `share.renew.acknowledge.enable` is off.
    #[error("locks cannot be renewed: share.renew.acknowledge.enable is false for the group")]
    NotRenewable,
}

impl AckError {
    /// Kafka's error code.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Invalid => ErrorCode::INVALID_REQUEST,
            Self::NotAcquired | Self::NotRenewable => ErrorCode::INVALID_RECORD_STATE,
        }
    }
}

/// Reads the acknowledgements of a request: offsets with one type for all, or with one for each.
///
/// # Errors
/// `Invalid`: they are out of order, or have another number of types, or a type that is unknown or
/// not announced.
pub fn acknowledgements<'a>(
    batches: impl IntoIterator<Item = (i64, i64, &'a [i8])>,
    may_renew: bool,
) -> Result<Vec<Acknowledgement>, AckError> {
    let mut acknowledged: Vec<Acknowledgement> = Vec::new();
    let mut next = 0;
    for (first, last, types) in batches {
        let is_valid = first >= next && first <= last && last < i64::MAX;
        // The offsets of a client may be as far apart as there are numbers.
        let has_one_each = is_valid && i64::try_from(types.len()) == Ok(last - first + 1);
        if !is_valid || types.is_empty() || (types.len() > 1 && !has_one_each) {
            return Err(AckError::Invalid);
        }
        next = last + 1;
        let each = if types.len() > 1 { 0 } else { last - first };
        for (id, offset) in types.iter().zip(first..) {
            let kind = AckType::from_id(*id).ok_or(AckError::Invalid)?;
            if kind == AckType::Renew && !may_renew {
                return Err(AckError::Invalid);
            }
            match acknowledged.last_mut() {
                Some(run) if offset > first && run.kind == kind => run.last = offset,
                _ => {
                    acknowledged.push(Acknowledgement { first: offset, last: offset + each, kind });
                }
            }
        }
    }
    Ok(acknowledged)
}

impl SharePartition {
    /// Takes what a member says, all or nothing. Returns the number of the [write](super::Write)
    /// that has to succeed before the member gets its confirmation; none if there is nothing to
    /// write. Locks that are over have to be [ended](Self::expire) before.
    ///
    /// # Errors
    /// Why nothing was taken.
    pub fn acknowledge(
        &mut self,
        member: &Arc<str>,
        acknowledged: &[Acknowledgement],
        limits: &Limits,
        now_ms: i64,
    ) -> Result<Option<WriteNumber>, AckError> {
        for run in acknowledged {
            self.check(member, run, limits)?;
        }
        let mut number = None;
        for Acknowledgement { first, last, kind } in acknowledged {
            let fate = match kind {
                AckType::Gap | AckType::Reject => Some(Fate::Archived),
                AckType::Accept => Some(Fate::Acknowledged),
                AckType::Release => Some(Fate::Available),
                AckType::Renew => None,
            };
            let (first, last) = ((*first).max(self.start), *last);
            if first > last {
                continue;
            }
            match fate {
                Some(fate) => number = Some(self.settle(first, last, fate, limits)),
                None if is_seeded(Bug::IgnoreRenewals) => {}
                None => {
                    let lock = lock(member, limits, now_ms);
                    let renewed = Delivery::Acquired(lock);
                    self.runs.change(first, last, |run| run.delivery = renewed.clone());
                }
            }
        }
        Ok(number)
    }

    /// Gives back all that a member has, because it has gone. Returns the number of the write, if
    /// there was anything.
    pub fn release(&mut self, member: &str, limits: &Limits) -> Option<WriteNumber> {
        let has = |lock: &Lock| *lock.member == *member;
        let runs = self.runs.iter();
        let held =
            runs.filter(|(_, run)| matches!(&run.delivery, Delivery::Acquired(it) if has(it)));
        let held: Vec<(i64, i64)> = held.map(|(first, run)| (first, run.last)).collect();
        let mut number = None;
        for (first, last) in held {
            number = Some(self.settle(first, last, Fate::Available, limits));
        }
        number
    }

    fn check(
        &self,
        member: &Arc<str>,
        run: &Acknowledgement,
        limits: &Limits,
    ) -> Result<(), AckError> {
        if run.last < self.start {
            return Ok(());
        }
        if run.kind == AckType::Renew && !limits.renews {
            return Err(AckError::NotRenewable);
        }
        if run.last >= self.end {
            let has_none = self.start == self.end;
            return Err(if has_none { AckError::NotAcquired } else { AckError::Invalid });
        }
        let has = |lock: &Lock| lock.member == *member || is_seeded(Bug::IgnoreHolders);
        let mut runs = self.runs.within(run.first.max(self.start), run.last);
        let has_all =
            runs.all(|(_, run)| matches!(&run.delivery, Delivery::Acquired(it) if has(it)));
        if has_all { Ok(()) } else { Err(AckError::NotAcquired) }
    }

    /// Ends the delivery of records that a member has, once the coordinator knows of it.
    fn settle(&mut self, first: i64, last: i64, fate: Fate, limits: &Limits) -> WriteNumber {
        let mut settling = Vec::new();
        let mut from = first;
        self.runs.change(first, last, |run| {
            let fate = match fate {
                Fate::Available => released(run.count, limits),
                fate => fate,
            };
            if let Delivery::Acquired(lock) = &run.delivery {
                run.delivery = Delivery::Settling(lock.clone(), fate);
                settling.push(state(from, run.last, run.count, fate));
            }
            from = run.last + 1;
        });
        self.unwritten.settle(settling)
    }
}
