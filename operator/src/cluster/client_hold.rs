//! Ends a [client hold](crate::cluster::plan::client_hold).

use barnabas_crds::KafkaCluster;
use kube::ResourceExt;

use crate::cluster::plan::client_hold::{ADMIT_CLIENTS, HOLD_TOKEN, is_unsupported, pending};
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::{Context, key_of};
use crate::kafka::ConfigChange;

/// Admits clients once the user worker has completed its revocations. The release follows them in
/// the metadata log, so each broker applies them first. Returns the token if it is released now.
pub(crate) async fn release_clients(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    state: &ClusterState,
) -> Option<String> {
    let (key, token) = (key_of(cluster), pending(spec, state)?);
    let is_due = context.admins.connections().request_revocations(&key, &token)
        || cluster.annotations().get(ADMIT_CLIENTS) == Some(&token);
    let (live, admin) = (state.live.as_ref()?, context.admins.get(&key));
    if admin.defaults(&[HOLD_TOKEN]).await.is_ok_and(|it| it.get(HOLD_TOKEN) == Some(&token)) {
        return Some(token);
    }
    if !is_due || live.quorum.leader.is_none() {
        return None;
    }
    let change = ConfigChange::from([(HOLD_TOKEN.to_owned(), Some(token.clone()))]);
    let error = match admin.set_defaults(&change).await {
        Ok(Err(rejection)) if !is_unsupported(&rejection, spec, &state.observed) => {
            rejection.to_string()
        }
        Ok(_) => return Some(token),
        Err(error) => error.to_string(),
    };
    tracing::warn!(
        cluster = key.cluster,
        namespace = key.namespace,
        error,
        "failed to admit clients"
    );
    None
}
