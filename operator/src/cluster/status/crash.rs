//! Turns a broker's termination message into a status message. No I/O.

use crate::cluster::resources::DATA_MOUNT;

/// Returns the fatal error, with advice for known errors. Drops the log lines before the error,
/// which could push it beyond the length limit of a condition.
pub(super) fn describe(output: &str, claim: &str) -> String {
    let error = output.rfind("\nerror: ").map_or(output, |start| &output[start..]).trim();
    let is_volume_error = |text: &str| error.contains(DATA_MOUNT) && error.contains(text);
    if is_volume_error("Permission denied") {
        format!(
            "{error}; the volume of PVC {claim} may ignore fsGroup, as hostPath volumes on \
             multi-node minikube do: use a StorageClass that supports it"
        )
    } else if is_volume_error("belongs to cluster") {
        // The broker's advice is for a standalone node.
        let error = error.split(": wrong volume").next().unwrap_or(error);
        format!(
            "{error}; PVC {claim} holds another cluster's data: to recover that cluster, set \
             spec.clusterId to its ID; if minikube only reused a directory, empty the volume"
        )
    } else {
        error.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_fatal_error_and_explains_volume_errors() {
        assert_eq!(describe("WARN noise\nerror: bad config\n", "data-0"), "error: bad config");
        for other in ["panicked\nat main.rs", "error: /etc/key: Permission denied"] {
            assert_eq!(describe(other, "data-0"), other);
        }
        for (error, advice) in [
            (": Permission denied", "PVC data-0 may ignore fsGroup"),
            (" belongs to cluster a", "PVC data-0 holds another cluster's data"),
        ] {
            assert!(
                describe(&format!("error: {DATA_MOUNT}/data{error}"), "data-0").contains(advice)
            );
        }
    }
}
