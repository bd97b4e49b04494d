//! A user whose password and rights change.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use barnabas_security::acl::Permission;
use barnabas_security::sasl::{ITERATIONS_MIN, Login, Mechanism, ScramMechanism, Secret};
use barnabas_security::{Operation, ResourceType};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::DeleteAclsFilter;

use crate::history::Access;
use crate::random::Random;

/// Of all passwords.
pub(super) const MECHANISM: ScramMechanism = ScramMechanism::Sha256;
/// Each login takes them: as few as Apache Kafka allows.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(ITERATIONS_MIN - 1);
/// `PatternType.LITERAL`.
const LITERAL: i8 = 3;

/// A user as the cluster has to know it.
#[derive(Clone, Debug)]
pub(super) struct User {
    pub(super) name: String,
    /// How many passwords it has had. Only the last one may be valid.
    pub(super) passwords: u32,
    has_password: bool,
    /// What its ACLs for the topic say.
    permissions: BTreeSet<Permission>,
}

/// What an administrator does to a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    SetPassword,
    DeletePassword,
    CreateAcl(Permission),
    DeleteAcl(Permission),
}

impl User {
    /// A user without password and rights.
    pub(super) fn new(name: String) -> Self {
        Self { name, passwords: 0, has_password: false, permissions: BTreeSet::new() }
    }

    /// Something that can be done to it.
    pub(super) fn any_change(&self, random: &Random) -> Change {
        if self.passwords == 0 || random.chance(0.4) {
            let deletes = self.has_password && random.chance(0.4);
            return if deletes { Change::DeletePassword } else { Change::SetPassword };
        }
        // To deny what is not allowed changes nothing that anybody sees.
        let is_allowed = self.permissions.contains(&Permission::Allow);
        let permission =
            if is_allowed && random.chance(0.7) { Permission::Deny } else { Permission::Allow };
        if self.permissions.contains(&permission) {
            Change::DeleteAcl(permission)
        } else {
            Change::CreateAcl(permission)
        }
    }

    /// The cluster says that this was done.
    pub(super) fn apply(&mut self, change: Change) {
        match change {
            Change::SetPassword => {
                self.passwords += 1;
                self.has_password = true;
            }
            Change::DeletePassword => self.has_password = false,
            Change::CreateAcl(permission) => _ = self.permissions.insert(permission),
            Change::DeleteAcl(permission) => _ = self.permissions.remove(&permission),
        }
    }

    /// What it may do with one of its passwords.
    pub(super) fn right(&self, password: u32) -> Access {
        if !self.has_password || password != self.passwords {
            Access::Unauthenticated
        } else if self.permissions.iter().eq([&Permission::Allow]) {
            Access::Allowed
        } else {
            Access::Unauthorized
        }
    }

    /// How it says who it is with one of its passwords.
    pub(super) fn login(&self, password: u32) -> Login {
        let mechanism = Mechanism::Scram(MECHANISM);
        Login { mechanism, user: self.name.clone(), password: Secret::new(self.text(password)) }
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
            host: "*".to_owned(),
            operation: Operation::Describe.code().cast_signed(),
            permission_type: code(permission),
        }
    }

    /// Finds the same ACL.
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

    fn principal(&self) -> String {
        format!("User:{}", self.name)
    }

    fn text(&self, password: u32) -> String {
        format!("{} {password}", self.name)
    }
}

/// The number in requests.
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
    fn only_the_last_password_counts_and_a_denial_wins() {
        let steps = [
            (Change::SetPassword, [Access::Unauthorized, Access::Unauthenticated]),
            (Change::CreateAcl(Permission::Allow), [Access::Allowed, Access::Unauthenticated]),
            (Change::SetPassword, [Access::Unauthenticated, Access::Allowed]),
            (Change::CreateAcl(Permission::Deny), [Access::Unauthenticated, Access::Unauthorized]),
            (Change::DeleteAcl(Permission::Deny), [Access::Unauthenticated, Access::Allowed]),
            (Change::DeletePassword, [Access::Unauthenticated; 2]),
        ];
        let mut user = User::new("ann".to_owned());
        for (change, expected) in steps {
            user.apply(change);
            assert_eq!([1, 2].map(|password| user.right(password)), expected, "{change:?}");
        }
    }
}
