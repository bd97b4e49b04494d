//! Renders command results as tables, JSON or YAML.

pub(crate) mod changes;
pub(crate) mod progress;
pub(crate) mod undo;
pub(crate) mod watch;

use std::cmp::Reverse;
use std::fmt::Write;

use clap::ValueEnum;
use serde_json::{Map, Value};

use crate::error::Error;
use crate::output::undo::Undo;
use crate::text::{printable, printable_json};
use crate::yaml;

/// The output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable table.
    #[default]
    Table,
    /// JSON.
    Json,
    /// YAML, with the same content as JSON.
    Yaml,
    /// Names only, one per line.
    Name,
}

/// A result table. `--output name` prints the first column.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    /// Column names, which are also the JSON keys.
    columns: &'static [&'static str],
    label: Option<&'static str>,
    rows: Vec<Vec<Value>>,
}

/// The output of a command.
#[derive(Debug, Default)]
pub(crate) struct Report {
    tables: Vec<(&'static str, Table)>,
    /// Replaces the tables in the human-readable format.
    text: Option<String>,
    /// Errors to print after any partial results.
    pub failures: Vec<Error>,
    /// Notes for stderr, such as reasons for omitted tables. These do not affect the exit code.
    pub warnings: Vec<String>,
    /// The commands that revert the applied changes, in order.
    pub undo: Vec<Undo>,
}

impl Table {
    pub(crate) fn new(columns: &'static [&'static str]) -> Self {
        Self { columns, label: None, rows: Vec::new() }
    }

    /// Replaces the first heading, to distinguish tables with the same columns. JSON is unchanged.
    #[must_use]
    pub(crate) fn labeled(self, label: &'static str) -> Self {
        Self { label: Some(label), ..self }
    }

    /// Drops all columns after the first `count`.
    #[must_use]
    pub(crate) fn first_columns(mut self, count: usize) -> Self {
        self.columns = self.columns.get(..count).unwrap_or(self.columns);
        self.rows.iter_mut().for_each(|row| row.truncate(count));
        self
    }

    /// Adds a row, with a value for each column.
    pub(crate) fn push<const N: usize>(&mut self, row: [Value; N]) {
        debug_assert_eq!(N, self.columns.len());
        self.rows.push(row.into());
    }

    /// Sorts by a numeric column (descending, stable) and keeps the first `max` rows.
    pub(crate) fn keep_largest(&mut self, column: &str, max: usize) {
        let at = self.columns.iter().position(|name| *name == column);
        let number = |row: &Vec<Value>| row.get(at?)?.as_i64();
        self.rows.sort_by_key(|row| Reverse(number(row)));
        self.rows.truncate(max);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    fn json(&self) -> Value {
        let object = |row: &Vec<Value>| {
            let names = self.columns.iter().map(|name| (*name).to_owned());
            Value::Object(names.zip(row.iter().cloned()).collect())
        };
        self.rows.iter().map(object).collect()
    }

    fn names(&self) -> String {
        let names = self.rows.iter().filter_map(|row| row.first());
        names.map(|name| cell(name) + "\n").collect()
    }

    fn text(&self) -> String {
        let rest = self.columns.iter().copied().skip(usize::from(self.label.is_some()));
        let head: Vec<String> = self.label.into_iter().chain(rest).map(title).collect();
        let rows: Vec<Vec<String>> =
            self.rows.iter().map(|row| row.iter().map(cell).collect()).collect();
        let width = |column: usize| {
            let cells = rows.iter().chain([&head]).filter_map(|row| row.get(column));
            cells.map(|cell| cell.chars().count()).max().unwrap_or_default()
        };
        let widths: Vec<usize> = (0..head.len()).map(width).collect();
        let is_number =
            |column: usize| self.rows.iter().all(|row| row.get(column).is_some_and(is_numeric));
        let numbers: Vec<bool> = (0..head.len()).map(is_number).collect();
        let mut text = String::new();
        for row in [&head].into_iter().chain(&rows) {
            let mut line = String::new();
            for ((cell, &width), &is_number) in row.iter().zip(&widths).zip(&numbers) {
                let _ = if is_number {
                    write!(line, "{cell:>width$}  ")
                } else {
                    write!(line, "{cell:<width$}  ")
                };
            }
            text.push_str(line.trim_end());
            text.push('\n');
        }
        text
    }
}

impl Report {
    /// A report with one table.
    pub(crate) fn from_table(name: &'static str, table: Table) -> Self {
        Self { tables: vec![(name, table)], ..Self::default() }
    }

    /// A report with only an error.
    pub(crate) fn failed(error: Error) -> Self {
        Self { failures: vec![error], ..Self::default() }
    }

    /// Sets the text that replaces the tables in the human-readable format.
    #[must_use]
    pub(crate) fn with_text(mut self, text: String) -> Self {
        self.text = Some(text);
        self
    }

    #[must_use]
    pub(crate) fn with_table(mut self, name: &'static str, table: Table) -> Self {
        self.tables.push((name, table));
        self
    }

    /// Adds the tables, or a warning if they are unavailable. Empty tables would look healthy.
    #[must_use]
    pub(crate) fn with_tables_or_warning<const N: usize>(
        mut self,
        names: [&'static str; N],
        tables: Result<[Table; N], String>,
    ) -> Self {
        match tables {
            Ok(tables) => self.tables.extend(names.into_iter().zip(tables)),
            Err(warning) => self.warnings.push(warning),
        }
        self
    }

    /// Turns the undo commands into a note. `invocation` is the program with its connection flags.
    #[must_use]
    pub(crate) fn with_undo_note(mut self, invocation: &[String]) -> Self {
        let lines: Vec<String> = self.undo.drain(..).map(|it| it.render(invocation)).collect();
        if !lines.is_empty() {
            self.warnings.push(format!("to undo, run:\n  {}", lines.join("\n  ")));
        }
        self
    }

    /// Converts one table to an array, and several tables to an object of arrays.
    pub(crate) fn value(&self) -> Value {
        match &self.tables[..] {
            [(_, only)] => only.json(),
            several => {
                let members =
                    several.iter().map(|(name, table)| ((*name).to_owned(), table.json()));
                Value::Object(members.collect::<Map<String, Value>>())
            }
        }
    }

    /// Renders the report. A report without tables yields its text in every format.
    pub(crate) fn render(&self, format: Format) -> String {
        if self.tables.is_empty() {
            return self.text.clone().unwrap_or_default();
        }
        match format {
            Format::Name => self.tables.first().map_or_default(|(_, table)| table.names()),
            Format::Json => printable_json(&format!("{:#}\n", self.value())),
            Format::Yaml => yaml::text(&self.value()),
            Format::Table if self.text.is_some() => self.text.clone().unwrap_or_default(),
            Format::Table => {
                let shown = self.tables.iter().filter(|(_, table)| !table.is_empty());
                shown.map(|(_, table)| table.text()).collect::<Vec<_>>().join("\n")
            }
        }
    }
}

/// Converts `underReplicated` to `UNDER-REPLICATED`.
fn title(name: &str) -> String {
    let mut title = String::new();
    for character in name.chars() {
        if character.is_ascii_uppercase() {
            title.push('-');
        }
        title.push(character.to_ascii_uppercase());
    }
    title
}

fn is_numeric(value: &Value) -> bool {
    matches!(value, Value::Number(_) | Value::Null)
}

pub(crate) fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => printable(text),
        Value::Array(all) if all.is_empty() => "-".to_owned(),
        Value::Array(all) => all.iter().map(cell).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn topics() -> Table {
        let mut table = Table::new(&["name", "partitions", "inSync"]);
        table.push([json!("orders"), json!(12), json!([1, 2])]);
        table.push([json!("a\u{1b}[2J"), json!(1), json!([])]);
        table
    }

    #[test]
    fn table_aligns_columns_and_escapes_control_characters() {
        let text = Report::from_table("topics", topics()).render(Format::Table);
        let expected = "NAME        PARTITIONS  IN-SYNC\n\
                        orders              12  1,2\n\
                        a\\u{1b}[2J           1  -\n";
        assert_eq!(text, expected);
    }

    #[test]
    fn null_values_sort_last() {
        let mut table = Table::new(&["name", "lag"]);
        for (name, lag) in [("a", None), ("b", Some(2)), ("c", Some(9)), ("d", Some(2))] {
            table.push([json!(name), json!(lag)]);
        }
        let mut top_names = |max| {
            table.keep_largest("lag", max);
            Report::from_table("groups", table.clone()).render(Format::Name)
        };
        assert_eq!(top_names(10), "c\nb\nd\na\n");
        assert_eq!(top_names(2), "c\nb\n");
    }

    #[test]
    fn renders_names_json_and_yaml() {
        let report = Report::from_table("topics", topics());
        assert_eq!(report.render(Format::Name), "orders\na\\u{1b}[2J\n");
        let parsed: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        assert_eq!(parsed[0], json!({"name": "orders", "partitions": 12, "inSync": [1, 2]}));
        assert_eq!(parsed[1]["name"], "a\u{1b}[2J");
        let first = "- inSync:\n  - 1\n  - 2\n  name: orders\n  partitions: 12\n";
        assert!(report.render(Format::Yaml).starts_with(first));
        let both = report.with_table("more", Table::new(&["name"])).render(Format::Json);
        let parsed: Value = serde_json::from_str(&both).unwrap();
        assert_eq!((parsed["topics"].as_array().unwrap().len(), &parsed["more"]), (2, &json!([])));
    }

    #[test]
    fn unavailable_table_is_omitted_with_warning() {
        let report = Report::from_table("topics", topics()).with_table("more", Table::default());
        let report = report.with_tables_or_warning(["groups"], Err("timed out".to_owned()));
        let parsed: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        assert_eq!((parsed.get("groups"), report.warnings), (None, vec!["timed out".to_owned()]));
    }
}
