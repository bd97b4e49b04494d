//! Keeps each cluster's [`MoveState`] between reconciliations, and its journal in a ConfigMap that
//! exists only while the journal has entries.

use std::collections::BTreeMap;
use std::sync::Mutex;

use barnabas_crds::KafkaCluster;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, Patch, PatchParams, PropagationPolicy};
use kube::{Client, Resource, ResourceExt};
use serde_json::json;

use super::key_of;
use super::state::moves::{Journal, JournalEdit, MoveState};
use crate::MANAGER;
use crate::event::error_text;
use crate::k8s::apply::delete;
use crate::key::ClusterKey;
use crate::poison::Unpoisoned;

/// The ConfigMap key of the journal.
const JOURNAL: &str = "journal.json";

#[derive(Debug, thiserror::Error)]
pub(crate) enum JournalError {
    #[error("cannot access the journal of replica moves: {}", error_text(.0))]
    Kube(#[from] kube::Error),
    #[error("ConfigMap {0} is not a journal of replica moves: delete or rename it")]
    Invalid(String),
}

/// The state by cluster, with the cluster's UID.
#[derive(Debug, Default)]
pub(crate) struct MoveStore {
    states: Mutex<BTreeMap<ClusterKey, (Option<String>, MoveState)>>,
    /// One plan at a time bounds the memory of the models.
    pub(super) planner: tokio::sync::Mutex<()>,
}

impl MoveStore {
    /// Returns the last state. Reads the journal on first use, and after a failure, whose write may
    /// have been applied.
    pub(super) async fn load(
        &self,
        client: &Client,
        cluster: &KafkaCluster,
    ) -> Result<MoveState, JournalError> {
        let cached = self.states.lock().unpoisoned().get(&key_of(cluster)).cloned();
        match cached.filter(|(uid, _)| *uid == cluster.uid()).map(|(_, state)| state) {
            Some(state) if state.failure.is_none() => Ok(state),
            cached => {
                let (journal, _) = read(&api(client, cluster), &name(cluster)).await?;
                Ok(MoveState { journal, ..cached.unwrap_or_default() })
            }
        }
    }

    pub(super) fn insert(&self, cluster: &KafkaCluster, state: MoveState) {
        self.states.lock().unpoisoned().insert(key_of(cluster), (cluster.uid(), state));
    }

    /// Persists an edit of the journal.
    pub(super) async fn record(
        &self,
        client: &Client,
        cluster: &KafkaCluster,
        edit: &JournalEdit,
    ) -> Result<(), JournalError> {
        let mut journal = self.load(client, cluster).await?.journal;
        journal.apply(edit);
        let (api, name) = (api(client, cluster), name(cluster));
        let (_, uid) = read(&api, &name).await?;
        if journal != Journal::default() {
            let owners = Vec::from_iter(cluster.owner_ref(&()));
            let object = json!({
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": name, "ownerReferences": owners},
                "data": {JOURNAL: json!(journal).to_string()},
            });
            api.patch(&name, &PatchParams::apply(MANAGER).force(), &Patch::Apply(object)).await?;
        } else if let Some(uid) = uid {
            delete(&api, &name, &uid, None, PropagationPolicy::Background).await?;
        }
        self.update(cluster, |state| state.journal = journal);
        Ok(())
    }

    pub(super) fn record_failure(&self, cluster: &KafkaCluster, at: Timestamp, message: String) {
        self.update(cluster, |state| state.failure = Some((at, message)));
    }

    pub(super) fn remove(&self, key: &ClusterKey) {
        self.states.lock().unpoisoned().remove(key);
    }

    fn update(&self, cluster: &KafkaCluster, change: impl FnOnce(&mut MoveState)) {
        if let Some((_, state)) = self.states.lock().unpoisoned().get_mut(&key_of(cluster)) {
            change(state);
        }
    }
}

/// The dot keeps the name apart from the ConfigMaps of node pools.
fn name(cluster: &KafkaCluster) -> String {
    format!("{}.moves", cluster.name_any())
}

fn api(client: &Client, cluster: &KafkaCluster) -> Api<ConfigMap> {
    Api::namespaced(client.clone(), &cluster.namespace().unwrap_or_default())
}

/// Returns the stored journal and the UID of its ConfigMap.
async fn read(api: &Api<ConfigMap>, name: &str) -> Result<(Journal, Option<String>), JournalError> {
    let Some(object) = api.get_opt(name).await? else { return Ok(Default::default()) };
    let text = object.data.as_ref().and_then(|data| data.get(JOURNAL));
    let journal = text.and_then(|text| serde_json::from_str(text).ok());
    Ok((journal.ok_or_else(|| JournalError::Invalid(name.to_owned()))?, object.uid()))
}
