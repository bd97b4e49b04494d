//! Identities of connections (`KafkaPrincipal`).

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// Who a connection acts for: `User:<name>`. It is the same one whatever it showed.
#[derive(Clone, Debug)]
pub struct Principal {
    name: Arc<str>,
    is_by_token: bool,
}

impl Principal {
    /// The principal of a connection that did not authenticate.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// The principal of a user.
    #[must_use]
    pub fn user(name: &str) -> Self {
        Self { name: Arc::from(name), is_by_token: false }
    }

    /// The principal of a user for whom somebody shows a delegation token.
    #[must_use]
    pub fn by_token(owner: &str) -> Self {
        Self { is_by_token: true, ..Self::user(owner) }
    }

    /// Whether it showed a delegation token (`tokenAuthenticated`). With that it gets no other
    /// ones.
    #[must_use]
    pub fn is_by_token(&self) -> bool {
        self.is_by_token
    }

    /// The name without the type.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl PartialEq for Principal {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Principal {}

impl Hash for Principal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "User:{}", self.name)
    }
}
