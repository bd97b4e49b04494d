//! Random edits, cut-overs and outages never leak credentials, orphan a link or undo a cut-over.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_crds::KafkaClusterLink;
use barnabas_crds::cluster::Extensions;
use barnabas_metadata::link::{CutoverKind, DesiredState, Link, LinkPhase};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{from_value, json};

use super::{ID, LINKS, World};
use crate::fake::Fault;
use crate::link::tests::{put_secret, resource};
use crate::link::{LinkReconciler, credentials, plan};
use crate::worker::Reconciler;

/// Each is also the name of its Secret, and its password.
const SOURCES: [&str; 2] = ["source-a", "source-b"];

#[tokio::test]
async fn keeps_guarantees() {
    let mut checked = 0;
    for seed in 0..16 {
        println!("seed {seed}");
        let mut run = Box::pin(Run::new(seed)).await;
        for _ in 0..6 {
            for _ in 0..3 {
                run.edit();
                run.inject_faults();
                run.reconcile().await;
            }
            checked += usize::from(run.recover_and_check().await);
        }
    }
    assert!(checked > 10, "only {checked} links could copy when they were checked");
}

struct Run {
    world: World,
    rng: StdRng,
    extensions: Extensions,
    /// Whether the brokers mount the credentials.
    is_mounted: bool,
}

impl Run {
    async fn new(seed: u64) -> Self {
        let (world, rng) = (World::new().await, StdRng::seed_from_u64(seed));
        let mut run = Self { world, rng, extensions: Extensions::Enabled, is_mounted: true };
        run.create(SOURCES[0]);
        run
    }

    fn create(&mut self, source: &str) {
        let mut link = link_from(source);
        link.metadata.uid = Some(self.rng.random::<u64>().to_string());
        link.metadata.generation = Some(1);
        self.world.api.put(LINKS, ID, json!(link));
        for name in SOURCES {
            put_secret(&self.world.api, name, "password", name);
        }
    }

    fn edit(&mut self) {
        let source = *SOURCES.choose(&mut self.rng).unwrap();
        if self.resource().is_none() {
            return self.create(source);
        }
        let (choice, is_on) = (self.rng.random_range(0..9_u32), self.rng.random_bool(0.6));
        let extensions = if is_on { Extensions::Enabled } else { Extensions::Disabled };
        println!("edit {choice} with {source}, {is_on}");
        match choice {
            0 | 1 => self.world.edit(&json!({"spec": {"source": link_from(source).spec.source}})),
            2 | 3 => {
                let states = ["Mirroring", "Paused", "Promoted", "FailedOver"];
                let state = states.choose(&mut self.rng).unwrap();
                self.world.edit(&json!({"spec": {"state": state}}));
            }
            4 if is_on => put_secret(&self.world.api, source, "password", source),
            4 => self.world.api.remove("secrets", ("kafka", source)),
            5 => {
                self.extensions = extensions;
                self.world.request(Some(extensions));
            }
            6 => {
                self.is_mounted = is_on;
                self.world.start_pod("a", is_on);
            }
            7 => self.finish_cutover(),
            _ => {
                let patch = json!({"metadata": {"deletionTimestamp": "2026-11-22T12:00:00Z"}});
                self.world.edit(&patch);
            }
        }
    }

    fn finish_cutover(&self) {
        let mut state = self.world.kafka.state();
        let Some(link) = state.links.get_mut(ID.1) else { return };
        let kind = match link.definition.state {
            DesiredState::Promoted => CutoverKind::Promotion,
            DesiredState::FailedOver => CutoverKind::Failover,
            DesiredState::Mirroring | DesiredState::Paused => return,
        };
        (link.phase, link.stopped_at_ms) = (LinkPhase::Finished(kind), Some(1000));
    }

    fn inject_faults(&mut self) {
        let (choice, requests) =
            (self.rng.random_range(0..4_u32), self.rng.random_range(0..7_usize));
        self.world.api.set_fault(if choice == 0 { Fault::After(requests) } else { Fault::None });
        self.world.kafka.state().fails_after = (choice == 1).then_some(requests);
        if self.rng.random_bool(0.25) {
            let key = self.world.worker.scope().0.clone();
            self.world.worker = LinkReconciler::new(key, Arc::clone(&self.world.context));
        }
    }

    /// Checks what must hold even if the reconciliation fails half-way.
    async fn reconcile(&mut self) {
        let (batch, before) = (Vec::from_iter(self.resource().map(Arc::new)), self.stored());
        let outcome = Box::pin(self.world.worker.reconcile(&batch, true)).await;
        println!("{outcome:?}");
        match (before, self.stored()) {
            (Some(old), None) if old.phase == LinkPhase::Mirroring => {
                assert!(batch[0].metadata.deletion_timestamp.is_some(), "a link was lost");
            }
            (Some(_), None) => assert_eq!(self.extensions, Extensions::Disabled),
            (Some(old), Some(new)) => {
                assert!(old.phase == LinkPhase::Mirroring || old == new, "a cut-over was edited");
                assert!(self.is_mounted || old.definition.bootstrap == new.definition.bootstrap);
            }
            (None, Some(_)) => assert!(self.can_copy(&batch[0]), "a link was created too early"),
            (None, None) => {}
        }
        let files = self.files();
        for (name, bytes) in &files {
            let text = String::from_utf8_lossy(&bytes.0);
            let source = SOURCES.into_iter().find(|it| text.contains(*it)).unwrap();
            assert_eq!(*name, file_name(&link_from(source)), "another source gets the password");
        }
        assert!(files.len() <= 1, "the credentials of an earlier source were kept");
        let is_active = self.stored().is_some_and(|it| it.phase == LinkPhase::Mirroring);
        if is_active || !files.is_empty() {
            assert_eq!(self.resource().map(|it| it.finalizers().len()), Some(1), "an orphan");
        }
    }

    /// Ends the outages. Returns whether the whole spec had to be applied.
    async fn recover_and_check(&mut self) -> bool {
        self.world.api.set_fault(Fault::None);
        self.world.kafka.state().fails_after = None;
        for _ in 0..3 {
            self.reconcile().await;
        }
        let Some(link) = self.resource() else { return false };
        assert!(link.metadata.deletion_timestamp.is_none(), "a deletion is stuck");
        let desired = plan::definition(&link);
        if let Some(stored) = self.stored().filter(|it| it.phase == LinkPhase::Mirroring) {
            assert_eq!(stored.definition.state, desired.state, "nothing may hold a failover");
        }
        let can_copy = self.can_copy(&link);
        if can_copy {
            assert_eq!(self.stored().map(|it| it.definition), Some(desired));
            assert!(self.files().contains_key(&file_name(&link)));
        }
        can_copy
    }

    fn can_copy(&self, link: &KafkaClusterLink) -> bool {
        let secret = link.spec.source.authentication.as_ref().unwrap().secret_name.as_str();
        self.extensions == Extensions::Enabled
            && self.is_mounted
            && self.world.api.get("secrets", ("kafka", secret)).is_some()
            && link.status.as_ref().is_none_or(|it| it.cutover.is_none())
    }

    fn resource(&self) -> Option<KafkaClusterLink> {
        self.world.api.get(LINKS, ID).map(|it| from_value(it).unwrap())
    }

    fn stored(&self) -> Option<Link> {
        self.world.kafka.state().links.get(ID.1).cloned()
    }

    fn files(&self) -> BTreeMap<String, ByteString> {
        let secret = self.world.api.get("secrets", ("kafka", "events-links"));
        secret.and_then(|it| from_value::<Secret>(it).unwrap().data).unwrap_or_default()
    }
}

fn link_from(source: &str) -> KafkaClusterLink {
    let mut link = resource("Mirroring");
    link.spec.source.bootstrap_servers = format!("{source}.invalid:9092");
    link.spec.source.authentication.as_mut().unwrap().secret_name = source.to_owned();
    link
}

fn file_name(link: &KafkaClusterLink) -> String {
    credentials::name(link).unwrap() + ".properties"
}
