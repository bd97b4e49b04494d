//! Parses `NAME=VALUE` arguments.

/// Splits `text` at the first `=`.
pub(crate) fn parse(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => {
            Ok((name.trim().to_owned(), value.to_owned()))
        }
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_at_first_equals_sign() {
        let pair = |name: &str, value: &str| Ok((name.to_owned(), value.to_owned()));
        assert_eq!(parse("a=b=c, d"), pair("a", "b=c, d"));
        assert_eq!(parse("a="), pair("a", ""));
        assert!(parse("a").is_err() && parse("=b").is_err());
    }
}
