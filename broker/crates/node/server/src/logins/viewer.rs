//! Whose connections a caller may see.

use std::sync::Arc;

use barnabas_metadata::image::TenantsImage;
use barnabas_security::Principal;

use super::login::Login;

#[derive(Debug)]
pub(crate) enum Viewer {
    All,
    /// Sees the members of the named tenant.
    Tenant(Arc<str>, TenantsImage),
    /// Sees one user.
    User(Arc<str>),
}

impl Viewer {
    /// The viewer for a principal without access to all connections.
    pub(crate) fn of(principal: &Principal, tenants: &TenantsImage) -> Self {
        match tenants.of_principal(principal.name(), principal.groups()) {
            Some(tenant) => Self::Tenant(Arc::clone(&tenant.name), tenants.clone()),
            None => Self::User(principal.shared_name()),
        }
    }

    pub(crate) fn sees(&self, login: &Login) -> bool {
        match self {
            Self::All => true,
            Self::Tenant(name, tenants) => {
                let identity = login.identity();
                let tenant = tenants.of_principal(&login.user, identity.principal.groups());
                tenant.is_some_and(|it| it.name == *name)
            }
            Self::User(name) => login.user == *name,
        }
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::All, Self::All) => true,
            (Self::Tenant(a, _), Self::Tenant(b, _)) | (Self::User(a), Self::User(b)) => a == b,
            _ => false,
        }
    }
}
