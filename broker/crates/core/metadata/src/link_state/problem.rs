//! What stops a link or blocks its promotion.

use serde::{Deserialize, Serialize};

/// One finding about a link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// The kind of problem.
    pub reason: Reason,
    /// A topic or a group. Empty for the whole link.
    pub subject: String,
    /// Complete sentences with the cause and the next step.
    pub message: String,
}

macro_rules! reasons {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// The kind of a [`Problem`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Reason {
            $($(#[$doc])* $name,)*
        }

        impl Reason {
            /// Every reason, in order of declaration.
            pub const ALL: [Self; [$(stringify!($name)),*].len()] = [$(Self::$name),*];

            /// The name in conditions and metric labels.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => stringify!($name),)*
                }
            }
        }
    };
}

reasons! {
    /// The source does not respond.
    SourceUnreachable,
    /// The credentials are missing, malformed or rejected.
    CredentialsInvalid,
    /// The link's user lacks an ACL on the source.
    SourceAccessDenied,
    /// The cluster cannot be a source, for example because it is too old.
    SourceUnsupported,
    /// The bootstrap addresses lead to another cluster than before.
    SourceClusterChanged,
    /// The source no longer lists a copied topic.
    SourceTopicMissing,
    /// The source's topic was deleted and created again.
    SourceRecreated,
    /// The source lost records that the copy has.
    SourceTruncated,
    /// The source deleted records before they were copied.
    SourceAhead,
    /// The source may have removed tombstones or markers before they were copied.
    CompactionMissed,
    /// The source has batches that cannot be stored unchanged.
    UnsupportedRecords,
    /// A config change on the source would keep less data, or a promotion would lose a group's
    /// position.
    ConfigApprovalRequired,
    /// A local topic with the same name cannot become the copy.
    TopicConflict,
    /// This cluster's validation, limits or policies reject a topic or a change to it.
    TopicRejected,
    /// A read-only topic no longer matches the selection.
    TopicNotSelected,
    /// No topic of the source matches the selection.
    NoTopics,
    /// A local partition cannot accept records.
    CopyUnavailable,
    /// A group's offsets could not be read or stored.
    GroupSyncFailed,
    /// A group has local members or commits, so its offsets are left alone.
    GroupInUse,
    /// The source accepted records after the cut-over.
    LateWrites,
    /// The link was restored from a backup.
    Restored,
    /// The copy is behind the source.
    Lagging,
    /// The source accepted records within the quiet period.
    SourceActive,
    /// A transaction is open on the source.
    OpenTransactions,
    /// A selected group has members on the source.
    GroupsActive,
    /// The link of `_schemas` waits for the other links.
    OtherLinksActive,
}
