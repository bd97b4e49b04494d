//! Derives the broker's principal name from a certificate subject. No I/O.
//!
//! Brokers format subjects like Java's `X500Principal.getName()` (RFC 2253), and shorten a simple
//! CN-only subject to its value. `keytool` and `openssl` use other formats.
//!
//! Non-canonical names are rejected. Normalizing them could take the user from another KafkaUser
//! that uses the canonical name.

/// The attributes that RFC 2253 writes by name, with their OIDs.
const KEYWORDS: [(&str, &str); 9] = [
    ("CN", "2.5.4.3"),
    ("C", "2.5.4.6"),
    ("L", "2.5.4.7"),
    ("ST", "2.5.4.8"),
    ("STREET", "2.5.4.9"),
    ("O", "2.5.4.10"),
    ("OU", "2.5.4.11"),
    ("UID", "0.9.2342.19200300.100.1.1"),
    ("DC", "0.9.2342.19200300.100.1.25"),
];

/// ASN.1 tags of string types.
const UTF8: u8 = 0x0c;
const PRINTABLE: u8 = 0x13;
const IA5: u8 = 0x16;

/// Other names that tools print, with the OID and the usual string type.
const ALIASES: [(&[&str], &str, u8); 14] = [
    (&["EMAILADDRESS", "EMAIL", "E"], "1.2.840.113549.1.9.1", IA5),
    (&["SURNAME", "SN"], "2.5.4.4", UTF8),
    (&["SERIALNUMBER"], "2.5.4.5", PRINTABLE),
    (&["S"], "2.5.4.8", UTF8),
    (&["TITLE", "T"], "2.5.4.12", UTF8),
    (&["DESCRIPTION"], "2.5.4.13", UTF8),
    (&["BUSINESSCATEGORY"], "2.5.4.15", UTF8),
    (&["POSTALCODE"], "2.5.4.17", UTF8),
    (&["GIVENNAME", "GN"], "2.5.4.42", UTF8),
    (&["INITIALS"], "2.5.4.43", UTF8),
    (&["GENERATION", "GENERATIONQUALIFIER"], "2.5.4.44", UTF8),
    (&["DNQUALIFIER", "DNQ"], "2.5.4.46", PRINTABLE),
    (&["PSEUDONYM"], "2.5.4.65", UTF8),
    (&["ORGANIZATIONIDENTIFIER"], "2.5.4.97", UTF8),
];

/// Prefixes that Kafka's tools, `openssl` and `keytool` print before a subject.
const LABELS: [&str; 4] = ["User:", "subject=", "Subject:", "Owner:"];

enum Value {
    Text(String),
    /// The hexadecimal digits after `#`.
    Der(String),
}

/// An error message with the correct spelling, if no client principal can match `name`.
#[must_use]
pub(super) fn problem(name: &str) -> Option<String> {
    let suggestion = match principal(name) {
        Some(canonical) if canonical == name => return None,
        Some(canonical) => format!("userName: '{}'", canonical.replace('\'', "''")),
        None => "the subject in RFC 2253 form, such as CN=app,O=Example".to_owned(),
    };
    Some(format!(
        "no client can have this userName, because brokers spell subjects differently: replace \
         this KafkaUser by one with {suggestion}. The order of attributes is that of `openssl x509 \
         -noout -subject -nameopt RFC2253`. Digits after # depend on how the CA encodes the value. \
         The broker's log has the exact principal of a denied client"
    ))
}

fn is_simple(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
}

/// The broker's spelling of a subject; `None` if it cannot be derived.
fn principal(name: &str) -> Option<String> {
    let text = name.trim_start();
    let text = LABELS.into_iter().find_map(|label| text.strip_prefix(label)).unwrap_or(text);
    let text = text.trim_start();
    let subject = if text.contains('=') {
        distinguished_name(text)?
    } else {
        format!("CN={}", escaped(text.trim_end()))
    };
    Some(subject.strip_prefix("CN=").filter(|it| is_simple(it)).unwrap_or(&subject).to_owned())
}

fn distinguished_name(text: &str) -> Option<String> {
    // OpenSSL's `/O=Example/CN=app` and `O = Example, CN = app` are in the certificate's order.
    let (mut rest, separators, is_reversed) = match text.strip_prefix('/') {
        Some(rest) => (rest, "/+", true),
        None => {
            let (first, _) = text.split_once('=')?;
            (text, ",;+", first.ends_with(' ') && !first.trim().eq_ignore_ascii_case("CN"))
        }
    };
    let (mut parts, mut part) = (Vec::new(), Vec::new());
    loop {
        let (key, after) = split_key(rest)?;
        let (value, after) = split_value(after.trim_start_matches(' '), separators)?;
        part.push(attribute(key, value)?);
        if !after.starts_with('+') {
            parts.push(std::mem::take(&mut part).join("+"));
        }
        let Some(next) = after.get(1..) else { break };
        rest = next;
    }
    if is_reversed {
        parts.reverse();
    }
    Some(parts.join(","))
}

/// Splits `KEY=` off, if the text begins with one.
fn split_key(text: &str) -> Option<(&str, &str)> {
    let (key, rest) = text.split_once('=')?;
    is_simple(key.trim()).then_some((key.trim(), rest))
}

/// Splits a value off. The rest is empty or begins with a separator. A separator that no key
/// follows is part of the value, as in `O=Example, Inc.`.
fn split_value<'a>(text: &'a str, separators: &str) -> Option<(Value, &'a str)> {
    let (mut end, mut is_escaped) = (text.len(), false);
    let mut is_quoted = false;
    for (at, char) in text.char_indices() {
        if is_escaped || char == '\\' {
            is_escaped = !is_escaped;
        } else if char == '"' && (at == 0 || is_quoted) {
            is_quoted = !is_quoted;
        } else if !is_quoted && separators.contains(char) && split_key(&text[at + 1..]).is_some() {
            end = at;
            break;
        }
    }
    let (raw, rest) = text.split_at(end);
    let trimmed = raw.trim_end_matches(' ');
    let is_hex = |digits: &&str| digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    if let Some(digits) = trimmed.strip_prefix('#').filter(is_hex) {
        return Some((Value::Der(digits.to_ascii_lowercase()), rest));
    }
    // An odd number of backslashes escapes the first of the trailing blanks.
    let escape = (trimmed.len() - trimmed.trim_end_matches('\\').len()) % 2;
    let raw = raw.get(..trimmed.len() + escape)?;
    let unquoted = raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"'));
    Some((Value::Text(unescaped(unquoted.unwrap_or(raw))?), rest))
}

/// Resolves `\,` and `\C3\AB`.
fn unescaped(text: &str) -> Option<String> {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    loop {
        rest = match rest {
            [] => return String::from_utf8(bytes).ok(),
            [b'\\', high, low, more @ ..]
                if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() =>
            {
                bytes.push(u8::try_from(digit(*high)? * 16 + digit(*low)?).ok()?);
                more
            }
            [b'\\', byte, more @ ..] | [byte, more @ ..] => {
                bytes.push(*byte);
                more
            }
        };
    }
}

fn attribute(key: &str, value: Value) -> Option<String> {
    let key = key.to_ascii_uppercase();
    let key = key.strip_prefix("OID.").unwrap_or(&key);
    let alias = ALIASES.iter().find(|(names, ..)| names.contains(&key));
    let (oid, tag) = alias.map_or((key, UTF8), |(_, oid, tag)| (*oid, *tag));
    let keyword = KEYWORDS.iter().find(|(name, number)| *name == key || *number == oid);
    let is_oid = oid.contains('.') && oid.chars().all(|it| it.is_ascii_digit() || it == '.');
    match (keyword, value) {
        (Some((name, _)), Value::Text(text)) => Some(format!("{name}={}", escaped(&text))),
        // Brokers write these as text, unless the value is not a string.
        (Some((name, _)), Value::Der(digits)) => {
            let is_text = [UTF8, PRINTABLE, IA5].iter().any(|it| digits.starts_with(&hex(&[*it])));
            (!is_text).then(|| format!("{name}=#{digits}"))
        }
        (None, _) if !is_oid => None,
        (None, Value::Der(digits)) => Some(format!("{oid}=#{digits}")),
        (None, Value::Text(text)) => {
            let length = u8::try_from(text.len()).ok()?;
            let header =
                if length < 0x80 { hex(&[tag, length]) } else { hex(&[tag, 0x81, length]) };
            Some(format!("{oid}=#{header}{}", hex(text.as_bytes())))
        }
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Escapes a value as `barnabas_tls` does for the subjects of certificates.
fn escaped(value: &str) -> String {
    let blanks = [' ', '\r'];
    let begin = value.len() - value.trim_start_matches(blanks).len();
    let inner = begin..value.trim_end_matches(blanks).len();
    let mut text = String::new();
    for (at, char) in value.char_indices() {
        if char == '\0' {
            text.push_str("\\00");
        } else if ",=+<>#;\"\\".contains(char) || !inner.contains(&at) {
            text.extend(['\\', char]);
        } else {
            text.push(char);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_canonical_subject() {
        let (app, company) = ("CN=app,O=Example", r"CN=app,O=Example\, Inc.,C=DE");
        let mail = "1.2.840.113549.1.9.1=#16056140622e63,CN=app";
        for (given, expected) in [
            ("CN=app, O=Example", app),
            ("cn=app,o=Example ", app),
            ("CN=app;O=Example", app),
            ("2.5.4.3=app,OID.2.5.4.10=Example", app),
            ("User:CN=app,O=Example", app),
            ("subject=CN=app,O=Example", app),
            ("subject=O = Example, CN = app", app),
            ("/O=Example/CN=app", app),
            (r#"CN=app, O="Example, Inc.", C=DE"#, company),
            ("CN=app,O=Example, Inc.,C=DE", company),
            ("emailAddress=a@b.c,CN=app", mail),
            ("EMAILADDRESS=a@b.c, CN=app", mail),
            ("1.2.840.113549.1.9.1=#16056140622E63,CN=app", mail),
            ("serialNumber=42,CN=app", "2.5.4.5=#13023432,CN=app"),
            ("CN=app + UID=7, S=Bern", "CN=app+UID=7,ST=Bern"),
            (r"CN=Zo\C3\AB", "CN=Zoë"),
            ("cn=app", "app"),
            ("User:app", "app"),
            ("*.example.com", "CN=*.example.com"),
        ] {
            assert_eq!(principal(given).as_deref(), Some(expected), "{given}");
            let message = problem(given).unwrap();
            assert!(message.contains(&format!("userName: '{expected}'")), "{message}");
            assert_eq!(problem(expected), None, "{expected}");
        }
    }

    #[test]
    fn accepts_all_canonical_subjects() {
        let values = [" a=b#c ", "a, O=b", "\"a\"", "a\\", "a\\ ", "#ab", "a\\41", "a/b", "", " "];
        for value in values.map(escaped) {
            for name in [format!("CN={value},O=x"), format!("CN=x+OU=y,O={value}")] {
                assert_eq!(problem(&name), None, "{name}");
            }
        }
    }

    #[test]
    fn rejects_invalid_subject_without_suggestion() {
        for name in ["colour=red,CN=app", "=", "CN=app\\", r"CN=\ff", "CN=#0c0161,O=x", "/="] {
            assert!(problem(name).unwrap().contains("RFC 2253 form"), "{name}");
        }
    }
}
