//! Assigns each command block in the documentation to a test.

use self::Coverage::{RunBy, Skipped};
use self::DocTest::{
    Commands, Configuration, DropIn, Kind, Kubernetes, Outside, Release, Security, ServiceAccounts,
};

/// A test that runs documentation examples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DocTest {
    /// The stage `cli`.
    Commands,
    /// The `configuration` test of the stage `tools`.
    Configuration,
    /// The `security` test of the stage `tools`.
    Security,
    /// The stages `kind` and `docker-kind`.
    Kind,
    /// The scenario `doc-examples`.
    Kubernetes,
    /// The scenario `external-access`.
    Outside,
    /// The scenario `service-account-auth`.
    ServiceAccounts,
    /// The scenario `release-install`.
    Release,
    /// The stages `drop-in` and `docker-compose`.
    DropIn,
}

/// Whether a command block is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// Run by this test.
    RunBy(DocTest),
    /// Skipped for this reason.
    Skipped(&'static str),
}

/// A substring that identifies a block, and the block's coverage.
pub type Row = (&'static str, Coverage);

/// Pages, each with its rows in block order.
type Section = &'static [(&'static str, &'static [Row])];

const COMPILES: Coverage = Skipped("it compiles for minutes: the trial of `make release` does it");
const TWO_CLUSTERS: Coverage = Skipped("it needs a second cluster: see the shard `links`");
const MOCKED: Coverage = Skipped("it needs minikube: xtask/tests/laptop.rs runs it against a mock");

const SECTIONS: [Section; 6] = [GETTING_STARTED, HOW_TO, CLI, STANDALONE, REFERENCE, INTERNALS];

const GETTING_STARTED: Section = &[
    ("README.md", &[("deploy/cli", RunBy(Kind))]),
    (
        "docs/getting-started/docker-compose.md",
        &[
            ("make image", RunBy(DropIn)),
            ("docker run", RunBy(DropIn)),
            ("create-topics", RunBy(DropIn)),
            ("kafka-console-producer.sh", RunBy(DropIn)),
            ("down", RunBy(DropIn)),
        ],
    ),
    (
        "docs/getting-started/first-cluster.md",
        &[
            ("barnabas-samples", RunBy(Kubernetes)),
            ("produce orders", RunBy(Kubernetes)),
            ("consume orders", RunBy(Kubernetes)),
            ("port-forward", RunBy(Kubernetes)),
            ("value_schema_id", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/getting-started/install.md",
        &[("helm install", RunBy(Release)), ("skopeo copy", RunBy(Release))],
    ),
    (
        "docs/getting-started/kind.md",
        &[
            ("make kind", RunBy(Kind)),
            ("deploy/cli", RunBy(Kind)),
            ("kcat", RunBy(Kind)),
            ("make kind-down", RunBy(Kind)),
        ],
    ),
    (
        "docs/getting-started/linux-host.md",
        &[
            ("make up TARGET=current", RunBy(Kubernetes)),
            ("kafka-console-producer.sh", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/getting-started/local-broker.md",
        &[("-p barnabas-broker", RunBy(Commands)), ("barnabas produce greetings", RunBy(Commands))],
    ),
    (
        "docs/getting-started/minikube.md",
        &[("make minikube", MOCKED), ("make minikube-down", MOCKED)],
    ),
];

const HOW_TO: Section = &[
    (
        "docs/how-to/rest-proxy.md",
        &[
            ("topics/clicks", RunBy(Configuration)),
            ("value_schema", RunBy(Configuration)),
            ("offset=earliest", RunBy(Configuration)),
            ("consumers/analytics", RunBy(Configuration)),
        ],
    ),
    ("docs/how-to/client-metrics.md", &[("kafka-client-metrics.sh", RunBy(Configuration))]),
    (
        "docs/how-to/console.md",
        &[
            ("port-forward", Skipped("it runs until interrupted: see the scenario `console`")),
            ("console-session-key", Skipped("the scenario `console` sends this patch")),
        ],
    ),
    (
        "docs/how-to/connect-a-client.md",
        &[
            ("--user orders-app forward", RunBy(Kubernetes)),
            ("manifests/client.yaml", RunBy(Kubernetes)),
            ("kafka-console-consumer.sh", RunBy(Kubernetes)),
            ("kcat -F", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/how-to/connect-from-a-laptop.md",
        &[
            ("kubectl barnabas", RunBy(Kubernetes)),
            ("port-forward", RunBy(Outside)),
            ("get secret", RunBy(Outside)),
            ("echo hello | kcat", RunBy(Outside)),
            ("minikube start", Skipped("it needs minikube, which Debian does not have")),
        ],
    ),
    ("docs/how-to/dead-letter-queues.md", &[("barnabas config alter", RunBy(Commands))]),
    ("docs/how-to/enable-tls.md", &[("get secret events-tls", RunBy(Kubernetes))]),
    (
        "docs/how-to/kafka-tools.md",
        &[("metadata: {name: admin}", RunBy(Kubernetes)), ("kafka-topics.sh", RunBy(Kubernetes))],
    ),
    ("docs/how-to/link-a-cluster.md", &[("Promoted", TWO_CLUSTERS)]),
    (
        "docs/how-to/migrate-from-kafka.md",
        &[
            ("barnabas-broker preflight", Skipped("the stage `rolling-replacement` runs it")),
            (
                "barnabas-broker run",
                Skipped("the stage `migration` does it with Kafka's directories"),
            ),
            ("--export", RunBy(Configuration)),
            ("--from-file", RunBy(Configuration)),
            (
                "connect-mirror-maker.sh",
                Skipped("the case `mirror` of the stage `frameworks` runs the same program"),
            ),
        ],
    ),
    (
        "docs/how-to/migrate-from-strimzi.md",
        &[
            ("create namespace", RunBy(Release)),
            ("--link", Skipped("the link needs a running Strimzi cluster")),
            ("import-strimzi", RunBy(Release)),
            ("get secret app", RunBy(Release)),
            ("kubectl apply", RunBy(Release)),
        ],
    ),
    (
        "docs/how-to/hibernate-and-suspend.md",
        &[
            ("hibernate", Skipped("the scenario `hibernation` sends this patch")),
            ("suspend", Skipped("the scenario `hibernation` sends this patch")),
        ],
    ),
    (
        "docs/how-to/maintenance.md",
        &[
            ("-f events.yaml", Skipped("the scenario `maintenance` runs it with its own manifest")),
            ("approve", Skipped("the ID varies: the scenario `maintenance` runs both commands")),
        ],
    ),
    (
        "docs/how-to/reassign-partitions.md",
        &[
            ("drain 2", RunBy(Kubernetes)),
            ("drain-2=true", RunBy(Kubernetes)),
            ("kafka-reassign-partitions.sh", RunBy(Kubernetes)),
        ],
    ),
    ("docs/how-to/replace-a-volume.md", &[("delete pvc", RunBy(Kubernetes))]),
    (
        "docs/how-to/restart-brokers.md",
        &[("restart 1", RunBy(Kubernetes)), ("rollout restart", RunBy(Kubernetes))],
    ),
    ("docs/how-to/rotate-certificates.md", &[("replace=true", RunBy(Kubernetes))]),
    ("docs/how-to/scale-up.md", &[("-f cluster.yaml", RunBy(Kubernetes))]),
    (
        "docs/how-to/schema-registry.md",
        &[
            ("dev --registry", RunBy(Configuration)),
            ("schemas/ids/1", RunBy(Configuration)),
            ("verbose=true", RunBy(Configuration)),
            ("-X PUT", RunBy(Configuration)),
            ("-X DELETE", RunBy(Configuration)),
        ],
    ),
    ("docs/how-to/service-accounts.md", &[("JAVA_TOOL_OPTIONS", RunBy(ServiceAccounts))]),
    (
        "docs/how-to/uninstall.md",
        &[("helm uninstall", RunBy(Release)), ("finalizers", RunBy(Release))],
    ),
    (
        "docs/how-to/upgrade.md",
        &[("helm upgrade", RunBy(Release)), ("plaintext-nodes=true", RunBy(Kubernetes))],
    ),
    ("docs/how-to/validate-records.md", &[("produce counts", RunBy(Commands))]),
];

const CLI: Section = &[
    ("docs/how-to/cli/benchmark.md", &[("barnabas bench", RunBy(Commands))]),
    (
        "docs/how-to/cli/configure-clients.md",
        &[
            ("user config", RunBy(Kubernetes)),
            ("--profile production forward", RunBy(Commands)),
            ("kcat -b", RunBy(Commands)),
        ],
    ),
    (
        "docs/how-to/cli/install.md",
        &[("cargo install", COMPILES), ("barnabas produce greetings", RunBy(Commands))],
    ),
    (
        "docs/how-to/cli/kubectl-plugin.md",
        &[("ln -s", RunBy(Kubernetes)), ("topic create orders", RunBy(Release))],
    ),
    (
        "docs/how-to/cli/web-ui.md",
        &[("barnabas ui", Skipped("it runs until interrupted: see the stage `dev-page`"))],
    ),
    (
        "docs/how-to/cli/links.md",
        &[
            ("link create", TWO_CLUSTERS),
            ("link update", TWO_CLUSTERS),
            ("--dry-run", TWO_CLUSTERS),
            ("link promote", TWO_CLUSTERS),
            ("link failover", TWO_CLUSTERS),
            ("link verify", TWO_CLUSTERS),
            ("link delete", TWO_CLUSTERS),
        ],
    ),
    ("docs/how-to/cli/manage-a-cluster.md", &[("--grep refund", RunBy(Commands))]),
    ("docs/how-to/cli/manage-quotas.md", &[("quota set", RunBy(Commands))]),
    ("docs/how-to/cli/move-partitions.md", &[("barnabas rebalance", RunBy(Commands))]),
    (
        "docs/how-to/cli/schemas.md",
        &[("--encode", RunBy(Commands)), ("schema check", RunBy(Commands))],
    ),
];

const STANDALONE: Section = &[
    (
        "docs/how-to/standalone/acls.md",
        &[("kafka-acls.sh", RunBy(Security)), ("barnabas acl create", RunBy(Commands))],
    ),
    ("docs/how-to/standalone/backup-and-restore.md", &[("hold.listeners", RunBy(Commands))]),
    (
        "docs/how-to/standalone/delegation-tokens.md",
        &[("kafka-delegation-tokens.sh", RunBy(Security))],
    ),
    ("docs/how-to/standalone/quotas.md", &[("--entity-name ann", RunBy(Security))]),
    (
        "docs/how-to/standalone/run.md",
        &[
            ("barnabas-broker format", RunBy(Configuration)),
            ("barnabas-broker run", RunBy(Configuration)),
        ],
    ),
    (
        "docs/how-to/standalone/sasl.md",
        &[
            ("barnabas-broker format", RunBy(Security)),
            ("barnabas-broker run", RunBy(Security)),
            ("'SCRAM-SHA-512=[password=PASSWORD]'", RunBy(Security)),
            ("'SCRAM-SHA-256=[password=NEW]'", RunBy(Security)),
            ("--delete-config SCRAM-SHA-512", RunBy(Security)),
        ],
    ),
    (
        "docs/how-to/standalone/tenants.md",
        &[
            ("tenant create", RunBy(Commands)),
            ("tenant alter", RunBy(Commands)),
            ("tenant usage", RunBy(Commands)),
            ("feature downgrade", RunBy(Commands)),
        ],
    ),
    (
        "docs/how-to/standalone/tls.md",
        &[("openssl req -x509", RunBy(Security)), ("-noout -subject", RunBy(Security))],
    ),
    ("docs/how-to/standalone/upgrade.md", &[("feature upgrade", RunBy(Commands))]),
    ("docs/how-to/standalone/voters.md", &[("kafka-features.sh", RunBy(Configuration))]),
];

const REFERENCE: Section = &[
    (
        "docs/alerts.md",
        &[("describe certificates", Skipped("it needs cert-manager, which Debian does not have"))],
    ),
    ("docs/concepts/disaster-recovery.md", &[("topic restore", RunBy(Commands))]),
    ("docs/concepts/users.md", &[("admit-clients", Skipped("it needs a revocation that fails"))]),
    ("docs/reference/backups.md", &[("backup list", RunBy(Commands))]),
    ("docs/reference/conditions.md", &[("get kafkacluster events", RunBy(Kubernetes))]),
    ("docs/reference/logging.md", &[("broker-loggers", RunBy(Configuration))]),
    (
        "docs/reference/object-stores.md",
        &[("check-bucket", Skipped("the broker's tests run it with their own bucket"))],
    ),
    ("docs/reference/rbac.md", &[("create rolebinding", RunBy(Kubernetes))]),
];

const INTERNALS: Section = &[
    (
        "docs/internals/fuzzing.md",
        &[
            ("cargo test -p barnabas-fuzz", Skipped("the stage `tests` runs the same targets")),
            ("cargo install cargo-fuzz", Skipped("it needs a nightly Rust, and takes an hour")),
        ],
    ),
    (
        "docs/internals/releases.md",
        &[
            ("make release", Skipped("`release-install` makes the files with the same function")),
            ("helm push", RunBy(Release)),
            ("helm install", RunBy(Release)),
            ("cosign sign", Skipped("cosign writes to a public log, which keeps it for ever")),
            ("xattr", Skipped("it needs a Mac")),
            ("cargo install", COMPILES),
        ],
    ),
    ("docs/internals/operator.md", &[("SEEDS", Skipped("the stage `external` runs fewer seeds"))]),
    (
        "docs/internals/simulation.md",
        &[("make soak", Skipped("the stages `simulation` and `seeded-bugs` run the same program"))],
    ),
];

/// The rows of a page.
pub fn rows(page: &str) -> &'static [Row] {
    SECTIONS.into_iter().flatten().find(|(name, _)| *name == page).map_or(&[], |(_, rows)| *rows)
}

/// The pages listed in the table.
pub fn pages() -> impl Iterator<Item = &'static str> {
    SECTIONS.into_iter().flatten().map(|(name, _)| *name)
}
