//! Differences to Apache Kafka that are decisions.

use barnabas_wire::ApiKey;

use super::server::Side;
use super::users::User;

/// What we say instead of something that Apache Kafka says.
struct Difference {
    api: ApiKey,
    side: Side,
    /// The user who gets this answer; none for everybody.
    user: Option<User>,
    theirs: &'static str,
    ours: &'static str,
}

/// A node of the quorum that gets nonsense says so before it looks at the cluster.
const NONSENSE: Difference = Difference {
    api: ApiKey::Vote,
    side: Side::Controller,
    user: None,
    theirs: "error_code=INCONSISTENT_CLUSTER_ID",
    ours: "error_code=INVALID_REQUEST",
};

const DIFFERENCES: &[Difference] = &[
    NONSENSE,
    Difference { api: ApiKey::BeginQuorumEpoch, ..NONSENSE },
    Difference { api: ApiKey::EndQuorumEpoch, ..NONSENSE },
    Difference { api: ApiKey::FetchSnapshot, ..NONSENSE },
    Difference { api: ApiKey::AddRaftVoter, ..NONSENSE },
    Difference { api: ApiKey::AddRaftVoter, side: Side::Broker, ..NONSENSE },
    // A refusal is reported once, not again for each partition.
    Difference {
        api: ApiKey::Fetch,
        side: Side::Controller,
        user: None,
        theirs: " {topic=\"absent\" {partition_index=0 error_code=CLUSTER_AUTHORIZATION_FAILED}} \
                 {topic=\"t\" {partition_index=0 error_code=CLUSTER_AUTHORIZATION_FAILED}}",
        ours: "",
    },
    // The result names the user that it is about.
    Difference {
        api: ApiKey::DescribeUserScramCredentials,
        side: Side::Broker,
        user: None,
        theirs: "{user=\"\" ",
        ours: "{user=\"somebody\" ",
    },
    // The epoch of the broker is looked at, whatever is asked.
    Difference {
        api: ApiKey::AlterPartition,
        side: Side::Controller,
        user: None,
        theirs: "error_code=NONE",
        ours: "error_code=STALE_BROKER_EPOCH",
    },
    // This user has ClusterAction, as brokers do. They have to know of every transaction, because
    // they end those that nobody coordinates.
    Difference {
        api: ApiKey::ListTransactions,
        side: Side::Broker,
        user: Some(User::Wrong),
        theirs: "error_code=NONE",
        ours: "error_code=NONE {transactional_id=\"orders\"}",
    },
    // A topic that is created on demand is there with the answer.
    Difference {
        api: ApiKey::Metadata,
        side: Side::Broker,
        user: None,
        theirs: "error_code=UNKNOWN_TOPIC_OR_PARTITION name=\"made-2\"",
        ours: "error_code=NONE name=\"made-2\" {error_code=NONE partition_index=0}",
    },
    Difference {
        api: ApiKey::Metadata,
        side: Side::Broker,
        user: None,
        theirs: "error_code=UNKNOWN_TOPIC_OR_PARTITION name=\"made-3\"",
        ours: "error_code=NONE name=\"made-3\" {error_code=NONE partition_index=0}",
    },
];

/// Whether the answers can be compared. Apache Kafka's controllers fail to describe credentials and
/// delegation tokens. What ApiVersions lists are the APIs that there are, not rights.
pub(super) fn is_comparable(api: ApiKey, side: Side) -> bool {
    match api {
        ApiKey::ApiVersions => false,
        ApiKey::DescribeUserScramCredentials | ApiKey::DescribeDelegationToken => {
            side == Side::Broker
        }
        _ => true,
    }
}

/// What we have to answer a user to whom Apache Kafka answers `theirs`.
pub(super) fn expected(api: ApiKey, side: Side, user: User, theirs: &str) -> String {
    let known = DIFFERENCES.iter().filter(|known| {
        known.api == api && known.side == side && known.user.is_none_or(|only| only == user)
    });
    known.fold(theirs.to_owned(), |said, known| said.replace(known.theirs, known.ours))
}
