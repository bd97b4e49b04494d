//! Computes a KafkaUser's status. No I/O.

use barnabas_crds::KafkaUserStatus;
use jiff::Timestamp;
use kube::ResourceExt;

use super::step::UserStep;
use super::validate::{User, ineffective_deny};
use crate::condition::Health;
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::{TenancyDecisions, Warning, warn};

/// The status of a user. `step` is the remaining work, `open` a listener without authentication,
/// and `expires` the expiry of the user's certificate.
#[must_use]
pub(super) fn status(
    user: &User,
    step: &UserStep,
    open: Option<&str>,
    expires: Option<Timestamp>,
    now: Timestamp,
) -> KafkaUserStatus {
    let health = match step {
        UserStep::Nothing => match open.filter(|_| !user.acls.is_empty()) {
            None => Health::ready(Reason::InSync, "the user matches the spec"),
            Some(listener) => {
                let message = format!(
                    "the user matches the spec, but ACLs can be bypassed while listener \
                     {listener} has no authentication"
                );
                Health::ready(Reason::OpenListener, message)
            }
        },
        UserStep::Change(_) => Health::reconciling(Reason::Changing, "the user is being changed"),
        UserStep::Wait { reason, message } => Health::reconciling(*reason, message.clone()),
        UserStep::Stall { reason, message } => Health::stalled(*reason, message.clone()),
        UserStep::Release => Health::reconciling(Reason::Deleting, "the resource is being deleted"),
    };
    let mut status = with_health(user, &health, now);
    if !user.is_leaving && matches!(step, UserStep::Nothing | UserStep::Change(_)) {
        status.secret_name = Some(user.resource.name_any());
        status.certificate_expires = expires.map(|expires| expires.to_string());
    }
    status
}

/// The status of a user with the given health.
#[must_use]
pub(super) fn with_health(user: &User, health: &Health, now: Timestamp) -> KafkaUserStatus {
    let resource = &user.resource;
    let before = resource.status.clone().unwrap_or_default();
    let generation = resource.metadata.generation;
    let health = health.with_grace(&before.conditions, now);
    KafkaUserStatus {
        observed_generation: generation,
        conditions: health.conditions(&before.conditions, generation, now),
        cluster_ref: Some(resource.resolved_ref()),
        moved_from: before.moved_from,
        user_name: Some(resource.user_name().into_owned()),
        service_accounts: before.service_accounts,
        groups: before.groups,
        secret_name: before.secret_name,
        certificate_expires: before.certificate_expires,
        revocation: before.revocation,
        effective_grant: Some(resource.spec.effective_grant()),
    }
}

/// Adds the `Warning` condition to the new status of a user, if there is a cause.
pub(super) fn add_warnings(
    status: &mut KafkaUserStatus,
    user: &User,
    decisions: &TenancyDecisions,
    now: Timestamp,
) {
    let resource = &user.resource;
    let reserved = resource.uid().and_then(|uid| decisions.warnings.get(&uid).cloned());
    let warnings: Vec<Warning> = reserved.into_iter().chain(ineffective_deny(resource)).collect();
    let before = resource.status.as_ref().map_or(&[][..], |status| &status.conditions);
    warn(&mut status.conditions, &warnings, before, now);
}

/// The Event note if the certificate was replaced since `before`.
#[must_use]
pub(super) fn new_certificate(
    before: Option<&KafkaUserStatus>,
    now: &KafkaUserStatus,
) -> Option<String> {
    let (old, new) = (before?.certificate_expires.as_ref()?, now.certificate_expires.as_ref()?);
    let note = || format!("the Secret has a new certificate, valid until {new}");
    (old != new).then(note)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::plan::tests::resource;
    use super::super::validate::validate;
    use super::*;

    #[test]
    fn reports_listener_that_bypasses_acls() {
        let reported = |acls: &[&str], open: Option<&str>| {
            let acls: Vec<_> = acls
                .iter()
                .map(|topic| json!({"topics": [topic], "operations": ["Read"]}))
                .collect();
            let user = validate(&resource(&json!({}), &json!({"acls": acls})));
            let status = status(&user, &UserStep::Nothing, open, None, Timestamp::UNIX_EPOCH);
            let ready = &status.conditions[0];
            assert_eq!(ready.status, "True");
            assert_eq!(status.secret_name.as_deref(), Some("app"));
            (ready.reason.clone(), ready.message.clone())
        };
        let (reason, warned) = reported(&["orders"], Some("clients"));
        assert_eq!(reason, "OpenListener");
        assert!(warned.ends_with("while listener clients has no authentication"), "{warned}");
        let safe = ("InSync".to_owned(), "the user matches the spec".to_owned());
        assert_eq!(reported(&["orders"], None), safe);
        assert_eq!(reported(&[], Some("clients")), safe);
    }

    #[test]
    fn reports_only_replaced_certificates() {
        let until = |day: Option<&str>| KafkaUserStatus {
            certificate_expires: day.map(str::to_owned),
            ..KafkaUserStatus::default()
        };
        let (none, old, new) = (until(None), until(Some("2026-01-11")), until(Some("2026-09-11")));
        let note = new_certificate(Some(&old), &new).unwrap();
        assert!(note.ends_with("until 2026-09-11"), "{note}");
        for (before, now) in [(None, &new), (Some(&none), &new), (Some(&old), &old)] {
            assert_eq!(new_certificate(before, now), None);
        }
    }
}
