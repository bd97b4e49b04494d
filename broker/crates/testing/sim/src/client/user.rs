//! Model of a user whose password and ACLs change.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use barnabas_security::acl::Permission;
use barnabas_security::sasl::{ITERATIONS_MIN, Mechanism, SaslCredentials, ScramMechanism, Secret};
use barnabas_security::{Operation, ResourceType};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::DeleteAclsFilter;

use crate::history::Access;
use crate::network::NODE_RANGE;
use crate::random::Random;

pub(super) const MECHANISM: ScramMechanism = ScramMechanism::Sha256;
/// The minimum that Apache Kafka allows, since every authentication pays this cost.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(ITERATIONS_MIN - 1);
/// `PatternType.LITERAL`.
const LITERAL: i8 = 3;
/// All ranges except the last contain every client.
const RANGES: [&str; 4] = ["0.0.0.0/0", "10.0.0.0/23", "10.0.1.9/24", NODE_RANGE];

/// The expected state of a user.
#[derive(Clone, Debug)]
pub(super) struct User {
    pub(super) name: String,
    /// Number of passwords set so far. Only the last can be valid.
    pub(super) passwords: u32,
    has_password: bool,
    /// The user's ACLs on the topic.
    permissions: BTreeSet<Permission>,
    allowed_host: &'static str,
    denied_host: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UserChange {
    SetPassword,
    DeletePassword,
    CreateAcl(Permission),
    DeleteAcl(Permission),
}

impl User {
    /// Creates a user with no password and no ACLs.
    pub(super) fn new(name: String) -> Self {
        Self {
            name,
            passwords: 0,
            has_password: false,
            permissions: BTreeSet::new(),
            allowed_host: "*",
            denied_host: "*",
        }
    }

    /// Restricts the user's ACLs to random CIDR ranges.
    pub(super) fn with_ranges(self, random: &Random) -> Self {
        Self { allowed_host: random.pick(&RANGES), denied_host: random.pick(&RANGES), ..self }
    }

    /// Picks a random valid change.
    pub(super) fn any_change(&self, random: &Random) -> UserChange {
        if self.passwords == 0 || random.chance(0.4) {
            let deletes = self.has_password && random.chance(0.4);
            return if deletes { UserChange::DeletePassword } else { UserChange::SetPassword };
        }
        // A deny ACL has no visible effect without an allow ACL.
        let is_allowed = self.permissions.contains(&Permission::Allow);
        let permission =
            if is_allowed && random.chance(0.7) { Permission::Deny } else { Permission::Allow };
        if self.permissions.contains(&permission) {
            UserChange::DeleteAcl(permission)
        } else {
            UserChange::CreateAcl(permission)
        }
    }

    /// Applies an acknowledged change.
    pub(super) fn apply(&mut self, change: UserChange) {
        match change {
            UserChange::SetPassword => {
                self.passwords += 1;
                self.has_password = true;
            }
            UserChange::DeletePassword => self.has_password = false,
            UserChange::CreateAcl(permission) => _ = self.permissions.insert(permission),
            UserChange::DeleteAcl(permission) => _ = self.permissions.remove(&permission),
        }
    }

    /// The expected access with password number `password`.
    pub(super) fn expected_access(&self, password: u32) -> Access {
        if !self.has_password || password != self.passwords {
            Access::Unauthenticated
        } else if self.applies(Permission::Allow) && !self.applies(Permission::Deny) {
            Access::Allowed
        } else {
            Access::Unauthorized
        }
    }

    /// The credentials with password number `password`.
    pub(super) fn login(&self, password: u32) -> SaslCredentials {
        let mechanism = Mechanism::Scram(MECHANISM);
        SaslCredentials {
            mechanism,
            user: self.name.clone(),
            password: Secret::new(self.text(password)),
        }
    }

    pub(super) fn next_password(&self) -> ScramCredentialUpsertion {
        let (password, salt) = (self.text(self.passwords + 1), self.name.as_bytes().to_vec());
        let salted = MECHANISM.salted_password(&password, &salt, ITERATIONS);
        ScramCredentialUpsertion {
            name: self.name.clone(),
            mechanism: MECHANISM.id(),
            iterations: ITERATIONS.get().cast_signed(),
            salt: SecretBytes(salt.into()),
            salted_password: SecretBytes(salted.into()),
        }
    }

    pub(super) fn password_deletion(&self) -> ScramCredentialDeletion {
        ScramCredentialDeletion { name: self.name.clone(), mechanism: MECHANISM.id() }
    }

    pub(super) fn acl(&self, topic: &str, permission: Permission) -> AclCreation {
        AclCreation {
            resource_type: ResourceType::Topic.code().cast_signed(),
            resource_name: topic.to_owned(),
            resource_pattern_type: LITERAL,
            principal: self.principal(),
            host: self.host(permission).to_owned(),
            operation: Operation::Describe.code().cast_signed(),
            permission_type: code(permission),
        }
    }

    /// A filter that matches [`Self::acl`].
    pub(super) fn acl_filter(&self, topic: &str, permission: Permission) -> DeleteAclsFilter {
        let acl = self.acl(topic, permission);
        DeleteAclsFilter {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name),
            pattern_type_filter: acl.resource_pattern_type,
            principal_filter: Some(acl.principal),
            host_filter: Some(acl.host),
            operation: acl.operation,
            permission_type: acl.permission_type,
        }
    }

    fn applies(&self, permission: Permission) -> bool {
        self.permissions.contains(&permission) && self.host(permission) != NODE_RANGE
    }

    fn host(&self, permission: Permission) -> &'static str {
        match permission {
            Permission::Allow => self.allowed_host,
            Permission::Deny => self.denied_host,
        }
    }

    fn principal(&self) -> String {
        format!("User:{}", self.name)
    }

    fn text(&self, password: u32) -> String {
        format!("{} {password}", self.name)
    }
}

/// The wire code.
fn code(permission: Permission) -> i8 {
    match permission {
        Permission::Deny => 2,
        Permission::Allow => 3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_last_password_is_valid_and_deny_wins() {
        let steps = [
            (UserChange::SetPassword, [Access::Unauthorized, Access::Unauthenticated]),
            (UserChange::CreateAcl(Permission::Allow), [Access::Allowed, Access::Unauthenticated]),
            (UserChange::SetPassword, [Access::Unauthenticated, Access::Allowed]),
            (
                UserChange::CreateAcl(Permission::Deny),
                [Access::Unauthenticated, Access::Unauthorized],
            ),
            (UserChange::DeleteAcl(Permission::Deny), [Access::Unauthenticated, Access::Allowed]),
            (UserChange::DeletePassword, [Access::Unauthenticated; 2]),
        ];
        let mut user = User::new("ann".to_owned());
        for (change, expected) in steps {
            user.apply(change);
            assert_eq!(
                [1, 2].map(|password| user.expected_access(password)),
                expected,
                "{change:?}"
            );
        }
    }
}
