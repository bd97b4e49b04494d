//! Describes groups of all types, and reads and sets their offsets, without joining them.

mod ages;
mod description;
mod find;
mod lag;
mod members;
mod offsets;
mod progress;
mod share;
mod streams;

pub use description::{GroupProgress, PartitionProgress};
pub use lag::is_consuming;
pub use members::{GroupDescription, MemberDescription};
pub use progress::{GroupLag, PartitionLag, TopicEnds};
pub use share::SHARE_GROUP;
