//! JVM options in the format of `KAFKA_OPTS`.

use std::collections::BTreeMap;
use std::fmt;

const JAAS_PROPERTY: &str = "java.security.auth.login.config";

/// The system properties (`-Dname=value`) among JVM options. Other options are ignored.
#[derive(Clone, Default)]
pub struct JavaOptions {
    properties: BTreeMap<String, String>,
}

impl JavaOptions {
    /// Parses options that are separated by whitespace. The last value of a property wins.
    ///
    /// Quotes group words and are removed: list-style `environment` entries in Compose files pass
    /// them on, as in `KAFKA_OPTS="-Da=b -Dc=d"`.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let text = text.trim();
        let inner = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote);
        let unwrapped = ['"', '\''].into_iter().find_map(|quote| {
            inner(quote).filter(|inner| !inner.contains(quote) && inner.contains(" -"))
        });
        let properties = words(unwrapped.unwrap_or(text)).into_iter().filter_map(|word| {
            let property = word.strip_prefix("-D")?;
            let (name, value) = property.split_once('=').unwrap_or((property, ""));
            Some((name.to_owned(), value.to_owned()))
        });
        Self { properties: properties.collect() }
    }

    /// The value of a system property.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(String::as_str)
    }

    /// The path in `-Djava.security.auth.login.config`. As in Java, the value may start with a
    /// second `=`, and may be a `file:` URL.
    #[must_use]
    pub fn jaas_path(&self) -> Option<&str> {
        let value = self.property(JAAS_PROPERTY)?;
        let value = value.strip_prefix('=').unwrap_or(value);
        let path = ["file://", "file:"].into_iter().find_map(|scheme| value.strip_prefix(scheme));
        Some(path.unwrap_or(value)).filter(|path| !path.is_empty())
    }
}

/// Omits the values, which can be passwords.
impl fmt::Debug for JavaOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.properties.keys()).finish()
    }
}

fn words(text: &str) -> Vec<String> {
    let (mut words, mut word) = (Vec::new(), String::new());
    let mut quote: Option<char> = None;
    for (at, character) in text.char_indices() {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            // An unmatched quote is part of the value.
            (None, '"' | '\'') if text[at + 1..].contains(character) => quote = Some(character),
            (None, _) if character.is_whitespace() => words.push(std::mem::take(&mut word)),
            _ => word.push(character),
        }
    }
    words.push(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_all_jaas_path_forms() {
        for text in [
            "-D@=/j.conf",
            " -Xmx1g\n-D@=/old -D@=/j.conf -Dother",
            "-D@==/j.conf",
            "-D@=file:/j.conf",
            "-D@=file:///j.conf",
            "-D@=\"/j.conf\"",
            "\"-D@=/j.conf\"",
            "'-Xmx1g -D@=/j.conf -Da=b'",
            "-Dname=o'clock -D@=/j.conf",
        ] {
            let options = JavaOptions::parse(&text.replace('@', JAAS_PROPERTY));
            assert_eq!(options.jaas_path(), Some("/j.conf"), "{text}");
        }
        let spaced = JavaOptions::parse(&format!("-D{JAAS_PROPERTY}='/a b'"));
        assert_eq!(spaced.jaas_path(), Some("/a b"));
        assert_eq!(JavaOptions::parse("-Xmx1g").jaas_path(), None);
    }
}
