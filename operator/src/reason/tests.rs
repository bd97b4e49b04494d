use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;
use std::{env, fs};

use super::table::{Row, Table};
use super::*;

const PAGE: &str = "docs/reference/conditions.md";
const BEGIN: &str = "<!-- generated, see CONTRIBUTING.md: begin -->\n";
const END: &str = "<!-- generated: end -->\n";

/// The tables in the order of the page.
fn tables() -> impl Iterator<Item = &'static Table> {
    [
        common::TABLES,
        cluster::TABLES,
        managed::TABLES,
        connect::TABLES,
        link::TABLES,
        tenant::TABLES,
    ]
    .into_iter()
    .flatten()
}

fn markdown(Table { heading, introduction, rows }: &Table) -> String {
    let mut text = format!("### {heading}\n\n");
    if !introduction.is_empty() {
        writeln!(text, "{introduction}\n").unwrap();
    }
    text.push_str("| Reason | Meaning | What to do |\n| --- | --- | --- |\n");
    for Row { reasons, meaning, remedy } in *rows {
        let names: Vec<String> = reasons.iter().map(|reason| format!("`{reason}`")).collect();
        let remedy = if remedy.is_empty() { "Nothing." } else { remedy };
        writeln!(text, "| {} | {meaning} | {remedy} |", names.join(", ")).unwrap();
    }
    text + "\n"
}

#[test]
fn reference_page_is_current() {
    let path = Path::new(&env::var("CARGO_MANIFEST_DIR").unwrap()).join("..").join(PAGE);
    let old = fs::read_to_string(&path).unwrap();
    let (before, after) = (old.split_once(BEGIN).unwrap().0, old.split_once(END).unwrap().1);
    let new = format!("{before}{BEGIN}\n{}{END}{after}", String::from_iter(tables().map(markdown)));
    if env::var_os("UPDATE_DOCS").is_some() {
        fs::write(path, new).unwrap();
        return;
    }
    assert!(
        old == new,
        "{PAGE} is out of date: run `UPDATE_DOCS=1 cargo test -p barnabas-operator --lib \
         reason::`\n{:#?}",
        old.lines().zip(new.lines()).find(|(old, new)| old != new).unwrap_or_default(),
    );
}

#[test]
fn page_lists_every_reason_once_per_table() {
    let mut listed = BTreeSet::new();
    for table in tables() {
        let mut names = BTreeSet::new();
        for reason in table.rows.iter().flat_map(|row| row.reasons) {
            assert!(names.insert(reason.name()), "{reason} is twice in {}", table.heading);
        }
        listed.extend(names);
    }
    assert_eq!(listed, DECLARED.into_iter().flatten().map(|reason| reason.name()).collect());
}

#[test]
fn keeps_released_names() {
    let released = include_str!("0.4.0.txt").split_whitespace();
    let missing: Vec<&str> = released.filter(|name| Reason::named(name).is_none()).collect();
    assert!(missing.is_empty(), "released reasons must keep their names: {missing:?}");
}

#[test]
fn declares_every_problem_of_links() {
    for problem in LinkProblem::ALL {
        assert_eq!(Reason::from(problem).name(), problem.as_str());
    }
}

#[test]
fn names_kafka_errors_in_camel_case() {
    for (code, name) in [
        (ErrorCode::INVALID_CONFIG, "InvalidConfig"),
        (ErrorCode::TOPIC_DELETION_DISABLED, "TopicDeletionDisabled"),
        (ErrorCode(9999), "Unknown9999"),
    ] {
        assert_eq!(Reason::of_kafka_error(code).name(), name);
    }
    assert_eq!(Reason::of_kafka_error(ErrorCode::INVALID_CONFIG), Reason::InvalidConfig);
}
