//! Shell commands that revert a change.

use std::fmt::{Display, Write as _};

use crate::text::printable;

/// A CLI invocation without its connection flags. It is printed, so it must not contain secrets.
#[derive(Clone, Debug, Default)]
pub(crate) struct Undo {
    command: &'static str,
    arguments: Vec<String>,
    options: Vec<String>,
    input: Vec<String>,
}

impl Undo {
    /// `command` is a subcommand, such as `group reset`.
    pub(crate) fn new(command: &'static str) -> Self {
        Self { command, ..Self::default() }
    }

    #[must_use]
    pub(crate) fn argument(mut self, value: impl Display) -> Self {
        self.arguments.push(value.to_string());
        self
    }

    #[must_use]
    pub(crate) fn flag(mut self, name: &str) -> Self {
        self.options.push(format!("--{name}"));
        self
    }

    #[must_use]
    pub(crate) fn option(self, name: &str, value: impl Display) -> Self {
        self.flag(&format!("{name}={value}"))
    }

    /// Pipes `text` to the command.
    #[must_use]
    pub(crate) fn input(mut self, text: &str) -> Self {
        self.input = text.lines().map(str::to_owned).collect();
        self
    }

    /// Renders one line. `invocation` is the program with its connection flags.
    pub(crate) fn render(&self, invocation: &[String]) -> String {
        let mut words = invocation.to_vec();
        words.extend(self.command.split(' ').map(str::to_owned));
        words.extend_from_slice(&self.options);
        words.extend(self.arguments.iter().any(|it| it.starts_with('-')).then(|| "--".to_owned()));
        words.extend_from_slice(&self.arguments);
        if self.input.is_empty() {
            return join(&words);
        }
        format!("printf '%s\\n' {} | {}", join(&self.input), join(&words))
    }
}

fn join(words: &[String]) -> String {
    words.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
}

/// Quotes a word for a POSIX shell, without emitting control characters.
pub(crate) fn quote(word: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.,:/=@".contains(&byte);
    // zsh expands a leading `=`.
    if !word.is_empty() && !word.starts_with('=') && word.bytes().all(is_plain) {
        return word.to_owned();
    }
    if printable(word) == word {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let mut escaped = String::new();
    for byte in word.bytes() {
        if is_plain(byte) {
            escaped.push(char::from(byte));
        } else {
            let _ = write!(escaped, "\\{byte:03o}");
        }
    }
    format!("$'{escaped}'")
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn shell_reads_quoted_words_unchanged() {
        for word in ["", "a b", "it's", "$HOME", "*", "~", "a\\n", "é", "a\n1'\n", "\u{202e}"] {
            let line = format!("printf '[%s]' {}", quote(word));
            assert_eq!(printable(&line), line);
            let output = Command::new("bash").args(["-c", &line]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("[{word}]"));
        }
    }

    #[test]
    fn separates_arguments_that_resemble_options() {
        let undo = Undo::new("group reset").argument("-g").option("file", "-").input("a\nb c\n");
        assert_eq!(
            undo.render(&["barnabas".to_owned()]),
            r"printf '%s\n' a 'b c' | barnabas group reset --file=- -- -g"
        );
    }
}
