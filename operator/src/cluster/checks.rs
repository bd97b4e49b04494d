//! Runs the checks that [admission](super::plan::admission) requests.

use barnabas_crds::KafkaCluster;
use kube::runtime::events::EventType;

use super::apply::certificates::{NodeNeeds, discard_leftover_cas};
use super::history::History;
use super::plan::addresses;
use super::plan::admission::checks::{CertificateResult, CheckKind, Checks, PendingCheck};
use super::plan::admission::{Admitted, Requested, admit};
use super::plan::http_apis::may_read_old_console_entries;
use super::plan::node_tls::NodeTls;
use super::spec::Spec;
use super::state::ClusterState;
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
                state.has_stale_certificates = checks.certificates.is_some_and(|it| it.is_stale);
                state.has_crl = context.certificates.expires(&key_of(resource)).has_crl;
                return Ok(admitted);
            }
            Err(pending) => pending,
        };
        let (client, observed) = (&context.client, &state.observed);
        match kind {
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
    let tls = NodeTls::of(observed);
    let keeps_old = may_read_old_console_entries(spec, observed);
    let nodes = NodeNeeds { tls, external: addresses::hosts(spec, observed), keeps_old };
    let result = context.certificates.reconcile(client, connections, spec, nodes, now).await?;
    for (reason, note) in context.certificates.notices(&key) {
        context.events.publish(cluster, EventType::Warning, reason, &note).await;
    }
    Ok(CertificateResult {
        is_stale: result.is_err(),
        conflict: result.unwrap_or_else(Some),
        missing: context.certificates.missing(&key),
    })
}
