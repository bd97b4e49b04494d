//! Runs the steps of connectors in the background, and retries them with backoff.

use std::collections::BTreeMap;

use barnabas_connect_client::{Config, ConnectClient, ConnectError, ValidatedField};
use barnabas_crds::connector::TargetState;
use jiff::{SignedDuration, Timestamp};
use tokio::task::{AbortHandle, JoinSet};

use super::desired::{CLASS, INLINE_SECRET, Problem, config_error};
use super::plan::{Step, state_of};
use crate::condition::Health;
use crate::connect::redact::Redactor;
use crate::connect::runtime::VALUES_MOUNT;
use crate::reason::Reason;

/// Also covers the time until a worker's listing shows a change.
const RETRY_MIN: SignedDuration = SignedDuration::from_secs(3);
const RETRY_MAX: SignedDuration = SignedDuration::from_secs(30);
/// After this long, a job is reported as slow and lets other jobs start.
const SLOW: SignedDuration = SignedDuration::from_secs(20);
/// Maximum number of concurrent jobs that are not slow, and of all jobs.
const ACTIVE_MAX: usize = 8;
const RUNNING_MAX: usize = 64;

/// A connector has at most one job in each lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lane {
    Configure,
    Control,
}

/// The jobs of all connectors of a KafkaConnect. Dropping it aborts them.
#[derive(Default)]
pub(super) struct Jobs {
    tasks: JoinSet<Result<(), Problem>>,
    attempts: BTreeMap<(String, Lane), Attempt>,
}

/// A step that is still needed, and its last try.
struct Attempt {
    step: Step,
    task: Option<AbortHandle>,
    /// When the last try started, or ended.
    changed_at: Timestamp,
    tries: u32,
    /// The result of the last finished try. Kept during a retry, so that the status is stable.
    problem: Option<Problem>,
}

impl Jobs {
    /// Records the results of finished jobs. Returns the steps that succeeded.
    pub(super) fn collect(&mut self, now: Timestamp) -> Vec<(String, Step)> {
        let mut succeeded = Vec::new();
        while let Some(joined) = self.tasks.try_join_next_with_id() {
            let (id, result) = match joined {
                Ok(finished) => finished,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_) => continue,
            };
            let mut attempts = self.attempts.iter_mut();
            let found = attempts.find(|(_, it)| it.task.as_ref().is_some_and(|it| it.id() == id));
            let Some(((name, _), attempt)) = found else { continue };
            succeeded.extend(result.is_ok().then(|| (name.clone(), attempt.step.clone())));
            (attempt.task, attempt.changed_at, attempt.problem) = (None, now, result.err());
        }
        succeeded
    }

    /// Sets the step that a lane needs, and abandons any other. An abandoned request can still
    /// take effect; the next rounds then correct it as drift.
    pub(super) fn require(&mut self, name: &str, lane: Lane, step: Option<Step>, now: Timestamp) {
        let key = (name.to_owned(), lane);
        let current = self.attempts.get(&key);
        // A job often shows its effect before it returns, and may have another request to send.
        let is_finishing = step.is_none() && lane == Lane::Control;
        if current.map(|it| &it.step) == step.as_ref()
            || is_finishing && current.is_some_and(|it| it.task.is_some())
        {
            return;
        }
        self.attempts.remove(&key);
        if let Some(step) = step {
            let attempt = Attempt { step, task: None, changed_at: now, tries: 0, problem: None };
            self.attempts.insert(key, attempt);
        }
    }

    /// Abandons the steps of connectors that `is_known` rejects.
    pub(super) fn retain(&mut self, is_known: impl Fn(&str) -> bool) {
        self.attempts.retain(|(name, _), _| is_known(name));
    }

    /// The configs that wait to be written.
    pub(super) fn configs(&self) -> impl Iterator<Item = &Config> {
        self.attempts.values().filter_map(|attempt| attempt.step.config())
    }

    /// Starts the steps that are due, control steps and first tries before others. `prepare`
    /// returns the redactor for a config that the workers can resolve.
    pub(super) fn start(
        &mut self,
        client: &ConnectClient,
        prepare: impl Fn(&Config) -> Option<Redactor>,
        now: Timestamp,
    ) {
        let running = self.attempts.values().filter(|attempt| attempt.task.is_some());
        let active = running.clone().filter(|attempt| !attempt.is_slow(now)).count();
        let free =
            ACTIVE_MAX.saturating_sub(active).min(RUNNING_MAX.saturating_sub(running.count()));
        let mut due: Vec<_> = self.attempts.iter_mut().filter(|(_, it)| it.is_due(now)).collect();
        due.sort_by_key(|((_, lane), it)| (*lane != Lane::Control, it.tries > 0, it.changed_at));
        let prepared = due.into_iter().filter_map(|((name, _), attempt)| {
            let redactor =
                attempt.step.config().map_or_else(|| Some(Redactor::default()), &prepare)?;
            Some((name.clone(), attempt, redactor))
        });
        for (name, attempt, redactor) in prepared.take(free) {
            let job = run(client.clone(), name, attempt.step.clone(), redactor);
            attempt.task = Some(self.tasks.spawn(job));
            (attempt.changed_at, attempt.tries) = (now, attempt.tries.saturating_add(1));
        }
    }

    /// Why a lane's step has not succeeded, if that is known.
    pub(super) fn problem(&self, name: &str, lane: Lane, now: Timestamp) -> Option<Problem> {
        let attempt = self.attempts.get(&(name.to_owned(), lane))?;
        let is_slow = lane == Lane::Configure && attempt.is_slow(now);
        attempt.problem.clone().or_else(|| is_slow.then(|| validation_timeout().into()))
    }

    /// Whether a step is new, or has just been tried for the first time.
    pub(super) fn is_busy(&self, now: Timestamp) -> bool {
        let is_recent = |it: &Attempt| now.duration_since(it.changed_at) < SLOW;
        self.attempts.values().any(|it| it.tries <= 1 && it.problem.is_none() && is_recent(it))
    }
}

impl Attempt {
    fn is_slow(&self, now: Timestamp) -> bool {
        self.task.is_some() && now.duration_since(self.changed_at) >= SLOW
    }

    fn is_due(&self, now: Timestamp) -> bool {
        let delay = (RETRY_MIN * (1 << self.tries.saturating_sub(1).min(8))).min(RETRY_MAX);
        self.task.is_none() && (self.tries == 0 || now.duration_since(self.changed_at) >= delay)
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.task.iter().for_each(AbortHandle::abort);
    }
}

async fn run(
    client: ConnectClient,
    name: String,
    step: Step,
    redactor: Redactor,
) -> Result<(), Problem> {
    let failed = |error: ConnectError| problem(&error, &redactor);
    if let Some(config) = step.config() {
        let class = config.get(CLASS).map_or("", String::as_str);
        let fields = client.validate(class, config).await.map_err(|error| match error {
            ConnectError::Timeout(_) => validation_timeout().into(),
            // A plugin's validation threw an exception, or ran into the worker's own timeout.
            ConnectError::Rejected { status, message } if status.as_u16() == 500 => {
                rejected(&message, &redactor)
            }
            error => failed(error),
        })?;
        check_fields(&fields, config, &redactor)?;
    }
    let sent = match &step {
        Step::Create(config, state) => client.create(&name, config, state_of(*state)).await,
        Step::Update(config) => client.update(&name, config).await,
        Step::StopAndUpdate(config) => {
            client.stop(&name).await.map_err(failed)?;
            client.update(&name, config).await
        }
        Step::SetState(state) => set_state(&client, &name, *state).await,
        Step::SetStateAndRestart(state) => {
            set_state(&client, &name, *state).await.map_err(failed)?;
            client.restart(&name, true).await
        }
        Step::Restart => client.restart(&name, true).await,
        Step::Delete => client.delete(&name).await,
    };
    sent.map_err(failed)
}

async fn set_state(
    client: &ConnectClient,
    name: &str,
    state: TargetState,
) -> Result<(), ConnectError> {
    match state {
        TargetState::Running => client.resume(name).await,
        TargetState::Paused => client.pause(name).await,
        TargetState::Stopped => client.stop(name).await,
    }
}

fn check_fields(
    fields: &[ValidatedField],
    config: &Config,
    redactor: &Redactor,
) -> Result<(), Problem> {
    let is_inline = |text: &String| !text.is_empty() && !text.contains(VALUES_MOUNT);
    let inline =
        fields.iter().filter(|it| it.is_password && config.get(&it.name).is_some_and(is_inline));
    // Other errors could quote an inline secret, which the redactor does not know.
    Problem::check(inline.map(|it| config_error(&it.name, INLINE_SECRET.to_owned())).collect())?;
    let errors = fields.iter().flat_map(|field| {
        field.errors.iter().map(|message| config_error(&field.name, redactor.line(message)))
    });
    Problem::check(errors.collect())
}

fn problem(error: &ConnectError, redactor: &Redactor) -> Problem {
    match error {
        ConnectError::Rejected { message, .. } if error.has_status(400) => {
            rejected(message, redactor)
        }
        _ => Health::reconciling(Reason::TryingAgain, redactor.line(&error.to_string())).into(),
    }
}

fn rejected(message: &str, redactor: &Redactor) -> Problem {
    let message = format!("Kafka Connect rejected the config: {}", redactor.line(message));
    Health::stalled(Reason::InvalidConfig, message).into()
}

fn validation_timeout() -> Health {
    let message = "Kafka Connect is still validating the config, which usually means that the \
                   connector cannot reach its external system: check the address, and any firewall \
                   or NetworkPolicy on the way";
    Health::stalled(Reason::ValidationTimeout, message)
}
