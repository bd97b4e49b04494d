//! The broker implementations under test: Barnabas and Apache Kafka.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::clients;
use crate::error::Result;

/// A broker implementation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum System {
    /// Barnabas, with the path of its binary.
    Barnabas(PathBuf),
    /// Apache Kafka 4.4.0.
    Apache,
}

impl System {
    /// The display name.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Barnabas(_) => "Barnabas",
            Self::Apache => "Apache Kafka",
        }
    }

    /// Whether this is Barnabas.
    pub fn is_barnabas(&self) -> bool {
        matches!(self, Self::Barnabas(_))
    }

    /// The command that runs a broker with the `server.properties` in a directory. Callers may
    /// append arguments.
    ///
    /// # Errors
    ///
    /// Fails if Apache Kafka cannot be fetched.
    pub fn broker(&self, dir: &Path) -> Result<Command> {
        self.broker_from(dir, None)
    }

    /// Like [`Self::broker`]. `libs` has the jars of another release of Apache Kafka.
    pub(crate) fn broker_from(&self, dir: &Path, libs: Option<&Path>) -> Result<Command> {
        let mut command = match self {
            Self::Barnabas(binary) => {
                let mut command = Command::new(binary);
                command.args(["run", "--config"]);
                command
            }
            Self::Apache => {
                let mut command = java_from(libs)?;
                command.args(["-Xms1g", "-Xmx1g", "-XX:+UseG1GC"]);
                command.arg(format!("-Dkafka.logs.dir={}", dir.display()));
                command.arg("kafka.Kafka");
                command
            }
        };
        command.arg(dir.join("server.properties"));
        Ok(command)
    }
}

/// A JVM with Apache Kafka on its class path.
///
/// # Errors
///
/// Fails if it cannot be fetched.
pub fn java() -> Result<Command> {
    java_from(None)
}

pub(crate) fn java_from(libs: Option<&Path>) -> Result<Command> {
    let libs = libs.map_or_else(clients::kafka_libs, |libs| Ok(libs.to_owned()))?;
    let mut java = Command::new("java");
    java.arg("-cp").arg(format!("{}/*", libs.display()));
    Ok(java)
}
