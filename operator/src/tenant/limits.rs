//! How much a namespace may have: pure.

use std::collections::BTreeMap;

use barnabas_crds::condition::STALLED;
use barnabas_crds::tenant::{TenantLimits, TenantUse};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::grant::Broken;

/// Amounts of what has limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Amounts {
    /// KafkaTopics.
    pub topics: i64,
    pub partitions: i64,
    /// Bytes that they may keep.
    pub storage_bytes: i64,
    /// Bytes per second that users may produce.
    pub producer_byte_rate: i64,
    /// Bytes per second that users may consume.
    pub consumer_byte_rate: i64,
    /// Percent of a thread that requests of users may take.
    pub request_percentage: i64,
}

/// What is used, by the name of the KafkaTenant and the namespace.
pub(crate) type Used = BTreeMap<(String, String), Amounts>;

/// How a resource stands with what it asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimState {
    /// It has that.
    Has,
    /// It has something else.
    Changes,
    /// It has nothing.
    New,
}

/// What a resource asks for.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    /// Uid of the resource.
    pub uid: String,
    /// How much it is to have.
    pub asks: Amounts,
    /// A rule that it breaks, whatever others have.
    pub broken: Option<Broken>,
    /// What it has.
    pub state: ClaimState,
}

impl Amounts {
    /// Both together.
    #[must_use]
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            topics: self.topics.saturating_add(other.topics),
            partitions: self.partitions.saturating_add(other.partitions),
            storage_bytes: self.storage_bytes.saturating_add(other.storage_bytes),
            producer_byte_rate: self.producer_byte_rate.saturating_add(other.producer_byte_rate),
            consumer_byte_rate: self.consumer_byte_rate.saturating_add(other.consumer_byte_rate),
            request_percentage: self.request_percentage.saturating_add(other.request_percentage),
        }
    }

    /// The same as the status of a KafkaTenant says it.
    #[must_use]
    pub(crate) fn of(self, namespace: &str) -> TenantUse {
        TenantUse {
            name: namespace.to_owned(),
            topics: self.topics,
            partitions: self.partitions,
            storage_bytes: self.storage_bytes,
            producer_byte_rate: self.producer_byte_rate,
            consumer_byte_rate: self.consumer_byte_rate,
            request_percentage: self.request_percentage,
        }
    }
}

impl ClaimState {
    /// How a resource stands that looks after something in Kafka (`is_adopted`), and whose status
    /// is about its present spec (`is_current`).
    #[must_use]
    pub(crate) fn new(is_adopted: bool, is_current: bool, conditions: &[Condition]) -> Self {
        match (is_adopted, is_current) {
            (false, _) => Self::New,
            // A spec that was refused changed nothing. Each other status is about a spec that was
            // allowed.
            (true, true) if !conditions.iter().any(|it| it.type_ == STALLED) => Self::Has,
            (true, _) => Self::Changes,
        }
    }
}

/// What is used of limits, and which resources get nothing more, by uid. `unclaimed` is what is
/// used without any resource. The oldest comes first. What a resource has already is never taken
/// away for a limit. A changed resource counts with all that it asks for, against older ones too:
/// if the change is rejected, it keeps what it had.
///
/// A spec that breaks a rule is not carried out, and the last one is not known any more. Until it
/// is corrected, nobody gets more quota: only the specs show how much is used.
#[must_use]
pub(super) fn judge(
    limits: &TenantLimits,
    unclaimed: Amounts,
    claims: &[Claim],
) -> (Amounts, BTreeMap<String, Broken>) {
    let (mut used, mut refused) = (unclaimed, BTreeMap::new());
    let is_unclear = |claim: &Claim| claim.state == ClaimState::Changes && claim.broken.is_some();
    let is_unclear = claims.iter().any(is_unclear);
    let (new, existing): (Vec<_>, Vec<_>) =
        claims.iter().partition(|claim| claim.state == ClaimState::New);
    for claim in &existing {
        used = used.and(claim.asks);
    }
    for claim in existing.into_iter().chain(new) {
        let after = if claim.state == ClaimState::New { used.and(claim.asks) } else { used };
        let too_much = || match claim.state {
            ClaimState::Has => None,
            ClaimState::Changes | ClaimState::New => exceeded(limits, &claim.asks, &after)
                .or_else(|| is_unclear.then(|| unclear(limits, &claim.asks)).flatten()),
        };
        if let Some(broken) = claim.broken.clone().or_else(too_much) {
            refused.insert(claim.uid.clone(), broken);
            if claim.state == ClaimState::New {
                continue;
            }
        }
        used = after;
    }
    (used, refused)
}

/// The first limit of which nobody knows how much is used.
fn unclear(limits: &TenantLimits, asks: &Amounts) -> Option<Broken> {
    let all = [
        ("ProducerLimit", limits.producer_byte_rate, asks.producer_byte_rate),
        ("ConsumerLimit", limits.consumer_byte_rate, asks.consumer_byte_rate),
        ("RequestLimit", limits.request_percentage, asks.request_percentage),
    ];
    let (rule, ..) = all.into_iter().find(|(_, limit, asks)| limit.is_some() && *asks > 0)?;
    let message = "another resource of this namespace breaks a rule, so it is not known how much \
                   is left of the limit: correct what is Stalled for another reason first";
    Some(Broken { rule, message: message.to_owned() })
}

/// The first limit that a resource would exceed.
fn exceeded(limits: &TenantLimits, asks: &Amounts, after: &Amounts) -> Option<Broken> {
    let all = [
        ("TopicLimit", "topics", limits.topics, asks.topics, after.topics),
        ("PartitionLimit", "partitions", limits.partitions, asks.partitions, after.partitions),
        (
            "StorageLimit",
            "bytes of storage",
            limits.storage_bytes,
            asks.storage_bytes,
            after.storage_bytes,
        ),
        (
            "ProducerLimit",
            "bytes per second to produce",
            limits.producer_byte_rate,
            asks.producer_byte_rate,
            after.producer_byte_rate,
        ),
        (
            "ConsumerLimit",
            "bytes per second to consume",
            limits.consumer_byte_rate,
            asks.consumer_byte_rate,
            after.consumer_byte_rate,
        ),
        (
            "RequestLimit",
            "percent of a thread for requests",
            limits.request_percentage,
            asks.request_percentage,
            after.request_percentage,
        ),
    ];
    let (rule, what, limit, asks, after) = all.into_iter().find(|(_, _, limit, asks, after)| {
        *asks > 0 && limit.is_some_and(|limit| *after > limit)
    })?;
    let (limit, used) = (limit.unwrap_or_default(), after.saturating_sub(asks));
    let message = format!(
        "this namespace may have {limit} {what}, others use {used}, and this resource asks for \
         {asks}: lower that, delete something, or ask the owner of the KafkaCluster for more"
    );
    Some(Broken { rule, message })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(uid: &str, partitions: i64, state: ClaimState) -> Claim {
        let asks = Amounts { topics: 1, partitions, ..Amounts::default() };
        Claim { uid: uid.to_owned(), asks, broken: None, state }
    }

    fn refused(limits: TenantLimits, claims: &[Claim]) -> (i64, Vec<(String, &'static str)>) {
        let (used, refused) = judge(&limits, Amounts::default(), claims);
        (used.partitions, refused.into_iter().map(|(uid, broken)| (uid, broken.rule)).collect())
    }

    const TEN: TenantLimits = TenantLimits {
        topics: None,
        partitions: Some(10),
        storage_bytes: None,
        producer_byte_rate: None,
        consumer_byte_rate: None,
        request_percentage: None,
    };

    #[test]
    fn the_oldest_comes_first_and_who_has_something_keeps_it() {
        let new = [
            claim("a", 6, ClaimState::New),
            claim("b", 6, ClaimState::New),
            claim("c", 4, ClaimState::New),
        ];
        assert_eq!(refused(TEN, &new), (10, vec![("b".to_owned(), "PartitionLimit")]));
        // The limit was lowered: nobody loses anything, and nobody gets more.
        let has = [claim("a", 3, ClaimState::New), claim("b", 12, ClaimState::Has)];
        assert_eq!(refused(TEN, &has), (12, vec![("a".to_owned(), "PartitionLimit")]));
    }

    #[test]
    fn what_no_resource_is_about_needs_room_too() {
        let unclaimed = Amounts { topics: 1, partitions: 7, ..Amounts::default() };
        let claims = [claim("a", 4, ClaimState::New), claim("b", 3, ClaimState::New)];
        let (used, refused) = judge(&TEN, unclaimed, &claims);
        assert_eq!((used.topics, used.partitions), (2, 10));
        assert_eq!(refused.into_keys().collect::<Vec<_>>(), ["a"]);
    }

    #[test]
    fn a_change_that_is_refused_leaves_no_room_to_others() {
        let claims = [claim("a", 11, ClaimState::Changes), claim("b", 1, ClaimState::New)];
        let expected = ["a", "b"].map(|uid| (uid.to_owned(), "PartitionLimit"));
        assert_eq!(refused(TEN, &claims), (11, expected.to_vec()));
        for older in [ClaimState::New, ClaimState::Changes] {
            let claims = [claim("a", 10, older), claim("b", 11, ClaimState::Changes)];
            assert_eq!(refused(TEN, &claims).1, expected, "{older:?}");
        }
    }

    #[test]
    fn nobody_takes_what_a_resource_has_whose_new_spec_breaks_a_rule() {
        let rate = |uid: &str, rate: i64, state: ClaimState, broken: Option<&'static str>| {
            let asks = Amounts { producer_byte_rate: rate, ..Amounts::default() };
            let broken = broken.map(|rule| Broken { rule, message: String::new() });
            Claim { uid: uid.to_owned(), asks, broken, state }
        };
        let limits = TenantLimits { producer_byte_rate: Some(10), ..TenantLimits::default() };
        // It had 10, and still has.
        let refused = |broken: Option<&'static str>| {
            let claims =
                [rate("a", 1, ClaimState::Changes, broken), rate("b", 9, ClaimState::New, None)];
            let (_, refused) = judge(&limits, Amounts::default(), &claims);
            refused.into_values().map(|broken| broken.rule).collect::<Vec<_>>()
        };
        assert_eq!(refused(Some("AclPrefix")), ["AclPrefix", "ProducerLimit"]);
        assert!(refused(None).is_empty());
    }

    #[test]
    fn requests_of_all_users_together_take_no_more_than_the_limit() {
        let user = |uid: &str, request_percentage: i64| {
            let asks = Amounts { request_percentage, ..Amounts::default() };
            Claim { uid: uid.to_owned(), asks, broken: None, state: ClaimState::New }
        };
        let limits = TenantLimits { request_percentage: Some(100), ..TenantLimits::default() };
        let claims = [user("a", 60), user("b", 50), user("c", 40)];
        let (used, refused) = judge(&limits, Amounts::default(), &claims);
        assert_eq!(used.request_percentage, 100);
        let broken = &refused["b"];
        assert_eq!((refused.len(), broken.rule), (1, "RequestLimit"));
        let expected = "may have 100 percent of a thread for requests, others use 60, and this \
                        resource asks for 50";
        assert!(broken.message.contains(expected), "{}", broken.message);
    }

    #[test]
    fn all_users_together_consume_no_more_than_the_limit() {
        let user = |uid: &str, consumer_byte_rate: i64| {
            let asks =
                Amounts { consumer_byte_rate, producer_byte_rate: 5000, ..Amounts::default() };
            Claim { uid: uid.to_owned(), asks, broken: None, state: ClaimState::New }
        };
        let limits = TenantLimits { consumer_byte_rate: Some(1000), ..TenantLimits::default() };
        let claims = [user("a", 600), user("b", 500), user("c", 400)];
        let (used, refused) = judge(&limits, Amounts::default(), &claims);
        assert_eq!(used.consumer_byte_rate, 1000);
        let broken = &refused["b"];
        assert_eq!((refused.len(), broken.rule), (1, "ConsumerLimit"));
        let expected = "may have 1000 bytes per second to consume, others use 600, and this \
                        resource asks for 500";
        assert!(broken.message.contains(expected), "{}", broken.message);
    }

    #[test]
    fn who_asks_for_nothing_of_a_kind_is_not_held_up_by_its_limit() {
        let claims = [claim("a", 20, ClaimState::Has), claim("b", 0, ClaimState::New)];
        assert_eq!(refused(TEN, &claims), (20, Vec::new()));
        let one = TenantLimits { topics: Some(1), ..TEN };
        assert_eq!(refused(one, &claims), (20, vec![("b".to_owned(), "TopicLimit")]));
    }
}
