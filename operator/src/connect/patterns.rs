//! Names in which a trailing `*` marks a prefix.

/// Whether a pattern covers `name`. If `name` is a pattern itself, all its matches must be covered.
pub(super) fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => pattern == name,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn covers_names_and_narrower_patterns() {
        let patterns = ["db-*".to_owned(), "token".to_owned()];
        for covered in ["db-", "db-orders", "db-*", "db-o*", "token"] {
            assert!(matches_any(&patterns, covered), "{covered}");
        }
        for wider in ["*", "db*", "token*", "token2", "d"] {
            assert!(!matches_any(&patterns, wider), "{wider}");
        }
    }
}
