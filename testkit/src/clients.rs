//! Prepares the third-party test clients. Their dependencies are downloaded once and cached.

pub mod security;
pub mod token;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, ensure, npm, pip, process, progress};

/// librdkafka needs OpenSSL for TLS and SCRAM.
pub const OPENSSL: (&str, &str) = ("/usr/include/openssl/ssl.h", "libssl-dev");

/// The Java tools. Debian's are too old to install on demand.
pub const JAVA: &[(&str, &str)] = &[("javac", "JDK 25"), ("mvn", "Maven 3.10")];

/// kcat, from Debian.
pub fn kcat(sources: &Path) -> Result<Command> {
    packages::ensure(&[("kcat", "kcat")])?;
    Ok(Command::new(sources.join("kcat/kcat.sh")))
}

/// Apache Kafka's own tools and clients, in one JVM.
///
/// # Errors
///
/// Fails if Maven cannot fetch them.
pub fn java(sources: &Path) -> Result<Command> {
    jvm(sources, "Matrix")
}

/// Apache Kafka's tools, for a secured broker.
pub fn java_security(sources: &Path) -> Result<Command> {
    jvm(sources, "Security")
}

/// Builds a command that runs a class from `clients/java` or Apache Kafka.
///
/// # Errors
///
/// See [`java`].
pub fn jvm(sources: &Path, class: &str) -> Result<Command> {
    let libs = kafka_libs()?;
    let sources = sources.join("java");
    let names = [
        "Audited.java",
        "Committed.java",
        "Groups.java",
        "Invocation.java",
        "Keycloak.java",
        "Matrix.java",
        "Outputs.java",
        "Replacement.java",
        "ReplacementLoad.java",
        "Scripted.java",
        "Security.java",
        "Shares.java",
        "Steps.java",
        "Takeover.java",
        "Transactions.java",
        "WordCount.java",
    ];
    let mut content = contents(&sources, &names)?;
    content.extend(contents(&sources, &["pom.xml"])?);
    let classes = cache::get_or_create("java-clients", &[&content], |dir| {
        progress::step("compile the Java clients", || {
            let mut javac = Command::new("javac");
            javac.arg("-cp").arg(format!("{}/*", libs.display())).arg("-d").arg(dir);
            process::output(javac.args(names.map(|name| sources.join(name)))).map(|_| ())
        })
    })?;
    let mut command = Command::new("java");
    command
        .args(["-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp"])
        .arg(format!("{}/*:{}", libs.display(), classes.display()))
        .arg(class);
    Ok(command)
}

/// The jars of Apache Kafka and its tools, in a directory of the cache.
///
/// # Errors
///
/// Fails if Maven cannot fetch them.
pub fn kafka_libs() -> Result<PathBuf> {
    kafka_libs_of("e2e/clients/java/pom.xml")
}

/// The jars of the previous minor release of Apache Kafka, with Kafka Connect and MirrorMaker 2.
///
/// # Errors
///
/// Fails if Maven cannot fetch them.
pub fn previous_kafka_libs() -> Result<PathBuf> {
    kafka_libs_of("e2e/clients/kafka-previous/pom.xml")
}

/// A directory with the jar of Apache Kafka's `LocalTieredStorage` test plugin.
///
/// # Errors
///
/// Fails if Maven cannot fetch it.
pub fn tiered_storage_plugin() -> Result<PathBuf> {
    kafka_libs_of("e2e/clients/tiered-storage/pom.xml")
}

pub(crate) fn kafka_libs_of(pom: &str) -> Result<PathBuf> {
    process::require(JAVA)?;
    let pom = crate::repository().join(pom);
    let content = fs::read(&pom).context(pom.display())?;
    let dir = cache::get_or_create("kafka", &[&content], |dir| {
        progress::step("fetch Apache Kafka", || fetch(&pom, &dir.join("libs")))
    })?;
    Ok(dir.join("libs"))
}

/// Builds a command that runs a class from `clients/flink`. Flink's Kafka connector bundles its own
/// Kafka client.
///
/// # Errors
///
/// Fails if Maven cannot fetch the dependencies.
pub fn flink(sources: &Path, class: &str) -> Result<Command> {
    process::require(JAVA)?;
    let sources = sources.join("flink");
    let content = contents(&sources, &["Copy.java", "Count.java", "pom.xml"])?;
    let dir = cache::get_or_create("flink", &[&content], |dir| {
        progress::step("fetch Flink", || {
            let libs = dir.join("libs");
            fetch(&sources.join("pom.xml"), &libs)?;
            let mut javac = Command::new("javac");
            javac.arg("-cp").arg(format!("{}/*", libs.display())).arg("-d").arg(dir);
            javac.arg(sources.join("Copy.java")).arg(sources.join("Count.java"));
            process::output(&mut javac).map(|_| ())
        })
    })?;
    let mut command = Command::new("java");
    command.args(["-XX:TieredStopAtLevel=1", "-Xmx1g"]);
    // The packages that Flink's start scripts open.
    let basic = ["io", "lang", "lang.reflect", "net", "nio", "text", "time", "util"];
    let concurrent = ["util.concurrent", "util.concurrent.atomic", "util.concurrent.locks"];
    for package in basic.iter().chain(&concurrent) {
        command.arg(format!("--add-opens=java.base/java.{package}=ALL-UNNAMED"));
    }
    command.arg("-cp").arg(format!("{0}/libs/*:{0}", dir.display())).arg(class);
    Ok(command)
}

/// Builds a command that runs the application in `clients/spring`, for at most ten minutes.
///
/// # Errors
///
/// Fails if Maven cannot fetch the dependencies or javac warns.
pub fn spring(sources: &Path) -> Result<Command> {
    java_application(sources, "spring", "Orders")
}

/// Like [`spring`], for Debezium's schema history in `clients/debezium`.
///
/// # Errors
///
/// See [`spring`].
pub fn debezium_history(sources: &Path) -> Result<Command> {
    java_application(sources, "debezium", "History")
}

fn java_application(sources: &Path, name: &str, class: &str) -> Result<Command> {
    process::require(JAVA)?;
    let (sources, file) = (sources.join(name), format!("{class}.java"));
    let content = contents(&sources, &[&file, "pom.xml"])?;
    let dir = cache::get_or_create(name, &[&content], |dir| {
        progress::step(&format!("build {name}/{file}"), || {
            fetch(&sources.join("pom.xml"), dir)?;
            let mut javac = Command::new("javac");
            javac.args(["-Xlint:all,-classfile,-path", "-Werror", "-proc:none", "-cp"]);
            javac.arg(dir.join("*")).arg("-d").arg(dir).arg(sources.join(&file));
            process::output(&mut javac).map(drop)
        })
    })?;
    let mut command = Command::new("timeout");
    command.args(["10m", "java", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp"]);
    command.arg(format!("{0}/*:{0}", dir.display())).arg(class);
    Ok(command)
}

/// The jars of Testcontainers and the Java client, in a directory of the cache.
///
/// # Errors
///
/// Fails if Maven cannot fetch them.
pub fn testcontainers_libs() -> Result<PathBuf> {
    process::require(JAVA)?;
    let pom = crate::repository().join("e2e/clients/testcontainers/pom.xml");
    let content = fs::read(&pom).context(pom.display())?;
    cache::get_or_create("testcontainers", &[&content], |dir| {
        progress::step("fetch Testcontainers", || fetch(&pom, dir))
    })
}

/// The jars of Apache Avro and Square Wire, in a directory of the cache.
///
/// # Errors
///
/// Fails if Maven cannot fetch them.
pub fn schema_libs() -> Result<PathBuf> {
    process::require(JAVA)?;
    let pom = crate::repository().join("broker/crates/protocol/schema/tests/oracle/pom.xml");
    let content = fs::read(&pom).context(pom.display())?;
    cache::get_or_create("schema-oracles", &[&content], |dir| {
        progress::step("fetch Avro and Wire", || fetch(&pom, dir))
    })
}

/// Downloads the dependencies of a `pom.xml` into `libs`.
pub(crate) fn fetch(pom: &Path, libs: &Path) -> Result<()> {
    let mut maven = Command::new("mvn");
    maven
        .args(["-q", "-B", "-f"])
        .arg(pom)
        .args(["dependency:copy-dependencies", "-DincludeScope=runtime"])
        .arg(format!("-DoutputDirectory={}", libs.display()));
    // Maven does not lock the files that it keeps in `~/.m2`.
    let _lock = cache::lock("maven")?;
    process::output(&mut maven).map(|_| ())
}

/// Unpacks the only dependency of a `pom.xml`, a `tar.gz`, into `dir` without its top directory.
pub(crate) fn fetch_archive(pom: &Path, dir: &Path) -> Result<()> {
    let downloads = tempfile::tempdir()?;
    fetch(pom, downloads.path())?;
    let archive = fs::read_dir(downloads.path())?.next().context("Maven fetched no archive")??;
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(archive.path()).args(["--strip-components=1", "-C"]).arg(dir);
    process::output(&mut tar).map(drop)
}

/// confluent-kafka: Python over librdkafka.
pub fn confluent_kafka(sources: &Path) -> Result<Command> {
    python(sources, "confluent.py")
}

/// aiokafka: pure Python.
pub fn aiokafka(sources: &Path) -> Result<Command> {
    python(sources, "aio.py")
}

/// kafka-python: pure Python.
pub fn kafka_python(sources: &Path) -> Result<Command> {
    python(sources, "kafka_python.py")
}

/// A script in `python` below `sources`, with the Python clients on its path.
///
/// # Errors
///
/// Fails if the clients cannot be installed.
pub fn python(sources: &Path, script: &str) -> Result<Command> {
    let site = pip::cached("python", &sources.join("python/requirements.txt"))?;
    let mut command = Command::new("python3");
    command
        .env("PYTHONPATH", site)
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .arg(sources.join("python").join(script));
    Ok(command)
}

/// KafkaJS.
pub fn kafkajs(sources: &Path) -> Result<Command> {
    let mut command = node(sources)?;
    command.arg(sources.join("node/kafkajs.js"));
    Ok(command)
}

/// Node.js with KafkaJS, for a script.
///
/// # Errors
///
/// Fails if npm cannot fetch it.
pub fn node(sources: &Path) -> Result<Command> {
    let mut command = Command::new("node");
    command.env("NODE_PATH", npm::install("node", &sources.join("node"))?);
    Ok(command)
}

/// IBM/sarama, in Go.
pub fn sarama(sources: &Path) -> Result<Command> {
    go(sources, "sarama")
}

/// segmentio/kafka-go, in Go.
pub fn segmentio(sources: &Path) -> Result<Command> {
    go(sources, "segmentio")
}

/// Builds the kafka-go consumer in `clients/go/read`.
///
/// # Errors
///
/// Fails if it does not compile, or has a lint.
pub fn kafka_go_reader(sources: &Path) -> Result<Command> {
    let sources = sources.join("go/read");
    let content = contents(&sources, &["main.go", "../go.mod"])?;
    let dir = cache::get_or_create("go-reader", &[&content], |dir| {
        let mut build = Command::new("go");
        process::output(build.current_dir(&sources).args(["build", "-o"]).arg(dir.join("read")))?;
        lint_go(&sources, "main.go")
    })?;
    Ok(Command::new(dir.join("read")))
}

/// twmb/franz-go, in Go.
pub fn franz_go(sources: &Path) -> Result<Command> {
    go(sources, "franz-go")
}

fn go(sources: &Path, client: &str) -> Result<Command> {
    let sources = sources.join("go");
    let names = [
        "franz.go",
        "go.mod",
        "go.sum",
        "main.go",
        "sarama.go",
        "sarama_security.go",
        "security.go",
        "segmentio.go",
        "segmentio_security.go",
    ];
    let content = contents(&sources, &names)?;
    let dir = cache::get_or_create("go-clients", &[&content], |dir| {
        progress::step("build the Go clients", || {
            let mut build = Command::new("go");
            build.current_dir(&sources).args(["build", "-o"]).arg(dir.join("clients")).arg(".");
            process::output(&mut build)?;
            lint_go(&sources, "franz.go")
        })
    })?;
    let mut command = Command::new(dir.join("clients"));
    command.arg(client);
    Ok(command)
}

/// Lints one file of a Go package, whose other files may predate the lints.
///
/// # Errors
///
/// Fails if `gofmt` or `go vet` has a finding in the file.
pub fn lint_go(package: &Path, file: &str) -> Result<()> {
    let diff = process::output(Command::new("gofmt").arg("-d").arg(package.join(file)))?;
    ensure!(diff.is_empty(), "run gofmt:\n{diff}");
    let vet = Command::new("go").current_dir(package).arg("vet").output()?;
    let findings = String::from_utf8_lossy(&vet.stderr);
    let are_elsewhere = findings.contains(".go:") && !findings.contains(file);
    ensure!(vet.status.success() || are_elsewhere, "go vet failed:\n{findings}");
    Ok(())
}

/// The rdkafka crate: Rust over librdkafka.
pub fn rdkafka(sources: &Path) -> Result<Command> {
    packages::ensure(&[("make", "make"), ("g++", "g++"), OPENSSL, ("pkg-config", "pkg-config")])?;
    let sources = sources.join("rdkafka");
    let names = ["Cargo.toml", "Cargo.lock", "src/main.rs", "src/security.rs"];
    let content = contents(&sources, &names)?;
    let dir = cache::get_or_create("rdkafka", &[&content], |dir| {
        progress::step("build the rdkafka client", || {
            let mut cargo = Command::new("cargo");
            cargo
                .args(["build", "--quiet", "--locked", "--manifest-path"])
                .arg(sources.join("Cargo.toml"))
                .env("CARGO_TARGET_DIR", dir.join("target"));
            process::output(&mut cargo)?;
            let binary = "target/debug/barnabas-client-rdkafka";
            fs::rename(dir.join(binary), dir.join("client"))?;
            fs::remove_dir_all(dir.join("target"))?;
            Ok(())
        })
    })?;
    Ok(Command::new(dir.join("client")))
}

/// Concatenates source files for use as a cache key.
fn contents(dir: &Path, names: &[&str]) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    for name in names {
        let path = dir.join(name);
        content.extend(fs::read(&path).context(path.display())?);
    }
    Ok(content)
}
