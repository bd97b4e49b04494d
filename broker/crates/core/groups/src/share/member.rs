//! A member of a share group.

use crate::record::{ShareAssignment, ShareSubscription};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Member {
    pub(super) id: String,
    pub(super) subscription: ShareSubscription,
    pub(super) current: ShareAssignment,
}

impl Member {
    /// Creates a member with an empty subscription.
    pub(super) fn new(id: &str) -> Self {
        let subscription = ShareSubscription::default();
        Self { id: id.to_owned(), subscription, current: ShareAssignment::default() }
    }

    /// The subscribed topics, sorted and deduplicated.
    pub(super) fn topics(&self) -> &[String] {
        &self.subscription.subscribed_topic_names
    }
}
