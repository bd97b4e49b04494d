//! JAAS files (`javax.security.auth.login.Configuration`): `Section { module; module; };`.
//!
//! This module finds the sections. Each login module is returned in the syntax of
//! `sasl.jaas.config`, for the parser of that config.

use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use crate::{JavaOptions, UNDECODED};

/// The sections of a JAAS file.
#[derive(Clone, Default)]
pub struct JaasFile {
    sections: BTreeMap<String, Vec<JaasEntry>>,
}

/// One login module in a section.
#[derive(Clone)]
pub struct JaasEntry {
    /// Line on which the module begins, from 1.
    pub line: usize,
    /// The module as a value of `sasl.jaas.config`. Contains passwords.
    pub text: String,
}

/// A malformed JAAS file. The message quotes nothing from the file.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("line {line}: {reason}")]
pub struct JaasFileError {
    /// Line of the error, from 1.
    pub line: usize,
    /// Description of the error.
    pub reason: &'static str,
}

impl JaasFile {
    /// Parses the result of [`decode`](crate::decode). As in Java, `${name}` in a quoted value is
    /// replaced by a system property from `options`.
    ///
    /// # Errors
    /// [`JaasFileError`].
    pub fn parse(text: &str, options: &JavaOptions) -> Result<Self, JaasFileError> {
        let mut scanner = Scanner { rest: text, line: 1, options };
        let mut sections = BTreeMap::new();
        loop {
            let (head, end) = scanner.next_part()?;
            let name = head.text.trim_matches('"');
            let error = |reason| Err(JaasFileError { line: head.line, reason });
            match end {
                None if name.is_empty() => return Ok(Self { sections }),
                Some(';') if name.is_empty() => {}
                Some('{') if !name.is_empty() && !name.contains(char::is_whitespace) => {
                    if sections.insert(name.to_owned(), scanner.entries()?).is_some() {
                        return error("an earlier section has the same name: merge the two");
                    }
                }
                _ => return error("expected a section, as in KafkaServer { ... };"),
            }
        }
    }

    /// The login modules of a section, in order; none if it is missing or empty. Names are
    /// case-sensitive, as in Java.
    #[must_use]
    pub fn section(&self, name: &str) -> Option<&[JaasEntry]> {
        self.sections.get(name).map(Vec::as_slice).filter(|entries| !entries.is_empty())
    }

    /// The names of all sections.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.sections.keys().map(String::as_str)
    }
}

/// Omits the modules, which contain passwords.
impl fmt::Debug for JaasFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.names()).finish()
    }
}

struct Scanner<'a> {
    rest: &'a str,
    line: usize,
    options: &'a JavaOptions,
}

impl Scanner<'_> {
    /// Reads the modules of a section, and its closing brace.
    fn entries(&mut self) -> Result<Vec<JaasEntry>, JaasFileError> {
        let mut entries = Vec::new();
        loop {
            let (JaasEntry { line, text }, end) = self.next_part()?;
            let reason = match end {
                Some('}') if text.is_empty() => return Ok(entries),
                Some(';') if text.is_empty() => continue,
                Some(';') => {
                    entries.push(JaasEntry { line, text: text + ";" });
                    continue;
                }
                Some('}') => "the login module must end with a semicolon",
                Some(_) => "unexpected {: close the section before with };, or quote the value",
                None => "the section must end with };",
            };
            return Err(JaasFileError { line, reason });
        }
    }

    /// Reads up to the next `{`, `}` or `;` outside quotes, and drops comments.
    fn next_part(&mut self) -> Result<(JaasEntry, Option<char>), JaasFileError> {
        let (mut text, mut line) = (String::new(), self.line);
        let mut checked = 0;
        let end = loop {
            if text.is_empty() {
                line = self.line;
            }
            if text[std::mem::replace(&mut checked, text.len())..].contains(UNDECODED) {
                return Err(self.error("the text is not UTF-8: save the file as UTF-8"));
            }
            match self.next_char() {
                end @ (None | Some('{' | '}' | ';')) => break end,
                Some(quote @ ('"' | '\'')) => self.copy_quoted(quote, &mut text)?,
                Some(other) if other == '/' || matches!(other, '\u{1}'..=' ') => {
                    if other == '/' {
                        self.skip_comment()?;
                    }
                    if !text.is_empty() && !text.ends_with(' ') {
                        text.push(' ');
                    }
                }
                Some(other) => text.push(other),
            }
        };
        Ok((JaasEntry { line, text: text.trim_end().to_owned() }, end))
    }

    fn skip_comment(&mut self) -> Result<(), JaasFileError> {
        if let Some(body) = self.rest.strip_prefix('*') {
            let (comment, rest) =
                body.split_once("*/").ok_or_else(|| self.error("the comment must end with */"))?;
            self.line += comment.matches('\n').count();
            self.rest = rest;
        } else if self.rest.starts_with('/') {
            self.rest = self.rest.trim_start_matches(|next| next != '\n');
        } else {
            // Java skips the rest of the line, which would cut a password short.
            return Err(self.error("a value with / needs quotes, and a comment starts with //"));
        }
        Ok(())
    }

    fn copy_quoted(&mut self, quote: char, text: &mut String) -> Result<(), JaasFileError> {
        let unclosed = self.error("the closing quote is missing");
        text.push(quote);
        loop {
            if let Some(value) = self.property(quote)? {
                text.push_str(&value.replace('\\', "\\\\").replace(quote, &format!("\\{quote}")));
                continue;
            }
            let Some(next) = self.next_char().filter(|next| *next != '\n') else {
                return Err(unclosed);
            };
            text.push(next);
            if next == quote {
                return Ok(());
            }
            if next == '\\' {
                text.extend(self.next_char());
            }
        }
    }

    /// Consumes `${name}`, if it comes next, and returns its value. An undefined property is an
    /// error, since the placeholder would otherwise become a password.
    fn property(&mut self, quote: char) -> Result<Option<String>, JaasFileError> {
        let Some(after) = self.rest.strip_prefix("${") else { return Ok(None) };
        let end = after.find(['}', '\n', quote]).filter(|end| after[*end..].starts_with('}'));
        let Some(end) = end else { return Ok(None) };
        let name = &after[..end];
        let value = if name == "/" { Some("/") } else { self.options.property(name) };
        let reason = "${...} names an undefined system property: set it with -D in KAFKA_OPTS";
        let value = value.ok_or_else(|| self.error(reason))?.to_owned();
        self.rest = &after[end + 1..];
        Ok(Some(value))
    }

    fn next_char(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        self.line += usize::from(next == '\n');
        Some(next)
    }

    fn error(&self, reason: &'static str) -> JaasFileError {
        JaasFileError { line: self.line, reason }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<JaasFile, JaasFileError> {
        JaasFile::parse(text, &JavaOptions::parse(r"-Dsecret=a\b"))
    }

    fn modules(file: &JaasFile, name: &str) -> Vec<(usize, String)> {
        file.section(name).unwrap().iter().map(|entry| (entry.line, entry.text.clone())).collect()
    }

    #[test]
    fn parses_sections_and_strips_comments() {
        let file = parse(
            "/* two\nlines */\nKafkaServer {\n  a.B required // note; }\n  x=\"{;}//\\\"\";\n\
             a.C optional;\n};\nclient.KafkaServer{a.D required y='${secret}' z=\"${\";};\n\
             Empty {};",
        )
        .unwrap();
        let expected = [(4, r#"a.B required x="{;}//\"";"#.into()), (6, "a.C optional;".into())];
        assert_eq!(modules(&file, "KafkaServer"), expected);
        let expected = [(8, r#"a.D required y='a\\b' z="${";"#.into())];
        assert_eq!(modules(&file, "client.KafkaServer"), expected);
        assert!(file.section("Empty").is_none() && file.section("kafkaserver").is_none());
        assert!(!format!("{file:?}").contains("required"));
    }

    #[test]
    fn errors_have_a_line_and_no_secret() {
        for (text, line, reason) in [
            ("\na.B required x=hunter2;", 2, "expected a section"),
            ("A {\na.B required x=hunter2\n};", 2, "semicolon"),
            ("A {\na.B required x=hunter2;", 2, "must end with };"),
            ("A {\na.B required x=\"hunter2;\n};", 2, "closing quote"),
            ("A { a.B required x=hunter2/3;\n};", 1, "needs quotes"),
            ("A { a.B required x=\"${hunter2}\"; };", 1, "undefined system property"),
            ("A { a.B required;\nB { a.B required; };", 2, "unexpected {"),
            ("A {};\nA {};", 2, "same name"),
            ("/* hunter2", 1, "*/"),
        ] {
            let error = parse(text).unwrap_err();
            assert_eq!(error.line, line, "{text}");
            assert!(error.reason.contains(reason), "{text}: {error}");
            assert!(!error.to_string().contains("hunter2"));
        }
    }
}
