//! Shell completion of commands, flags, topics, groups, tenants and links.

use std::ffi::OsString;
use std::path::Path;

use clap::builder::Str;
use clap::{Arg, Command};

use crate::arguments::Shell;

/// The executable that kubectl runs to complete `kubectl barnabas`.
const COMPLETER: &str = "kubectl_complete-barnabas";

/// Resource names that must be fetched from the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Names {
    Topics,
    Groups,
    Tenants,
    Links,
}

/// Completion candidates for a word.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Completions {
    pub words: Vec<String>,
    pub names: Option<Names>,
}

/// Inserts `complete --` when invoked as kubectl's completer, which receives only the words.
pub(crate) fn command_line(mut words: Vec<OsString>) -> Vec<OsString> {
    let program = words.first().and_then(|program| Path::new(program).file_name());
    if program.is_some_and(|name| name == COMPLETER) {
        words.insert(1, "complete".into());
        words.insert(2, "--".into());
    }
    words
}

/// Completes the last of `words`, which exclude the binary name.
pub(crate) fn complete(mut root: Command, words: &[String]) -> Completions {
    root.build();
    let Some((last, before)) = words.split_last() else { return Completions::default() };
    let mut command = &root;
    let mut positionals = 0;
    let mut pending_option: Option<&Arg> = None;
    for word in before {
        if pending_option.take().is_some() {
            continue;
        }
        if word.starts_with('-') {
            pending_option = option(command, word).filter(|option| takes_value(option));
        } else if let Some(next) = command.find_subcommand(word) {
            (command, positionals) = (next, 0);
        } else {
            positionals += 1;
        }
    }
    let candidates = if let Some(option) = pending_option {
        values(option)
    } else if last.starts_with('-') {
        let options = command.get_arguments().filter(|option| !option.is_hide_set());
        let words = options.filter_map(|option| Some(format!("--{}", option.get_long()?)));
        Completions { words: words.collect(), names: None }
    } else if command.has_subcommands() {
        let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
        let words = shown.map(|command| command.get_name().to_owned()).collect();
        Completions { words, names: None }
    } else {
        // A variadic last positional argument consumes the remaining words.
        let positional = command.get_positionals().nth(positionals);
        positional.or_else(|| command.get_positionals().last()).map_or_default(values)
    };
    Completions { words: filter_candidates(candidates.words, last), ..candidates }
}

/// Looks up the flag `word`. Returns `None` if the word includes a value.
fn option<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    let mut options = command.get_arguments();
    match word.strip_prefix("--") {
        Some(long) => options.find(|option| option.get_long() == Some(long)),
        None => {
            let mut letters = word.chars().skip(1);
            let (letter, rest) = (letters.next()?, letters.next());
            options.find(|option| rest.is_none() && option.get_short() == Some(letter))
        }
    }
}

fn takes_value(option: &Arg) -> bool {
    option.get_action().takes_values() && !option.is_require_equals_set()
}

fn values(argument: &Arg) -> Completions {
    let words = argument.get_possible_values();
    let words = words.iter().map(|value| value.get_name().to_owned()).collect();
    let name = argument.get_value_names().and_then(<[Str]>::first);
    let names = match name.map(Str::as_str) {
        Some("TOPIC" | "FROM" | "TO") => Some(Names::Topics),
        Some("TENANT") => Some(Names::Tenants),
        Some("LINK") => Some(Names::Links),
        Some("GROUP") => Some(Names::Groups),
        _ => None,
    };
    Completions { words, names }
}

/// Filters candidates by prefix. Drops names with shell metacharacters, because names from the
/// cluster are untrusted and would be inserted into a command.
pub(crate) fn filter_candidates(words: Vec<String>, prefix: &str) -> Vec<String> {
    let is_safe = |character: char| {
        character.is_ascii_alphanumeric() || matches!(character, '-' | '_' | '.' | '@' | '+' | '/')
    };
    let mut words = words;
    words.retain(|word| word.starts_with(prefix) && word.chars().all(is_safe));
    words
}

/// Returns the completion script for `shell`.
pub(crate) fn script(shell: Shell) -> &'static str {
    match shell {
        Shell::Bash => include_str!("completion/barnabas.bash"),
        Shell::Zsh => include_str!("completion/barnabas.zsh"),
        Shell::Fish => include_str!("completion/barnabas.fish"),
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::*;
    use crate::arguments::{self, Arguments};

    fn completed(line: &str) -> Completions {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        complete(Arguments::command(), &words)
    }

    #[test]
    fn completes_commands_and_flags() {
        assert_eq!(completed("to").words, ["top", "topic"]);
        assert_eq!(completed("v").words, ["version"]);
        assert_eq!(completed("-b h:1 topic de").words, ["describe", "delete"]);
        assert_eq!(completed("topic create a --par").words, ["--partitions"]);
        assert_eq!(completed("--output j").words, ["json"]);
        assert!(!completed("").words.contains(&"complete".to_owned()));
    }

    #[test]
    fn completes_topic_and_group_arguments() {
        let lines = ["topic describe ", "topic delete a b", "topic copy a ", "consume "];
        for line in lines.into_iter().chain(["group reset g --topic "]) {
            assert_eq!(completed(line).names, Some(Names::Topics), "{line}");
        }
        for line in ["group describe a ", "group reset "] {
            assert_eq!(completed(line).names, Some(Names::Groups), "{line}");
        }
        assert_eq!(completed("topic create a --partitions ").names, None);
    }

    #[test]
    fn completes_as_kubectl_plugin() {
        let typed = |program: &str| {
            let line = command_line([program, "topic", "--help"].map(OsString::from).into());
            Arguments::try_parse_from(line).map(|parsed| parsed.command)
        };
        let command = typed("/bin/kubectl_complete-barnabas").unwrap();
        let words = ["topic", "--help"];
        assert!(matches!(command, arguments::Command::Complete { words: args } if args == words));
        assert!(typed("/bin/kubectl-barnabas").is_err(), "the plugin itself shows the help");
    }

    #[test]
    fn drops_names_with_shell_metacharacters() {
        let names = ["orders", "o;reboot", "o$(reboot)", "o b", "p"].map(str::to_owned);
        assert_eq!(filter_candidates(names.into(), "o"), ["orders"]);
    }
}
