//! Setup for test 0097, which covers broker certificate verification and all client key formats.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_testkit::clients::security::{AuthMethod, Security};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process;
use barnabas_testkit::test_cluster::packages;

use super::runner::Test;

/// Password of the PKCS#12 store.
const PASSWORD: &str = "a-password";
/// Client certificates of the test that an unknown CA issued.
const UNTRUSTED: [&str; 2] = ["client2.certificate.pem", "client2.certificate.intermediate.pem"];

/// Broker properties. The [`AuthMethod::Tls`] listener requests a certificate, and clients with an
/// unknown CA send none. The [`AuthMethod::Mtls`] listener requires one and also trusts
/// [`UNTRUSTED`], so every client must present the certificate it loaded.
pub(super) fn properties(security: &Security, built: &Path) -> Result<[String; 2]> {
    let mut trusted = fs::read_to_string(security.ca_file())?;
    for name in UNTRUSTED {
        let file = built.join("tests/fixtures/ssl").join(name);
        trusted += &fs::read_to_string(&file).context(file.display())?;
    }
    let all = security.dir().join("all.crt");
    fs::write(&all, trusted)?;
    Ok([
        "listener.name.tls.ssl.client.auth=requested".to_owned(),
        format!("listener.name.mtls.ssl.truststore.location={}", all.display()),
    ])
}

/// Builds the test for a listener with `ssl.client.auth` set to `auth`.
pub(super) fn test(security: &Security, auth: &str, bootstrap: &str) -> Test {
    let file = |name: &str| security.dir().join(name).display().to_string();
    let client_file = |extension: &str| file(&format!("{}.{extension}", AuthMethod::Mtls.name()));
    Test {
        name: format!("0097-{auth}"),
        number: "0097".to_owned(),
        // Later properties override earlier ones.
        settings: security.settings(AuthMethod::Mtls, "")
            + &format!("ssl.key.password={PASSWORD}\nbootstrap.servers={bootstrap}\n"),
        environment: vec![
            // Neither listener rejects a client as untrusted.
            ("SSL_client_auth", "requested".to_owned()),
            ("SSL_password", PASSWORD.to_owned()),
            ("SSL_all_cas_pem", security.ca_file()),
            ("SSL_ca_der", file("ca.der")),
            ("SSL_pkcs", client_file("p12")),
            ("SSL_priv_pem", client_file("key")),
            ("SSL_pub_pem", client_file("crt")),
            ("SSL_pub_der", client_file("der")),
        ],
    }
}

/// Converts the PEM files to DER and PKCS#12.
pub(super) fn convert(dir: &Path) -> Result<()> {
    packages::ensure(&[("openssl", "openssl")])?;
    let user = AuthMethod::Mtls.name();
    for name in ["ca", user] {
        let (from, to) = (format!("{name}.crt"), format!("{name}.der"));
        openssl(dir, &["x509", "-in", &from, "-outform", "DER", "-out", &to])?;
    }
    let [key, certificate, store] =
        ["key", "crt", "p12"].map(|extension| format!("{user}.{extension}"));
    let password = format!("pass:{PASSWORD}");
    let export = ["pkcs12", "-export", "-inkey", &key, "-in", &certificate, "-certfile", "ca.crt"];
    openssl(dir, &[&export[..], &["-passout", &password, "-out", &store]].concat())
}

fn openssl(dir: &Path, arguments: &[&str]) -> Result<()> {
    process::output(Command::new("openssl").args(arguments).current_dir(dir)).map(|_| ())
}
