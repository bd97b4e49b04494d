//! The results of reconciling users.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::condition::{RECONCILING, STALLED};
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use jiff::Timestamp;
use kube::ResourceExt;

use super::super::plan::{self, ObservedUsers};
use super::super::status;
use super::super::step::UserStep;
use super::super::validate::{User, is_tenant_oauth};
use crate::condition::{self, Health};
use crate::reason::Reason;
use crate::tenant::TenancyDecisions;
use crate::user::ownership::{Entity, Owner};

/// The result for one user, or merged for all users of a resource.
pub(super) struct UserReport {
    pub user: User,
    /// Whether to remove the finalizer so that deletion can complete.
    pub release: bool,
    /// Entities that the resource no longer holds.
    pub released: BTreeSet<Entity>,
    /// The status to write.
    pub status: KafkaUserStatus,
}

impl UserReport {
    /// A report that releases nothing.
    pub(super) fn new(user: &User, status: KafkaUserStatus) -> Self {
        Self { user: user.clone(), release: false, released: BTreeSet::new(), status }
    }

    /// The report for a user whose remaining work is `step`. See [`status::status`] for the rest.
    pub(super) fn after(
        user: &User,
        step: &UserStep,
        observed: &ObservedUsers,
        open: Option<&str>,
        expires: Option<Timestamp>,
        now: Timestamp,
    ) -> Self {
        let mut status = status::status(user, step, open, expires, now);
        if *step == UserStep::Nothing
            && let Some(obstacle) = plan::obstacle(user, observed)
        {
            status.conditions = status::status(user, &obstacle, open, expires, now).conditions;
        }
        let progress = observed.revoked.get(&user.name).and_then(|it| it.progress.clone());
        status.revocation = progress.or(status.revocation);
        let release = *step == UserStep::Release;
        let released = release.then(|| Entity::User(user.name.clone())).into_iter().collect();
        let mut report = Self { release, released, ..Self::new(user, status) };
        if matches!(step, UserStep::Nothing | UserStep::Release) {
            report.release_groups();
        }
        report
    }

    /// Marks the groups that were reset as released.
    pub(super) fn release_groups(&mut self) {
        let groups = self.user.groups.iter().filter(|(_, group)| group.configs.is_none());
        self.released.extend(groups.map(|(id, _)| Entity::Group(id.clone())));
    }

    /// The report for a user that its resource does not manage.
    pub(super) fn excluded(user: &User, health: &Health, now: Timestamp) -> Self {
        let status = status::with_health(user, health, now);
        let is_lost = user.is_leaving && user.owner.is_some();
        let released = is_lost.then(|| Entity::User(user.name.clone())).into_iter().collect();
        Self { release: user.is_leaving, released, ..Self::new(user, status) }
    }

    /// The report without querying Kafka. `None` keeps the current status.
    pub(super) fn without_kafka(
        user: &User,
        decisions: &TenancyDecisions,
        health: &Health,
        now: Timestamp,
    ) -> Option<Self> {
        let health = decisions.health_without_kafka(&*user.resource, user.is_known, health)?;
        Some(Self::new(user, status::with_health(user, &health, now)))
    }

    pub(super) fn has_reason(&self, reason: Reason) -> bool {
        self.status.conditions.iter().any(|condition| condition.reason == reason)
    }

    /// Merges reports by resource. The least healthy user determines the status.
    pub(super) fn by_resource(reports: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut all: BTreeMap<String, Vec<Self>> = BTreeMap::new();
        for report in reports {
            all.entry(report.user.resource.uid().unwrap_or_default()).or_default().push(report);
        }
        all.into_values().filter_map(Self::merged).collect()
    }

    fn merged(reports: Vec<Self>) -> Option<Self> {
        let released = reports.iter().flat_map(|report| report.released.clone()).collect();
        let secret_name = reports.iter().find_map(|report| report.status.secret_name.clone());
        // Released users do not affect the status of a live resource, unless it has no others.
        let relevant = reports.into_iter().filter(|it| {
            !it.release || is_leaving(&it.user.resource) || is_tenant_oauth(&it.user.resource)
        });
        let worst = relevant.max_by_key(|report| (!report.release, report.severity()))?;
        let status = KafkaUserStatus { secret_name, ..worst.status };
        let release = worst.release && is_leaving(&worst.user.resource);
        Some(Self { release, released, status, ..worst })
    }

    fn severity(&self) -> usize {
        let has_condition = |type_: &str| self.status.conditions.iter().any(|it| it.type_ == type_);
        [RECONCILING, STALLED].iter().rposition(|type_| has_condition(type_)).map_or(0, |at| at + 1)
    }
}

fn is_leaving(resource: &KafkaUser) -> bool {
    resource.metadata.deletion_timestamp.is_some()
}

/// The health of a resource whose user is managed by another resource.
pub(super) fn conflict_health(user: &User, owner: &Owner) -> Health {
    let (name, Owner { name: owner, is_releasing }) = (&user.name, owner);
    if *is_releasing {
        let message = format!("waiting for KafkaUser {owner} to release user {name}");
        return Health::reconciling(Reason::Changing, message);
    }
    let listed = &user.resource.spec.authentication.service_accounts;
    let advice = if listed.is_empty() {
        "delete this resource, or recreate it with a different userName"
    } else {
        "remove it from authentication.serviceAccounts in one of the two resources"
    };
    let message = format!(
        "user {name} belongs to KafkaUser {owner}, which claimed it first or is in the \
         KafkaCluster's namespace: {advice}"
    );
    Health::stalled(Reason::UserTaken, message)
}

/// Whether two statuses are equal, ignoring transition times.
pub(super) fn is_same_status(a: &KafkaUserStatus, b: &KafkaUserStatus) -> bool {
    let timeless = |status: &KafkaUserStatus| {
        let conditions = condition::without_transition_times(&status.conditions);
        KafkaUserStatus { conditions, ..status.clone() }
    };
    timeless(a) == timeless(b)
}
