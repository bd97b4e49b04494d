//! A certificate that somebody else makes for a listener.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::pki::{Authority, Subject};

use crate::scenario::context::Stage;

/// The name of the Secret.
const SECRET: &str = "web";

/// Creates the Secret `web` with a certificate for the brokers of a cluster, which ends after this
/// time.
///
/// # Errors
/// When there is such a Secret already.
pub(super) fn bring(
    stage: &Stage<'_>,
    cluster: &str,
    authority: &Authority,
    lasts: Duration,
) -> Result<()> {
    let place = &stage.namespace;
    let bootstrap = format!("{cluster}-bootstrap.{place}.svc");
    let brokers = format!("*.{cluster}-brokers.{place}.svc");
    let subject = Subject {
        file: SECRET,
        common_name: SECRET,
        organization: None,
        names: &[&bootstrap, &brokers],
        addresses: &[],
    };
    authority.issue_for(lasts, &subject)?;
    let files = [("tls.crt", "web.crt"), ("tls.key", "web.key"), ("ca.crt", "ca.crt")];
    let files = files.map(|(key, file)| {
        format!("--from-file={key}={}", authority.folder().join(file).display())
    });
    let mut create = vec!["create", "secret", "generic", SECRET];
    create.extend(files.iter().map(String::as_str));
    stage.kubectl(&create).map(|_| ())
}
