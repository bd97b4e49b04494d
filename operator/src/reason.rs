//! The reasons of status conditions, each declared with its meaning and remedy.
//!
//! `docs/reference/conditions.md` is generated from these declarations. Regenerate it with
//! `UPDATE_DOCS=1 cargo test -p barnabas-operator --lib reason::`.
//!
//! Alerts, health checks and scripts depend on the names, so a released reason is never renamed.

mod cluster;
mod common;
mod connect;
mod link;
mod managed;
mod table;
mod tenant;

use std::borrow::Cow;
use std::fmt;

use barnabas_metadata::link::Reason as LinkProblem;
use barnabas_wire::ErrorCode;

/// The declared reasons, by file.
const DECLARED: [&[Reason]; 6] = [
    common::DECLARED,
    cluster::DECLARED,
    managed::DECLARED,
    connect::DECLARED,
    link::DECLARED,
    tenant::DECLARED,
];

/// The reason of a condition: a declared constant, such as [`Reason::TryingAgain`], or an error
/// of Kafka. Compares equal to its name in a stored condition.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reason(Name);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    /// A thin reference keeps `Health` small, which many functions return as their error.
    Declared(&'static &'static str),
    Kafka(ErrorCode),
}

impl Reason {
    /// Looks up a name that was stored, or that another component chose.
    #[must_use]
    pub(crate) fn named(name: &str) -> Option<Self> {
        DECLARED.into_iter().flatten().copied().find(|reason| reason.name() == name)
    }

    /// The reason for a request that Kafka rejected: `INVALID_CONFIG` is `InvalidConfig`.
    #[must_use]
    pub(crate) fn of_kafka_error(code: ErrorCode) -> Self {
        let reason = Self(Name::Kafka(code));
        Self::named(&reason.name()).unwrap_or(reason)
    }

    /// The name in conditions and Events.
    #[must_use]
    pub(crate) fn name(self) -> Cow<'static, str> {
        match self.0 {
            Name::Declared(name) => Cow::Borrowed(*name),
            Name::Kafka(code) => camel_case(&code.to_string()).into(),
        }
    }
}

/// A test checks that every problem is declared.
impl From<LinkProblem> for Reason {
    fn from(problem: LinkProblem) -> Self {
        Self::named(problem.as_str()).unwrap_or(Self::LinkRejected)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

impl fmt::Debug for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl PartialEq<Reason> for String {
    fn eq(&self, reason: &Reason) -> bool {
        *self == reason.name()
    }
}

fn camel_case(words: &str) -> String {
    let words = words.split(|c: char| !c.is_ascii_alphanumeric());
    let parts = words.filter_map(|word| word.split_at_checked(1));
    parts.map(|(first, rest)| first.to_uppercase() + &rest.to_lowercase()).collect()
}

#[cfg(test)]
mod tests;
