//! One access control entry.

use crate::{Operation, ResourceType};

/// An entry of an access control list, with the texts of where it is kept (`StandardAcl`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl<'a> {
    /// The kind of resource.
    pub resource_type: ResourceType,
    /// How the name is compared.
    pub pattern_type: PatternType,
    /// The resource's name or the beginning of names; a literal `*` stands for all.
    pub resource_name: &'a str,
    /// `type:name`; `User:*` stands for everybody.
    pub principal: &'a str,
    /// An IP address; `*` stands for all.
    pub host: &'a str,
    /// What is done.
    pub operation: AclOperation,
    /// Whether that is allowed.
    pub permission: Permission,
}

/// How the name of a resource is compared with that of an entry (`PatternType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PatternType {
    /// They are the same.
    Literal,
    /// It begins with that of the entry.
    Prefixed,
}

/// The operations that an entry is about (`AclOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AclOperation {
    /// Every operation.
    All,
    /// This one; permissions may imply others.
    Only(Operation),
}

/// What an entry says about an operation (`AclPermissionType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Permission {
    /// It is refused, whatever other entries say.
    Deny,
    /// It is allowed.
    Allow,
}

impl PatternType {
    /// The type of a number in requests and records.
    #[must_use]
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            3 => Some(Self::Literal),
            4 => Some(Self::Prefixed),
            _ => None,
        }
    }
}

impl AclOperation {
    /// The number in requests and records.
    #[must_use]
    pub fn code(self) -> u8 {
        match self {
            Self::All => 2,
            Self::Only(operation) => operation.code(),
        }
    }

    /// The operations of a number in requests and records.
    #[must_use]
    pub fn from_code(code: i8) -> Option<Self> {
        let known = Operation::ALL.into_iter().map(Self::Only).chain([Self::All]);
        known.into_iter().find(|known| i8::try_from(known.code()) == Ok(code))
    }
}

impl Permission {
    /// The permission of a number in requests and records.
    #[must_use]
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            2 => Some(Self::Deny),
            3 => Some(Self::Allow),
            _ => None,
        }
    }
}
