//! Results of the preflight. The variant names appear in its output, in lower case.

use clap::ValueEnum;

#[derive(Debug)]
pub(super) struct Finding {
    pub severity: Severity,
    pub kind: Kind,
    /// A subject or a context; empty for the whole registry.
    pub subject: String,
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    Difference,
    Unchecked,
    Note,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Kind {
    Version,
    Extra,
    Ids,
    Guid,
    Invalid,
    Evolution,
    Tags,
    Config,
    Mode,
    Feature,
}

impl Kind {
    /// A difference of this kind.
    pub(super) fn at(self, subject: &str, message: impl Into<String>) -> Finding {
        let (subject, message) = (subject.to_owned(), message.into());
        Finding { severity: Severity::Difference, kind: self, subject, message }
    }

    pub(super) fn unsupported(self, subject: &str, feature: &str) -> Finding {
        self.at(subject, format!("the source uses {feature}, which Barnabas does not support"))
    }
}

impl Finding {
    pub(super) fn with(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }
}
