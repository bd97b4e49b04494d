//! Gives new passwords to Kafka and to the Secrets of users, in the order that refuses no client.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_security::sasl::ScramMechanism;
use futures::StreamExt;
use kube::Client;
use tokio::time::sleep;

use super::apply::apply;
use super::credentials::{Lesson, compute};
use super::plan::{self, Requests};
use super::secret::Proof;
use super::secrets::{AllPrepared, Prepared, store};
use super::step::{Step, gives};
use crate::failure::Failure;
use crate::kafka::Admin;

/// Secrets that are written at the same time.
const WRITES: usize = 16;
/// How long a broker may take to hear of a credential that another one has confirmed.
const SPREAD: Duration = Duration::from_secs(1);

type Steps = BTreeMap<String, Step>;

/// Writes the Secrets. Kafka learns a password first if the one before it stays valid: whoever
/// takes the new Secret is let in at once. It learns any other password later, by the steps that
/// are left: one that replaces another, and that nobody has yet, would lock out the clients.
///
/// If the operator dies in between, the Secret still has the old password. The next pass finds the
/// rotation due, and Kafka learns another new password in place of the one that was lost.
///
/// # Errors
/// The API server or the cluster did not answer.
pub(super) async fn hand_over(
    (client, admin): (&Client, &Admin),
    prepared: &AllPrepared,
    steps: &mut Steps,
) -> Result<(), Failure> {
    let mut added = due(prepared, steps);
    added.retain(|(name, it)| it.added().is_some() && to_learn(steps.get(name)).is_some());
    if !added.is_empty() {
        // If Kubernetes refused a Secret only afterwards, Kafka would get a password in each pass.
        write(client, added.clone(), true, steps).await?;
        teach(admin, &added, steps).await?;
    }
    let due = due(prepared, steps);
    write(client, due, false, steps).await?;
    Ok(())
}

/// The Secrets of users who get, or have, what their spec says.
fn due<'a>(prepared: &'a AllPrepared, steps: &Steps) -> Vec<(String, &'a Prepared)> {
    let due = prepared.iter().filter(|(name, _)| gives(steps.get(*name)));
    due.filter_map(|(name, prepared)| Some((name.clone(), prepared.as_ref().ok()?))).collect()
}

/// The passwords that Kafka learns after the Secrets have them.
pub(super) fn lessons(prepared: &AllPrepared, steps: &Steps) -> Vec<Lesson> {
    let others = prepared.iter().filter_map(|(name, it)| Some((name, it.as_ref().ok()?)));
    let others = others.filter(|(_, prepared)| prepared.added().is_none());
    others.filter_map(|(name, prepared)| lesson(name, prepared, steps)).collect()
}

/// The password that a user has now, if Kafka has to learn it.
fn lesson(name: &str, prepared: &Prepared, steps: &Steps) -> Option<Lesson> {
    let Proof::Password(_, password) = &prepared.proof else { return None };
    Some((name.to_owned(), to_learn(steps.get(name))?, password.clone()))
}

/// The mechanism for which Kafka has to learn a password.
fn to_learn(step: Option<&Step>) -> Option<ScramMechanism> {
    match step {
        Some(Step::Change(change)) => change.password,
        _ => None,
    }
}

/// Writes Secrets, or only tries whether they could be written. Notes what is in the way.
async fn write(
    client: &Client,
    secrets: Vec<(String, &Prepared)>,
    is_trial: bool,
    steps: &mut Steps,
) -> kube::Result<()> {
    let writes = secrets
        .into_iter()
        .map(|(name, prepared)| async move { (name, store(client, prepared, is_trial).await) });
    let writes: Vec<_> = writes.collect();
    let mut writes = futures::stream::iter(writes).buffer_unordered(WRITES);
    while let Some((name, stored)) = writes.next().await {
        if let Some(step) = stored? {
            steps.insert(name, step);
        }
    }
    Ok(())
}

/// Has Kafka learn passwords, and notes what each user still needs after that.
async fn teach(
    admin: &Admin,
    added: &[(String, &Prepared)],
    steps: &mut Steps,
) -> Result<(), Failure> {
    let lessons: Vec<Lesson> =
        added.iter().filter_map(|(name, prepared)| lesson(name, prepared, steps)).collect();
    if lessons.is_empty() {
        return Ok(());
    }
    let passwords: Vec<_> =
        lessons.iter().map(|(name, mechanism, _)| (name.clone(), *mechanism)).collect();
    let requests = Requests { passwords: passwords.clone(), ..Requests::default() };
    let refusals = apply(admin, requests, compute(lessons).await).await?;
    for (name, _) in &passwords {
        match (steps.get_mut(name), refusals.get(name)) {
            (Some(step), Some(refusal)) => *step = plan::refused(refusal),
            (Some(step), None) => step.note_password(),
            (None, _) => {}
        }
    }
    sleep(SPREAD).await;
    Ok(())
}
