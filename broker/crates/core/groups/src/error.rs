//! Why a group request is refused, and Kafka's code for it.

use barnabas_wire::ErrorCode;

/// A refused group request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum GroupError {
    /// This broker has no room for another group.
    #[error("too many groups")]
    CoordinatorNotAvailable,
    /// Another client took over the group instance id.
    #[error("the group instance id belongs to another member now")]
    FencedInstanceId,
    /// The member has to give up its partitions and join again.
    #[error("the member has another epoch: it has to join again")]
    FencedMemberEpoch,
    /// There is no such group.
    #[error("no such group")]
    GroupIdNotFound,
    /// `group.max.size` is reached.
    #[error("the group is full")]
    GroupMaxSizeReached,
    /// The topic's offsets are in use.
    #[error("the group is subscribed to the topic")]
    GroupSubscribedToTopic,
    /// The member is of another generation.
    #[error("not the generation of the group")]
    IllegalGeneration,
    /// The member supports no protocol that all others do.
    #[error("no protocol in common with the group")]
    InconsistentGroupProtocol,
    /// Empty where a name is needed.
    #[error("not a group id")]
    InvalidGroupId,
    /// A subscription that cannot be matched with names of topics.
    #[error("not a regular expression for names of topics, or a too large one")]
    InvalidRegularExpression,
    /// Not a value that the protocol allows.
    #[error("invalid request")]
    InvalidRequest,
    /// A StreamsGroupHeartbeat that breaks the protocol, and how.
    #[error("{0}")]
    InvalidStreamsHeartbeat(&'static str),
    /// An application that cannot have tasks, and why.
    #[error("the topology of the application is not valid: {0}")]
    InvalidTopology(&'static str),
    /// Outside of `group.min.session.timeout.ms` and `group.max.session.timeout.ms`.
    #[error("session timeout out of bounds")]
    InvalidSessionTimeout,
    /// The member has to join again with the id that comes with this error.
    #[error("join again with this member id")]
    MemberIdRequired,
    /// The group's metadata does not fit in a record.
    #[error("the metadata of the group is too large")]
    MetadataTooLarge,
    /// The group still has members.
    #[error("the group has members")]
    NonEmptyGroup,
    /// Another broker is the coordinator now.
    #[error("not the coordinator of the group")]
    NotCoordinator,
    /// `offset.metadata.max.bytes` is exceeded.
    #[error("the metadata of the offset is too large")]
    OffsetMetadataTooLarge,
    /// The member has to join again.
    #[error("the group is rebalancing")]
    RebalanceInProgress,
    /// The member commits or fetches with an epoch that is not its own.
    #[error("not the epoch of the member")]
    StaleMemberEpoch,
    /// The coordinator does not know the member.
    #[error("no such member")]
    UnknownMemberId,
    /// The member with the group instance id has not left.
    #[error("the group instance id belongs to a member that has not left")]
    UnreleasedInstanceId,
    /// `group.consumer.assignors` does not have it.
    #[error("no such assignor")]
    UnsupportedAssignor,
    /// A member with the consumer protocol needs a newer version of the API.
    #[error("not a version for members of consumer groups")]
    UnsupportedVersion,
}

impl GroupError {
    /// Kafka's error code.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::CoordinatorNotAvailable => ErrorCode::COORDINATOR_NOT_AVAILABLE,
            Self::FencedInstanceId => ErrorCode::FENCED_INSTANCE_ID,
            Self::FencedMemberEpoch => ErrorCode::FENCED_MEMBER_EPOCH,
            Self::GroupIdNotFound => ErrorCode::GROUP_ID_NOT_FOUND,
            Self::GroupMaxSizeReached => ErrorCode::GROUP_MAX_SIZE_REACHED,
            Self::GroupSubscribedToTopic => ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC,
            Self::IllegalGeneration => ErrorCode::ILLEGAL_GENERATION,
            Self::InconsistentGroupProtocol => ErrorCode::INCONSISTENT_GROUP_PROTOCOL,
            Self::InvalidGroupId => ErrorCode::INVALID_GROUP_ID,
            Self::InvalidRegularExpression => ErrorCode::INVALID_REGULAR_EXPRESSION,
            Self::InvalidRequest | Self::InvalidStreamsHeartbeat(_) => ErrorCode::INVALID_REQUEST,
            Self::InvalidTopology(_) => ErrorCode::STREAMS_INVALID_TOPOLOGY,
            Self::InvalidSessionTimeout => ErrorCode::INVALID_SESSION_TIMEOUT,
            Self::MemberIdRequired => ErrorCode::MEMBER_ID_REQUIRED,
            Self::MetadataTooLarge => ErrorCode::UNKNOWN_SERVER_ERROR,
            Self::NonEmptyGroup => ErrorCode::NON_EMPTY_GROUP,
            Self::NotCoordinator => ErrorCode::NOT_COORDINATOR,
            Self::OffsetMetadataTooLarge => ErrorCode::OFFSET_METADATA_TOO_LARGE,
            Self::RebalanceInProgress => ErrorCode::REBALANCE_IN_PROGRESS,
            Self::StaleMemberEpoch => ErrorCode::STALE_MEMBER_EPOCH,
            Self::UnknownMemberId => ErrorCode::UNKNOWN_MEMBER_ID,
            Self::UnreleasedInstanceId => ErrorCode::UNRELEASED_INSTANCE_ID,
            Self::UnsupportedAssignor => ErrorCode::UNSUPPORTED_ASSIGNOR,
            Self::UnsupportedVersion => ErrorCode::UNSUPPORTED_VERSION,
        }
    }
}
