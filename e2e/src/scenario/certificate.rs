//! A user-provided listener certificate.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::pki::{Authority, Subject};

use crate::scenario::context::Stage;

/// The name of the Secret.
const SECRET: &str = "web";

/// Creates the Secret `web` with a broker certificate that expires after `validity`. Fails if the
/// Secret exists.
pub(super) fn bring(
    stage: &Stage<'_>,
    cluster: &str,
    ca: &Authority,
    validity: Duration,
) -> Result<()> {
    let namespace = &stage.namespace;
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
        files.map(|(key, file)| format!("--from-file={key}={}", ca.folder().join(file).display()));
    let mut create = vec!["create", "secret", "generic", SECRET];
    create.extend(files.iter().map(String::as_str));
    stage.kubectl(&create).map(|_| ())
}
