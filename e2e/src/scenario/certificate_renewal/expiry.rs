//! Simulates the aging of a cluster's certificates.

use barnabas_testkit::error::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

use super::backdate::backdate_pem;
use super::{CA_SECRET, DETECTION_TIMEOUT};
use crate::scenario::context::Fixture;
use crate::scenario::operator;

/// For the node CA and the client CA: the Secret keys of the certificates and private keys, then
/// the Secret and key of a certificate issued by the oldest CA.
const PURPOSES: [[&str; 4]; 2] = [
    ["nodes-ca.crt", "nodes-ca.key", "renewed-tls", "node.pem"],
    ["clients-ca.crt", "clients-ca.key", "machine", "user.crt"],
];

/// Ages the CAs by `days`. With `with_signed`, also ages certificates issued by the oldest CAs.
pub(super) fn age_by(fixture: &Fixture<'_>, days: u32, with_signed: bool) -> Result<()> {
    let ca_secret = read(fixture, CA_SECRET)?;
    let mut texts = Map::new();
    for [certificates, keys, ..] in PURPOSES {
        let keys = text(&ca_secret, keys)?;
        let aged = backdate_pem(&text(&ca_secret, certificates)?, &keys, days)?;
        texts.insert(certificates.to_owned(), Value::from(aged));
    }
    let published = || text(&read(fixture, "machine")?, "ca.crt");
    let before = published()?;
    write(fixture, CA_SECRET, &Value::Object(texts))?;
    if !with_signed {
        return Ok(());
    }
    // The operator caches the CAs. Until it has the aged ones, it renews with the oldest.
    operator::restart(fixture)?;
    fixture.kubernetes.until("the operator uses the aged CAs", DETECTION_TIMEOUT, || {
        Ok(published()? != before)
    })?;
    for [_, keys, secret, key] in PURPOSES {
        let signed = text(&read(fixture, secret)?, key)?;
        let aged = backdate_pem(&signed, &text(&ca_secret, keys)?, days)?;
        write(fixture, secret, &json!({ key: aged }))?;
    }
    Ok(())
}

fn read(fixture: &Fixture<'_>, secret: &str) -> Result<Value> {
    fixture.get(&format!("secret/{secret}"))
}

fn text(secret: &Value, key: &str) -> Result<String> {
    let value = secret["data"][key].as_str().context(format!("no {key}"))?;
    Ok(String::from_utf8(STANDARD.decode(value)?)?)
}

/// Patches entries of a Secret.
fn write(fixture: &Fixture<'_>, secret: &str, texts: &Value) -> Result<()> {
    let patch = json!({ "stringData": texts }).to_string();
    fixture.kubectl(&["patch", "secret", secret, "--type=merge", "-p", &patch]).map(|_| ())
}
