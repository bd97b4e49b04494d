//! Configuration errors.

use std::fmt;
use std::path::PathBuf;

use barnabas_metadata::config::ConfigError;
use barnabas_properties::SyntaxError;
use thiserror::Error;

/// The source of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A line of a file.
    File {
        /// The properties file that has the setting.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
    },
    /// `--override`.
    Override,
    /// An environment variable of a container.
    Variable(String),
    /// The defaults of `dev` and of containers.
    Preset,
}

/// A configuration that the broker cannot start with.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file that could not be read.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// A required config is not set.
    #[error("Missing required configuration {name}: set it {place}")]
    Missing {
        /// Config name.
        name: &'static str,
        /// Where to set it: the file, or the environment variable.
        place: String,
    },
    /// The file is not text, or not a properties file.
    #[error("{}: {source}", path.display())]
    Syntax {
        /// The file that could not be parsed.
        path: PathBuf,
        /// The syntax error and its position.
        source: SyntaxError,
    },
    /// A setting is rejected in a file that has a broken line continuation.
    #[error(
        "{source}; line {line} has blanks after its final backslash, so its value does not \
         continue on the next line: remove them"
    )]
    Continuation {
        /// The line with the backslash, from 1.
        line: usize,
        /// The original error.
        source: Box<SettingsError>,
    },
    /// An override has no `=`.
    #[error("--override {0}: expected name=value")]
    Override(String),
    /// A setting is unknown, ill-typed, out of bounds or not supported.
    #[error("{origin}: {source}")]
    Setting {
        /// The source of the setting.
        origin: Origin,
        /// The validation error.
        source: ConfigError,
    },
    /// Individually valid settings conflict.
    #[error("{name}: {reason}")]
    Invalid {
        /// Config name.
        name: &'static str,
        /// The problem and how to fix it.
        reason: String,
    },
}

impl SettingsError {
    pub(super) fn invalid(name: &'static str, reason: impl Into<String>) -> Self {
        Self::Invalid { name, reason: reason.into() }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { path, line } => write!(f, "{}:{line}", path.display()),
            Self::Override => f.write_str("--override"),
            Self::Variable(name) => f.write_str(name),
            Self::Preset => f.write_str("preset"),
        }
    }
}
