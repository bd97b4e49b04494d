//! The `super.users` config.

use std::collections::BTreeSet;

use thiserror::Error;

use crate::Principal;

/// The principals of `super.users`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SuperUsers {
    /// Usernames. Other principal types never match a connection.
    names: BTreeSet<String>,
}

/// A string that is not a valid principal.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0} has no type: write User:{0}, and separate principals by semicolons")]
pub struct InvalidPrincipal(String);

impl SuperUsers {
    /// Parses principals separated by semicolons, since distinguished names contain commas.
    ///
    /// # Errors
    ///
    /// Fails if a principal has no type.
    pub fn parse(text: &str) -> Result<Self, InvalidPrincipal> {
        let mut names = BTreeSet::new();
        for principal in text.split(';').map(str::trim).filter(|principal| !principal.is_empty()) {
            match principal.split_once(':') {
                Some(("User", name)) => _ = names.insert(name.to_owned()),
                Some(_) => {}
                None => return Err(InvalidPrincipal(principal.to_owned())),
            }
        }
        Ok(Self { names })
    }

    /// Whether `principal` is a super user.
    #[must_use]
    pub fn contains(&self, principal: &Principal) -> bool {
        self.names.contains(principal.name())
    }
}
