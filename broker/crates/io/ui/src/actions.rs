//! The actions that change a cluster. Dispatch rejects those that are not enabled.
//!
//! A success is acknowledged by the cluster. After `SourceError::Unavailable`, the change may have
//! been applied. After any other error, nothing has changed.

mod attempt;
pub(crate) mod dead_letter;
pub(crate) mod offsets;
pub(crate) mod record;
pub(crate) mod topic;

pub(crate) use self::attempt::denial_entry;
pub(crate) use self::dead_letter::{preview_resend, resend};
pub(crate) use self::offsets::{preview_reset, reset};
pub(crate) use self::record::{preview_produce, produce};
pub(crate) use self::topic::create_topic;
