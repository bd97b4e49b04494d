//! Legacy message formats from before Kafka 0.11.

use std::fs;

use barnabas_testkit::error::Result;
use barnabas_testkit::{process, system};

use super::server::Server;

const SEGMENT: &str = "00000000000000000000.log";
/// Writes records of the formats 0, 1 and 2, plain and compressed.
const WRITER: &str = "broker/crates/io/storage/tests/oracle/MessageOracle.java";

/// Writes legacy records into an empty partition (such as `topic-0`) of a stopped node.
pub(super) fn put(server: &Server, partition: &str) -> Result<()> {
    let dir = server.partition(partition)?;
    // The next broker rebuilds the indexes. Legacy formats have no leader epochs, so the first
    // epoch starts after these records.
    let index = |extension| dir.join(SEGMENT).with_extension(extension);
    for file in [index("index"), index("timeindex"), dir.join("leader-epoch-checkpoint")] {
        if file.exists() {
            fs::remove_file(file)?;
        }
    }
    let mut java = system::java()?;
    java.arg("-XX:TieredStopAtLevel=1").arg(barnabas_testkit::repository().join(WRITER));
    process::output(java.arg("write").arg(dir.join(SEGMENT))).map(|_| ())
}
