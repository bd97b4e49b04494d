//! Compatibility levels, modes and configs.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

pub(crate) const LEVEL_FIELD: &str = "compatibilityLevel";

/// Which earlier versions a new version must be compatible with, and in which direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Level {
    /// No check.
    None,
    /// The new version reads data of the latest one.
    #[default]
    Backward,
    /// The new version reads data of all earlier ones.
    BackwardTransitive,
    /// The latest version reads data of the new one.
    Forward,
    /// All earlier versions read data of the new one.
    ForwardTransitive,
    /// Backward and forward.
    Full,
    /// Backward and forward, with all earlier versions.
    FullTransitive,
}

impl Level {
    pub(crate) const ALL: [Self; 7] = [
        Self::None,
        Self::Backward,
        Self::BackwardTransitive,
        Self::Forward,
        Self::ForwardTransitive,
        Self::Full,
        Self::FullTransitive,
    ];

    /// The name in the API and in `_schemas`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "NONE",
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name().eq_ignore_ascii_case(name))
    }

    pub(crate) fn is_backward(self) -> bool {
        !matches!(self, Self::None | Self::Forward | Self::ForwardTransitive)
    }

    pub(crate) fn is_forward(self) -> bool {
        !matches!(self, Self::None | Self::Backward | Self::BackwardTransitive)
    }

    pub(crate) fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }
}

/// Which changes a scope accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// The registry assigns ids and checks compatibility.
    #[default]
    ReadWrite,
    /// Only the mode can change.
    ReadOnly,
    /// Read-only, regardless of the modes of narrower scopes.
    ReadOnlyOverride,
    /// Clients supply ids and versions, and compatibility is not checked.
    Import,
}

impl Mode {
    /// The name in the API and in `_schemas`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
        }
    }

    /// Parses a name, ignoring case.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        let all = [Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import];
        all.into_iter().find(|mode| mode.name().eq_ignore_ascii_case(name))
    }
}

/// The fields of a CONFIG record, without its subject. Unknown fields are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config(pub Map<String, Value>);

impl Config {
    /// The compatibility level, or the default.
    #[must_use]
    pub fn level(&self) -> Level {
        self.text(LEVEL_FIELD).and_then(Level::parse).unwrap_or_default()
    }

    pub(crate) fn text(&self, field: &str) -> Option<&str> {
        self.0.get(field)?.as_str().filter(|text| !text.is_empty())
    }

    pub(crate) fn field<T: DeserializeOwned>(&self, field: &str) -> Option<T> {
        T::deserialize(self.0.get(field)?).ok()
    }
}
