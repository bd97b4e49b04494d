//! Former scenario names, which the command line still accepts.

/// Pairs of a former and a current name.
const ALIASES: &[(&str, &str)] = &[
    ("bring-certificates", "custom-ca"),
    ("change-controllers", "controller-scaling"),
    ("delete-namespaces", "namespace-removal"),
    ("follow-the-manual", "doc-examples"),
    ("give-access", "user-access"),
    ("grow-from-one-broker", "single-node-scale-up"),
    ("grow-volumes", "volume-expansion"),
    ("hide-records-on-the-way", "encryption-in-transit"),
    ("install-a-release", "release-install"),
    ("keep-tenants-apart", "tenant-isolation"),
    ("look-after-a-cluster", "cli-restart-drain"),
    ("lose-a-disk", "volume-loss"),
    ("manage-topics", "topic-lifecycle"),
    ("move-replicas", "replica-reassignment"),
    ("reach-from-outside", "external-access"),
    ("reach-the-figures", "operator-performance"),
    ("recreate-a-cluster", "cluster-recreation"),
    ("refuse-bad-manifests", "manifest-validation"),
    ("renew-certificates", "certificate-renewal"),
    ("replace-a-password", "password-rotation"),
    ("resume-after-operator-kill", "operator-crash"),
    ("roll-under-load", "rolling-restart"),
    ("scale-out-and-in", "broker-scaling"),
    ("serve-thousands-of-users", "user-scalability"),
    ("share-a-cluster", "multi-tenancy"),
    ("show-metrics", "monitoring"),
    ("stop-at-a-broken-image", "broken-image-rollout"),
    ("survive-pod-deletion-and-kill", "pod-failure"),
    ("survive-the-kill-of-all", "full-cluster-crash"),
    ("survive-the-loss-of-a-zone", "zone-failure"),
    ("turn-security-on", "enable-security"),
    ("upgrade-and-uninstall-the-chart", "chart-lifecycle"),
    ("use-service-accounts", "service-account-auth"),
    ("use-the-images", "container-images"),
    ("want-the-same-name", "name-collision"),
];

/// Returns the current name for an alias, and any other name unchanged.
pub(super) fn resolve(name: &str) -> &str {
    ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, current)| current)
}

#[cfg(test)]
mod tests {
    use super::super::known_names;
    use super::*;

    #[test]
    fn aliases_resolve_to_scenarios_and_shadow_none() {
        let names: Vec<&str> = known_names();
        for (alias, _) in ALIASES {
            assert!(names.contains(&resolve(alias)), "{alias}");
        }
        for name in names {
            assert_eq!(resolve(name), name);
        }
    }
}
