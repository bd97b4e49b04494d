//! A user-provided listener certificate.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::pki::{Ca, Subject};

use crate::scenario::context::Fixture;

/// The name of the Secret.
const SECRET: &str = "web";

/// Creates the Secret `web` with a broker certificate that expires after `validity`. Fails if the
/// Secret exists.
pub(super) fn create_secret(
    fixture: &Fixture<'_>,
    cluster: &str,
    ca: &Ca,
    validity: Duration,
) -> Result<()> {
    let namespace = &fixture.namespace;
    let bootstrap = format!("{cluster}-bootstrap.{namespace}.svc");
    let brokers = format!("*.{cluster}-brokers.{namespace}.svc");
    let subject = Subject {
        file: SECRET,
        common_name: SECRET,
        organization: None,
        names: &[&bootstrap, &brokers],
        addresses: &[],
    };
    ca.issue_for(validity, &subject)?;
    let files = [("tls.crt", "web.crt"), ("tls.key", "web.key"), ("ca.crt", "ca.crt")];
    let files =
        files.map(|(key, file)| format!("--from-file={key}={}", ca.dir().join(file).display()));
    let mut create = vec!["create", "secret", "generic", SECRET];
    create.extend(files.iter().map(String::as_str));
    fixture.kubectl(&create).map(|_| ())
}
