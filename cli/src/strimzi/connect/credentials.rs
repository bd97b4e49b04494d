//! Detects credentials in config values, by the config's name and by the text. No I/O.
//!
//! Only a plugin knows the types of its configs, so this is a heuristic that prefers false
//! positives.

/// Stands for a config provider reference in the text under test.
pub(super) const REFERENCE: char = '\0';

/// Parts of the names of credentials, in lower case and without separators.
const NAMES: &str = "password passwd passphrase pwd secret token credential jaas privatekey apikey \
    accesskey accountkey sharedkey servicekey licensekey keystorekey userinfo authorization \
    connectionstring";
/// Endings of names that describe a credential, such as `basic.auth.credentials.source`.
const DESCRIPTIONS: &str = "class provider source type mode path location file url uri endpoint \
    name field fields region arn .ms seconds";
/// Parameters that hold a credential in a URL, a JAAS config, a header or JSON.
const PARAMETERS: &str = "password passwd pwd secret token apikey api_key api-key accesskey \
    accountkey private_key authorization &sig ?sig";

/// Whether a config or an environment variable of this name holds a credential.
pub(super) fn is_sensitive(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let letters = name.replace(['.', '_', '-'], "");
    let is_named = NAMES.split(' ').any(|part| letters.contains(part)) || name.ends_with("pass");
    is_named && !DESCRIPTIONS.split(' ').any(|end| name.ends_with(end))
}

/// Whether the value of the config `name` contains a literal credential.
pub(super) fn is_inline(name: &str, text: &str) -> bool {
    let text = text.trim().to_ascii_lowercase();
    let is_referenced =
        if name.contains("jaas") { text.contains(REFERENCE) } else { text.ends_with(REFERENCE) };
    let is_trivial = ["", "true", "false"].contains(&text.as_str());
    is_sensitive(name) && !is_referenced && !is_trivial
        || text.contains("private key-----")
        || PARAMETERS.split(' ').any(|it| text.split(it).skip(1).any(assigns_literal))
        || has_url_password(&text)
}

/// Whether the text after a parameter's name assigns a literal to it.
fn assigns_literal(after: &str) -> bool {
    let quotes = ['"', '\''];
    let after = after.trim_start_matches(quotes).trim_start();
    let Some(value) = after.strip_prefix(['=', ':']).map(str::trim_start) else { return false };
    let value = value.strip_prefix(quotes).unwrap_or(value);
    let value = ["bearer ", "basic "].iter().find_map(|it| value.strip_prefix(it)).unwrap_or(value);
    !value.is_empty() && !value.starts_with([REFERENCE, '"', '\''])
}

/// Finds `SCHEME://USER:PASSWORD@` and Oracle's `thin:USER/PASSWORD@`.
fn has_url_password(text: &str) -> bool {
    [("://", ':'), (":thin:", '/')].into_iter().any(|(start, separator)| {
        let user_infos = text.split(start).skip(1).filter_map(|rest| rest.rsplit_once('@'));
        let mut passwords = user_infos.filter_map(|(info, _)| info.split_once(separator));
        passwords.any(|(_, password)| !password.trim_matches(REFERENCE).is_empty())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_literal_credentials() {
        for (name, text) in [
            ("database.password", "1234"),
            ("aws.secret.access.key", "x"),
            ("camel.kamelet.accessKey", "x"),
            ("value.converter.basic.auth.user.info", "\0:x"),
            ("a.sasl.jaas.config", "M required username=\"\0\" password=\"x\";"),
            ("connection.url", "jdbc:postgresql://db/shop?user=a&Password=x"),
            ("connection.url", "jdbc:oracle:thin:a/x@db"),
            ("connection.uri", "mongodb://\0:x/y@db"),
            ("headers", "Authorization: Bearer x"),
            ("keyfile", "{\"private_key\": \"x\"}"),
        ] {
            assert!(is_inline(name, text), "{name}={text}");
        }
    }

    #[test]
    fn accepts_references_and_other_values() {
        for (name, text) in [
            ("database.password", "\0"),
            ("database.password", ""),
            ("basic.auth.credentials.source", "USER_INFO"),
            ("key.converter", "org.example.Converter"),
            ("column.exclude.list", "users.password,users.token"),
            ("a.sasl.jaas.config", "M required username=\"a\" password=\"\0\";"),
            ("connection.url", "jdbc:oracle:thin:@//db:1521/shop"),
            ("connection.uri", "mongodb://a:\0@db:27017"),
            ("headers", "Authorization: Bearer \0"),
        ] {
            assert!(!is_inline(name, text), "{name}={text}");
        }
    }
}
