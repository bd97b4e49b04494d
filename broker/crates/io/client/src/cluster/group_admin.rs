//! Describes groups of all types, and reads and sets their offsets, without joining them.

mod find;
mod lag;
mod members;
mod offsets;
mod share;
mod streams;

pub use lag::{TopicEnds, is_consuming};
pub use members::{GroupDescription, MemberDescription};
pub use share::SHARE_GROUP;
