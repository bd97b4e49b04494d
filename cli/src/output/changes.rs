//! Per-resource results of a command that changes several resources independently.

use serde_json::json;

use crate::error::Result;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

/// Collects successes and failures into a [`Report`].
pub(crate) struct Changes {
    /// The result shown on success, e.g. `created`.
    done: &'static str,
    is_dry_run: bool,
    report: Report,
    table: Table,
}

impl Changes {
    pub(crate) fn new(done: &'static str, is_dry_run: bool) -> Self {
        let table = Table::new(&["name", "result"]);
        Self { done, is_dry_run, report: Report::default(), table }
    }

    /// Records the result for one resource.
    pub(crate) fn record(&mut self, name: &str, outcome: Result<()>) {
        match outcome {
            Ok(()) => {
                let would = if self.is_dry_run { "would be " } else { "" };
                self.table.push([json!(name), json!(format!("{would}{}", self.done))]);
            }
            Err(error) => self.report.failures.push(error),
        }
    }

    /// Records a resource that needed no change.
    pub(crate) fn skip(&mut self, name: &str, reason: &str) {
        self.table.push([json!(name), json!(reason)]);
    }

    /// Adds a command that reverts a change, unless this is a dry run.
    pub(crate) fn undo(&mut self, undo: Undo) {
        if !self.is_dry_run {
            self.report.undo.push(undo);
        }
    }

    pub(crate) fn note(&mut self, text: String) {
        self.report.warnings.push(text);
    }

    pub(crate) fn report(self) -> Report {
        self.report.with_table("changes", self.table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Error;
    use crate::output::Format;

    #[test]
    fn reports_successes_alongside_failures() {
        let mut changes = Changes::new("deleted", true);
        changes.record("a", Ok(()));
        changes.record("b", Err(Error::NotFound("b".to_owned())));
        let report = changes.report();
        assert_eq!(report.render(Format::Table), "NAME  RESULT\na     would be deleted\n");
        assert_eq!(report.failures.len(), 1);
    }
}
