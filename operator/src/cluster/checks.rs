//! Runs the checks that [admission](super::plan::admission) requests.

use std::collections::BTreeSet;

use barnabas_crds::KafkaCluster;
use kube::runtime::events::EventType;

use super::apply::certificates::{NodeNeeds, discard_leftover_cas};
use super::history::History;
use super::plan::addresses;
use super::plan::admission::checks::{CertificateResult, CheckKind, Checks, PendingCheck};
use super::plan::admission::{Admitted, Requested, admit};
use super::plan::http_apis::may_read_old_console_entries;
use super::plan::tls_migration::{MigrationState, can_run_without_certificates, progress};
use super::spec::Spec;
use super::state::ClusterState;
use super::state::holds::{Held, Hold};
use super::state::live::KafkaState;
use super::{Context, Error, key_of, preflight};

/// Admits `requested`, and adds the holds and the state of the certificates to `state`.
///
/// # Errors
///
/// Fails if an API request fails with a retriable error.
pub(super) async fn check_and_admit(
    context: &Context,
    requested: &Requested<'_>,
    history: &History,
    state: &mut ClusterState,
) -> Result<Admitted, Error> {
    let (resource, mut checks) = (requested.resource, Checks::default());
    loop {
        let PendingCheck { kind, subject } = match admit(requested, history, &checks, state) {
            Ok((admitted, holds)) => {
                (state.holds, state.remembered.admitted) = (holds, Some(admitted.recorded.clone()));
                checks.certificates.inspect(|result| record(result, state));
                return Ok(admitted);
            }
            Err(pending) => pending,
        };
        let (client, observed) = (&context.client, &state.observed);
        match kind {
            CheckKind::Image => {
                let check = preflight::image::check(context, resource, &subject, history, observed);
                checks.image = Some(Box::pin(check).await?);
            }
            CheckKind::Bucket => {
                let check = preflight::check_bucket(client, resource, &subject, history, observed);
                checks.bucket = Some(Box::pin(check).await?);
            }
            CheckKind::LeftoverCas => {
                let has_claims = !observed.claims.is_empty() || !observed.unbound.is_empty();
                let check = discard_leftover_cas(client, &subject, has_claims);
                checks.leftover_cas = Some(Box::pin(check).await?);
            }
            CheckKind::Certificates => {
                let check = reconcile_certificates(context, resource, &subject, state);
                checks.certificates = Some(Box::pin(check).await?);
            }
        }
    }
}

/// Issues certificates for plaintext nodes that just reported TLS support, before their configs
/// require them.
///
/// # Errors
///
/// Fails if an API request fails with a retriable error.
pub(super) async fn issue_first_certificates(
    context: &Context,
    cluster: &KafkaCluster,
    admitted: &Admitted,
    state: &mut ClusterState,
) -> Result<(), Error> {
    let spec = &*admitted.certified;
    let progress = |live: Option<&KafkaState>| progress(spec, &state.observed, live);
    if state.lacks_certificates || progress(state.live.as_ref()) == progress(None) {
        return Ok(());
    }
    let result = reconcile_certificates(context, cluster, spec, state).await?;
    record(&result, state);
    let conflict = result.conflict.filter(|_| !state.holds.has(Held::Secrets));
    let health = conflict.map(|it| it.health(cluster, state.observed.at));
    state.holds.extend(health.map(|it| Hold::problem(Held::Secrets, it)));
    Ok(())
}

/// Issues and renews node certificates, and publishes certificate warnings.
async fn reconcile_certificates(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    state: &ClusterState,
) -> Result<CertificateResult, Error> {
    let (key, observed) = (key_of(cluster), &state.observed);
    let (client, connections) = (&context.client, context.admins.connections());
    let now = observed.at.as_second();
    let progress = progress(spec, observed, state.live.as_ref());
    let keeps_old = may_read_old_console_entries(spec, observed);
    let nodes = NodeNeeds { progress, external: addresses::hosts(spec, observed), keeps_old };
    let mut is_plaintext = false;
    let result = match context.certificates.reconcile(client, connections, spec, nodes, now).await?
    {
        Err(conflict) if can_run_without_certificates(spec, observed) => {
            is_plaintext = true;
            let progress = MigrationState::PLAINTEXT;
            let as_before = NodeNeeds { progress, external: BTreeSet::new(), keeps_old };
            let result = context.certificates.reconcile(client, connections, spec, as_before, now);
            result.await?.map(|_| Some(conflict))
        }
        result => result,
    };
    for (reason, note) in context.certificates.notices(&key) {
        context.events.publish(cluster, EventType::Warning, reason, &note).await;
    }
    Ok(CertificateResult {
        is_stale: result.is_err(),
        conflict: result.unwrap_or_else(Some),
        is_plaintext,
        missing: context.certificates.missing(&key),
    })
}

fn record(result: &CertificateResult, state: &mut ClusterState) {
    state.lacks_certificates = result.is_plaintext;
    state.has_stale_certificates = result.is_stale;
}
