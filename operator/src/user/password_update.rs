//! Writes new passwords to Kafka and to user Secrets in an order that locks out no client.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_security::sasl::ScramMechanism;
use futures::StreamExt;
use kube::Client;
use tokio::time::sleep;

use super::apply::apply;
use super::credentials::{PasswordUpdate, compute};
use super::plan::{self, Requests};
use super::secret::Credential;
use super::secrets::{PreparedSecret, PreparedSecrets, store};
use super::step::{UserStep, applies_spec};
use crate::failure::ReconcileError;
use crate::k8s::requests::concurrently;
use crate::kafka::Admin;

/// Time for a confirmed credential to reach all brokers.
const PROPAGATION_DELAY: Duration = Duration::from_secs(1);

type Steps = BTreeMap<String, UserStep>;

/// Writes the Secrets. If the previous password stays valid, the new one is set in Kafka first, so
/// that the new Secret works immediately. Otherwise the remaining steps set it afterwards, because
/// replacing a password before it is published would lock out clients.
///
/// If the operator crashes in between, the Secret keeps the old password. The next reconciliation
/// finds the rotation due and replaces the lost password with another.
///
/// # Errors
///
/// Fails if the API server or the cluster does not respond.
pub(super) async fn publish_secrets(
    client: &Client,
    admin: &Admin,
    prepared: &PreparedSecrets,
    steps: &mut Steps,
) -> Result<(), ReconcileError> {
    let mut added = unblocked_secrets(prepared, steps);
    added.retain(|(name, it)| it.added().is_some() && pending_mechanism(steps.get(name)).is_some());
    if !added.is_empty() {
        // Dry run first, or a rejected Secret would cause a new password in every reconciliation.
        write(client, added.clone(), true, steps).await?;
        set_in_kafka(admin, &added, steps).await?;
    }
    let due = unblocked_secrets(prepared, steps);
    write(client, due, false, steps).await?;
    Ok(())
}

/// The Secrets of users that are not blocked.
fn unblocked_secrets<'a>(
    prepared: &'a PreparedSecrets,
    steps: &Steps,
) -> Vec<(String, &'a PreparedSecret)> {
    let due = prepared.iter().filter(|(name, _)| applies_spec(steps.get(*name)));
    due.filter_map(|(name, prepared)| Some((name.clone(), prepared.as_ref().ok()?))).collect()
}

/// The passwords that the steps set in Kafka: after the `prepared` Secrets are written, and before
/// the `deferred` ones.
pub(super) fn password_updates(
    prepared: &PreparedSecrets,
    deferred: &PreparedSecrets,
    steps: &Steps,
) -> Vec<PasswordUpdate> {
    let others = prepared.iter().filter(|(_, it)| it.as_ref().is_ok_and(|it| it.added().is_none()));
    let all = others.chain(deferred);
    all.filter_map(|(name, it)| password_update(name, it.as_ref().ok()?, steps)).collect()
}

/// The user's current password, if it must be set in Kafka.
fn password_update(name: &str, prepared: &PreparedSecret, steps: &Steps) -> Option<PasswordUpdate> {
    let Credential::Password(_, password) = &prepared.credential else { return None };
    Some((name.to_owned(), pending_mechanism(steps.get(name))?, password.clone()))
}

/// The mechanism whose password must be set in Kafka.
fn pending_mechanism(step: Option<&UserStep>) -> Option<ScramMechanism> {
    match step {
        Some(UserStep::Change(change)) => change.password,
        _ => None,
    }
}

/// Writes Secrets, optionally as a dry run, and records failures in `steps`.
async fn write(
    client: &Client,
    secrets: Vec<(String, &PreparedSecret)>,
    dry_run: bool,
    steps: &mut Steps,
) -> kube::Result<()> {
    let writes = secrets
        .into_iter()
        .map(|(name, prepared)| async move { (name, store(client, prepared, dry_run).await) });
    let mut writes = concurrently(writes);
    while let Some((name, stored)) = writes.next().await {
        if let Some(step) = stored? {
            steps.insert(name, step);
        }
    }
    Ok(())
}

/// Sets passwords in Kafka and updates each user's remaining step.
async fn set_in_kafka(
    admin: &Admin,
    added: &[(String, &PreparedSecret)],
    steps: &mut Steps,
) -> Result<(), ReconcileError> {
    let password_updates: Vec<PasswordUpdate> = added
        .iter()
        .filter_map(|(name, prepared)| password_update(name, prepared, steps))
        .collect();
    if password_updates.is_empty() {
        return Ok(());
    }
    let passwords: Vec<_> =
        password_updates.iter().map(|(name, mechanism, _)| (name.clone(), *mechanism)).collect();
    let requests = Requests { passwords: passwords.clone(), ..Requests::default() };
    let rejections = apply(admin, requests, compute(password_updates).await).await?;
    for (name, _) in &passwords {
        match (steps.get_mut(name), rejections.get(name)) {
            (Some(step), Some(rejection)) => *step = plan::rejected(rejection),
            (Some(step), None) => step.mark_password_set(),
            (None, _) => {}
        }
    }
    sleep(PROPAGATION_DELAY).await;
    Ok(())
}
