//! Resolves configs, modes and aliases: a subject inherits from its context, then the global scope.

use std::borrow::Cow;
use std::sync::Arc;

use super::Image;
use crate::content::Entry;
use crate::error::{Code, Error};
use crate::settings::{Config, Level, Mode};
use crate::subject::{self, GLOBAL_SCOPE};

impl Image {
    /// The config set on exactly this scope.
    #[must_use]
    pub fn own_config(&self, scope: &str) -> Option<&Config> {
        self.configs.get(scope).map(|config| &**config)
    }

    /// The config in force, merged field by field.
    #[must_use]
    pub fn config(&self, scope: &str) -> Config {
        let layers = lineage(scope).map(|scope| self.own_config(&scope));
        Config(layers.into_iter().flatten().flat_map(|config| config.0.clone()).collect())
    }

    /// The compatibility level in force.
    #[must_use]
    pub fn compatibility(&self, scope: &str) -> Level {
        self.config(scope).level()
    }

    /// The mode set on exactly this scope.
    #[must_use]
    pub fn own_mode(&self, scope: &str) -> Option<Mode> {
        self.modes.get(scope).copied()
    }

    /// The mode in force.
    #[must_use]
    pub fn mode(&self, scope: &str) -> Mode {
        let modes = lineage(scope).into_iter().filter_map(|scope| self.own_mode(&scope));
        let inherit = |outer, inner| if outer == Mode::ReadOnlyOverride { outer } else { inner };
        modes.fold(Mode::ReadWrite, inherit)
    }

    /// The target of the subject's alias, or the subject itself. Aliases do not chain.
    #[must_use]
    pub fn resolve_alias<'a>(&self, subject: &'a str) -> Cow<'a, str> {
        match self.own_config(subject).and_then(|config| config.text("alias")) {
            Some(target) => subject::qualify(subject::context(subject), target).into(),
            None => subject.into(),
        }
    }

    pub(crate) fn check_writable(&self, scope: &str) -> Result<(), Error> {
        if matches!(self.mode(scope), Mode::ReadWrite | Mode::Import) {
            return Ok(());
        }
        let what = match subject::split(scope) {
            (context, "") => format!("Context '{context}'"),
            _ => format!("Subject '{scope}'"),
        };
        Err(Code::NotPermitted.with(format!("{what} is in read-only mode; set it to READWRITE")))
    }

    pub(crate) fn scopes_with_mode(&self) -> impl Iterator<Item = &String> {
        self.modes.keys()
    }

    /// The versions of all subjects in the scope, including soft-deleted ones.
    pub(crate) fn entries_within(&self, scope: &str) -> Vec<&Arc<Entry>> {
        if !subject::is_context(scope) {
            return self.versions(scope).collect();
        }
        let subjects = self.all_subjects().filter(|(name, _)| subject::is_within(name, scope));
        subjects.flat_map(|(_, versions)| versions).collect()
    }
}

/// The scopes whose settings apply, widest first.
fn lineage(scope: &str) -> [String; 3] {
    [GLOBAL_SCOPE.to_owned(), subject::join(subject::context(scope), ""), scope.to_owned()]
}
