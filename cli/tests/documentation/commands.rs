//! Renders `docs/reference/cli.md` from the `--help` output of every command, and `examples.txt`.

use std::process::Command;

use crate::markdown::{check_page, escape, link, table};

/// The indentation of an argument's description in clap's long help.
const DESCRIPTION_INDENT: &str = "          ";
/// Examples, separated by blank lines. A unit test in `arguments.rs` parses their commands.
const EXAMPLES: &str = include_str!("examples.txt");
/// A command refers to an earlier one if they have at least this many options in common.
const SHARED_OPTIONS_MIN: usize = 3;

/// The parsed help of one command, as Markdown.
#[derive(Default)]
struct Help {
    /// The full command, such as `barnabas topic list`.
    name: String,
    /// Paragraphs, of which the first is the summary.
    about: Vec<String>,
    usage: String,
    /// The name, default and description of each argument and option.
    arguments: Vec<[String; 3]>,
    commands: Vec<Help>,
}

#[test]
fn cli_reference_is_up_to_date() {
    let root = help("barnabas");
    let mut text = overview(&root) + "## Global options\n\n";
    text += "All options except `--version` are also accepted after a subcommand.\n\n";
    text += &table(["Option", "Default", "Description"], &root.arguments);
    let mut printed = Vec::new();
    text.extend(root.commands.iter().map(|command| section(command, &root, &mut printed)));
    check_page("docs/reference/cli.md", &text);
}

#[test]
fn prints_shared_options_once() {
    let command = |name: &str, options: &[&str]| Help {
        name: name.to_owned(),
        about: vec![String::new()],
        arguments: options
            .iter()
            .map(|it| [format!("`{it}`"), String::new(), "Text.".into()])
            .collect(),
        ..Help::default()
    };
    let (root, mut printed) = (Help::default(), Vec::new());
    section(&command("a b c", &["--x", "--y <N>", "--z"]), &root, &mut printed);
    let text = section(&command("a b d", &["--w", "--x", "--y <N>", "--z"]), &root, &mut printed);
    assert!(text.contains("| `--w` |") && !text.contains("| `--x` |"), "{text}");
    assert!(text.contains("[`a b c`](#a-b-c): `--x`, `--y <N>`, `--z`."), "{text}");
}

/// The options in the table of one command.
struct Printed {
    command: String,
    options: Vec<[String; 3]>,
}

fn section(command: &Help, root: &Help, printed: &mut Vec<Printed>) -> String {
    let level = "#".repeat(command.name.split(' ').count());
    let mut arguments = command.arguments.clone();
    arguments.retain(|argument| !root.arguments.contains(argument));
    let shared = take_shared(&mut arguments, printed);
    let mut text = format!("{level} {}\n\n{}", command.name, overview(command));
    text += &table(["Argument", "Default", "Description"], &arguments);
    text += &shared;
    text += &examples(&command.name);
    arguments.retain(|[name, ..]| name.starts_with("`-"));
    printed.push(Printed { command: command.name.clone(), options: arguments });
    text.extend(command.commands.iter().map(|command| section(command, root, printed)));
    text
}

/// Removes the options that an earlier command describes, and returns a paragraph that names them.
fn take_shared(arguments: &mut Vec<[String; 3]>, printed: &[Printed]) -> String {
    let common =
        |earlier: &Printed| arguments.iter().filter(|it| earlier.options.contains(it)).count();
    let Some(earlier) = printed.iter().find(|it| common(it) >= SHARED_OPTIONS_MIN) else {
        return String::new();
    };
    let shared = arguments.extract_if(.., |it| earlier.options.contains(it));
    let names: Vec<String> = shared.map(|[name, ..]| name).collect();
    let source = link(&format!("`{}`", earlier.command), &earlier.command);
    format!("Options shared with {source}: {}.\n\n", names.join(", "))
}

/// The examples of a top-level command and its subcommands.
fn examples(name: &str) -> String {
    if name.split(' ').count() != 2 || ["barnabas completion", "barnabas version"].contains(&name) {
        return String::new();
    }
    let start = format!("\n{name} ");
    let found: Vec<&str> = EXAMPLES.trim().split("\n\n").filter(|it| it.contains(&start)).collect();
    assert!(!found.is_empty(), "{name} has no example: add one to examples.txt");
    format!("Examples:\n\n```shell\n{}\n```\n\n", found.join("\n\n"))
}

fn overview(command: &Help) -> String {
    let row = |it: &Help| [link(&format!("`{}`", it.name), &it.name), it.about[0].clone()];
    let rows: Vec<_> = command.commands.iter().map(row).collect();
    let commands = table(["Command", "Description"], &rows);
    let usage =
        if rows.is_empty() { format!("```\n{}\n```\n\n", command.usage) } else { String::new() };
    format!("{}\n\n{usage}{commands}", command.about.join("\n\n"))
}

/// Runs `NAME --help`, and recursively that of each subcommand.
fn help(name: &str) -> Help {
    let mut process = Command::new(env!("CARGO_BIN_EXE_barnabas"));
    let output = process.args(name.split(' ').skip(1)).arg("--help").env_clear().output().unwrap();
    assert!(output.status.success(), "{name} --help: {output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    let (about, rest) =
        text.split_once("\n\nUsage: ").unwrap_or_else(|| panic!("{name} has no description"));
    let (usage, lists) = rest.split_once("\n\n").unwrap();
    let mut parsed = Help {
        name: name.to_owned(),
        about: about.split("\n\n").map(sentence).collect(),
        usage: usage.to_owned(),
        ..Help::default()
    };
    let mut heading = "";
    for line in lists.lines().filter(|line| !line.trim().is_empty()) {
        let word = line.split_whitespace().next().unwrap();
        if !line.starts_with(' ') {
            assert!(line.ends_with(':'), "{name} --help: expected a heading, found {line:?}");
            heading = line;
        } else if let Some(text) = line.strip_prefix(DESCRIPTION_INDENT) {
            describe(parsed.arguments.last_mut().unwrap(), text);
        } else if heading != "Commands:" {
            parsed.arguments.push([format!("`{}`", line.trim()), String::new(), String::new()]);
        } else if word != "help" {
            parsed.commands.push(help(&format!("{name} {word}")));
        }
    }
    for [argument, _, description] in &parsed.arguments {
        assert!(!description.is_empty(), "{name} {argument} has no description");
    }
    parsed
}

/// Adds one line of an argument's help to its table row.
fn describe([_, default, description]: &mut [String; 3], line: &str) {
    let tag = |prefix: &str| line.strip_prefix(prefix)?.strip_suffix(']');
    if let Some(value) = tag("[default: ") {
        *default = format!("`{value}`");
        return;
    }
    let text = if let Some(values) = tag("[possible values: ") {
        format!("Possible values: `{}`.", values.replace(", ", "`, `"))
    } else if let Some(item) = line.strip_prefix("- ") {
        let (value, meaning) = item.split_at(item.find(':').unwrap_or(item.len()));
        format!("`{value}`{}", escape(meaning))
    } else {
        sentence(line)
    };
    if !description.is_empty() {
        description.push_str("<br>");
    }
    description.push_str(&text);
}

/// Escapes `text` and restores the final period that clap removes.
fn sentence(text: &str) -> String {
    escape(text) + if text.ends_with(['.', ':']) { "" } else { "." }
}
