//! CEL rules for `tieredStorage` and `restoreFrom`.

use serde_json::{Value, json};

/// Excludes empty and relative path segments, so that a prefix has only one spelling.
const URL: &str = "^(s3|gs|az)://[a-z0-9][-a-z0-9._]*(/[A-Za-z0-9_][-A-Za-z0-9._=]*)*$";

/// Adds the rules to the schema of a KafkaCluster.
pub(crate) fn declare_bucket_rules(schema: &mut Value) {
    declare_transitions(schema);
    let spec = &mut schema["properties"]["spec"];
    add(
        spec,
        "!has(self.restoreFrom) || has(self.tieredStorage)",
        "restoreFrom requires tieredStorage with a prefix for the new cluster",
    );
    add(
        spec,
        "!has(self.restoreFrom) || !has(self.tieredStorage) || \
         !((self.restoreFrom.url + '/').startsWith(self.tieredStorage.url + '/') || \
         (self.tieredStorage.url + '/').startsWith(self.restoreFrom.url + '/'))",
        "a restored cluster needs a prefix of its own: choose a tieredStorage.url that does not \
         overlap with restoreFrom.url",
    );
    let fields = &mut spec["properties"];
    for field in ["tieredStorage", "restoreFrom"] {
        add(
            &mut fields[field]["properties"]["url"],
            &format!("self.matches('{URL}')"),
            "must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX, with \
             letters, digits and -._= and without a trailing slash",
        );
    }
    add(
        &mut fields["tieredStorage"],
        "self.url.startsWith('az:') == has(self.account)",
        "set account for an az:// url, and only for that",
    );
    for field in ["dailyGenerations", "weeklyGenerations"] {
        add(
            &mut fields["tieredStorage"],
            &format!(
                "!has(oldSelf.backup) || !has(oldSelf.backup.{field}) || \
                 oldSelf.backup.{field} == 0 || (has(self.backup) && has(self.backup.{field}))"
            ),
            &format!("removing backup.{field} would delete backups: keep it, or set it to 0 first"),
        );
    }
    let has_one_identity = "has(self.credentialsSecretName) != has(self.workloadIdentity)";
    add(
        &mut fields["tieredStorage"],
        has_one_identity,
        "set either credentialsSecretName or workloadIdentity",
    );
    add(
        &mut fields["restoreFrom"],
        &format!(
            "{has_one_identity} || !(has(self.credentialsSecretName) || has(self.endpoint) || \
             has(self.region) || has(self.account) || has(self.caSecretName))"
        ),
        "set either credentialsSecretName or workloadIdentity, or also omit endpoint, region, \
         account and caSecretName to use those of tieredStorage",
    );
}

/// These rules read the status, so that a mistake can be corrected until the bucket check passes.
fn declare_transitions(schema: &mut Value) {
    add(
        schema,
        "!has(oldSelf.status) || !has(oldSelf.status.tieredStorage) || \
         !has(oldSelf.status.tieredStorage.url) || \
         !has(oldSelf.spec.tieredStorage) || (has(self.spec.tieredStorage) && \
         (self.spec.tieredStorage.url == oldSelf.status.tieredStorage.url || \
         self.spec.tieredStorage.url == oldSelf.spec.tieredStorage.url))",
        "tieredStorage cannot be removed and its url cannot change, because the bucket may hold \
         the only copy of records: to move, restore into a new cluster",
    );
    add(
        schema,
        "!has(self.spec.restoreFrom) || has(oldSelf.spec.restoreFrom) || !has(oldSelf.status) || \
         !has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed",
        "restoreFrom cannot be added to a cluster that has started: create a new KafkaCluster",
    );
    add(
        schema,
        "!has(oldSelf.spec.restoreFrom) || !has(oldSelf.status) || !has(oldSelf.status.restore) || \
         (has(self.spec.restoreFrom) ? self.spec.restoreFrom.url == oldSelf.spec.restoreFrom.url \
         && (has(self.spec.restoreFrom.generation) ? self.spec.restoreFrom.generation : 0) == \
         (has(oldSelf.spec.restoreFrom.generation) ? oldSelf.spec.restoreFrom.generation : 0) \
         : oldSelf.status.restore.phase in ['Independent', 'Refused'])",
        "the restore has started: its url and generation cannot change, and restoreFrom can be \
         removed once status.restore.phase is Independent",
    );
}

fn add(schema: &mut Value, rule: &str, message: &str) {
    let rules = &mut schema["x-kubernetes-validations"];
    let existing = rules.as_array().cloned().unwrap_or_default();
    *rules = existing.into_iter().chain([json!({"rule": rule, "message": message})]).collect();
}
