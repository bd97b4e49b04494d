//! One member.

use bytes::Bytes;

use crate::assignment::CurrentAssignment;
use crate::record::{ClassicProtocol, MemberSubscription};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: String,
    /// On the heap: a map keeps room for eleven members, and most groups have fewer.
    pub(crate) subscription: Box<MemberSubscription>,
    pub(crate) current: CurrentAssignment,
}

impl Member {
    /// A member that has said nothing yet.
    pub(super) fn new(id: &str) -> Self {
        let subscription = Box::default();
        Self { id: id.to_owned(), subscription, current: CurrentAssignment::default() }
    }

    /// The regular expression that it is subscribed to.
    pub(super) fn pattern(&self) -> Option<&str> {
        let pattern = self.subscription.subscribed_topic_regex.as_deref();
        pattern.filter(|pattern| !pattern.is_empty())
    }

    /// Whether it speaks the classic protocol.
    pub(super) fn is_classic(&self) -> bool {
        self.subscription.classic_member_metadata.is_some()
    }

    /// The session timeout that it has asked for: only a member with the classic protocol does.
    pub(super) fn session_timeout_ms(&self) -> Option<i32> {
        let classic = self.subscription.classic_member_metadata.as_ref()?;
        Some(classic.session_timeout_ms)
    }

    /// Its classic protocols, the preferred first.
    pub(super) fn protocols(&self) -> &[ClassicProtocol] {
        let classic = self.subscription.classic_member_metadata.as_ref();
        classic.map_or(&[], |classic| &classic.supported_protocols)
    }

    /// Its metadata for a classic protocol.
    pub(super) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        let protocol = self.protocols().iter().find(|known| known.name == protocol)?;
        Some(&protocol.metadata)
    }
}
