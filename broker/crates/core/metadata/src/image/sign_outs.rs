//! Console sessions that were signed out before their expiry.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::record::MetadataRecord;
use crate::reserved::StoredEntry;

/// Maximum sessions listed per user. Further sign-outs end all of the user's older sessions.
const SESSIONS_MAX: usize = 16;
const ID_BYTES_MAX: usize = 128;

/// The end of a console session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignOut<'a> {
    /// An opaque id of the user.
    pub user: &'a str,
    /// The id of the session, without spaces.
    pub id: &'a str,
    /// The time of the sign-in, since the Unix epoch.
    pub issued_ms: i64,
    /// The time at which the session would have expired.
    pub expires_ms: i64,
}

/// Sign-outs by user.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SignOutsImage {
    users: OrdMap<String, Arc<UserSignOuts>>,
}

/// Stored as JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct UserSignOuts {
    /// The latest expiry of a signed-out session.
    expires_ms: i64,
    /// Sessions issued at or before this time have ended.
    cutoff_ms: Option<i64>,
    /// Issue times and ids.
    sessions: BTreeSet<(i64, String)>,
}

impl<'a> SignOut<'a> {
    /// Parses a config of the sign-outs' resource.
    #[must_use]
    pub fn parse(user: &'a str, value: &'a str) -> Option<Self> {
        let (id, times) = value.split_once(' ')?;
        let (issued, expires) = times.split_once(' ')?;
        let (issued_ms, expires_ms) = (issued.parse().ok()?, expires.parse().ok()?);
        let fits = user.len().max(id.len()) <= ID_BYTES_MAX;
        fits.then_some(Self { user, id, issued_ms, expires_ms })
    }

    /// Formats as `ID ISSUED_MS EXPIRES_MS`.
    #[must_use]
    pub fn value(&self) -> String {
        format!("{} {} {}", self.id, self.issued_ms, self.expires_ms)
    }
}

impl SignOutsImage {
    /// The number of users with sign-outs.
    #[must_use]
    pub fn count(&self) -> usize {
        self.users.len()
    }

    /// Whether a user has sign-outs.
    #[must_use]
    pub fn contains(&self, user: &str) -> bool {
        self.users.contains_key(user)
    }

    /// Whether a sign-out has ended the session.
    #[must_use]
    pub fn has_ended(&self, session: &SignOut<'_>) -> bool {
        self.users.get(session.user).is_some_and(|user| {
            user.cutoff_ms >= Some(session.issued_ms)
                || user.sessions.iter().any(|(_, id)| id == session.id)
        })
    }

    /// The record that ends `session`.
    #[must_use]
    pub fn record(&self, session: &SignOut<'_>) -> MetadataRecord {
        let stored = self.users.get(session.user).cloned().unwrap_or_default();
        let mut user = Arc::unwrap_or_clone(stored);
        user.expires_ms = user.expires_ms.max(session.expires_ms);
        user.sessions.insert((session.issued_ms, session.id.to_owned()));
        if user.sessions.len() > SESSIONS_MAX {
            let oldest_ms = user.sessions.pop_first().map(|(issued_ms, _)| issued_ms);
            user.cutoff_ms = user.cutoff_ms.max(oldest_ms);
        }
        user.record(session.user)
    }

    /// The records that remove up to `max` users whose sign-outs all expired before `time_ms`.
    #[must_use]
    pub fn removals(&self, time_ms: i64, max: usize) -> Vec<MetadataRecord> {
        let expired = self.users.iter().filter(|(_, user)| user.expires_ms < time_ms);
        expired.take(max).map(|(name, _)| StoredEntry::SignOuts.record(name, None)).collect()
    }

    pub(super) fn replay(&mut self, user: &str, value: Option<&str>) -> serde_json::Result<()> {
        match value {
            Some(json) => self.users.insert(user.to_owned(), Arc::new(serde_json::from_str(json)?)),
            None => self.users.remove(user),
        };
        Ok(())
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(self.users.iter().map(|(name, user)| user.record(name)));
    }
}

impl UserSignOuts {
    fn record(&self, user: &str) -> MetadataRecord {
        StoredEntry::SignOuts.record(user, Some(serde_json::to_string(self).unwrap_or_default()))
    }
}
