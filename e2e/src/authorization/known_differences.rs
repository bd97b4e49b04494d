//! Intentional differences from Apache Kafka.

use barnabas_wire::ApiKey;

use super::server::ListenerType;
use super::users::User;

/// A substitution that turns Apache Kafka's response into ours.
struct Difference {
    api: ApiKey,
    side: ListenerType,
    /// The affected user, or `None` for all users.
    user: Option<User>,
    kafka: &'static str,
    barnabas: &'static str,
}

/// Quorum nodes reject a malformed request before they check the cluster id.
const MALFORMED: Difference = Difference {
    api: ApiKey::Vote,
    side: ListenerType::Controller,
    user: None,
    kafka: "error_code=INCONSISTENT_CLUSTER_ID",
    barnabas: "error_code=INVALID_REQUEST",
};

const DIFFERENCES: &[Difference] = &[
    MALFORMED,
    Difference { api: ApiKey::BeginQuorumEpoch, ..MALFORMED },
    Difference { api: ApiKey::EndQuorumEpoch, ..MALFORMED },
    Difference { api: ApiKey::FetchSnapshot, ..MALFORMED },
    Difference { api: ApiKey::AddRaftVoter, ..MALFORMED },
    Difference { api: ApiKey::AddRaftVoter, side: ListenerType::Broker, ..MALFORMED },
    // A denial is reported once, not per partition.
    Difference {
        api: ApiKey::Fetch,
        side: ListenerType::Controller,
        user: None,
        kafka: " {topic=\"absent\" {partition_index=0 error_code=CLUSTER_AUTHORIZATION_FAILED}} \
                 {topic=\"t\" {partition_index=0 error_code=CLUSTER_AUTHORIZATION_FAILED}}",
        barnabas: "",
    },
    // The result names the user that it is about.
    Difference {
        api: ApiKey::DescribeUserScramCredentials,
        side: ListenerType::Broker,
        user: None,
        kafka: "{user=\"\" ",
        barnabas: "{user=\"somebody\" ",
    },
    // The broker epoch is always validated.
    Difference {
        api: ApiKey::AlterPartition,
        side: ListenerType::Controller,
        user: None,
        kafka: "error_code=NONE",
        barnabas: "error_code=STALE_BROKER_EPOCH",
    },
    // This user has ClusterAction, like a broker. Brokers must see every transaction in order to
    // end those without a coordinator.
    Difference {
        api: ApiKey::ListTransactions,
        side: ListenerType::Broker,
        user: Some(User::OtherAcls),
        kafka: "error_code=NONE",
        barnabas: "error_code=NONE {transactional_id=\"orders\"}",
    },
    // An auto-created topic already exists when the response is sent.
    Difference {
        api: ApiKey::Metadata,
        side: ListenerType::Broker,
        user: None,
        kafka: "error_code=UNKNOWN_TOPIC_OR_PARTITION name=\"made-2\"",
        barnabas: "error_code=NONE name=\"made-2\" {error_code=NONE partition_index=0}",
    },
    Difference {
        api: ApiKey::Metadata,
        side: ListenerType::Broker,
        user: None,
        kafka: "error_code=UNKNOWN_TOPIC_OR_PARTITION name=\"made-3\"",
        barnabas: "error_code=NONE name=\"made-3\" {error_code=NONE partition_index=0}",
    },
];

/// Whether the responses are comparable. Apache Kafka's controllers fail to describe credentials
/// and delegation tokens, and ApiVersions lists supported APIs regardless of ACLs.
pub(super) fn is_comparable(api: ApiKey, side: ListenerType) -> bool {
    match api {
        ApiKey::ApiVersions => false,
        ApiKey::DescribeUserScramCredentials | ApiKey::DescribeDelegationToken => {
            side == ListenerType::Broker
        }
        _ => true,
    }
}

/// Returns our expected response, given Apache Kafka's.
pub(super) fn expected(api: ApiKey, side: ListenerType, user: User, kafka: &str) -> String {
    let differences = DIFFERENCES.iter().filter(|difference| {
        difference.api == api
            && difference.side == side
            && difference.user.is_none_or(|only| only == user)
    });
    differences.fold(kafka.to_owned(), |summary, difference| {
        summary.replace(difference.kafka, difference.barnabas)
    })
}
