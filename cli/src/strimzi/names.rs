//! Names that are longer in Strimzi than they may be here. Pure.

use barnabas_records::crc::crc32c;

/// Longest name of a KafkaCluster.
const CLUSTER_MAX: usize = 40;
/// Length of a checksum with its hyphen.
const CHECKSUM: usize = 9;

/// The KafkaCluster that a Kafka of Strimzi becomes.
pub(super) fn cluster_name(name: &str) -> String {
    fitted(name, CLUSTER_MAX)
}

/// A name without dots that has at most so many characters. One that is cut gets a checksum, so
/// that two names stay different.
pub(super) fn fitted(name: &str, most: usize) -> String {
    let plain = name.replace('.', "-");
    if plain.len() <= most {
        return plain;
    }
    let stem = plain.get(..most.saturating_sub(CHECKSUM)).unwrap_or_default();
    format!("{}-{:08x}", stem.trim_end_matches('-'), crc32c(name.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_are_cut_and_stay_different() {
        assert_eq!(cluster_name("my-cluster"), "my-cluster");
        assert_eq!(cluster_name("my.cluster"), "my-cluster");
        let long = ["a", "b"].map(|last| cluster_name(&format!("{}{last}", "long-".repeat(9))));
        assert!(long.iter().all(|name| name.len() <= CLUSTER_MAX && name.starts_with("long-")));
        assert_ne!(long[0], long[1]);
    }
}
