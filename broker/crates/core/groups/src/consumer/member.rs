//! A member of a consumer group.

use bytes::Bytes;

use crate::assignment::CurrentAssignment;
use crate::record::{ClassicProtocol, MemberSubscription};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: String,
    /// Boxed because a `BTreeMap` node allocates eleven entries and most groups have fewer members.
    pub(crate) subscription: Box<MemberSubscription>,
    pub(crate) current: CurrentAssignment,
}

impl Member {
    /// Creates a member with an empty subscription.
    pub(super) fn new(id: &str) -> Self {
        let subscription = Box::default();
        Self { id: id.to_owned(), subscription, current: CurrentAssignment::default() }
    }

    /// The subscribed regular expression.
    pub(super) fn pattern(&self) -> Option<&str> {
        let pattern = self.subscription.subscribed_topic_regex.as_deref();
        pattern.filter(|pattern| !pattern.is_empty())
    }

    /// Whether the member uses the classic protocol.
    pub(super) fn is_classic(&self) -> bool {
        self.subscription.classic_member_metadata.is_some()
    }

    /// The requested session timeout. Only classic members specify one.
    pub(super) fn session_timeout_ms(&self) -> Option<i32> {
        let classic = self.subscription.classic_member_metadata.as_ref()?;
        Some(classic.session_timeout_ms)
    }

    /// The supported classic protocols, in order of preference.
    pub(super) fn protocols(&self) -> &[ClassicProtocol] {
        let classic = self.subscription.classic_member_metadata.as_ref();
        classic.map_or(&[], |classic| &classic.supported_protocols)
    }

    /// The member's metadata for a classic protocol.
    pub(super) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        let protocol = self.protocols().iter().find(|entry| entry.name == protocol)?;
        Some(&protocol.metadata)
    }
}
