//! Principals in delegation tokens and token requests.

use std::fmt;

use barnabas_security::Principal;
use barnabas_wire::api::create_delegation_token::{
    CreatableRenewers, CreateDelegationTokenRequest,
};

const USER: &str = "User";

/// A principal of any type. Authenticated principals always have type `User`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenPrincipal {
    /// The principal type, such as `User`.
    pub principal_type: String,
    /// The name without the type.
    pub name: String,
}

impl TokenPrincipal {
    /// The principal of type `User` with this name.
    #[must_use]
    pub fn user(name: &str) -> Self {
        Self { principal_type: USER.to_owned(), name: name.to_owned() }
    }

    /// Parses a principal stored in a record (`SecurityUtils.parseKafkaPrincipal`).
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let (principal_type, name) = text.split_once(':').unwrap_or((USER, text));
        Self { principal_type: principal_type.to_owned(), name: name.to_owned() }
    }

    /// The owner of a new token: the principal in the request, or else the requester.
    #[must_use]
    pub fn owner(requester: &Principal, request: &CreateDelegationTokenRequest) -> Self {
        match request.owner_principal_name.as_deref() {
            None | Some("") => Self::user(requester.name()),
            Some(name) => Self {
                principal_type: request.owner_principal_type.as_deref().unwrap_or(USER).to_owned(),
                name: name.to_owned(),
            },
        }
    }

    /// Converts a renewer from a request.
    #[must_use]
    pub fn renewer(renewer: &CreatableRenewers) -> Self {
        let CreatableRenewers { principal_type, principal_name } = renewer;
        Self { principal_type: principal_type.clone(), name: principal_name.clone() }
    }

    /// Whether the principal has type `User`.
    #[must_use]
    pub fn is_user(&self) -> bool {
        self.principal_type == USER
    }
}

impl fmt::Display for TokenPrincipal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.principal_type, self.name)
    }
}
