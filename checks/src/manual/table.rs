//! Assigns each command block in the documentation to a test.

use self::Coverage::{RunBy, Skipped};
use self::DocTest::{
    Commands, Configuration, DropIn, Kind, Kubernetes, Outside, Release, Security, ServiceAccounts,
};

/// A test that runs documentation examples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DocTest {
    /// The stage `cli`, or `minio` for what needs a versioned bucket.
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
const ADOPTION: Coverage = Skipped("the scenario `adoption` runs the same command");
const TWO_CLUSTERS: Coverage = Skipped("it needs a second cluster: see the shard `links`");
const INCIDENT: Coverage = Skipped("it needs a fault: the scenario `incidents` runs the commands");
const MOCKED: Coverage = Skipped("it needs minikube: xtask/tests/laptop.rs runs it against a mock");

const SECTIONS: [Section; 6] = [START, APPLICATIONS, OPERATIONS, STANDALONE, REFERENCE, INTERNALS];

const START: Section = &[
    ("README.md", &[("deploy/cli", RunBy(Kind))]),
    (
        "CONTRIBUTING.md",
        &[
            ("make up TARGET=current", RunBy(Kubernetes)),
            ("kafka-console-producer.sh", RunBy(Kubernetes)),
            ("cargo ci-test", Skipped("the stage `unit` uses the same alias")),
        ],
    ),
    (
        "docs/start/install.md",
        &[
            ("helm install", RunBy(Release)),
            ("barnabas-samples", RunBy(Kubernetes)),
            ("produce orders", RunBy(Kubernetes)),
            ("consume orders", RunBy(Kubernetes)),
            ("skopeo copy", RunBy(Release)),
        ],
    ),
    (
        "docs/start/local.md",
        &[
            ("-p barnabas-broker", RunBy(Commands)),
            ("barnabas produce greetings", RunBy(Commands)),
            ("make image", RunBy(DropIn)),
            ("docker run", RunBy(DropIn)),
            ("create-topics", RunBy(DropIn)),
            ("kafka-console-producer.sh", RunBy(DropIn)),
            ("down", RunBy(DropIn)),
        ],
    ),
    (
        "docs/start/quickstart.md",
        &[
            ("make kind", RunBy(Kind)),
            ("deploy/cli", RunBy(Kind)),
            ("kcat", RunBy(Kind)),
            ("make kind-down", RunBy(Kind)),
            ("make minikube", MOCKED),
            ("make minikube-down", MOCKED),
        ],
    ),
];

const APPLICATIONS: Section = &[
    (
        "docs/applications/connect.md",
        &[
            ("--user orders-app forward", RunBy(Kubernetes)),
            ("manifests/client.yaml", RunBy(Kubernetes)),
            ("kafka-console-consumer.sh", RunBy(Kubernetes)),
            ("kcat -F", RunBy(Kubernetes)),
        ],
    ),
    ("docs/applications/groups-and-transactions.md", &[("barnabas config alter", RunBy(Commands))]),
    (
        "docs/applications/http.md",
        &[
            ("port-forward", RunBy(Kubernetes)),
            ("value_schema_id", RunBy(Kubernetes)),
            ("topics/clicks", RunBy(Configuration)),
            ("value_schema", RunBy(Configuration)),
            ("offset=earliest", RunBy(Configuration)),
            ("consumers/analytics", RunBy(Configuration)),
        ],
    ),
    (
        "docs/applications/laptop.md",
        &[
            ("kubectl barnabas", RunBy(Kubernetes)),
            ("--profile production forward", RunBy(Commands)),
            ("kcat -b", RunBy(Commands)),
            ("port-forward", RunBy(Outside)),
            ("get secret", RunBy(Outside)),
            ("echo hello | kcat", RunBy(Outside)),
            ("minikube start", Skipped("it needs minikube, which Debian does not have")),
        ],
    ),
    (
        "docs/applications/schemas.md",
        &[
            ("dev --registry", RunBy(Configuration)),
            ("schemas/ids/1", RunBy(Configuration)),
            ("verbose=true", RunBy(Configuration)),
            ("-X PUT", RunBy(Configuration)),
            ("-X DELETE", RunBy(Configuration)),
            ("--encode", RunBy(Commands)),
            ("schema check", RunBy(Commands)),
            ("produce counts", RunBy(Commands)),
        ],
    ),
    (
        "docs/applications/users.md",
        &[
            ("user throttle", Skipped("it needs a team's user: the server's tests cover blocks")),
            ("admit-clients", Skipped("it needs a revocation that fails")),
        ],
    ),
    (
        "docs/cli/connect.md",
        &[
            ("cargo install", COMPILES),
            ("barnabas produce greetings", RunBy(Commands)),
            ("ln -s", RunBy(Kubernetes)),
            ("user config", RunBy(Kubernetes)),
            ("metadata: {name: admin}", RunBy(Kubernetes)),
            ("kafka-topics.sh", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/cli/recipes.md",
        &[
            ("--grep refund", RunBy(Commands)),
            ("topic create orders", RunBy(Release)),
            ("quota set", RunBy(Commands)),
            ("barnabas rebalance", RunBy(Commands)),
            ("barnabas bench", RunBy(Commands)),
        ],
    ),
];

const OPERATIONS: Section = &[
    (
        "docs/operations/availability.md",
        &[("kubectl drain", Skipped("it needs the name of a node"))],
    ),
    (
        "docs/data/backups.md",
        &[
            (
                "--user restorer",
                Skipped("it needs a bucket: the stage `cli` runs the same command"),
            ),
            ("backup list", RunBy(Commands)),
            ("topic restore", RunBy(Commands)),
        ],
    ),
    (
        "docs/data/from-kafka.md",
        &[
            ("imported.yaml", TWO_CLUSTERS),
            ("--passwords", TWO_CLUSTERS),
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
        "docs/data/adopt-strimzi.md",
        &[
            ("adopt strimzi", ADOPTION),
            ("pause-reconciliation", ADOPTION),
            ("--nodes 1", ADOPTION),
            ("--back", ADOPTION),
            ("--nodes 3", ADOPTION),
            ("--confirm", ADOPTION),
        ],
    ),
    (
        "docs/data/from-strimzi.md",
        &[
            ("create namespace", RunBy(Release)),
            ("--link", Skipped("the link needs a running Strimzi cluster")),
            ("import-strimzi", RunBy(Release)),
            ("get secret app", RunBy(Release)),
            ("kubectl apply", RunBy(Release)),
        ],
    ),
    (
        "docs/data/links.md",
        &[
            ("Promoted", TWO_CLUSTERS),
            ("null.marker", TWO_CLUSTERS),
            ("link create", TWO_CLUSTERS),
            ("link promote", TWO_CLUSTERS),
        ],
    ),
    (
        "docs/operations/console.md",
        &[
            ("port-forward", Skipped("it runs until interrupted: see the scenario `console`")),
            ("barnabas ui", Skipped("it runs until interrupted: see the stage `dev-page`")),
            ("console-session-key", Skipped("the scenario `console` sends this patch")),
        ],
    ),
    (
        "docs/operations/monitoring.md",
        &[
            ("kafka-client-metrics.sh", RunBy(Configuration)),
            ("broker-loggers", RunBy(Configuration)),
        ],
    ),
    (
        "docs/operations/rollouts.md",
        &[
            ("restart 1", RunBy(Kubernetes)),
            ("rollout restart", RunBy(Kubernetes)),
            ("-f events.yaml", Skipped("the scenario `maintenance` runs it with its own manifest")),
            ("approve", Skipped("the ID varies: the scenario `maintenance` runs both commands")),
            ("hibernate", Skipped("the scenario `hibernation` sends this patch")),
            ("suspend", Skipped("the scenario `hibernation` sends this patch")),
        ],
    ),
    (
        "docs/operations/scale.md",
        &[
            ("-f cluster.yaml", RunBy(Kubernetes)),
            ("drain 2", RunBy(Kubernetes)),
            ("drain-2=true", RunBy(Kubernetes)),
            ("kafka-reassign-partitions.sh", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/operations/storage.md",
        &[
            ("partition verify", Skipped("its output needs a damaged replica")),
            ("partition skip-lost", Skipped("it needs lost records, and a terminal")),
            ("delete pvc", RunBy(Kubernetes)),
        ],
    ),
    (
        "docs/operations/upgrade.md",
        &[
            ("helm upgrade", RunBy(Release)),
            ("feature upgrade", RunBy(Commands)),
            ("delete kafkacluster", Skipped("it deletes the cluster that the other examples use")),
            ("helm uninstall", RunBy(Release)),
            ("finalizers", RunBy(Release)),
        ],
    ),
    ("docs/security/network.md", &[("grep refused", Skipped("it needs a client that was denied"))]),
    ("docs/security/oidc.md", &[("JAVA_TOOL_OPTIONS", RunBy(ServiceAccounts))]),
    (
        "docs/security/teams.md",
        &[(
            "--user app tenant usage",
            Skipped("it needs a tenant namespace: the stage `cli` runs `tenant usage`"),
        )],
    ),
    (
        "docs/security/tls.md",
        &[("get secret events-tls", RunBy(Kubernetes)), ("replace=true", RunBy(Kubernetes))],
    ),
];

const STANDALONE: Section = &[
    ("docs/standalone/backups.md", &[("hold.listeners", RunBy(Commands))]),
    (
        "docs/standalone/tenants.md",
        &[
            ("tenant create", RunBy(Commands)),
            ("tenant alter", RunBy(Commands)),
            ("tenant usage", RunBy(Commands)),
            ("feature downgrade", RunBy(Commands)),
        ],
    ),
    (
        "docs/standalone/run.md",
        &[
            ("barnabas-broker format", RunBy(Configuration)),
            ("barnabas-broker run", RunBy(Configuration)),
            ("kafka-features.sh", RunBy(Configuration)),
        ],
    ),
    (
        "docs/standalone/secure.md",
        &[
            ("openssl req -x509", RunBy(Security)),
            ("-noout -subject", RunBy(Security)),
            ("barnabas-broker format", RunBy(Security)),
            ("barnabas-broker run", RunBy(Security)),
            ("'SCRAM-SHA-512=[password=PASSWORD]'", RunBy(Security)),
            ("'SCRAM-SHA-256=[password=NEW]'", RunBy(Security)),
            ("--delete-config SCRAM-SHA-512", RunBy(Security)),
            ("kafka-acls.sh", RunBy(Security)),
            ("barnabas acl create", RunBy(Commands)),
            ("--entity-name ann", RunBy(Security)),
            ("kafka-delegation-tokens.sh", RunBy(Security)),
        ],
    ),
];

const REFERENCE: Section = &[
    (
        "docs/alerts.md",
        &[("describe certificates", Skipped("it needs cert-manager, which Debian does not have"))],
    ),
    ("docs/reference/conditions.md", &[("get kafkacluster events", RunBy(Kubernetes))]),
    (
        "docs/reference/object-stores.md",
        &[
            ("check-bucket", Skipped("the broker's tests run it with their own bucket")),
            ("rclone copy", RunBy(Commands)),
        ],
    ),
    ("docs/reference/rbac.md", &[("create rolebinding", RunBy(Kubernetes))]),
    (
        "docs/troubleshooting/README.md",
        &[
            ("grep refused", Skipped("it needs a client that was denied")),
            ("get barnabas", Skipped("it needs a resource that is not ready")),
        ],
    ),
    (
        "docs/troubleshooting/incidents.md",
        &[
            ("--by local", INCIDENT),
            ("topic pause", INCIDENT),
            ("top clients", INCIDENT),
            ("topic trim", INCIDENT),
            ("group describe", Skipped("it needs a stuck consumer")),
            ("--shift 1", Skipped("it needs a stuck consumer")),
            ("--grep customer-42", Skipped("it needs a compacted topic with that key")),
            ("max.compaction.lag.ms", Skipped("it needs a compacted topic with that key")),
            ("backup list", Skipped("it needs a bucket: the stage `cli` runs the same command")),
            ("backup verify", Skipped("it needs a restore: see the scenario `team-recovery`")),
        ],
    ),
];

const INTERNALS: Section = &[
    (
        "docs/internals/fuzzing.md",
        &[
            ("cargo test -p barnabas-fuzz", Skipped("the stage `tests` runs the same targets")),
            ("cargo install cargo-fuzz", Skipped("it needs a nightly Rust, and takes an hour")),
        ],
    ),
    ("docs/internals/operator.md", &[("SEEDS", Skipped("the stage `external` runs fewer seeds"))]),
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
