//! The decisions of a link's coordinator.
//!
//! In each round the shell observes the source, then polls the partition leaders, and executes the
//! resulting [`Plan`]. The coordinator only remembers measurements, so a successor resumes from the
//! metadata image.

mod configs;
mod cutover;
mod groups;
mod late_writes;
mod observation;
mod offsets;
mod planner;
mod positions;
mod progress;
mod promotion;
mod round;
mod shares;
mod status;
#[cfg(test)]
mod tests;
mod topics;
mod unselected;

pub use configs::source_config_keys;
pub use observation::{
    GroupProtocol, Observation, Query, Relation, SourceEnd, SourceGroup, SourceTopic, Survey,
};
pub use planner::{Plan, Planner};
pub use round::{Round, problem};
pub use unselected::UnselectedGroups;
