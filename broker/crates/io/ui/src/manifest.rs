//! Naming rules for the custom resources that the UI and the CLI generate. No I/O.

use barnabas_records::crc::crc32c;

/// The `apiVersion` of generated resources.
pub const API_VERSION: &str = "kafka.barnabas.dev/v1alpha1";
const TOPIC_NAME_MAX: usize = 249;
/// Maximum length of a resource name.
const NAME_MAX: usize = 253;
/// Maximum length of the part of a name that precedes a checksum.
const STEM_MAX: usize = 200;

/// Checks the characters of the Kafka name in a resource of this kind.
pub fn check_name(kind: &str, name: &str) -> Result<(), String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | '_' | '-');
    if name.is_empty() || !name.chars().all(is_allowed) {
        let text = "letters, digits, '.', '_' and '-'";
        return Err(format!("a {kind} name must consist of {text}: {name:?}"));
    }
    Ok(())
}

/// Checks that a KafkaTopic can manage a topic of this name.
pub fn check_topic_name(name: &str) -> Result<(), String> {
    if name.len() > TOPIC_NAME_MAX || name.starts_with("__") || matches!(name, "." | "..") {
        let text = "must be at most 249 characters, must not start with __, and must not \
                     be . or ..";
        return Err(format!("invalid topic name {name}: {text}"));
    }
    check_name("KafkaTopic", name)
}

/// Derives a valid Kubernetes name. A changed name gets a checksum, so that `a_b` and `a-b` do not
/// collide.
pub fn resource_name(name: &str) -> String {
    let lowercase = name.to_ascii_lowercase().replace('_', "-");
    let parts = lowercase.split('.').map(|part| part.trim_matches('-'));
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let valid = parts.join(".");
    if valid == name && name.len() <= NAME_MAX {
        return valid;
    }
    let stem = valid.get(..STEM_MAX).unwrap_or(&valid).trim_end_matches(['.', '-']);
    let separator = if stem.is_empty() { "" } else { "-" };
    format!("{stem}{separator}{:08x}", crc32c(name.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_valid_names() {
        for name in ["orders", "a-b.c", "0", &"a".repeat(253)] {
            assert_eq!(resource_name(name), name);
        }
    }

    #[test]
    fn derived_names_are_valid_and_distinct() {
        let names = ["Orders", "a_b", "A-b", "a-B", "a..b", ".a", "a-.b", "_", &"a".repeat(255)];
        let mut seen: Vec<String> = names.iter().map(|name| resource_name(name)).collect();
        for name in &seen {
            let is_valid = |label: &str| {
                let ends = [label.chars().next(), label.chars().last()];
                ends.iter().all(|end| end.is_some_and(|end| end.is_ascii_alphanumeric()))
            };
            assert!(name.split('.').all(is_valid) && name.len() <= NAME_MAX, "{name}");
        }
        assert!(seen[1].starts_with("a-b-"), "{seen:?}");
        seen.sort();
        seen.dedup();
        assert_eq!(seen.len(), names.len());
    }
}
