//! Maps the distinguished name of a client certificate to a principal name
//! (`ssl.principal.mapping.rules`, `SslPrincipalMapper`, KIP-371).

use regex::{Captures, Regex};

/// Ordered mapping rules. The first match wins.
#[derive(Clone, Debug, Default)]
pub struct SslPrincipalMapper {
    rules: Vec<Rule>,
}

#[derive(Clone, Debug)]
enum Rule {
    /// `DEFAULT`: the distinguished name as it is.
    Default,
    /// `RULE:pattern/replacement/[LU]`.
    Replace { whole: Regex, pattern: Regex, replacement: Vec<Part>, case: Case },
}

/// An element of a replacement.
#[derive(Clone, Copy, Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    Same,
    Lower,
    Upper,
}

/// An invalid mapping rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidRule {
    /// The rule is neither `DEFAULT` nor `RULE:...`.
    #[error("{0}: expected DEFAULT or RULE:pattern/replacement/, optionally followed by L or U")]
    Form(String),
    /// The pattern cannot be compiled.
    #[error(
        "{pattern}: {reason}; look-around and back references within a pattern are not supported"
    )]
    Pattern {
        /// The regular expression of the rule.
        pattern: String,
        /// Error from the regex library.
        reason: String,
    },
    /// The replacement refers to a group that the pattern does not have.
    #[error(
        "{replacement}: the replacement refers to a group that the pattern does not have: write \
         $1 for the first group, ${{name}} for a group (?<name>...), or \\$ for a dollar sign"
    )]
    Reference {
        /// The replacement of the rule.
        replacement: String,
    },
}

impl SslPrincipalMapper {
    /// Parses comma-separated rules. A comma inside a pattern is not a separator.
    ///
    /// # Errors
    ///
    /// See [`InvalidRule`].
    pub fn parse(text: &str) -> Result<Self, InvalidRule> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let (rule, after) = match rest.strip_prefix("RULE:") {
                Some(body) => {
                    replace_rule(body).ok_or_else(|| InvalidRule::Form(rest.into()))??
                }
                None => {
                    let (word, after) = rest.split_once(',').unwrap_or((rest, ""));
                    match word.trim() {
                        "" => (None, after),
                        "DEFAULT" => (Some(Rule::Default), after),
                        other => return Err(InvalidRule::Form(other.to_owned())),
                    }
                }
            };
            rules.extend(rule);
            rest = after.trim_start();
        }
        Ok(Self { rules })
    }

    /// Applies the first matching rule. Returns `None` if no rule matches.
    #[must_use]
    pub fn name(&self, distinguished_name: &str) -> Option<String> {
        self.rules.iter().find_map(|rule| rule.apply(distinguished_name))
    }
}

/// Parses `pattern/replacement/[LU]`. Also returns the text after the following comma.
fn replace_rule(body: &str) -> Option<Result<(Option<Rule>, &str), InvalidRule>> {
    let (pattern, rest) = until_slash(body)?;
    let (replacement, rest) = until_slash(rest)?;
    let (case, rest) = match rest.as_bytes().first() {
        Some(b'L') => (Case::Lower, &rest[1..]),
        Some(b'U') => (Case::Upper, &rest[1..]),
        _ => (Case::Same, rest),
    };
    let rest = rest.trim_start();
    let after = if rest.is_empty() { rest } else { rest.strip_prefix(',')? };
    let compile = |text: &str| {
        Regex::new(text).map_err(|error| InvalidRule::Pattern {
            pattern: pattern.to_owned(),
            reason: error.to_string().lines().last().unwrap_or_default().to_owned(),
        })
    };
    let compiled = compile(pattern).and_then(|pattern_only| {
        let whole = compile(&format!(r"\A(?:{pattern})\z"))?;
        let replacement = parts(replacement, &pattern_only)
            .ok_or_else(|| InvalidRule::Reference { replacement: replacement.to_owned() })?;
        Ok((Some(Rule::Replace { whole, pattern: pattern_only, replacement, case }), after))
    });
    Some(compiled)
}

/// Splits at the first slash without a backslash before it.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'/' => return Some((&text[..at], &text[at + 1..])),
            _ => {}
        }
    }
    None
}

impl Rule {
    fn apply(&self, name: &str) -> Option<String> {
        let Self::Replace { whole, pattern, replacement, case } = self else {
            return Some(name.to_owned());
        };
        if !whole.is_match(name) {
            return None;
        }
        let replaced =
            pattern.replace_all(name, |captures: &Captures<'_>| expand(replacement, captures));
        Some(match case {
            Case::Same => replaced.into_owned(),
            Case::Lower => replaced.to_lowercase(),
            Case::Upper => replaced.to_uppercase(),
        })
    }
}

fn expand(replacement: &[Part], captures: &Captures<'_>) -> String {
    let mut text = String::new();
    for part in replacement {
        match *part {
            Part::Literal(literal) => text.push(literal),
            Part::Group(group) => text.push_str(captures.get(group).map_or("", |it| it.as_str())),
        }
    }
    text
}

/// Parses a replacement as Java does: `$12` is group 1 and a 2 if there is no group 12. A number
/// beyond the last group is literal text, as in Apache Kafka.
///
/// Returns `None` for the references that Java rejects. As literal text they would give all clients
/// the same name.
fn parts(replacement: &str, pattern: &Regex) -> Option<Vec<Part>> {
    let groups = pattern.captures_len();
    let mut parts = Vec::new();
    let mut rest = replacement.chars();
    while let Some(next) = rest.next() {
        let after = rest.as_str();
        if next == '\\' {
            parts.extend(rest.next().map(Part::Literal));
        } else if next != '$' {
            parts.push(Part::Literal(next));
        } else if let Some(braced) = after.strip_prefix('{') {
            let (name, after) = braced.split_once('}')?;
            parts.push(Part::Group(pattern.capture_names().position(|it| it == Some(name))?));
            rest = after.chars();
        } else if let Some((group, digits)) = group(after, groups) {
            parts.push(Part::Group(group));
            rest = after[digits..].chars();
        } else if after.starts_with(char::is_alphabetic)
            || (groups == 1 && after.starts_with(char::is_numeric))
        {
            return None;
        } else {
            parts.push(Part::Literal('$'));
        }
    }
    Some(parts)
}

/// Parses a group number. Returns the group and the number of digits consumed.
fn group(text: &str, groups: usize) -> Option<(usize, usize)> {
    let mut longest_match = None;
    let mut number = 0;
    for (at, byte) in text.bytes().enumerate().take_while(|(_, byte)| byte.is_ascii_digit()) {
        number = number * 10 + usize::from(byte - b'0');
        if number >= groups {
            break;
        }
        longest_match = Some((number, at + 1));
    }
    longest_match
}

#[cfg(test)]
mod tests {
    use super::*;

    const DN: &str = "CN=Duke,OU=ServiceUsers,O=Org,C=US";

    fn name(rules: &str, distinguished_name: &str) -> Option<String> {
        SslPrincipalMapper::parse(rules).unwrap().name(distinguished_name)
    }

    #[test]
    fn first_matching_rule_wins() {
        let rules = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, \
            RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L, \
            RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT";
        let cases = [
            (DN, "Duke"),
            ("CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US", "duke@sme"),
            ("cn=duke,OU=JavaSoft,O=Sun Microsystems", "DUKE"),
            ("OU=JavaSoft,O=Sun Microsystems,C=US", "OU=JavaSoft,O=Sun Microsystems,C=US"),
        ];
        for (given, expected) in cases {
            assert_eq!(name(rules, given).as_deref(), Some(expected), "{given}");
        }
    }

    #[test]
    fn no_matching_rule_yields_no_name() {
        assert_eq!(name("RULE:^CN=(.*),O=Other$/$1/", DN), None);
        // A pattern must match the whole name.
        assert_eq!(name("RULE:CN=Duke/$0/", DN), None);
        assert_eq!(name("", DN), None);
    }

    #[test]
    fn parses_escaped_slash() {
        assert_eq!(name(r"RULE:^CN=a\/b$/c\/d/", "CN=a/b").as_deref(), Some("c/d"));
    }

    #[test]
    fn references_to_missing_groups_are_literal() {
        let rule = |replacement| name(&format!("RULE:^CN=(.*?),(.*)$/{replacement}/"), DN).unwrap();
        assert_eq!(rule("$1@$4"), "Duke@$4");
        assert_eq!(rule("$12"), "Duke2");
        assert_eq!(rule(r"\$1$"), "$1$");
    }

    #[test]
    fn rejects_malformed_rule() {
        for rules in ["default", "DEFAULTS", "RULE:a/b", "RULE:a/b/LL", "RULE:a/b/ DEFAULT", "x,"] {
            let error = SslPrincipalMapper::parse(rules).unwrap_err();
            assert!(matches!(error, InvalidRule::Form(_)), "{rules}: {error}");
        }
        let error = SslPrincipalMapper::parse("RULE:^(?!CN)x$//").unwrap_err();
        assert!(error.to_string().contains("look-around"), "{error}");
    }

    #[test]
    fn named_groups_are_expanded() {
        let rules = "RULE:^CN=(?<cn>[^,]+),OU=(?<unit>[^,]+),.*$/${cn}@${unit}-$1/L";
        assert_eq!(name(rules, DN).as_deref(), Some("duke@serviceusers-duke"));
        assert_eq!(name(rules, "CN=Bob,OU=Ops,O=Org").as_deref(), Some("bob@ops-bob"));
        assert_eq!(name(r"RULE:^CN=(?<cn>.*)$/\${cn}/", "CN=a").as_deref(), Some("${cn}"));
    }

    #[test]
    fn rejects_invalid_group_references() {
        let named = ["${user}", "${CN}", "${1}", "${}", "${cn", "$cn"];
        let named = named.map(|replacement| format!("RULE:^CN=(?<cn>.*)$/{replacement}/"));
        for rules in named.iter().map(String::as_str).chain(["RULE:^CN=.*$/$1/"]) {
            let error = SslPrincipalMapper::parse(rules).unwrap_err();
            assert!(matches!(error, InvalidRule::Reference { .. }), "{rules}: {error}");
        }
    }
}
