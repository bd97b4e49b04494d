//! Checks that the oldest supported Kubernetes version accepts the CRDs.
//!
//! The API server rejects a CRD whose estimated CEL cost is too high, and the estimate varies by
//! version.

use std::fs;
use std::process::Command;

use crate::go;

#[test]
#[ignore = "needs Go when the definitions have changed"]
fn oldest_kubernetes_accepts_crds() {
    let plurals = barnabas_crds::definitions().into_iter().map(|crd| crd.spec.names.plural);
    let files: Vec<_> = plurals.map(|plural| format!("../manifests/crds/{plural}.yaml")).collect();
    let texts: String = files.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
    go::unless_accepted("kubernetes", &texts, || {
        let files = files.iter().map(|file| format!("../../{file}"));
        let mut check = Command::new("go");
        let output = check.args(["run", "."]).args(files).current_dir("tests/kubernetes").output();
        let output = output.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    });
}
