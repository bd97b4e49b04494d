//! Admission of `tieredStorage` and `restoreFrom`, including the rules that read the status.

use serde_json::Value;

use crate::support::admission_errors;

fn cluster(spec: &str, status: &str) -> Value {
    let text = format!(
        "{{apiVersion: kafka.barnabas.dev/v1alpha1, kind: KafkaCluster, metadata: {{name: a}}, \
         status: {{conditions: [], {status}}}, spec: {{listeners: [{{name: a, port: 9092}}], \
         nodePools: [{{name: a, storage: {{size: 1Gi}}}}], {spec}}}}}"
    );
    serde_yaml::from_str(&text).unwrap()
}

fn bucket(url: &str) -> String {
    format!("tieredStorage: {{url: '{url}', credentialsSecretName: store}}")
}

fn restore(url: &str, more: &str) -> String {
    format!("{}, restoreFrom: {{url: '{url}', {more}}}", bucket("s3://b/new"))
}

/// An empty `expected` means that the object is accepted.
fn assert_result(new: &Value, old: Option<&Value>, expected: &str) {
    let errors = admission_errors(new, old).join("\n");
    let is_expected = errors.contains(expected) && errors.is_empty() == expected.is_empty();
    assert!(is_expected, "{new}: expected {expected:?}, got {errors:?}");
}

#[test]
fn validates_urls_and_credentials() {
    for (spec, expected) in [
        (restore("s3://b/new-2", ""), ""),
        (restore("gs://b/new", "workloadIdentity: {}"), ""),
        (bucket("file:///data"), "must be s3://"),
        (bucket("s3://b/a/../c"), "must be s3://"),
        (bucket("az://b/a"), "set account"),
        ("tieredStorage: {url: 's3://b'}".to_owned(), "set either"),
        ("restoreFrom: {url: 's3://b'}".to_owned(), "requires tieredStorage"),
        (restore("s3://b", ""), "a prefix of its own"),
        (restore("s3://b/new", ""), "a prefix of its own"),
        (restore("s3://b/old", "region: other"), "set either"),
    ] {
        assert_result(&cluster(&spec, ""), None, expected);
    }
}

#[test]
fn allows_corrections_only_until_settings_are_in_use() {
    let (none, own, other) = (String::new(), bucket("s3://b/new"), bucket("s3://b/other"));
    let (latest, pinned) = (restore("s3://b/old", ""), restore("s3://b/old", "generation: 3"));
    let (checking, in_use) = ("tieredStorage: {}", "tieredStorage: {url: 's3://b/new'}");
    for (old, status, new, expected) in [
        (&own, checking, &other, ""),
        (&own, checking, &none, ""),
        (&own, in_use, &other, "cannot change"),
        (&own, in_use, &none, "cannot be removed"),
        (&own, "quorumFormed: true", &latest, "cannot be added"),
        (&latest, checking, &pinned, ""),
        (&latest, "restore: {phase: Restoring}", &pinned, "the restore has started"),
        (&latest, "restore: {phase: Copying}", &own, "the restore has started"),
        (&latest, "restore: {phase: Independent}", &own, ""),
    ] {
        assert_result(&cluster(new, status), Some(&cluster(old, status)), expected);
    }
}

#[test]
fn long_term_retention_ends_only_explicitly() {
    let with = |backup: &str| {
        cluster(&format!("tieredStorage: {{url: 's3://b', workloadIdentity: {{}}, {backup}}}"), "")
    };
    let (daily, none) = ("backup: {dailyGenerations: 7}", "backup: {dailyGenerations: 0}");
    for (old, new, expected) in [
        ("", daily, ""),
        (daily, none, ""),
        (none, "", ""),
        (daily, "", "removing backup.dailyGenerations"),
        ("backup: {weeklyGenerations: 4}", daily, "removing backup.weeklyGenerations"),
    ] {
        assert_result(&with(new), Some(&with(old)), expected);
    }
}
