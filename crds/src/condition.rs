//! Conditions shared by every resource, as kstatus reads them.

use schemars::{Schema, SchemaGenerator};

/// `True` when the resource matches its spec. Always present.
pub const READY: &str = "Ready";
/// Present, and `True`, while the operator is working towards the spec.
pub const RECONCILING: &str = "Reconciling";
/// Present, and `True`, when reconciliation cannot proceed without user action.
pub const STALLED: &str = "Stalled";
/// Present, and `True`, while a resource works, but may not do what was intended. Does not
/// affect `Ready` or health checks.
pub const WARNING: &str = "Warning";
/// The reason of `Ready` before the operator has seen a resource.
pub const NOT_RECONCILED: &str = "NotReconciled";
/// The reason of a KafkaCluster's `Reconciling` during an adoption, while all nodes are in sync.
pub const ADOPTING: &str = "Adopting";
/// The reason of a KafkaCluster's `Reconciling` while the node `spec.adoption.next` may stop.
pub const NODE_MAY_STOP: &str = "NodeMayStop";

/// Schema of `status.conditions`: `metav1.Condition`, one per type.
pub(crate) fn conditions(_: &mut SchemaGenerator) -> Schema {
    schemars::json_schema!({
        "type": "array",
        "maxItems": 16,
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["type"],
        "items": {
            "type": "object",
            "required": ["lastTransitionTime", "message", "reason", "status", "type"],
            "properties": {
                "lastTransitionTime": {
                    "type": "string",
                    "format": "date-time",
                    "description": "The time when the status last changed.",
                },
                "message": {
                    "type": "string",
                    "maxLength": 32768,
                    "description": "A human-readable explanation of the condition.",
                },
                "observedGeneration": {
                    "type": "integer",
                    "format": "int64",
                    "minimum": 0,
                    "description": "The metadata.generation that this condition reflects.",
                },
                "reason": {
                    "type": "string",
                    "minLength": 1,
                    "maxLength": 1024,
                    "pattern": "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$",
                    "description": "A machine-readable reason in CamelCase.",
                },
                "status": {
                    "type": "string",
                    "enum": ["True", "False", "Unknown"],
                    "description": "The status of the condition: True, False or Unknown.",
                },
                "type": {
                    "type": "string",
                    "maxLength": 316,
                    "description": "The condition type: Ready, Reconciling, Stalled or Warning.",
                },
            },
        },
    })
}

/// The default status until the operator writes one. Keeps `kubectl wait --for=condition=Ready` and
/// kstatus from treating a new resource as reconciled.
pub(crate) fn unknown() -> serde_json::Value {
    serde_json::json!({
        "conditions": [{
            "type": READY,
            "status": "Unknown",
            "reason": NOT_RECONCILED,
            "message": "waiting for the operator",
            "lastTransitionTime": "1970-01-01T00:00:00Z",
        }],
    })
}
