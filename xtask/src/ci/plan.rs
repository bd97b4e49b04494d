//! Assigns [stages](super::stages) to the gate and the shards, and sets their concurrency.

/// Niceness of stages that mostly wait for other processes and tolerate a busy machine.
const IO_BOUND: u8 = 10;
/// Niceness of stages that only compute.
const CPU_BOUND: u8 = 19;

/// Stages that run at the same time. The next phase starts when all have ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Phase<'a> {
    /// Run in order, at normal priority: tests of timeouts and Kubernetes need the CPU promptly.
    pub(super) foreground: &'a [&'a str],
    /// Each list runs in order in a process of its own, with the given niceness.
    pub(super) background: &'a [(&'a [&'a str], u8)],
}

impl<'a> Phase<'a> {
    const fn alone(foreground: &'a [&'a str]) -> Self {
        Self { foreground, background: &[] }
    }

    /// The names of all stages of the phase.
    pub(super) fn stages(&self) -> impl Iterator<Item = &'a str> {
        let background = self.background.iter().flat_map(|(names, _)| *names);
        self.foreground.iter().chain(background).copied()
    }
}

/// A part of `make qualify`. It builds what it needs and depends on no other shard.
pub(super) struct Shard {
    pub(super) name: &'static str,
    pub(super) phases: &'static [Phase<'static>],
}

/// `make test`: at most 20 minutes with warm caches on two cores, and no release build.
pub(super) const GATE: &[Phase<'static>] = &[
    Phase {
        foreground: &["format", "lints"],
        background: &[(&["scripts", "python", "workflows", "dependencies"], IO_BOUND)],
    },
    Phase {
        foreground: &["unit", "up"],
        background: &[
            (&["smoke-clients", "smoke-schemas", "authorization", "leader-kill"], IO_BOUND),
            (&["web", "site", "smoke-simulation"], CPU_BOUND),
        ],
    },
    Phase::alone(&["smoke-scenarios"]),
];

/// `make qualify`: at most 45 minutes each on two cores.
pub(super) const SHARDS: &[Shard] = &[
    Shard {
        name: "simulation",
        phases: &[Phase::alone(&[
            "simulation",
            "stall-simulation",
            "dlq-simulation",
            "bucket-simulation",
            "combined-simulation",
            "tenant-simulation",
            "link-simulation",
            "seeded-bugs",
        ])],
    },
    Shard {
        name: "ecosystem",
        phases: &[
            // Compiles everything first: the other stages would wait for cargo's lock.
            Phase::alone(&["external"]),
            Phase {
                foreground: &[
                    "migration",
                    "alerts",
                    "dead-letters",
                    "cli-verdicts",
                    "frameworks",
                    "more-clients",
                    "client-failover",
                    "keycloak",
                ],
                background: &[(&["clients", "cli", "dev-page", "manifests", "tools"], 0)],
            },
        ],
    },
    Shard {
        name: "schemas",
        phases: &[Phase::alone(&[
            "serializers",
            "openapi",
            "schema-failover",
            "schema-simulation",
            "schema-bench",
            "schema-memory",
        ])],
    },
    Shard {
        name: "tiered-storage",
        phases: &[Phase::alone(&[
            "s3",
            "minio",
            "object-lock",
            "azurite",
            "tiered-comparison",
            "store-outage",
            "bucket-scenarios",
        ])],
    },
    Shard { name: "kubernetes", phases: &[Phase::alone(&["scenarios"])] },
    Shard { name: "day-2", phases: &[Phase::alone(&["day-2"])] },
    Shard { name: "availability", phases: &[Phase::alone(&["availability", "small-volumes"])] },
    Shard { name: "connect", phases: &[Phase::alone(&["connect-scenarios"])] },
    Shard {
        name: "links",
        phases: &[Phase::alone(&[
            "link-security",
            "link-recovery",
            "link-readers",
            "link-producers",
            "link-kafka-2",
            "link-kafka-3",
            "link-import",
            "link-flink",
            "link-streams",
        ])],
    },
    Shard {
        name: "replacement",
        phases: &[Phase::alone(&["rolling-replacement", "rolling-replacement-previous"])],
    },
    Shard { name: "lifetime", phases: &[Phase::alone(&["lifetime", "team-limits"])] },
    Shard { name: "console", phases: &[Phase::alone(&["console"])] },
    Shard { name: "adoption", phases: &[Phase::alone(&["adoption"])] },
    Shard { name: "gitops", phases: &[Phase::alone(&["gitops", "incidents"])] },
    Shard {
        name: "installation",
        phases: &[Phase::alone(&["installation", "redeploy", "standalone"])],
    },
    Shard {
        name: "upgrade",
        phases: &[Phase::alone(&["upgrade", "crash-rollback", "bucket-upgrade", "link-upgrade"])],
    },
    Shard { name: "kind", phases: &[Phase::alone(&["kind", "drop-in"])] },
    Shard { name: "docker-kind", phases: &[Phase::alone(&["docker-kind"])] },
    Shard { name: "docker-compose", phases: &[Phase::alone(&["docker-compose"])] },
    // These stages are timing-sensitive, so nothing runs concurrently.
    Shard {
        name: "performance",
        phases: &[Phase::alone(&[
            "build",
            "scalability",
            "memory-limit",
            "partitions",
            "cluster-size",
            "slow-disks",
            "tenant-bench",
            "robustness",
            "faults",
        ])],
    },
    Shard {
        name: "power-loss",
        phases: &[Phase::alone(&[
            "flushes",
            "power-loss",
            "power-loss-single",
            "power-loss-volume",
        ])],
    },
    Shard { name: "damage", phases: &[Phase::alone(&["damage"])] },
    Shard { name: "counts", phases: &[Phase::alone(&["counts"])] },
    Shard { name: "suites", phases: &[Phase::alone(&["librdkafka"])] },
    Shard { name: "rdkafka", phases: &[Phase::alone(&["rdkafka"])] },
    Shard { name: "workspace", phases: &[Phase::alone(&["workspace"])] },
];

#[cfg(test)]
mod tests {
    use super::super::stages;
    use super::*;

    #[test]
    fn schedules_every_stage_once() {
        let phases = GATE.iter().chain(SHARDS.iter().flat_map(|shard| shard.phases));
        let mut planned: Vec<&str> = phases.flat_map(Phase::stages).collect();
        // These only repeat tests of `unit` and `external`.
        planned.extend(["quick", "tests"]);
        // `make release` runs these.
        planned.extend(["plain-cargo", "release-compose"]);
        // This only prints measurements.
        planned.push("console-bench");
        planned.sort_unstable();
        let mut stage_names: Vec<&str> = stages::ALL.iter().map(|stage| stage.name).collect();
        stage_names.sort_unstable();
        assert_eq!(planned, stage_names);
    }
}
