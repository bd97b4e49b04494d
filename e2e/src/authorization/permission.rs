//! Permissions granted by ACLs.

use barnabas_wire::api::create_acls::AclCreation;

/// Kafka's `AclOperation`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
}

/// Kafka's `ResourceType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ResourceType {
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

use Operation::{
    Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
    DescribeTokens, IdempotentWrite, Read, Write,
};
use ResourceType::{Cluster, DelegationToken, Group, Topic, TransactionalId, User};

/// An operation on all resources of a type.
pub(super) type Permission = (Operation, ResourceType);

const ALL: &[Permission] = &[
    (Read, Topic),
    (Write, Topic),
    (Create, Topic),
    (Delete, Topic),
    (Alter, Topic),
    (Describe, Topic),
    (DescribeConfigs, Topic),
    (AlterConfigs, Topic),
    (Read, Group),
    (Delete, Group),
    (Describe, Group),
    (DescribeConfigs, Group),
    (AlterConfigs, Group),
    (Create, Cluster),
    (Alter, Cluster),
    (Describe, Cluster),
    (ClusterAction, Cluster),
    (DescribeConfigs, Cluster),
    (AlterConfigs, Cluster),
    (IdempotentWrite, Cluster),
    (Write, TransactionalId),
    (Describe, TransactionalId),
    (Describe, DelegationToken),
    (CreateTokens, User),
    (DescribeTokens, User),
];

/// Returns every permission that implies none of `permissions`.
pub(super) fn others(permissions: &[Permission]) -> Vec<Permission> {
    let implies_any =
        |granted: &Permission| permissions.iter().any(|required| implies(*granted, *required));
    ALL.iter().filter(|granted| !implies_any(granted)).copied().collect()
}

/// Whether an ACL for `granted` also allows `required` (`StandardAuthorizerData.IMPLIES_DESCRIBE`).
fn implies(granted: Permission, required: Permission) -> bool {
    let implied = match required.0 {
        Describe => [Read, Write, Delete, Alter].contains(&granted.0),
        DescribeConfigs => granted.0 == AlterConfigs,
        _ => false,
    };
    granted.1 == required.1 && (granted.0 == required.0 || implied)
}

/// Builds the ACL that grants a permission to `user`.
pub(super) fn acl(user: &str, (operation, kind): Permission) -> AclCreation {
    const LITERAL: i8 = 3;
    const ALLOW: i8 = 3;
    let name = if kind == Cluster { "kafka-cluster" } else { "*" };
    AclCreation {
        resource_type: kind as i8,
        resource_name: name.to_owned(),
        resource_pattern_type: LITERAL,
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation: operation as i8,
        permission_type: ALLOW,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn others_excludes_implying_permissions() {
        let others = others(&[(Describe, Topic)]);
        assert!(!others.contains(&(Describe, Topic)) && !others.contains(&(Write, Topic)));
        assert!(others.contains(&(Create, Topic)) && others.contains(&(Read, Group)));
    }
}
