//! Makes each client's program ready: its libraries come from its registry, once, into the cache.

pub mod security;
pub mod token;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, pip, process, progress};

/// What librdkafka needs for TLS and SCRAM.
pub const OPENSSL: (&str, &str) = ("/usr/include/openssl/ssl.h", "libssl-dev");

/// kcat, from Debian.
pub fn kcat(sources: &Path) -> Result<Command> {
    packages::ensure(&[("kcat", "kcat")])?;
    Ok(Command::new(sources.join("kcat/kcat.sh")))
}

/// Apache Kafka's own tools and clients, in one JVM.
///
/// # Errors
/// When Maven cannot fetch them.
pub fn java(sources: &Path) -> Result<Command> {
    jvm(sources, "Matrix")
}

/// The same tools against a broker with security.
pub fn java_security(sources: &Path) -> Result<Command> {
    jvm(sources, "Security")
}

/// A class of `clients/java` or of Apache Kafka, in a JVM that has both.
///
/// # Errors
/// As [`java`].
pub fn jvm(sources: &Path, class: &str) -> Result<Command> {
    let libs = kafka_libs()?;
    let sources = sources.join("java");
    let names = [
        "Committed.java",
        "Groups.java",
        "Invocation.java",
        "Matrix.java",
        "Outputs.java",
        "Security.java",
        "Shares.java",
        "Steps.java",
        "Takeover.java",
        "Transactions.java",
        "WordCount.java",
    ];
    let mut content = contents(&sources, &names)?;
    content.extend(contents(&sources, &["pom.xml"])?);
    let classes = cache::folder("java-clients", &[&content], |folder| {
        progress::step("compile the Java clients", || {
            let mut javac = Command::new("javac");
            javac.arg("-cp").arg(format!("{}/*", libs.display())).arg("-d").arg(folder);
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

/// The jars of Apache Kafka and its tools, in a folder of the cache.
///
/// # Errors
/// When Maven cannot fetch them.
pub fn kafka_libs() -> Result<PathBuf> {
    packages::ensure(&[("java", "openjdk-17-jdk-headless"), ("mvn", "maven")])?;
    let pom = crate::repository().join("e2e/clients/java/pom.xml");
    let content = fs::read(&pom).context(pom.display())?;
    let folder = cache::folder("kafka", &[&content], |folder| {
        progress::step("fetch Apache Kafka", || fetch(&pom, &folder.join("libs")))
    })?;
    Ok(folder.join("libs"))
}

/// Flink with its connector for Kafka, which brings a Kafka client of its own, and a class of
/// `clients/flink`.
///
/// # Errors
/// When Maven cannot fetch them.
pub fn flink(sources: &Path, class: &str) -> Result<Command> {
    packages::ensure(&[("java", "openjdk-17-jdk-headless"), ("mvn", "maven")])?;
    let sources = sources.join("flink");
    let content = contents(&sources, &["Copy.java", "pom.xml"])?;
    let folder = cache::folder("flink", &[&content], |folder| {
        progress::step("fetch Flink", || {
            let libs = folder.join("libs");
            fetch(&sources.join("pom.xml"), &libs)?;
            let mut javac = Command::new("javac");
            javac.arg("-cp").arg(format!("{}/*", libs.display())).arg("-d").arg(folder);
            process::output(javac.arg(sources.join("Copy.java"))).map(|_| ())
        })
    })?;
    let mut command = Command::new("java");
    command.args(["-XX:TieredStopAtLevel=1", "-Xmx1g"]);
    // What Flink's own scripts open to it.
    let basic = ["io", "lang", "lang.reflect", "net", "nio", "text", "time", "util"];
    let concurrent = ["util.concurrent", "util.concurrent.atomic", "util.concurrent.locks"];
    for package in basic.iter().chain(&concurrent) {
        command.arg(format!("--add-opens=java.base/java.{package}=ALL-UNNAMED"));
    }
    command.arg("-cp").arg(format!("{0}/libs/*:{0}", folder.display())).arg(class);
    Ok(command)
}

/// Puts the jars that a `pom.xml` names into a folder.
fn fetch(pom: &Path, libs: &Path) -> Result<()> {
    let mut maven = Command::new("mvn");
    maven
        .args(["-q", "-B", "-f"])
        .arg(pom)
        .args(["dependency:copy-dependencies", "-DincludeScope=runtime"])
        .arg(format!("-DoutputDirectory={}", libs.display()));
    // Maven does not lock the files that it keeps in `~/.m2`.
    let _turn = cache::turn("maven")?;
    process::output(&mut maven).map(|_| ())
}

/// confluent-kafka: Python over librdkafka.
pub fn confluent_kafka(sources: &Path) -> Result<Command> {
    python(sources, "confluent.py")
}

/// aiokafka: pure Python.
pub fn aiokafka(sources: &Path) -> Result<Command> {
    python(sources, "aio.py")
}

fn python(sources: &Path, script: &str) -> Result<Command> {
    packages::ensure(&[("python3", "python3")])?;
    let requirements = sources.join("python/requirements.txt");
    let content = fs::read(&requirements).context(requirements.display())?;
    let version = process::output(Command::new("python3").arg("--version"))?;
    // Scripts of a virtual environment name the folder where it was made, so it is never moved:
    // the packages go into a plain folder instead.
    let folder = cache::folder("python", &[&content, version.as_bytes()], |folder| {
        progress::step("fetch the Python clients", || {
            pip::install(&requirements, &folder.join("site"))
        })
    })?;
    let mut command = Command::new("python3");
    command
        .env("PYTHONPATH", folder.join("site"))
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
/// When npm cannot fetch it.
pub fn node(sources: &Path) -> Result<Command> {
    packages::ensure(&[("node", "nodejs"), ("npm", "npm")])?;
    let sources = sources.join("node");
    let manifest = fs::read(sources.join("package.json"))?;
    let lock = fs::read(sources.join("package-lock.json"))?;
    let folder = cache::folder("node", &[&manifest, &lock], |folder| {
        progress::step("fetch KafkaJS", || {
            fs::write(folder.join("package.json"), &manifest)?;
            fs::write(folder.join("package-lock.json"), &lock)?;
            let mut npm = Command::new("npm");
            npm.current_dir(folder).args(["ci", "--silent", "--no-audit", "--no-fund"]);
            process::output(&mut npm).map(|_| ())
        })
    })?;
    let mut command = Command::new("node");
    command.env("NODE_PATH", folder.join("node_modules"));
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

fn go(sources: &Path, client: &str) -> Result<Command> {
    let sources = sources.join("go");
    let names = [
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
    let folder = cache::folder("go-clients", &[&content], |folder| {
        progress::step("build the Go clients", || {
            let mut build = Command::new("go");
            build.current_dir(&sources).args(["build", "-o"]).arg(folder.join("clients")).arg(".");
            process::output(&mut build).map(|_| ())
        })
    })?;
    let mut command = Command::new(folder.join("clients"));
    command.arg(client);
    Ok(command)
}

/// The rdkafka crate: Rust over librdkafka.
pub fn rdkafka(sources: &Path) -> Result<Command> {
    packages::ensure(&[("make", "make"), ("g++", "g++"), OPENSSL, ("pkg-config", "pkg-config")])?;
    let sources = sources.join("rdkafka");
    let names = ["Cargo.toml", "Cargo.lock", "src/main.rs", "src/security.rs"];
    let content = contents(&sources, &names)?;
    let folder = cache::folder("rdkafka", &[&content], |folder| {
        progress::step("build the rdkafka client", || {
            let mut cargo = Command::new("cargo");
            cargo
                .args(["build", "--quiet", "--locked", "--manifest-path"])
                .arg(sources.join("Cargo.toml"))
                .env("CARGO_TARGET_DIR", folder.join("target"));
            process::output(&mut cargo)?;
            let binary = "target/debug/barnabas-client-rdkafka";
            fs::rename(folder.join(binary), folder.join("client"))?;
            fs::remove_dir_all(folder.join("target"))?;
            Ok(())
        })
    })?;
    Ok(Command::new(folder.join("client")))
}

/// The files of a program, one after the other: what its cache entry is made from.
fn contents(folder: &Path, names: &[&str]) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    for name in names {
        let path = folder.join(name);
        content.extend(fs::read(&path).context(path.display())?);
    }
    Ok(content)
}
