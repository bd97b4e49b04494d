//! `barnabas schema`, `produce --encode` and `consume --decode`, over TLS and with a password.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::Result;
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::{ensure, ports};
use tempfile::TempDir;

use crate::docs::{DocTest, Page, Shell};

const PASSWORD: &str = "secret";
const FILES: [(&str, &str); 3] = [
    ("bad.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"tax","type":"int"}]}"#),
    ("order.proto", "\u{feff}syntax = \"proto3\";\r\nmessage Order { string item = 1; }\r\n"),
    ("order.json", r#"{"type": "object", "required": ["item"]}"#),
];
const RECORDS: &str = "{\"item\":\"tea\",\"count\":2}\n{\"item\":\"a\"}\n{\"item\":\"b\"}\n";
/// Commands that follow the guide's, each with its exit code and part of its output.
const STEPS: &[(&str, u8, &str)] = &[
    ("barnabas schema check orders-value bad.avsc", 3, "tax"),
    ("barnabas schema check order-value order.avsc", 3, "--allow-new"),
    ("barnabas schema get orders-value | barnabas schema register orders-value -", 0, "unchanged"),
    ("barnabas schema register proto order.proto", 0, "registered"),
    ("barnabas schema register json order.json", 0, "registered"),
    (r#"echo '{"item":"a"}' | barnabas produce orders --encode=proto"#, 0, "1 record"),
    (r#"echo '{"item":"b"}' | barnabas produce orders --encode=json@1"#, 0, "1 record"),
    (r#"echo '{"item":1}' | barnabas produce orders --encode"#, 1, "schema 1: item"),
    ("barnabas schema config json --set full", 0, "altered"),
    ("barnabas schema delete proto --permanent", 1, "not soft-deleted"),
    ("barnabas schema delete proto", 0, "soft-deleted"),
    ("barnabas schema mode proto --set IMPORT", 1, "--force"),
    ("barnabas consume orders --decode -e", 0, RECORDS),
    ("second schema preflight --from-properties barnabas.properties", 3, "is missing"),
    ("second schema copy --from-properties barnabas.properties", 0, "copied"),
    ("second schema preflight --from-properties barnabas.properties", 0, "differences: 0"),
    ("second schema get --id 3", 0, "message Order"),
    ("second schema list --output name", 0, "json\norders-value\nexit"),
    ("second schema config json", 0, "FULL"),
    ("second schema mode", 0, "READWRITE"),
    ("sed -i '/registry.url/s,$,/contexts/.old,' second.properties", 0, ""),
    ("second schema copy --from-properties barnabas.properties", 0, "0  copied"),
    ("second schema copy --from-properties barnabas.properties", 0, "4  copied"),
    ("echo plain | barnabas produce orders; barnabas consume orders --decode -e", 1, "offset 3"),
    ("barnabas schema register :.x:orders-value bad.avsc", 0, "registered"),
    ("barnabas schema check orders-value bad.avsc", 3, "tax"),
    ("barnabas schema register orders-value bad.avsc", 3, "tax"),
    (r#"echo '"Money"' | barnabas schema register total -"#, 2, "--reference"),
    ("barnabas schema config orders --set full", 0, "no versions yet"),
    ("echo 42 | barnabas produce counts", 1, "--encode"),
    ("sed -i /SASL_INHERIT/d second.properties; second schema list", 1, "basic.auth.user.info"),
];

pub(super) fn check(program: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-schemas-")?;
    let shell = Shell::new(dir.path(), Vec::new());
    let mut running = Vec::new();
    for name in ["barnabas", "second"] {
        let (broker, properties) = start(broker, &dir.path().join(format!("{name}-data")))?;
        running.push(broker);
        let file = format!("{name}.properties");
        shell.write(&file, &properties)?;
        let mut command = Command::new(std::path::absolute(program)?);
        shell.install(name, command.args(["--properties", &file]))?;
    }
    FILES.into_iter().try_for_each(|(name, text)| shell.write(name, text))?;
    let mut page = Page::section("docs/applications/schemas.md", "Use the CLI", DocTest::Commands)?;
    page.run(&shell, "--encode")?;
    page.run_last(&shell, "schema check")?;
    let validation =
        Page::section("docs/applications/schemas.md", "Validate records", DocTest::Commands)?;
    validation.run_last(&shell, "produce counts")?;
    for (line, code, text) in STEPS {
        let output = shell.run(&format!("({line}) 2>&1 && echo exit 0 || echo exit $?"))?;
        let has_code = output.trim_end().ends_with(&format!("exit {code}"));
        ensure!(has_code && output.contains(text), "{line}: {output}");
    }
    Ok(())
}

/// Starts a broker with a registry, and returns it with its client properties.
fn start(program: &Path, dir: &Path) -> Result<(Broker, String)> {
    fs::create_dir(dir)?;
    let [port] = ports::free()?;
    let mut lines = SecurityConfig::create(dir, PASSWORD)?.lines("SASL_SSL");
    lines.push(format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}"));
    let broker =
        Broker::start(program, dir, &lines.iter().map(String::as_str).collect::<Vec<_>>())?;
    let properties = format!(
        "bootstrap.servers={}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"{ADMIN}\" password=\"{PASSWORD}\";\n\
         ssl.truststore.location={ca}\nschema.registry.ssl.truststore.location={ca}\n\
         schema.registry.url=https://127.0.0.1:{port}\n\
         basic.auth.credentials.source=SASL_INHERIT\n",
        broker.bootstrap(),
        ca = dir.join("ca.crt").display()
    );
    Ok((broker, properties))
}
