//! Runs the `curl` examples of the REST proxy guide against a development broker.

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, ports};

use crate::docs::{DocTest, Page, Shell};

/// `shell` has `barnabas-broker` installed.
pub(super) fn run(shell: &Shell) -> Result<()> {
    let [port] = ports::free()?;
    let broker = shell.start(&format!(
        "barnabas-broker dev --port 0 --page-port 0 --registry --registry-port 0 --rest-port {port}"
    ))?;
    broker.await_port(port)?;
    let mut page = Page::open("docs/applications/http.md", DocTest::Configuration)?;
    for (part, expected) in [
        ("topics/clicks", r#""offset":0,"error_code":null"#),
        ("value_schema", r#""value_schema_id":1"#),
        ("offset=earliest", r#""value":{"cents":250}"#),
        ("consumers/analytics", r#""key":"alice","value":{"page":"/home"}"#),
    ] {
        let printed = shell.run(&page.take(part)?.text.replace(":8082", &format!(":{port}")))?;
        ensure!(printed.contains(expected), "{part} did not print {expected}: {printed}");
    }
    page.finish()?;
    broker.terminate()
}
