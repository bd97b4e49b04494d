//! ACL operations and resources.

/// An operation on a resource (`AclOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    /// Alter the resource.
    Alter,
    /// Alter the resource's configs.
    AlterConfigs,
    /// Inter-broker operations.
    ClusterAction,
    /// Create the resource.
    Create,
    /// Create a delegation token for a user.
    CreateTokens,
    /// Delete the resource.
    Delete,
    /// Describe the resource.
    Describe,
    /// Describe the resource's configs.
    DescribeConfigs,
    /// Describe a user's delegation tokens.
    DescribeTokens,
    /// Produce idempotently.
    IdempotentWrite,
    /// Read from the resource.
    Read,
    /// Let an external coordinator complete a transaction (KIP-939).
    TwoPhaseCommit,
    /// Write to the resource.
    Write,
}

impl Operation {
    /// Every operation, by ascending [`Operation::code`].
    pub const ALL: [Self; 13] = [
        Self::Read,
        Self::Write,
        Self::Create,
        Self::Delete,
        Self::Alter,
        Self::Describe,
        Self::ClusterAction,
        Self::DescribeConfigs,
        Self::AlterConfigs,
        Self::IdempotentWrite,
        Self::CreateTokens,
        Self::DescribeTokens,
        Self::TwoPhaseCommit,
    ];

    /// The wire code, which is also the bit position in authorized operations.
    #[must_use]
    pub fn code(self) -> u8 {
        match self {
            Self::Read => 3,
            Self::Write => 4,
            Self::Create => 5,
            Self::Delete => 6,
            Self::Alter => 7,
            Self::Describe => 8,
            Self::ClusterAction => 9,
            Self::DescribeConfigs => 10,
            Self::AlterConfigs => 11,
            Self::IdempotentWrite => 12,
            Self::CreateTokens => 13,
            Self::DescribeTokens => 14,
            Self::TwoPhaseCommit => 15,
        }
    }
}

/// A kind of resource (`ResourceType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ResourceType {
    /// Topics.
    Topic,
    /// Consumer, share and streams groups.
    Group,
    /// The cluster as a whole.
    Cluster,
    /// Transactional ids.
    TransactionalId,
    /// Delegation tokens, by their ids.
    DelegationToken,
    /// Users, by their principals.
    User,
}

impl ResourceType {
    /// Every type, by ascending [`ResourceType::code`].
    pub const ALL: [Self; 6] = [
        Self::Topic,
        Self::Group,
        Self::Cluster,
        Self::TransactionalId,
        Self::DelegationToken,
        Self::User,
    ];

    /// The wire code.
    #[must_use]
    pub fn code(self) -> u8 {
        match self {
            Self::Topic => 2,
            Self::Group => 3,
            Self::Cluster => 4,
            Self::TransactionalId => 5,
            Self::DelegationToken => 6,
            Self::User => 7,
        }
    }

    /// Converts from the wire code.
    #[must_use]
    pub fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| i8::try_from(kind.code()) == Ok(code))
    }
}

/// The target of an operation (a literal `ResourcePattern`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    /// The cluster as a whole.
    Cluster,
    /// A delegation token, by its id.
    DelegationToken(&'a str),
    /// A consumer, share or streams group.
    Group(&'a str),
    /// A topic, by its name.
    Topic(&'a str),
    /// A transactional id.
    TransactionalId(&'a str),
    /// A user, by its principal: `User:<name>`.
    User(&'a str),
}

impl<'a> Resource<'a> {
    /// The name of the cluster resource (`Resource.CLUSTER_NAME`).
    pub const CLUSTER_NAME: &'static str = "kafka-cluster";

    /// The kind of resource.
    #[must_use]
    pub fn resource_type(self) -> ResourceType {
        match self {
            Self::Cluster => ResourceType::Cluster,
            Self::DelegationToken(_) => ResourceType::DelegationToken,
            Self::Group(_) => ResourceType::Group,
            Self::Topic(_) => ResourceType::Topic,
            Self::TransactionalId(_) => ResourceType::TransactionalId,
            Self::User(_) => ResourceType::User,
        }
    }

    /// The name that ACLs are matched against.
    #[must_use]
    pub fn name(self) -> &'a str {
        match self {
            Self::Cluster => Self::CLUSTER_NAME,
            Self::DelegationToken(name)
            | Self::Group(name)
            | Self::Topic(name)
            | Self::TransactionalId(name)
            | Self::User(name) => name,
        }
    }

    /// Operations that make sense for this kind of resource (`AclEntry.supportedOperations`).
    #[must_use]
    pub fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe,
            DescribeConfigs, DescribeTokens, IdempotentWrite, Read, Write,
        };
        match self {
            Self::Cluster => &[
                Create,
                Alter,
                Describe,
                ClusterAction,
                DescribeConfigs,
                AlterConfigs,
                IdempotentWrite,
            ],
            Self::DelegationToken(_) => &[Describe],
            Self::Group(_) => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Topic(_) => {
                &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs]
            }
            Self::TransactionalId(_) => &[Write, Describe],
            Self::User(_) => &[CreateTokens, DescribeTokens],
        }
    }
}
