//! Admission rules for the additions to a pod template.

use schemars::{Schema, SchemaGenerator};
use serde_json::{Value, json};

/// The environment variables that the operator may set for a broker.
pub(crate) const BROKER_VARIABLES: &[&str] = &[
    "BARNABAS_HOLD_TOKEN",
    "BARNABAS_RELEASED_TOKEN",
    "BARNABAS_RELEASE_VERSION",
    "BARNABAS_RESTRICTED_LINKS_DIR",
    "CONTROLLERS",
    "INITIAL_CONTROLLERS",
    "NODE_ID",
    "POD_NAME",
];
/// The environment variables that the operator may set for a Connect worker.
pub(crate) const WORKER_VARIABLES: &[&str] =
    &["KAFKA_HEAP_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "LOG_DIR"];

/// Adds the rules to the schema of a pod template. `reserved` are the operator's variables.
pub(crate) fn declare_rules(template: &mut Value, reserved: &[&str]) {
    let has_volumes = |of: &str| {
        format!(
            "!has({of}.volumeMounts) || {of}.volumeMounts.all(m, \
             has(self.volumes) && self.volumes.exists(v, v.name == m.name))"
        )
    };
    let (main, sidecar) = (has_volumes("self"), has_volumes("s"));
    set_rule(
        template,
        &format!("({main}) && (!has(self.sidecars) || self.sidecars.all(s, {sidecar}))"),
        "a mount names an unknown volume: add it to template.volumes",
    );
    let fields = &mut template["properties"];
    container(fields, "containerSecurityContext");
    container(&mut keyed(&mut fields["sidecars"], "name")["properties"], "securityContext");
    set_rule(
        &mut fields["env"]["items"]["properties"]["name"],
        &format!("!(self in ['{}'])", reserved.join("', '")),
        &format!("the operator sets {}: choose another name", reserved.join(", ")),
    );
    set_rule(
        &mut fields["volumeMounts"]["items"]["properties"]["mountPath"],
        "self.startsWith('/mnt/') && !self.matches('^/mnt/(config|plugins|pod|values)(/|$)')",
        "is reserved: use a directory in /mnt other than config, plugins, pod and values",
    );
    exactly_one(keyed(&mut fields["volumes"], "name"), ["secret", "configMap", "emptyDir"]);
}

/// The schema of a sidecar's resources. CEL rules on quantities would exceed the cost limit.
pub(super) fn resources(_: &mut SchemaGenerator) -> Schema {
    let quantity =
        |it: &str| json!({"x-kubernetes-int-or-string": true, "minimum": 0, "pattern": it});
    let (cpu, memory) = (quantity("^[0-9]+(m|[.][0-9]{1,3})?$"), quantity(super::SIZE));
    let both = json!({"cpu": cpu, "memory": memory});
    let amounts = |text: &str| json!({"description": text, "type": "object", "properties": both});
    let (requests, limits) = (amounts("The reserved amounts."), amounts("The maximum amounts."));
    let properties = json!({"requests": requests, "limits": limits});
    schemars::json_schema!({"type": "object", "properties": properties})
}

fn container(fields: &mut Value, security_context: &str) {
    keyed(&mut fields["volumeMounts"], "mountPath");
    let variable = keyed(&mut fields["env"], "name");
    set_rule(variable, "!has(self.value) || !has(self.valueFrom)", "set either value or valueFrom");
    exactly_one(
        &mut variable["properties"]["valueFrom"],
        ["secretKeyRef", "configMapKeyRef", "fieldRef"],
    );

    // Declared, because Helm lets the API server prune unknown fields without an error.
    let security = &mut fields[security_context]["properties"];
    let message = "containers run without privileges or capabilities: remove this field";
    for name in ["privileged", "allowPrivilegeEscalation"] {
        security[name] = json!({"type": "boolean", "description": "Not supported: always false."});
        set_rule(&mut security[name], "self == false", message);
    }
    let names = json!({"type": "array", "maxItems": 64, "items": {"type": "string"}});
    security["capabilities"] = json!({
        "type": "object",
        "description": "Not supported: all capabilities are dropped.",
        "properties": {"add": names, "drop": names},
    });
    set_rule(&mut security["capabilities"]["properties"]["add"], "size(self) == 0", message);
}

/// Also rejects an object whose unsupported source, such as `hostPath`, was pruned.
fn exactly_one(object: &mut Value, sources: [&str; 3]) {
    let count = sources.map(|name| format!("(has(self.{name}) ? 1 : 0)")).join(" + ");
    let message = format!("set exactly one of {}: others are not allowed", sources.join(", "));
    set_rule(object, &format!("{count} == 1"), &message);
}

/// Makes `key` unique in a list, and returns the schema of the items.
fn keyed<'a>(list: &'a mut Value, key: &str) -> &'a mut Value {
    list["x-kubernetes-list-type"] = json!("map");
    list["x-kubernetes-list-map-keys"] = json!([key]);
    &mut list["items"]
}

fn set_rule(schema: &mut Value, rule: &str, message: &str) {
    schema["x-kubernetes-validations"] = json!([{"rule": rule, "message": message}]);
}
