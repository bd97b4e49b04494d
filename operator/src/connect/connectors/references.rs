//! The `${secret:NAME:KEY}` references in connector configs. No I/O.

use crate::connect::runtime::PROVIDER;

/// Config providers of other installations. Their references would reach the connector as text.
const FOREIGN_PROVIDERS: [&str; 5] = ["secrets", "configmaps", "file", "dir", "directory"];
const SYNTAX: &str = "${secret:NAME:KEY}, ${secretFile:NAME:KEY} or ${cluster:KEY}";
/// Leaves room for the version in a Secret key of at most 253 characters.
const NAME_AND_KEY_MAX: usize = 240;

/// What a reference stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Form {
    /// The value without a trailing line break.
    Text,
    /// The same, escaped for a quoted JAAS option.
    Jaas,
    /// The path of a file with the unchanged value.
    File,
    /// A client property of the workers.
    Cluster,
}

/// A reference to a value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reference {
    /// Empty for [`Form::Cluster`].
    pub secret: String,
    pub key: String,
    pub form: Form,
}

/// A piece of a config value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Literal(String),
    Reference(Reference),
}

/// Splits a config value. Other uses of `${...}`, such as `${topic}`, belong to the connector.
///
/// # Errors
///
/// The message does not quote the value, which may be a password.
pub(super) fn parse(text: &str) -> Result<Vec<Part>, String> {
    let (mut parts, mut literal, mut rest) = (Vec::new(), String::new(), text);
    while let Some((before, after)) = rest.split_once("${") {
        literal.push_str(before);
        let (body, tail) = after.split_once('}').map_or((after, None), |it| (it.0, Some(it.1)));
        match (reference(body)?, tail) {
            (Some(reference), Some(tail)) => {
                parts.extend([
                    Part::Literal(std::mem::take(&mut literal)),
                    Part::Reference(reference),
                ]);
                rest = tail;
            }
            (Some(_), None) => return Err(format!("a reference lacks its }}: write {SYNTAX}")),
            (None, _) => {
                literal.push_str("${");
                rest = after;
            }
        }
    }
    parts.push(Part::Literal(literal + rest));
    Ok(parts)
}

fn reference(body: &str) -> Result<Option<Reference>, String> {
    let Some((provider, arguments)) = body.split_once(':') else { return Ok(None) };
    let form = match provider {
        "secret" => Form::Text,
        "secretJaas" => Form::Jaas,
        "secretFile" => Form::File,
        "cluster" => Form::Cluster,
        // Apache Camel has `${file:name}`, without a second colon.
        _ if provider == PROVIDER
            || provider == "env"
            || FOREIGN_PROVIDERS.contains(&provider) && arguments.contains(':') =>
        {
            return Err(format!("the config provider {provider} is not available: write {SYNTAX}"));
        }
        _ => return Ok(None),
    };
    let (secret, key) = match form {
        Form::Cluster => ("", arguments),
        _ => arguments.split_once(':').unwrap_or(("", "")),
    };
    let is_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
    let has_secret = secret.starts_with(|c: char| c.is_ascii_alphanumeric());
    let is_valid = (form == Form::Cluster || has_secret && secret.chars().all(is_name))
        && !key.is_empty()
        && key.chars().all(is_key_character);
    if !is_valid {
        return Err(format!("malformed {provider} reference: write {SYNTAX}, without a namespace"));
    }
    if secret.len() + key.len() > NAME_AND_KEY_MAX {
        return Err(format!(
            "a Secret's name and key exceed {NAME_AND_KEY_MAX} characters together"
        ));
    }
    Ok(Some(Reference { secret: secret.to_owned(), key: key.to_owned(), form }))
}

/// Whether the key of a Secret may have this character.
pub(super) fn is_key_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-._".contains(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_references_and_keeps_other_placeholders() {
        let reference = Reference { secret: "db.1".into(), key: "a_B".into(), form: Form::Text };
        assert_eq!(
            parse("${topic}-${file:name}${x${secret:db.1:a_B}$${").unwrap(),
            [
                Part::Literal("${topic}-${file:name}${x".into()),
                Part::Reference(reference),
                Part::Literal("$${".into())
            ]
        );
    }

    #[test]
    fn rejects_malformed_and_foreign_references() {
        for text in [
            "${secret:db}",
            "${secret::key}",
            "${secret:db:}",
            "${secret:db:key",
            "${secret:other/db:key}",
            "${secret:..:key}",
            "${secretFile:db:../key}",
            "${cluster:a:b}",
            "${mounted:/mnt/values:key}",
            "${x${mounted:key}",
            "${env:PASSWORD}",
            "${secrets:shop/db:password}",
            &format!("${{secret:db:{}}}", "k".repeat(240)),
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
