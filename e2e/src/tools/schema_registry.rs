//! Runs the examples of the Schema Registry guide.

use std::path::Path;

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, ports};
use tempfile::TempDir;

use crate::docs::{DocTest, Page, Shell};

pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let [port] = ports::free()?;
    let flags = format!("--registry --registry-port {port} --rest-port 0 --port 0");
    let substitutions =
        vec![("localhost:8081", format!("127.0.0.1:{port}")), ("--registry", flags)];
    let shell = Shell::new(dir.path(), substitutions);
    shell.link("barnabas-broker", binary)?;
    let mut page = Page::open("docs/applications/schemas.md", DocTest::Configuration)?;
    let broker = page.start(&shell, "dev --registry")?;
    broker.await_port(port)?;
    for (command, expected) in [
        ("schemas/ids/1", r#"{"id":1}{"schema":"\"long\""}"#),
        ("verbose=true", r#""is_compatible":false"#),
        ("-X PUT", r#"{"compatibility":"FULL"}"#),
        ("-X DELETE", "[1][1]"),
    ] {
        let printed = page.run(&shell, command)?;
        ensure!(printed.contains(expected), "{command} did not print {expected}: {printed}");
    }
    page.finish()?;
    broker.terminate()
}
