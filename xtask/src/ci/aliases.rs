//! Former stage names, which the command line still accepts.

/// Pairs of a former and a current name.
const ALIASES: &[(&str, &str)] = &[
    ("bugs", "seeded-bugs"),
    ("cluster", "faults"),
    ("commands", "cli"),
    ("growth", "scalability"),
    ("hostile", "robustness"),
    ("installations", "installation"),
    ("page", "dev-page"),
    ("rights", "authorization"),
    ("suites", "librdkafka"),
    ("takeover", "migration"),
];

/// Returns the current name for an alias, and any other name unchanged.
pub(super) fn resolve(name: &str) -> &str {
    ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, current)| current)
}

#[cfg(test)]
mod tests {
    use super::super::stages;
    use super::*;

    #[test]
    fn aliases_resolve_to_stages_and_shadow_none() {
        let stage_names: Vec<&str> = stages::ALL.iter().map(|stage| stage.name).collect();
        for (alias, _) in ALIASES {
            assert!(stage_names.contains(&resolve(alias)), "{alias}");
        }
        for name in stage_names {
            assert_eq!(resolve(name), name);
        }
    }
}
