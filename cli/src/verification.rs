//! Compares the topics, records and group offsets of a mirror's or link's two clusters.

mod comparison;
mod link;
mod outcome;
mod partition;
mod progress;
mod steps;
mod survey;

pub(crate) use link::compare_link;
pub(crate) use outcome::{CopyKind, Tolerance};
pub(crate) use steps::Verification;
