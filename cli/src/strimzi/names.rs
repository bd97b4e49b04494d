//! Shortens names that exceed Barnabas's limits. No I/O.

use barnabas_records::crc::crc32c;

/// Maximum length of a KafkaCluster name.
const CLUSTER_MAX: usize = 40;
/// Length of a checksum with its hyphen.
const CHECKSUM: usize = 9;

/// Returns the KafkaCluster name for a Strimzi Kafka.
pub(super) fn cluster_name(name: &str) -> String {
    shorten(name, CLUSTER_MAX)
}

/// Replaces dots and limits the name to `max_len` characters. A truncated name gets a checksum to
/// keep it unique.
pub(super) fn shorten(name: &str, max_len: usize) -> String {
    let plain = name.replace('.', "-");
    if plain.len() <= max_len {
        return plain;
    }
    let stem = plain.get(..max_len.saturating_sub(CHECKSUM)).unwrap_or_default();
    format!("{}-{:08x}", stem.trim_end_matches('-'), crc32c(name.as_bytes()))
}

/// Converts any name to a DNS label of at most `max_len` characters.
pub(crate) fn label(name: &str, max_len: usize) -> String {
    let plain = name.to_ascii_lowercase().replace(|it: char| !it.is_ascii_alphanumeric(), "-");
    shorten(plain.trim_matches('-'), max_len)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_names_stay_distinct() {
        assert_eq!(cluster_name("my-cluster"), "my-cluster");
        assert_eq!(cluster_name("my.cluster"), "my-cluster");
        let long = ["a", "b"].map(|last| cluster_name(&format!("{}{last}", "long-".repeat(9))));
        assert!(long.iter().all(|name| name.len() <= CLUSTER_MAX && name.starts_with("long-")));
        assert_ne!(long[0], long[1]);
    }
}
