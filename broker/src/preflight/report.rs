//! Findings, and their text and JSON forms.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::{Value, json};

/// Maximum resources named in a message.
const LISTED_MAX: usize = 10;

/// Findings, blockers first, each with the resources that it affects. Equal findings are merged.
#[derive(Debug, Default)]
pub(super) struct Report {
    findings: BTreeMap<Finding, Vec<String>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Category {
    Plugin,
    TieredData,
    Feature,
    Config,
    Cluster,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Finding {
    is_warning: bool,
    category: Category,
    subject: String,
    message: String,
}

impl Report {
    /// Adds a blocker, and returns its list of affected resources.
    pub(super) fn block(
        &mut self,
        category: Category,
        subject: &str,
        message: &str,
    ) -> &mut Vec<String> {
        let (subject, message) = (subject.to_owned(), message.to_owned());
        self.findings.entry(Finding { is_warning: false, category, subject, message }).or_default()
    }

    /// Adds a warning, and returns its list of affected resources.
    pub(super) fn warn(
        &mut self,
        category: Category,
        subject: &str,
        message: &str,
    ) -> &mut Vec<String> {
        let (subject, message) = (subject.to_owned(), message.to_owned());
        self.findings.entry(Finding { is_warning: true, category, subject, message }).or_default()
    }

    pub(super) fn is_ok(&self) -> bool {
        self.findings.keys().all(|finding| finding.is_warning)
    }

    pub(super) fn json(&self) -> Value {
        let findings = self.findings.iter().map(|(finding, resources)| {
            json!({
                "severity": finding.severity(),
                "category": finding.category.name(),
                "subject": finding.subject,
                "message": finding.describe(resources),
                "resources": resources,
            })
        });
        let findings: Vec<Value> = findings.collect();
        json!({ "ok": self.is_ok(), "findings": findings })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (finding, resources) in &self.findings {
            writeln!(
                f,
                "{} [{}] {}",
                finding.severity(),
                finding.category.name(),
                finding.subject
            )?;
            // Clients choose group names, which could hold terminal escape sequences.
            writeln!(f, "  {}", finding.describe(resources).replace(char::is_control, " "))?;
        }
        let warnings = self.findings.keys().filter(|finding| finding.is_warning).count();
        let blockers = self.findings.len() - warnings;
        let verdict = if self.is_ok() {
            "Barnabas can replace this node"
        } else {
            "Do not replace this node"
        };
        write!(f, "{verdict} (blockers: {blockers}, warnings: {warnings}).")
    }
}

impl Finding {
    fn severity(&self) -> &'static str {
        if self.is_warning { "warning" } else { "blocker" }
    }

    fn describe(&self, resources: &[String]) -> String {
        let message = &self.message;
        let listed = resources.get(..LISTED_MAX).unwrap_or(resources).join(", ");
        match resources.len() {
            0 => message.clone(),
            1..=LISTED_MAX => format!("{message} ({listed})"),
            count => format!("{message} ({listed} and {} more)", count - LISTED_MAX),
        }
    }
}

impl Category {
    fn name(self) -> &'static str {
        match self {
            Self::Plugin => "plugin",
            Self::TieredData => "tiered-data",
            Self::Feature => "feature",
            Self::Config => "config",
            Self::Cluster => "cluster",
        }
    }
}
