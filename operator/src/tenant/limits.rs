//! Enforces a namespace's limits. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::condition::STALLED;
use barnabas_crds::tenant::{TenantLimits, TenantUsage, allowed_config};
use barnabas_metadata::tenant::policy::{TopicUsage, exceeds};
use barnabas_metadata::tenant::{Limit, Tenant, TenantOption, TopicPolicy};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::grant::{Grant, Violation};
use crate::reason::Reason;

/// Usage of the limited resources.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Amounts {
    /// KafkaTopics.
    pub topics: i64,
    pub partitions: i64,
    /// Total retention on the brokers' volumes, in bytes.
    pub storage_bytes: i64,
    /// Total retention in the bucket, in bytes.
    pub remote_storage_bytes: i64,
    /// Bytes per second that users may produce.
    pub producer_byte_rate: i64,
    /// Bytes per second that users may consume.
    pub consumer_byte_rate: i64,
    /// Percent of a thread that requests of users may take.
    pub request_percentage: i64,
}

/// Usage by KafkaTenant name and namespace.
pub(crate) type UsageByTenant = BTreeMap<(String, String), Amounts>;

/// Whether a resource's request has been applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimState {
    /// The current spec is applied.
    Applied,
    /// A different spec is applied.
    Changing,
    /// Like `Changing`, with a known allocation. Only growth beyond it can exceed a limit.
    Holding(Amounts),
    /// Nothing is applied yet.
    New,
}

/// A resource's request against the limits.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    /// Uid of the resource.
    pub uid: String,
    /// The requested amounts.
    pub requested: Amounts,
    /// The violations that do not depend on other resources.
    pub violations: Vec<Violation>,
    pub state: ClaimState,
}

impl Grant {
    /// The limits and topic rules as the brokers represent them, without names and broker IDs.
    #[must_use]
    pub(crate) fn rules(&self) -> Tenant {
        let spec = &self.tenant.spec;
        let limits = self.limits().by_key().into_iter().filter_map(|(key, value)| {
            Some((Limit::from_key(key)?, u64::try_from(value?).unwrap_or(0)))
        });
        let factor = |value: i32| i16::try_from(value).unwrap_or(i16::MAX);
        // Malformed bounds allow nothing, and the rejection of a topic shows them.
        let config = |entry: &String| allowed_config(entry).unwrap_or_else(|| entry.clone());
        let policy = TopicPolicy {
            configs: spec.topic_configs.as_ref().map(|it| it.iter().map(config).collect()),
            min_replicas: spec.min_replicas.map(factor),
            max_replicas: spec.max_replicas.map(factor),
            connect_topics: spec.connect.is_some(),
            ..TopicPolicy::default()
        };
        let options = [
            spec.allow_broker_configs.then_some(TenantOption::AllowBrokerConfigs),
            spec.expire_transactional_ids.then_some(TenantOption::ExpireTransactionalIds),
        ];
        let options = options.into_iter().flatten().collect();
        Tenant { limits: limits.collect(), policy, options, ..Tenant::default() }
    }
}

impl From<TopicUsage> for Amounts {
    fn from(usage: TopicUsage) -> Self {
        let TopicUsage { topics, partitions, storage_bytes, remote_storage_bytes } = usage;
        Self { topics, partitions, storage_bytes, remote_storage_bytes, ..Self::default() }
    }
}

impl Amounts {
    /// The amounts in the order of the fields.
    fn to_array(self) -> [i64; 7] {
        [
            self.topics,
            self.partitions,
            self.storage_bytes,
            self.remote_storage_bytes,
            self.producer_byte_rate,
            self.consumer_byte_rate,
            self.request_percentage,
        ]
    }

    /// The saturating sum.
    #[must_use]
    pub(crate) fn plus(self, other: Self) -> Self {
        Self {
            topics: self.topics.saturating_add(other.topics),
            partitions: self.partitions.saturating_add(other.partitions),
            storage_bytes: self.storage_bytes.saturating_add(other.storage_bytes),
            remote_storage_bytes: self
                .remote_storage_bytes
                .saturating_add(other.remote_storage_bytes),
            producer_byte_rate: self.producer_byte_rate.saturating_add(other.producer_byte_rate),
            consumer_byte_rate: self.consumer_byte_rate.saturating_add(other.consumer_byte_rate),
            request_percentage: self.request_percentage.saturating_add(other.request_percentage),
        }
    }

    /// Converts to an entry of the KafkaTenant status.
    #[must_use]
    pub(crate) fn to_status(self, namespace: &str) -> TenantUsage {
        TenantUsage {
            name: namespace.to_owned(),
            topics: self.topics,
            partitions: self.partitions,
            storage_bytes: self.storage_bytes,
            remote_storage_bytes: self.remote_storage_bytes,
            producer_byte_rate: self.producer_byte_rate,
            consumer_byte_rate: self.consumer_byte_rate,
            request_percentage: self.request_percentage,
        }
    }
}

impl ClaimState {
    /// `is_taken_over` is whether the resource manages something in Kafka, and `is_current` whether
    /// its status is for the current generation.
    #[must_use]
    pub(crate) fn new(is_taken_over: bool, is_current: bool, conditions: &[Condition]) -> Self {
        let is_rejection = |it: &Condition| {
            it.type_ == STALLED
                || it.reason == Reason::NotGranted
                || it.reason == Reason::ClusterNotFound
        };
        match (is_taken_over, is_current) {
            (false, _) => Self::New,
            // A rejected spec was not applied. Any other status implies permission.
            (true, true) if !conditions.iter().any(is_rejection) => Self::Applied,
            (true, _) => Self::Changing,
        }
    }
}

/// Returns the total usage and the rejected resources by UID. `unclaimed` is usage outside any
/// resource. Older claims take precedence, and a limit never revokes an existing allocation. A
/// changed resource is charged its full request, even against older claims, because it keeps its
/// allocation if the change is rejected.
///
/// If a spec violates a rule, the previous spec stays applied but is no longer known. Quota usage
/// is derived from specs alone, so no further quota is granted until the spec is corrected.
#[must_use]
pub(super) fn check_limits(
    limits: &TenantLimits,
    unclaimed: Amounts,
    claims: &[Claim],
) -> (Amounts, BTreeMap<String, Violation>) {
    let (mut used, mut rejected) = (unclaimed, BTreeMap::new());
    let is_usage_unknown =
        |claim: &Claim| claim.state == ClaimState::Changing && !claim.violations.is_empty();
    let is_usage_unknown = claims.iter().any(is_usage_unknown);
    let (new, existing): (Vec<_>, Vec<_>) =
        claims.iter().partition(|claim| claim.state == ClaimState::New);
    for claim in &existing {
        used = used.plus(claim.requested);
    }
    for claim in existing.into_iter().chain(new) {
        let after = if claim.state == ClaimState::New { used.plus(claim.requested) } else { used };
        let mut violations = claim.violations.clone();
        if claim.state != ClaimState::Applied {
            violations.extend(exceeded(limits, claim, after));
            if violations.is_empty() && is_usage_unknown {
                violations.extend(unknown_usage(limits, &claim.requested));
            }
        }
        if let Some(violation) = Violation::merge(violations) {
            rejected.insert(claim.uid.clone(), violation);
            if claim.state == ClaimState::New {
                continue;
            }
        }
        used = after;
    }
    (used, rejected)
}

/// The first quota limit that the request needs while its usage is unknown.
fn unknown_usage(limits: &TenantLimits, requested: &Amounts) -> Option<Violation> {
    let all = [
        (Reason::ProducerLimit, limits.producer_byte_rate, requested.producer_byte_rate),
        (Reason::ConsumerLimit, limits.consumer_byte_rate, requested.consumer_byte_rate),
        (Reason::RequestLimit, limits.request_percentage, requested.request_percentage),
    ];
    let (rule, ..) =
        all.into_iter().find(|(_, limit, requested)| limit.is_some() && *requested > 0)?;
    let message = "the remaining quota is unknown because another resource in this namespace \
         violates a rule: first fix the resources that are Stalled for another reason";
    Some(Violation { rule, message: message.to_owned() })
}

/// The limits that a resource would exceed.
fn exceeded(limits: &TenantLimits, claim: &Claim, after: Amounts) -> Vec<Violation> {
    let all = [
        (Reason::TopicLimit, "topics", limits.topics),
        (Reason::PartitionLimit, "partitions", limits.partitions),
        (Reason::StorageLimit, "bytes of storage", limits.storage_bytes),
        (Reason::RemoteStorageLimit, "bytes of remote storage", limits.remote_storage_bytes),
        (Reason::ProducerLimit, "bytes per second to produce", limits.producer_byte_rate),
        (Reason::ConsumerLimit, "bytes per second to consume", limits.consumer_byte_rate),
        (Reason::RequestLimit, "percent of a thread for requests", limits.request_percentage),
    ];
    let held = if let ClaimState::Holding(held) = claim.state { held } else { Amounts::default() };
    let violations = all.into_iter().enumerate().filter_map(|(index, (rule, what, limit))| {
        let [held, requested, after] =
            [held, claim.requested, after].map(|it| it.to_array()[index]);
        let limit = limit.filter(|limit| exceeds(*limit, requested.saturating_sub(held), after))?;
        let used = after.saturating_sub(requested);
        let message = format!(
            "this namespace is limited to {limit} {what}, others use {used}, and this resource \
             requests {requested}: lower the request, delete other resources, or ask the owner of \
             the KafkaCluster to raise the limit"
        );
        Some(Violation { rule, message })
    });
    violations.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(uid: &str, partitions: i64, state: ClaimState) -> Claim {
        let requested = Amounts { topics: 1, partitions, ..Amounts::default() };
        Claim { uid: uid.to_owned(), requested, violations: Vec::new(), state }
    }

    fn rejected(limits: TenantLimits, claims: &[Claim]) -> (i64, Vec<(String, Reason)>) {
        let (used, rejected) = check_limits(&limits, Amounts::default(), claims);
        (
            used.partitions,
            rejected.into_iter().map(|(uid, violation)| (uid, violation.rule)).collect(),
        )
    }

    fn ten() -> TenantLimits {
        TenantLimits { partitions: Some(10), ..TenantLimits::default() }
    }

    #[test]
    fn change_without_growth_ignores_exceeded_limit() {
        let held = ClaimState::Holding(Amounts { topics: 1, partitions: 12, ..Amounts::default() });
        let claims = [claim("a", 12, held), claim("b", 13, held)];
        assert_eq!(rejected(ten(), &claims), (25, vec![("b".to_owned(), Reason::PartitionLimit)]));
    }

    #[test]
    fn older_claims_win_and_allocations_are_kept() {
        let new = [
            claim("a", 6, ClaimState::New),
            claim("b", 6, ClaimState::New),
            claim("c", 4, ClaimState::New),
        ];
        assert_eq!(rejected(ten(), &new), (10, vec![("b".to_owned(), Reason::PartitionLimit)]));
        // A lowered limit keeps existing allocations and blocks new ones.
        let allocated = [claim("a", 3, ClaimState::New), claim("b", 12, ClaimState::Applied)];
        assert_eq!(
            rejected(ten(), &allocated),
            (12, vec![("a".to_owned(), Reason::PartitionLimit)])
        );
    }

    #[test]
    fn unclaimed_usage_counts_against_limit() {
        let unclaimed = Amounts { topics: 1, partitions: 7, ..Amounts::default() };
        let claims = [claim("a", 4, ClaimState::New), claim("b", 3, ClaimState::New)];
        let (used, rejected) = check_limits(&ten(), unclaimed, &claims);
        assert_eq!((used.topics, used.partitions), (2, 10));
        assert_eq!(rejected.into_keys().collect::<Vec<_>>(), ["a"]);
    }

    #[test]
    fn rejected_change_frees_no_capacity() {
        let claims = [claim("a", 11, ClaimState::Changing), claim("b", 1, ClaimState::New)];
        let expected = ["a", "b"].map(|uid| (uid.to_owned(), Reason::PartitionLimit));
        assert_eq!(rejected(ten(), &claims), (11, expected.to_vec()));
        for older in [ClaimState::New, ClaimState::Changing] {
            let claims = [claim("a", 10, older), claim("b", 11, ClaimState::Changing)];
            assert_eq!(rejected(ten(), &claims).1, expected, "{older:?}");
        }
    }

    #[test]
    fn invalid_spec_blocks_new_quota() {
        let rate = |uid: &str, rate: i64, state: ClaimState, violation: Option<Reason>| {
            let requested = Amounts { producer_byte_rate: rate, ..Amounts::default() };
            let violation = violation.map(|rule| Violation { rule, message: String::new() });
            Claim {
                uid: uid.to_owned(),
                requested,
                violations: violation.into_iter().collect(),
                state,
            }
        };
        let limits = TenantLimits { producer_byte_rate: Some(10), ..TenantLimits::default() };
        // `a` still has its previous rate of 10.
        let rejected = |violation: Option<Reason>| {
            let claims = [
                rate("a", 1, ClaimState::Changing, violation),
                rate("b", 9, ClaimState::New, None),
            ];
            let (_, rejected) = check_limits(&limits, Amounts::default(), &claims);
            rejected.into_values().map(|violation| violation.rule).collect::<Vec<_>>()
        };
        assert_eq!(rejected(Some(Reason::AclPrefix)), [Reason::AclPrefix, Reason::ProducerLimit]);
        assert!(rejected(None).is_empty());
    }

    #[test]
    fn limits_total_request_percentage() {
        let user = |uid: &str, request_percentage: i64| {
            let requested = Amounts { request_percentage, ..Amounts::default() };
            Claim { uid: uid.to_owned(), requested, violations: Vec::new(), state: ClaimState::New }
        };
        let limits = TenantLimits { request_percentage: Some(100), ..TenantLimits::default() };
        let claims = [user("a", 60), user("b", 50), user("c", 40)];
        let (used, rejected) = check_limits(&limits, Amounts::default(), &claims);
        assert_eq!(used.request_percentage, 100);
        let violation = &rejected["b"];
        assert_eq!((rejected.len(), violation.rule), (1, Reason::RequestLimit));
        let expected = "limited to 100 percent of a thread for requests, others use 60, and \
             this resource requests 50";
        assert!(violation.message.contains(expected), "{}", violation.message);
    }

    #[test]
    fn limits_local_and_remote_storage_separately() {
        let topic = |uid: &str, storage_bytes: i64, remote_storage_bytes: i64| Claim {
            requested: Amounts { storage_bytes, remote_storage_bytes, ..Amounts::default() },
            ..claim(uid, 0, ClaimState::New)
        };
        let limits =
            TenantLimits { storage_bytes: Some(10), remote_storage_bytes: Some(100), ..ten() };
        let claims = [topic("a", 5, 60), topic("b", 1, 41), topic("c", 6, 0), topic("d", 5, 40)];
        let expected =
            [("b".to_owned(), Reason::RemoteStorageLimit), ("c".to_owned(), Reason::StorageLimit)];
        assert_eq!(rejected(limits, &claims).1, expected);
    }

    #[test]
    fn limits_total_consumer_byte_rate() {
        let user = |uid: &str, consumer_byte_rate: i64| {
            let requested =
                Amounts { consumer_byte_rate, producer_byte_rate: 5000, ..Amounts::default() };
            Claim { uid: uid.to_owned(), requested, violations: Vec::new(), state: ClaimState::New }
        };
        let limits = TenantLimits { consumer_byte_rate: Some(1000), ..TenantLimits::default() };
        let claims = [user("a", 600), user("b", 500), user("c", 400)];
        let (used, rejected) = check_limits(&limits, Amounts::default(), &claims);
        assert_eq!(used.consumer_byte_rate, 1000);
        let violation = &rejected["b"];
        assert_eq!((rejected.len(), violation.rule), (1, Reason::ConsumerLimit));
        let expected = "limited to 1000 bytes per second to consume, others use 600, and \
             this resource requests 500";
        assert!(violation.message.contains(expected), "{}", violation.message);
    }

    #[test]
    fn reports_rules_and_limits_together() {
        let violations =
            vec![Violation { rule: Reason::TopicConfig, message: "remove it".to_owned() }];
        let claims = [Claim { violations, ..claim("a", 11, ClaimState::New) }];
        let limits = TenantLimits { topics: Some(0), ..ten() };
        let (used, rejected) = check_limits(&limits, Amounts::default(), &claims);
        let Violation { rule, message } = &rejected["a"];
        assert_eq!((used, *rule), (Amounts::default(), Reason::TopicConfig));
        let start = "3 rules are violated (TopicConfig, TopicLimit, PartitionLimit): remove it; ";
        assert!(message.starts_with(start), "{message}");
        assert!(message.contains("0 topics") && message.contains("10 partitions"), "{message}");
    }

    #[test]
    fn zero_request_ignores_exceeded_limit() {
        let claims = [claim("a", 20, ClaimState::Applied), claim("b", 0, ClaimState::New)];
        assert_eq!(rejected(ten(), &claims), (20, Vec::new()));
        let one = TenantLimits { topics: Some(1), ..ten() };
        assert_eq!(rejected(one, &claims), (20, vec![("b".to_owned(), Reason::TopicLimit)]));
    }

    #[test]
    fn waiting_for_grant_implies_no_permission() {
        for reason in [Reason::NotGranted, Reason::ClusterNotFound] {
            let waiting = crate::condition::Health::reconciling(reason, "");
            let conditions = waiting.conditions(&[], None, jiff::Timestamp::UNIX_EPOCH);
            assert_eq!(ClaimState::new(true, true, &conditions), ClaimState::Changing);
        }
    }
}
