//! One member.

use crate::record::{ShareAssignment, ShareSubscription};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Member {
    pub(super) id: String,
    pub(super) subscription: ShareSubscription,
    pub(super) current: ShareAssignment,
}

impl Member {
    /// A member that has said nothing yet.
    pub(super) fn new(id: &str) -> Self {
        let subscription = ShareSubscription::default();
        Self { id: id.to_owned(), subscription, current: ShareAssignment::default() }
    }

    /// The topics that it names, each once and in order.
    pub(super) fn topics(&self) -> &[String] {
        &self.subscription.subscribed_topic_names
    }
}
