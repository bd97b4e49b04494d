//! How resources stand after a pass.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::condition::{RECONCILING, STALLED};
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use jiff::Timestamp;
use kube::ResourceExt;

use super::super::plan::{self, Observed};
use super::super::status;
use super::super::step::{Step, TRYING_AGAIN};
use super::super::validate::User;
use crate::condition::{self, Health};
use crate::tenant::Rulings;
use crate::user::ownership::{Owner, Thing};

/// How a user stands after a pass, or a resource with all of its users.
pub(super) struct Report {
    pub user: User,
    /// Whether the resource may go.
    pub release: bool,
    /// What it does not have any more.
    pub given_back: BTreeSet<Thing>,
    /// What to say.
    pub status: KafkaUserStatus,
}

impl Report {
    /// A user that goes on.
    pub(super) fn new(user: &User, status: KafkaUserStatus) -> Self {
        Self { user: user.clone(), release: false, given_back: BTreeSet::new(), status }
    }

    /// How a user stands that still needs `step`. `facts` are those of [`status::status`].
    pub(super) fn after(
        user: &User,
        step: &Step,
        observed: &Observed,
        facts: (Option<&str>, Option<Timestamp>),
        now: Timestamp,
    ) -> Self {
        let mut status = status::status(user, step, facts, now);
        if *step == Step::Nothing
            && let Some(obstacle) = plan::obstacle(user, observed)
        {
            status.conditions = status::status(user, &obstacle, facts, now).conditions;
        }
        let release = *step == Step::Release;
        let given_back = release.then(|| Thing::User(user.name.clone())).into_iter().collect();
        let mut report = Self { release, given_back, ..Self::new(user, status) };
        if matches!(step, Step::Nothing | Step::Release) {
            report.give_back_groups();
        }
        report
    }

    /// Notes that the groups which the user is not to have are reset.
    pub(super) fn give_back_groups(&mut self) {
        let groups = self.user.groups.iter().filter(|(_, group)| group.configs.is_none());
        self.given_back.extend(groups.map(|(id, _)| Thing::Group(id.clone())));
    }

    /// How a user stands that its resource does not look after.
    pub(super) fn apart(user: &User, health: &Health, now: Timestamp) -> Self {
        let status = status::with_health(user, health, now);
        let is_lost = user.is_leaving && user.owner.is_some();
        let given_back = is_lost.then(|| Thing::User(user.name.clone())).into_iter().collect();
        Self { release: user.is_leaving, given_back, ..Self::new(user, status) }
    }

    /// How a user stands when Kafka is not asked about it, if there is anything to say.
    pub(super) fn unasked(
        user: &User,
        rulings: &Rulings,
        health: &Health,
        now: Timestamp,
    ) -> Option<Self> {
        let health = rulings.unasked(&*user.resource, user.is_known, health)?;
        Some(Self::new(user, status::with_health(user, &health, now)))
    }

    /// Whether Kafka refused a step that it may take later.
    pub(super) fn is_refused(&self) -> bool {
        self.status.conditions.iter().any(|condition| condition.reason == TRYING_AGAIN)
    }

    /// One report for each resource: it stands as the worst of its users.
    pub(super) fn by_resource(reports: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut all: BTreeMap<String, Vec<Self>> = BTreeMap::new();
        for report in reports {
            all.entry(report.user.resource.uid().unwrap_or_default()).or_default().push(report);
        }
        all.into_values().filter_map(Self::merged).collect()
    }

    fn merged(reports: Vec<Self>) -> Option<Self> {
        let given_back = reports.iter().flat_map(|report| report.given_back.clone()).collect();
        let secret_name = reports.iter().find_map(|report| report.status.secret_name.clone());
        // A resource that stays has no more to say of a user that it has given back.
        let relevant =
            reports.into_iter().filter(|it| !it.release || is_leaving(&it.user.resource));
        let worst = relevant.max_by_key(|report| (!report.release, report.severity()))?;
        let status = KafkaUserStatus { secret_name, ..worst.status };
        Some(Self { given_back, status, ..worst })
    }

    fn severity(&self) -> usize {
        let has = |type_: &str| self.status.conditions.iter().any(|it| it.type_ == type_);
        [RECONCILING, STALLED].iter().rposition(|type_| has(type_)).map_or(0, |at| at + 1)
    }
}

fn is_leaving(resource: &KafkaUser) -> bool {
    resource.metadata.deletion_timestamp.is_some()
}

/// How a resource stands whose user another one looks after.
pub(super) fn taken(user: &User, owner: &Owner) -> Health {
    let (name, Owner { name: owner, gives_back }) = (&user.name, owner);
    if *gives_back {
        let message = format!("KafkaUser {owner} gives back user {name}");
        return Health::reconciling("Changing", message);
    }
    let listed = &user.resource.spec.authentication.service_accounts;
    let way_out = if listed.is_empty() {
        "delete this resource, or set another userName in a new one"
    } else {
        "remove it from authentication.serviceAccounts here or there"
    };
    let message = format!(
        "user {name} belongs to KafkaUser {owner}, which had it first or is beside the \
         KafkaCluster: {way_out}"
    );
    Health::stalled("UserTaken", message)
}

/// Whether two statuses say the same; when they began to is left aside.
pub(super) fn same(a: &KafkaUserStatus, b: &KafkaUserStatus) -> bool {
    let timeless = |status: &KafkaUserStatus| {
        let conditions = condition::timeless(&status.conditions);
        KafkaUserStatus { conditions, ..status.clone() }
    };
    timeless(a) == timeless(b)
}
