//! `check-bucket`, `check-feature`, and the default bucket of `dev`.

use std::time::Duration;

use barnabas_metadata::EXTENSIONS_LEVEL as LATEST;
use tempfile::TempDir;

use crate::support::eventually;
use crate::support::process::{CLUSTER, Process};
use crate::{expect_failure, output};

#[test]
fn accepts_only_supported_feature_levels() {
    for (level, is_supported) in [(1, true), (LATEST, true), (LATEST + 1, false)] {
        let level = format!("{}={level}", barnabas_metadata::EXTENSIONS_FEATURE);
        assert_eq!(output(&["check-feature", &level]).status.success(), is_supported);
    }
}

#[test]
fn accepts_an_unclaimed_prefix_without_claiming_it() {
    let dir = TempDir::new().expect("temp dir should be created");
    let url = format!("--override=barnabas.bucket.url=file://{}", dir.path().display());
    let result = output(&["check-bucket", &url, "--cluster-id", CLUSTER]);
    assert!(result.status.success(), "{result:?}");
    assert!(!dir.path().join("cluster.json").exists());
    std::fs::write(dir.path().join("cluster.json"), "{").expect("path should be writable");
    assert!(expect_failure(&["check-bucket", &url]).contains("cluster.json"));
    assert!(expect_failure(&["check-bucket"]).contains("barnabas.bucket.url"));
}

#[test]
fn rejects_the_prefix_that_dev_claimed() {
    let dir = TempDir::new().expect("temp dir should be created");
    let _dev = Process::dev(&dir.path().join("data"));
    let bucket = dir.path().join("data/__cluster_metadata-0/bucket");
    eventually(Duration::from_secs(60), || bucket.join("cluster.json").exists());
    let url = format!("--override=barnabas.bucket.url=file://{}", bucket.display());
    assert!(output(&["check-bucket", &url]).status.success());
    let message = expect_failure(&["check-bucket", &url, "--cluster-id", CLUSTER]);
    assert!(message.contains("belongs to cluster"), "{message}");
}
