//! Reconciles the default user quotas with `spec.defaultUserQuotas`. No I/O.
//!
//! Defaults that were set with Kafka's tools stay as long as the spec has none. The status records
//! whether the defaults are the operator's, so that they are removed together with the field.

use barnabas_crds::cluster::{DefaultUserQuotas, DefaultUserQuotasStatus};

use super::step::AdminRequest;
use crate::cluster::spec::Spec;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::kafka::{DefaultQuotaChange, DefaultQuotas, Quotas};

/// Each quota by its name in the spec and in Kafka, in the order of [`values`].
const NAMES: [(&str, &str); 4] = [
    ("producerByteRate", "producer_byte_rate"),
    ("consumerByteRate", "consumer_byte_rate"),
    ("requestPercentage", "request_percentage"),
    ("controllerMutationRate", "controller_mutation_rate"),
];

/// Returns the request that aligns the default quotas with the spec, if they differ.
#[must_use]
pub(crate) fn request(target: &Target, live: Option<&KafkaState>) -> Option<AdminRequest> {
    let current = live.filter(|live| live.quorum.leader.is_some())?.default_quotas.as_ref()?;
    if target.default_quotas.is_none() && !target.known_default_quotas.managed {
        return None;
    }
    let desired = target.default_quotas.as_ref().map_or_default(values);
    let change: DefaultQuotaChange = NAMES
        .into_iter()
        .zip(desired)
        .filter(|((_, key), value)| current.get(*key) != value.as_ref())
        .map(|((_, key), value)| (key.to_owned(), value))
        .collect();
    let exempt = exempt_users(target).to_vec();
    (!change.is_empty()).then_some(AdminRequest::SetDefaultQuotas { change, exempt })
}

/// Returns the request that exempts the nodes and the operator from default quotas.
#[must_use]
pub(crate) fn exemption(live: Option<&KafkaState>) -> Option<AdminRequest> {
    let inherited = &live.filter(|live| live.quorum.leader.is_some())?.inherited_quotas;
    (!inherited.is_empty()).then(|| AdminRequest::ExemptFromQuotas(inherited.clone()))
}

/// The users of the nodes and of the operator.
#[must_use]
pub(crate) fn exempt_users(spec: &Spec) -> [String; 2] {
    spec.layout.subjects(&spec.name).map(|subject| spec.layout.node_principal(&subject))
}

/// Returns the keys of the default quotas that `user_quotas` does not override.
#[must_use]
pub(crate) fn inherited(defaults: &DefaultQuotas, user_quotas: Option<&Quotas>) -> Vec<String> {
    defaults
        .keys()
        .filter(|key| user_quotas.is_none_or(|user_quotas| !user_quotas.contains_key(*key)))
        .cloned()
        .collect()
}

/// Returns the status of the default quotas, falling back to the last known values.
#[must_use]
pub(crate) fn status(target: &Target, live: Option<&KafkaState>) -> DefaultUserQuotasStatus {
    let last_status = &target.known_default_quotas;
    let current = live.and_then(|live| live.default_quotas.as_ref());
    let are_removed = current.is_some_and(DefaultQuotas::is_empty);
    DefaultUserQuotasStatus {
        effective: current.map(describe).or_else(|| last_status.effective.clone()),
        managed: target.default_quotas.is_some() || (last_status.managed && !are_removed),
    }
}

fn values(quotas: &DefaultUserQuotas) -> [Option<i64>; 4] {
    // Kafka stores a double, so larger values would never be read back unchanged.
    let exact = |rate: i64| rate.min(1 << f64::MANTISSA_DIGITS);
    [
        quotas.producer_byte_rate.map(exact),
        quotas.consumer_byte_rate.map(exact),
        quotas.request_percentage.map(i64::from),
        quotas.controller_mutation_rate.map(i64::from),
    ]
}

fn describe(current: &DefaultQuotas) -> String {
    let describe_quota = |(field, key): (&str, &str)| match current.get(key) {
        Some(value) => format!("{field} {value}"),
        None => format!("{field} unlimited"),
    };
    NAMES.map(describe_quota).join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::roll::tests::healthy;
    use super::super::step::PlanStep;
    use super::*;
    use crate::cluster::fixtures::{cluster, running};
    use crate::cluster::plan::steps_for;
    use crate::cluster::state::ClusterState;

    fn with_spec(quotas: Value, was_managed: bool) -> Target {
        let mut target =
            cluster(|raw| raw.spec.default_user_quotas = serde_json::from_value(quotas).unwrap());
        target.known_default_quotas.managed = was_managed;
        target
    }

    fn brokers_with(quotas: Value) -> KafkaState {
        KafkaState { default_quotas: serde_json::from_value(quotas).unwrap(), ..healthy() }
    }

    fn change(target: &Target, live: &KafkaState) -> Value {
        match request(target, Some(live)) {
            Some(AdminRequest::SetDefaultQuotas { change, exempt }) => {
                assert_eq!(exempt, ["CN=events-node", "CN=events-operator"]);
                json!(change)
            }
            _ => Value::Null,
        }
    }

    #[test]
    fn spec_overrides_broker_default_quotas() {
        let target = with_spec(json!({"requestPercentage": 50}), false);
        let other = brokers_with(json!({"producer_byte_rate": 1024}));
        let expected = json!({"producer_byte_rate": null, "request_percentage": 50});
        assert_eq!(change(&target, &other), expected);
        let observed = running(&target);
        let state = ClusterState { observed, live: Some(other.clone()), ..ClusterState::default() };
        let steps = steps_for(&target, &state);
        assert!(steps.contains(&PlanStep::Kafka(request(&target, Some(&other)).unwrap())));
        let applied = brokers_with(json!({"request_percentage": 50}));
        assert_eq!(change(&target, &applied), Value::Null);
        assert_eq!(change(&target, &brokers_with(Value::Null)), Value::Null);
    }

    #[test]
    fn removes_only_managed_default_quotas() {
        let live = brokers_with(json!({"request_percentage": 50}));
        let unmanaged = with_spec(Value::Null, false);
        assert_eq!(change(&unmanaged, &live), Value::Null);
        assert!(!status(&unmanaged, Some(&live)).managed);
        let removed = with_spec(Value::Null, true);
        assert_eq!(change(&removed, &live), json!({"request_percentage": null}));
        assert!(status(&removed, None).managed, "an outage must not end the removal");
        assert!(status(&removed, Some(&live)).managed);
        assert!(!status(&removed, Some(&brokers_with(json!({})))).managed);
    }

    #[test]
    fn exempts_operator_from_unmanaged_default_quotas() {
        let mut live = brokers_with(json!({"producer_byte_rate": 1024, "request_percentage": 1}));
        assert_eq!(exemption(Some(&live)), None);
        let user_quotas = Quotas::from([("producer_byte_rate".to_owned(), 5.0)]);
        let keys = inherited(live.default_quotas.as_ref().unwrap(), Some(&user_quotas));
        assert_eq!(keys, ["request_percentage"]);
        live.inherited_quotas.insert("CN=events-operator".to_owned(), keys);
        let expected = AdminRequest::ExemptFromQuotas(live.inherited_quotas.clone());
        assert_eq!(exemption(Some(&live)), Some(expected));
    }

    #[test]
    fn reports_misspelled_quota_as_unlimited() {
        let target = with_spec(json!({"requestPercentage": 50, "producerBytesRate": 1}), false);
        let applied = brokers_with(change(&target, &brokers_with(json!({}))));
        let expected = "producerByteRate unlimited, consumerByteRate unlimited, \
                        requestPercentage 50, controllerMutationRate unlimited";
        assert_eq!(status(&target, Some(&applied)).effective.as_deref(), Some(expected));
    }
}
