//! Assigns each command block in the documentation to a test.

use self::Fate::{LeftOut, Typed};
use self::Reader::{
    Commands, Configuration, Kubernetes, Outside, Release, Security, ServiceAccounts,
};

/// A test that runs documentation examples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// The stage `cli`.
    Commands,
    /// The `configuration` test of the stage `tools`.
    Configuration,
    /// The `security` test of the stage `tools`.
    Security,
    /// The scenario `doc-examples`.
    Kubernetes,
    /// The scenario `external-access`.
    Outside,
    /// The scenario `service-account-auth`.
    ServiceAccounts,
    /// The scenario `release-install`.
    Release,
}

/// Whether a command block is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Run by this test.
    Typed(Reader),
    /// Skipped for this reason.
    LeftOut(&'static str),
}

/// A substring that identifies a block, and the block's coverage.
pub type Row = (&'static str, Fate);

const COMPILES: Fate = LeftOut("it compiles for minutes: the trial of `make release` does it");

/// The blocks of each page, in their order.
const PAGES: &[(&str, &[Row])] = &[
    (
        "README.md",
        &[
            (
                "make test",
                LeftOut("it would start itself: the stage `up` does what `make up` does"),
            ),
            ("helm install", Typed(Release)),
            ("-p barnabas-broker -- dev", Typed(Commands)),
            ("barnabas produce greetings", Typed(Commands)),
            ("make up TARGET=current", Typed(Kubernetes)),
            ("kafka-console-producer.sh", Typed(Kubernetes)),
        ],
    ),
    (
        "docs/alerts.md",
        &[("describe certificates", LeftOut("it needs cert-manager, which Debian does not have"))],
    ),
    (
        "docs/cli.md",
        &[
            ("cargo install", COMPILES),
            ("barnabas produce greetings", Typed(Commands)),
            ("--grep refund", Typed(Commands)),
            ("ln -s", Typed(Kubernetes)),
            ("topic create orders", Typed(Release)),
            ("user config", Typed(Kubernetes)),
            ("--profile production forward", Typed(Commands)),
            ("kcat -b", Typed(Commands)),
            ("barnabas bench", Typed(Commands)),
            ("import-strimzi", Typed(Release)),
        ],
    ),
    (
        "docs/configuration.md",
        &[
            ("barnabas-broker format", Typed(Configuration)),
            ("barnabas-broker run", Typed(Configuration)),
            (
                "docker run",
                LeftOut(
                    "Docker changes the host's network: `container-images` runs the same image",
                ),
            ),
            ("kafka-features.sh", Typed(Configuration)),
            ("kafka-client-metrics.sh", Typed(Configuration)),
            ("broker-loggers", Typed(Configuration)),
        ],
    ),
    (
        "docs/migration.md",
        &[
            (
                "barnabas-broker run",
                LeftOut("the stage `migration` does it with Kafka's directories"),
            ),
            ("--export", Typed(Configuration)),
            ("--from-file", Typed(Configuration)),
            (
                "connect-mirror-maker.sh",
                LeftOut("the case `mirror` of the stage `frameworks` runs the same program"),
            ),
            ("create namespace", Typed(Release)),
            ("import-strimzi", Typed(Release)),
            ("get secret app", Typed(Release)),
            ("kubectl apply", Typed(Release)),
        ],
    ),
    ("docs/operator-reference.md", OPERATOR_REFERENCE),
    ("docs/operator.md", OPERATOR),
    (
        "docs/outside.md",
        &[
            ("kubectl barnabas", Typed(Kubernetes)),
            ("port-forward", Typed(Outside)),
            ("get secret", Typed(Outside)),
            ("echo hello | kcat", Typed(Outside)),
            ("minikube start", LeftOut("it needs minikube, which Debian does not have")),
        ],
    ),
    (
        "docs/releases.md",
        &[
            ("make release", LeftOut("`release-install` makes the files with the same function")),
            ("helm push", Typed(Release)),
            ("helm install", Typed(Release)),
            ("cosign sign", LeftOut("cosign writes to a public log, which keeps it for ever")),
            ("xattr", LeftOut("it needs a Mac")),
            ("cargo install", COMPILES),
        ],
    ),
    (
        "docs/security.md",
        &[
            ("openssl req -x509", Typed(Security)),
            ("-noout -subject", Typed(Security)),
            ("barnabas-broker format", Typed(Security)),
            ("barnabas-broker run", Typed(Security)),
            ("'SCRAM-SHA-512=[password=PASSWORD]'", Typed(Security)),
            ("'SCRAM-SHA-256=[password=NEW]'", Typed(Security)),
            ("--delete-config SCRAM-SHA-512", Typed(Security)),
            ("kafka-acls.sh", Typed(Security)),
            ("--entity-name ann", Typed(Security)),
            ("kafka-delegation-tokens.sh", Typed(Security)),
        ],
    ),
    (
        "docs/internals/fuzzing.md",
        &[
            ("cargo test -p barnabas-fuzz", LeftOut("the stage `tests` runs the same targets")),
            ("cargo install cargo-fuzz", LeftOut("it needs a nightly Rust, and takes an hour")),
        ],
    ),
    (
        "docs/internals/simulation.md",
        &[("make soak", LeftOut("the stages `simulation` and `seeded-bugs` run the same program"))],
    ),
];

const OPERATOR: &[Row] = &[
    ("skopeo copy", Typed(Release)),
    ("barnabas-samples", Typed(Kubernetes)),
    ("--user orders-app forward", Typed(Kubernetes)),
    ("manifests/client.yaml", Typed(Kubernetes)),
    ("kafka-console-consumer.sh", Typed(Kubernetes)),
    ("kcat -F", Typed(Kubernetes)),
    ("JAVA_TOOL_OPTIONS", Typed(ServiceAccounts)),
    ("metadata: {name: admin}", Typed(Kubernetes)),
    ("kafka-topics.sh", Typed(Kubernetes)),
    ("create rolebinding", Typed(Kubernetes)),
    ("-f cluster.yaml", Typed(Kubernetes)),
    ("drain 2", Typed(Kubernetes)),
    ("kafka-reassign-partitions.sh", Typed(Kubernetes)),
    ("delete pvc", Typed(Kubernetes)),
    ("helm upgrade", Typed(Release)),
    ("restart 1", Typed(Kubernetes)),
    ("rollout restart", Typed(Kubernetes)),
    ("helm uninstall", Typed(Release)),
    ("finalizers", Typed(Release)),
    ("get kafkacluster events", Typed(Kubernetes)),
];

const OPERATOR_REFERENCE: &[Row] = &[
    ("drain-2=true", Typed(Kubernetes)),
    ("plaintext-nodes=true", Typed(Kubernetes)),
    ("get secret events-tls", Typed(Kubernetes)),
    ("replace=true", Typed(Kubernetes)),
];

/// The rows of a page.
pub fn rows(page: &str) -> &'static [Row] {
    PAGES.iter().find(|(name, _)| *name == page).map_or(&[], |(_, rows)| *rows)
}

/// The pages listed in the table.
pub fn pages() -> impl Iterator<Item = &'static str> {
    PAGES.iter().map(|(name, _)| *name)
}
