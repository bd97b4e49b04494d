//! A member of a streams group.

use crate::record::StreamsMember;
use crate::tasks::CurrentTasks;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) description: StreamsMember,
    pub(crate) current: CurrentTasks,
}

impl Member {
    /// Creates a member with default metadata.
    pub(super) fn new(id: &str) -> Self {
        let description = StreamsMember::default();
        Self { id: id.to_owned(), description, current: CurrentTasks::default() }
    }
}
