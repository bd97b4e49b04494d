//! Years that pass within a moment for the certificates of a cluster.

use barnabas_testkit::error::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

use super::AUTHORITIES;
use super::backdate::older;
use crate::scenario::context::Stage;

/// The authorities for nodes and those for clients: the keys of their certificates and of their
/// private keys in the Secret, and where there is a certificate that the oldest one signed.
const PURPOSES: [[&str; 4]; 2] = [
    ["nodes-ca.crt", "nodes-ca.key", "renewed-tls", "node.pem"],
    ["clients-ca.crt", "clients-ca.key", "machine", "user.crt"],
];

/// Has the authorities grow older by this many days, and if `with_signed`, what the oldest ones
/// signed, too.
pub(super) fn pass(stage: &Stage<'_>, days: u32, with_signed: bool) -> Result<()> {
    let authorities = read(stage, AUTHORITIES)?;
    let mut texts = Map::new();
    for [certificates, keys, ..] in PURPOSES {
        let keys = text(&authorities, keys)?;
        let aged = older(&text(&authorities, certificates)?, &keys, days)?;
        texts.insert(certificates.to_owned(), Value::from(aged));
    }
    // The operator looks now and then. It must not find certificates that are due before it finds
    // the authority that is to sign the next ones.
    write(stage, AUTHORITIES, &Value::Object(texts))?;
    for [_, keys, secret, key] in PURPOSES.into_iter().filter(|_| with_signed) {
        let signed = text(&read(stage, secret)?, key)?;
        let aged = older(&signed, &text(&authorities, keys)?, days)?;
        write(stage, secret, &json!({ key: aged }))?;
    }
    Ok(())
}

fn read(stage: &Stage<'_>, secret: &str) -> Result<Value> {
    stage.get(&format!("secret/{secret}"))
}

fn text(secret: &Value, key: &str) -> Result<String> {
    let value = secret["data"][key].as_str().context(format!("no {key}"))?;
    Ok(String::from_utf8(STANDARD.decode(value)?)?)
}

/// Changes some texts of a Secret.
fn write(stage: &Stage<'_>, secret: &str, texts: &Value) -> Result<()> {
    let patch = json!({ "stringData": texts }).to_string();
    stage.kubectl(&["patch", "secret", secret, "--type=merge", "-p", &patch]).map(|_| ())
}
