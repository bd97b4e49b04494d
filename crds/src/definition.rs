//! Post-processes the derived CRDs into their installed form.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps,
};
use kube::{CustomResourceExt, ResourceExt};
use serde_json::Value;

use crate::cluster::ListenerOauth;
use crate::{
    KafkaCluster, KafkaClusterLink, KafkaConnect, KafkaConnector, KafkaMirror, KafkaSchema,
    KafkaTenant, KafkaTopic, KafkaUser, condition, pod, tenant,
};

/// Every CustomResourceDefinition, ready to apply.
///
/// # Panics
/// Never: the derived schemas are known to be JSON.
#[must_use]
pub fn definitions() -> Vec<CustomResourceDefinition> {
    let all = [
        KafkaCluster::crd(),
        KafkaTopic::crd(),
        KafkaUser::crd(),
        KafkaTenant::crd(),
        KafkaSchema::crd(),
        KafkaConnect::crd(),
        KafkaConnector::crd(),
        KafkaMirror::crd(),
        KafkaClusterLink::crd(),
    ];
    all.into_iter().map(finish).collect()
}

#[expect(clippy::expect_used, reason = "a derived schema round-trips through JSON")]
fn finish(mut crd: CustomResourceDefinition) -> CustomResourceDefinition {
    // Deleting a CRD deletes all of its resources.
    crd.annotations_mut().extend(
        [
            ("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"),
            ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    for version in &mut crd.spec.versions {
        let schema = version.schema.as_mut().and_then(|s| s.open_api_v3_schema.take());
        let mut schema = serde_json::to_value(schema).expect("schema should serialize");
        tidy(&mut schema);
        if crd.spec.names.kind == "KafkaTenant" {
            let spec = &mut schema["properties"]["spec"];
            tenant::reject_unknown_keys(&mut spec["properties"]["namespaceSelector"]);
        }
        schema["properties"]["status"]["default"] = condition::unknown();
        if crd.spec.names.kind == "KafkaConnect" {
            let spec = &mut schema["properties"]["spec"];
            pod::declare_rules(&mut spec["properties"]["template"], pod::WORKER_VARIABLES);
        }
        if crd.spec.names.kind == "KafkaCluster" {
            let pool = &mut schema["properties"]["spec"]["properties"]["nodePools"]["items"];
            pod::declare_rules(&mut pool["properties"]["template"], pod::BROKER_VARIABLES);
            crate::cluster::declare_rejected_fields(&mut schema);
            let listener = &mut schema["properties"]["spec"]["properties"]["listeners"]["items"];
            let authentication = &mut listener["properties"]["authentication"];
            ListenerOauth::reject_unknown_keys(&mut authentication["properties"]["oauth"]);
            crate::cluster::declare_listener_rules(&mut schema);
            crate::cluster::declare_adoption_rules(&mut schema);
            crate::cluster::declare_bucket_rules(&mut schema);
            crate::cluster::declare_http_api_rules(&mut schema["properties"]["spec"]);
        }
        crate::unknown_fields::reject_unknown_fields(&crd.spec.names.kind, &mut schema);
        let schema: JSONSchemaProps =
            serde_json::from_value(schema).expect("schema should deserialize");
        version.schema.get_or_insert_default().open_api_v3_schema = Some(schema);
    }
    crd
}

/// Removes `nullable`, so that `null` is rejected instead of reaching the CEL rules as a value.
/// Also removes `int32` where bounds make it redundant, and joins the lines of descriptions.
fn tidy(schema: &mut Value) {
    match schema {
        Value::Object(fields) => {
            if fields.get("nullable") == Some(&Value::Bool(true)) {
                fields.remove("nullable");
            }
            let is_bounded = fields.contains_key("minimum") && fields.contains_key("maximum");
            if is_bounded && fields.get("format").is_some_and(|format| format == "int32") {
                fields.remove("format");
            }
            if let Some(Value::String(text)) = fields.get_mut("description") {
                *text = text.replace('\n', " ");
            }
            fields.values_mut().for_each(tidy);
        }
        Value::Array(items) => items.iter_mut().for_each(tidy),
        _ => {}
    }
}
