//! Reads the text of a schema. ConfigMaps are read by name, so the operator needs neither the
//! permission to list them in tenant namespaces nor the memory to cache them.

use barnabas_crds::KafkaSchema;
use barnabas_crds::schema::ConfigMapKeyRef;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, ResourceExt};

use super::error::SchemaFailure;
use crate::k8s::patch::permanent_rejection;
use crate::reason::Reason;

pub(super) async fn text(client: &Client, schema: &KafkaSchema) -> Result<String, SchemaFailure> {
    let Some(source) = &schema.spec.schema_from else {
        return Ok(schema.spec.schema.clone().unwrap_or_default());
    };
    let ConfigMapKeyRef { name, key } = &source.config_map_key_ref;
    let api = Api::<ConfigMap>::namespaced(client.clone(), &schema.namespace().unwrap_or_default());
    match api.get_opt(name).await {
        Ok(Some(found)) => found.data.and_then(|mut data| data.remove(key)).ok_or_else(|| {
            let message =
                format!("ConfigMap {name} has no key {key} in data: add it, or correct schemaFrom");
            SchemaFailure::stalled(Reason::ConfigMapUnreadable, message)
        }),
        Ok(None) => {
            let message = format!("there is no ConfigMap {name}: create it, or correct schemaFrom");
            Err(SchemaFailure::waiting(Reason::WaitingForConfigMap, message))
        }
        Err(error) => {
            let cause = permanent_rejection(error)?;
            let message =
                format!("cannot read ConfigMap {name}: {cause}. Allow it, or use spec.schema");
            Err(SchemaFailure::stalled(Reason::ConfigMapUnreadable, message))
        }
    }
}
