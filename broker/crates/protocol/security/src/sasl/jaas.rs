//! Parser for `sasl.jaas.config` (`JaasConfig`): `<class> <flag> <option>=<value> …;`

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use thiserror::Error;

use super::Secret;

/// Valid control flags. With a single module they have no effect.
const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// One login module.
#[derive(Clone, Debug)]
pub struct LoginModule {
    /// Java class name.
    pub class: String,
    /// The options of the module.
    pub options: BTreeMap<String, Secret>,
}

/// A malformed login module. Messages never include text that could be a secret.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum JaasError {
    /// The class name is missing.
    #[error("the value must start with the class of a login module")]
    NoClass,
    /// The control flag is missing or invalid.
    #[error("expected a control flag such as `required` after the login module class")]
    NoFlag,
    /// An option that has no name.
    #[error("an option has no name: expected name=\"value\"")]
    NoName,
    /// An option that has no value.
    #[error("{0} has no value: expected {0}=\"value\"")]
    NoValue(String),
    /// The terminating semicolon is missing.
    #[error(
        "the semicolon at the end is missing; a value with spaces or any of = ; / needs quotes"
    )]
    MissingSemicolon,
    /// Text follows the first module.
    #[error("there is more than one login module")]
    MultipleModules,
}

#[derive(Debug, PartialEq, Eq)]
enum Token {
    Text(String),
    Equals,
    Semicolon,
}

impl LoginModule {
    /// Parses exactly one login module.
    ///
    /// # Errors
    ///
    /// See [`JaasError`].
    pub fn parse(text: &str) -> Result<Self, JaasError> {
        let mut tokens = Tokens { rest: text.chars().peekable() };
        let Some(Token::Text(class)) = tokens.next() else { return Err(JaasError::NoClass) };
        match tokens.next() {
            Some(Token::Text(flag)) if FLAGS.contains(&flag.to_ascii_lowercase().as_str()) => {}
            _ => return Err(JaasError::NoFlag),
        }
        let mut options = BTreeMap::new();
        loop {
            let name = match tokens.next() {
                Some(Token::Text(name)) => name,
                Some(Token::Equals) => return Err(JaasError::NoName),
                Some(Token::Semicolon) => break,
                None => return Err(JaasError::MissingSemicolon),
            };
            if tokens.next() != Some(Token::Equals) {
                // Do not quote the token: it may be part of a password.
                return Err(JaasError::MissingSemicolon);
            }
            let Some(Token::Text(value)) = tokens.next() else {
                return Err(JaasError::NoValue(name));
            };
            options.insert(name, Secret::new(value));
        }
        if tokens.next().is_some() {
            Err(JaasError::MultipleModules)
        } else {
            Ok(Self { class, options })
        }
    }
}

/// Tokenizer that matches Kafka's configuration of Java's `StreamTokenizer`.
struct Tokens<'a> {
    rest: Peekable<Chars<'a>>,
}

impl Iterator for Tokens<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        loop {
            match self.rest.next()? {
                '=' => return Some(Token::Equals),
                ';' => return Some(Token::Semicolon),
                '/' => self.skip_comment(),
                quote @ ('"' | '\'') => return Some(Token::Text(self.quoted(quote))),
                blank if blank <= ' ' => {}
                first => {
                    let mut word = String::from(first);
                    while let Some(next) = self.rest.next_if(|next| is_word(*next)) {
                        word.push(next);
                    }
                    return Some(Token::Text(word));
                }
            }
        }
    }
}

impl Tokens<'_> {
    fn skip_comment(&mut self) {
        if self.rest.next_if_eq(&'*').is_none() {
            while self.rest.next_if(|next| *next != '\n').is_some() {}
            return;
        }
        let mut last = ' ';
        for next in self.rest.by_ref() {
            if last == '*' && next == '/' {
                return;
            }
            last = next;
        }
    }

    fn quoted(&mut self, quote: char) -> String {
        let mut text = String::new();
        while let Some(next) = self.rest.next() {
            match next {
                '\\' => text.push(self.escaped()),
                next if next == quote => break,
                next => text.push(next),
            }
        }
        text
    }

    fn escaped(&mut self) -> char {
        match self.rest.next() {
            Some('a') => '\u{7}',
            Some('b') => '\u{8}',
            Some('f') => '\u{c}',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('v') => '\u{b}',
            Some(first @ '0'..='7') => self.octal(first),
            Some(other) => other,
            None => '\\',
        }
    }

    /// Reads an octal escape: up to three digits if the first is below 4, otherwise up to two.
    fn octal(&mut self, first: char) -> char {
        let mut code = first.to_digit(8).unwrap_or_default();
        let more = if first <= '3' { 2 } else { 1 };
        for _ in 0..more {
            let Some(digit) = self.rest.next_if(|next| next.is_digit(8)) else { break };
            code = code * 8 + digit.to_digit(8).unwrap_or_default();
        }
        char::from_u32(code).unwrap_or_default()
    }
}

fn is_word(character: char) -> bool {
    character > ' ' && !['=', ';', '/', '"', '\''].contains(&character)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

    fn options(text: &str) -> Vec<(String, String)> {
        let module = LoginModule::parse(&format!("{PLAIN} required {text}"))
            .expect("login module should parse");
        assert_eq!(module.class, PLAIN);
        let shown = |(name, value): (String, Secret)| (name, value.reveal().to_owned());
        module.options.into_iter().map(shown).collect()
    }

    #[test]
    fn parses_quotes_comments_and_escapes() {
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let expected = [pair("password", "a b"), pair("user_alice", "x"), pair("username", "me")];
        for text in [
            r#"username="me" password="a b" user_alice="x";"#,
            "\n   username='me'\n   password='a b'\n   user_alice=x ;\n",
            "username=me /* all */ password=\"a b\" // rest\n \"user_alice\" = \"x\";",
        ] {
            assert_eq!(options(text), expected, "{text}");
        }
        assert_eq!(options(";"), []);
        assert_eq!(options(r#"a="\"\\\164\n";"#), [pair("a", "\"\\t\n")]);
        assert_eq!(options("a=\"b=;/c\";"), [pair("a", "b=;/c")]);
    }

    #[test]
    fn errors_name_cause_without_secrets() {
        let error = |text: &str| LoginModule::parse(text).unwrap_err();
        assert_eq!(error(""), JaasError::NoClass);
        assert_eq!(error("a.B;"), JaasError::NoFlag);
        assert_eq!(error("a.B username=\"x\";"), JaasError::NoFlag);
        assert_eq!(error("a.B required username=\"x\""), JaasError::MissingSemicolon);
        assert_eq!(error("a.B required password=hunter/2;"), JaasError::MissingSemicolon);
        assert_eq!(error("a.B required password=hunter 2;"), JaasError::MissingSemicolon);
        assert_eq!(error("a.B required password=;"), JaasError::NoValue("password".to_owned()));
        assert_eq!(error("a.B required =x;"), JaasError::NoName);
        assert_eq!(error("a.B required; a.C required;"), JaasError::MultipleModules);
        let module = LoginModule::parse("a.B required password=\"hunter2\";").unwrap();
        assert!(!format!("{module:?}").contains("hunter2"));
    }
}
