//! Adds labels to OTLP metrics.
//!
//! A push is a `MetricsData`, a sequence of `ResourceMetrics`. Protobuf merges repeated occurrences
//! of a message field, so the labels are appended to each `ResourceMetrics` as a second `Resource`.
//! Client attributes with the name of a label are dropped to prevent impersonation. The metrics
//! themselves are not parsed.

use crate::protobuf::{Fields, Malformed, field};

/// Maximum total size of the labels added to one push.
const LABEL_BYTES_MAX: usize = 8 << 20;
/// `MetricsData.resource_metrics`.
const RESOURCE_METRICS: u8 = 1;
/// `ResourceMetrics.resource`.
const RESOURCE: u8 = 1;
/// `Resource.attributes`.
const ATTRIBUTES: u8 = 1;
/// `KeyValue.key`.
const KEY: u8 = 1;
/// `KeyValue.value`.
const VALUE: u8 = 2;
/// `AnyValue.string_value`.
const STRING_VALUE: u8 = 1;

/// A client error that prevents labelling a push.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LabelError {
    /// The payload is not OTLP metrics.
    #[error("the payload is not valid OpenTelemetry metrics")]
    NotMetrics,
    /// The labels, repeated for every resource, exceed the size limit.
    #[error("the total size of the resource labels is too large")]
    TooLarge,
}

impl From<Malformed> for LabelError {
    fn from(_: Malformed) -> Self {
        Self::NotMetrics
    }
}

/// Adds labels to all metrics of a push. The result is a valid `ExportMetricsServiceRequest`, as is
/// any concatenation of results.
///
/// # Errors
///
/// Fails if the payload is malformed or the labels are too large.
pub fn labelled(metrics: &[u8], labels: &[(&str, String)]) -> Result<Vec<u8>, LabelError> {
    let resource = resource(labels);
    let mut remaining = LABEL_BYTES_MAX;
    let mut out = Vec::with_capacity(metrics.len() + 2 * resource.len());
    for part in Fields(metrics) {
        let part = part?;
        if !part.has_number(RESOURCE_METRICS) {
            return Err(LabelError::NotMetrics);
        }
        remaining = remaining.checked_sub(resource.len()).ok_or(LabelError::TooLarge)?;
        let mut content = strip_labels(labels, part.content)?;
        content.extend_from_slice(&resource);
        out.extend(field(RESOURCE_METRICS, &content));
    }
    Ok(out)
}

/// Strips attributes with the name of a label from a `ResourceMetrics`.
fn strip_labels(labels: &[(&str, String)], metrics: &[u8]) -> Result<Vec<u8>, Malformed> {
    let mut out = Vec::with_capacity(metrics.len());
    for part in Fields(metrics) {
        let part = part?;
        if !part.has_number(RESOURCE) {
            out.extend_from_slice(part.raw);
            continue;
        }
        let mut retained = Vec::with_capacity(part.content.len());
        for part in Fields(part.content) {
            let part = part?;
            if !part.has_number(ATTRIBUTES) || !has_label_name(labels, part.content)? {
                retained.extend_from_slice(part.raw);
            }
        }
        out.extend(field(RESOURCE, &retained));
    }
    Ok(out)
}

/// Whether an attribute has the name of one of the labels.
fn has_label_name(labels: &[(&str, String)], attribute: &[u8]) -> Result<bool, Malformed> {
    for part in Fields(attribute) {
        let part = part?;
        if part.has_number(KEY) && labels.iter().any(|(key, _)| key.as_bytes() == part.content) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Encodes a `resource` field with the labels as attributes.
fn resource(labels: &[(&str, String)]) -> Vec<u8> {
    let attributes = labels.iter().flat_map(|(key, value)| {
        let value = field(VALUE, &field(STRING_VALUE, value.as_bytes()));
        field(ATTRIBUTES, &[field(KEY, key.as_bytes()), value].concat())
    });
    field(RESOURCE, &attributes.collect::<Vec<u8>>())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn labels() -> [(&'static str, String); 1] {
        [("k", "v".to_owned())]
    }

    #[test]
    fn labels_every_resource() {
        // A resource without attributes, and one with a scope of its own.
        let metrics = [0x0a, 0, 0x0a, 2, 0x12, 0];
        let resource = [0x0a, 10, 0x0a, 8, 0x0a, 1, b'k', 0x12, 3, 0x0a, 1, b'v'];
        let mut expected = vec![0x0a, 12];
        expected.extend(resource);
        expected.extend([0x0a, 14, 0x12, 0]);
        expected.extend(resource);
        assert_eq!(labelled(&metrics, &labels()), Ok(expected));
        assert_eq!(labelled(&[], &labels()), Ok(Vec::new()));
    }

    #[test]
    fn long_metrics_keep_their_content() {
        let scope = field(2, &[5; 20_000]);
        let expected = [scope.clone(), resource(&labels())].concat();
        let labelled = labelled(&field(RESOURCE_METRICS, &scope), &labels());
        assert_eq!(labelled, Ok(field(RESOURCE_METRICS, &expected)));
    }

    #[test]
    fn drops_client_attributes_that_shadow_labels() {
        let resource_with = |keys: &[&str]| {
            let attributes = keys.iter().map(|key| field(ATTRIBUTES, &field(KEY, key.as_bytes())));
            field(RESOURCE, &attributes.collect::<Vec<_>>().concat())
        };
        let metrics = field(RESOURCE_METRICS, &resource_with(&["group_id", "k", "kk"]));
        let expected = [resource_with(&["group_id", "kk"]), resource(&labels())].concat();
        assert_eq!(labelled(&metrics, &labels()), Ok(field(RESOURCE_METRICS, &expected)));
    }

    #[test]
    fn rejects_malformed_payload() {
        for other in [&b"{}"[..], &[0x0a], &[0x0a, 1], &[0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 1]] {
            assert_eq!(labelled(other, &labels()), Err(LabelError::NotMetrics), "{other:?}");
        }
    }

    #[test]
    fn limits_total_label_size() {
        let label = [("client_id", "a".repeat(30_000))];
        let metrics = [0x0a_u8, 0].repeat(1000);
        assert_eq!(labelled(&metrics, &label), Err(LabelError::TooLarge));
        assert!(labelled(&metrics[..200], &label).is_ok());
    }

    proptest! {
        #[test]
        fn handles_arbitrary_bytes(bytes: Vec<u8>) {
            if let Ok(exported) = labelled(&bytes, &labels()) {
                prop_assert!(labelled(&exported, &labels()).is_ok(), "{exported:?}");
            }
        }
    }
}
