//! Manifests that Flux's engine applies again and again.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use serde_json::Value;

use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::gitops::{Engine, FLUX};

const PAUSE: Duration = Duration::from_secs(3);

pub(super) struct Git<'a> {
    fixture: &'a Fixture<'a>,
    /// The name of an object, a field of its spec, and the new value.
    commits: Sender<(&'static str, &'static str, Value)>,
    /// The number of syncs that ended with healthy objects.
    syncs: &'a AtomicUsize,
}

/// Syncs `manifests` until `work` ends, which starts once they are healthy.
pub(super) fn reapply(
    fixture: &Fixture<'_>,
    mut manifests: Vec<Value>,
    work: impl FnOnce(&Git<'_>) -> Result<()>,
) -> Result<()> {
    let (engine, syncs) = (Engine::new(fixture, FLUX)?, &AtomicUsize::new(0));
    let (commits, received) = mpsc::channel::<(&'static str, &'static str, Value)>();
    thread::scope(|scope| {
        scope.spawn(move || {
            loop {
                // As in Flux, a failed sync is retried.
                if let Err(error) = engine.sync(&[], &manifests) {
                    fixture.log(&format!("a sync failed: {error}"));
                } else {
                    syncs.fetch_add(1, Ordering::SeqCst);
                }
                match received.recv_timeout(PAUSE) {
                    Ok((name, field, value)) => {
                        for it in manifests.iter_mut().filter(|it| it["metadata"]["name"] == name) {
                            it["spec"][field] = value.clone();
                        }
                    }
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
        });
        let git = Git { fixture, commits, syncs };
        git.await_sync()?;
        work(&git)
    })
}

impl Git<'_> {
    /// Sets a field in the spec of the object `name`, and waits until it is synced.
    pub(super) fn commit(
        &self,
        name: &'static str,
        field: &'static str,
        value: Value,
    ) -> Result<()> {
        self.commits.send((name, field, value)).context("the syncs have stopped")?;
        self.await_sync()
    }

    /// Waits for the success of a sync that starts after this call.
    pub(super) fn await_sync(&self) -> Result<()> {
        let count = self.syncs.load(Ordering::SeqCst) + 2;
        let is_synced = || Ok(self.syncs.load(Ordering::SeqCst) >= count);
        self.fixture.kubernetes.until("a sync succeeds", 2 * READY_TIMEOUT, is_synced).map(drop)
    }
}
