//! What a cluster link does to a replica.

mod copy;
mod epochs;
mod follower;
mod seal_state;
mod sealing;

pub use copy::{CopyError, CopyState};
