//! Topics that a client needs and that do not exist: they are made in the background. Who asked
//! waits no longer than it takes when all is well: the answers to its other requests wait, too.

mod refusals;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use tokio::time::timeout;

use crate::controller_link::ControllerHandle;
use refusals::Refusals;

/// How long a request waits for the topics that it needs, ms. It counts from the request's arrival,
/// so that the waits of requests that take turns do not add up.
const PATIENCE_MS: i64 = 1_000;
/// How long the controller may take, ms (`request.timeout.ms`).
const TIMEOUT_MS: i32 = 30_000;
/// Topics that are made at a time. Without a controller none is, and clients ask again and again.
const MAX: usize = 1_000;

/// A topic that the controller refused, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NotCreated {
    /// The name of the refused topic.
    pub topic: String,
    /// What the controller said.
    pub reason: String,
}

/// Names of the topics that are being made, and of those that were refused. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Creations {
    clock: Arc<dyn Clock>,
    names: Arc<Mutex<BTreeSet<String>>>,
    refusals: Arc<Mutex<Refusals>>,
}

impl Creations {
    /// No topics yet.
    #[must_use]
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, names: Arc::default(), refusals: Arc::default() }
    }

    /// Takes out the topics whose pause after a refusal is not over, and says why they were
    /// refused.
    pub(crate) fn take_paused(&self, topics: &mut Vec<CreatableTopic>) -> Vec<NotCreated> {
        self.refusals.lock().unpoisoned().take_paused(topics, self.clock.monotonic_ms())
    }

    /// Has topics made, but for those that are being made already. Afterwards they are in the
    /// image, or the client has to try again. Returns those that the controller refused;
    /// [`Self::take_paused`] finds them for `pause`. The request arrived at `received_ms`.
    ///
    /// `not_made` gets each topic that this call does not make, maybe after it has returned.
    pub(crate) async fn create(
        &self,
        controller: &ControllerHandle,
        mut topics: Vec<CreatableTopic>,
        pause: Duration,
        received_ms: i64,
        not_made: impl Fn(&str) + Send + 'static,
    ) -> Vec<NotCreated> {
        for skipped in topics.extract_if(.., |topic| !self.begin(&topic.name)) {
            not_made(&skipped.name);
        }
        if topics.is_empty() {
            return Vec::new();
        }
        // It goes on, also when the client has gone.
        let created =
            machine::spawn(create(self.clone(), controller.clone(), topics, pause, not_made));
        let left_ms = u64::try_from(received_ms + PATIENCE_MS - self.clock.monotonic_ms());
        match timeout(Duration::from_millis(left_ms.unwrap_or(0)), created).await {
            Ok(Ok(refused)) => refused,
            _ => Vec::new(),
        }
    }

    fn begin(&self, name: &str) -> bool {
        let mut names = self.names();
        names.len() < MAX && names.insert(name.to_owned())
    }

    fn end(&self, names: &[String], refused: &[NotCreated], pause: Duration) {
        if !pause.is_zero() {
            let now_ms = self.clock.monotonic_ms();
            self.refusals.lock().unpoisoned().note(refused, now_ms, pause);
        }
        let mut under_way = self.names();
        for name in names {
            under_way.remove(name);
        }
    }

    fn names(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.names.lock().unpoisoned()
    }
}

async fn create(
    creations: Creations,
    controller: ControllerHandle,
    topics: Vec<CreatableTopic>,
    pause: Duration,
    not_made: impl Fn(&str),
) -> Vec<NotCreated> {
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false };
    let refused = match controller.ask(request).await {
        Ok(response) => {
            let failed = response.topics.iter().filter(|topic| topic.error_code != ErrorCode::NONE);
            failed.for_each(|topic| not_made(&topic.name));
            refused(response)
        }
        Err(_) => {
            tracing::warn!(?names, "topics not created: no controller answered");
            names.iter().map(String::as_str).for_each(not_made);
            Vec::new()
        }
    };
    creations.end(&names, &refused, pause);
    refused
}

fn refused(response: CreateTopicsResponse) -> Vec<NotCreated> {
    let mut refused = Vec::new();
    for topic in response.topics {
        let code = topic.error_code;
        if code != ErrorCode::NONE && code != ErrorCode::TOPIC_ALREADY_EXISTS {
            let reason = topic.error_message.unwrap_or_default();
            tracing::warn!(topic = topic.name, ?code, reason, "topic not created");
            refused.push(NotCreated { topic: topic.name, reason });
        }
    }
    refused
}
