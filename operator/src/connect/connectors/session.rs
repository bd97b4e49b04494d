//! Brings the connectors of a running KafkaConnect in line with the requested ones.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_connect_client::{Config, Connector};
use barnabas_crds::connector::{ConnectorStatus, Restarts};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::desired::{Desired, OWNER, Problem, keep_group, owner_prefix};
use super::jobs::{Jobs, Lane};
use super::plan::{self, Facts, Step};
use super::report::Report;
use super::status;
use super::sync::ValueSync;
use super::values::revocation;
use crate::condition::Health;
use crate::connect::runtime::Runtime;
use crate::reason::Reason;

/// How long after a change Connect may still report the status from before it.
const SETTLING: SignedDuration = SignedDuration::from_secs(2);

/// All connectors in Connect, by name.
pub(super) type Listing = BTreeMap<String, Connector>;

/// What is remembered between rounds. After a restart of the operator, it is rebuilt from the
/// statuses and the Secret, and timers start over.
pub(super) struct Session {
    pub sync: ValueSync,
    pub jobs: Jobs,
    /// Since when each connector has had a failure.
    failed_at: BTreeMap<String, Timestamp>,
    /// The steps that succeeded since the last round.
    succeeded: Vec<(String, Step)>,
    /// When each connector's config was last written.
    configured_at: BTreeMap<String, Timestamp>,
}

impl Session {
    pub(super) fn new(sync: ValueSync) -> Self {
        let (jobs, failed_at, succeeded, configured_at) = Default::default();
        Self { sync, jobs, failed_at, succeeded, configured_at }
    }

    /// Collects finished jobs, and plans the deletion of connectors whose resources are gone.
    pub(super) fn begin(
        &mut self,
        desired: &BTreeSet<&str>,
        listing: &Listing,
        runtime: &Runtime,
        now: Timestamp,
    ) {
        self.succeeded = self.jobs.collect(now);
        let configured = self.succeeded.iter().filter(|(_, step)| step.config().is_some());
        self.configured_at.extend(configured.map(|(name, _)| (name.clone(), now)));
        self.configured_at.retain(|_, at| now.duration_since(*at) < SETTLING);
        let prefix = owner_prefix(runtime);
        let is_orphan = |name: &str| {
            let marker = listing.get(name).and_then(|live| live.config.get(OWNER));
            !desired.contains(name) && marker.is_some_and(|marker| marker.starts_with(&prefix))
        };
        self.jobs.retain(|name| desired.contains(name) || is_orphan(name));
        self.failed_at.retain(|name, _| listing.get(name).is_some_and(plan::has_failed));
        for name in listing.keys().filter(|name| is_orphan(name)) {
            self.jobs.require(name, Lane::Configure, None, now);
            self.jobs.require(name, Lane::Control, Some(Step::Delete), now);
        }
    }

    /// Whether a config was just written.
    pub(super) fn is_settling(&self) -> bool {
        !self.configured_at.is_empty()
    }

    /// Whether the connector was restarted since the last round.
    pub(super) fn was_restarted(&self, name: &str) -> bool {
        self.succeeded.iter().any(|(other, step)| other == name && *step == Step::Restart)
    }

    /// Plans the steps of a connector. Returns `None` while its Secrets have not been read.
    pub(super) fn reconcile(
        &mut self,
        desired: &Desired,
        before: &ConnectorStatus,
        listing: &Listing,
        runtime: &Runtime,
        now: Timestamp,
    ) -> Option<Report> {
        let (name, live) = (desired.name.as_str(), listing.get(&desired.name));
        if live
            .is_some_and(|live| !plan::may_manage(desired, live, before.connector_name.is_some()))
        {
            self.jobs.retain(|other| other != name);
            return Some(Report { status: ConnectorStatus::default(), health: foreign(name) });
        }
        let config = match &desired.config {
            Ok(template) => self.sync.values.resolve(template, runtime)?,
            Err(problem) => Err(problem.clone()),
        };
        let config = match live {
            Some(live) => config.and_then(|config| keep_group(desired, config, live, runtime)),
            None => config,
        };
        let revoked = live.and_then(|live| revocation(&live.config, runtime));
        let has_failed = live.is_some_and(plan::has_failed);
        let restarts = self.restarts(name, before, has_failed, now);
        let failed_at = has_failed.then(|| *self.failed_at.entry(name.to_owned()).or_insert(now));
        let is_restart_due =
            failed_at.is_some_and(|at| plan::restart_time(restarts.as_ref(), at) <= now);
        let (is_revoked, resolved) = (revoked.is_some(), config.as_ref().ok());
        let plan =
            plan::plan(&Facts { desired, config: resolved, live, is_revoked, is_restart_due });
        let pending = plan.configure.as_ref().and_then(Step::config).map(|it| self.pending(it));
        let pending = pending.or_else(|| self.configured_at.contains_key(name).then(applying));
        self.jobs.require(name, Lane::Configure, plan.configure, now);
        self.jobs.require(name, Lane::Control, plan.control, now);

        let redactor =
            live.filter(|_| has_failed).and_then(|it| self.sync.values.redactor(&it.config));
        let mut status = live.map_or_default(|it| status::observed(name, it, redactor.as_ref()));
        let problem = config.err().or_else(|| self.jobs.problem(name, Lane::Configure, now));
        let problem = problem.or_else(|| revoked.map(Problem::from));
        let problem =
            problem.or_else(|| self.jobs.problem(name, Lane::Control, now).filter(|_| !has_failed));
        status.restarts = restarts;
        status.config_errors = problem.iter().flat_map(|it| it.errors.to_vec()).collect();
        let observed = || live.map(|live| status::health(desired, live, redactor.as_ref()));
        let health =
            problem.map(|it| it.health).or(pending).or_else(observed).unwrap_or_else(applying);
        let health = desired.unready.clone().filter(|_| health.ready.0).unwrap_or(health);
        Some(Report { status, health })
    }

    fn restarts(
        &self,
        name: &str,
        before: &ConnectorStatus,
        has_failed: bool,
        now: Timestamp,
    ) -> Option<Restarts> {
        if self.was_restarted(name) {
            let count = before.restarts.as_ref().map_or(0, |restarts| restarts.count);
            return Some(Restarts { count: count.saturating_add(1), last_time: Time(now) });
        }
        let is_relevant = |it: &Restarts| has_failed || !plan::has_recovered(it, now);
        before
            .restarts
            .clone()
            .filter(|it| is_relevant(it) && !self.configured_at.contains_key(name))
    }

    fn pending(&self, config: &Config) -> Health {
        if self.sync.is_visible(config) {
            return applying();
        }
        let message = "waiting for the kubelets to deliver the referenced values to all workers";
        Health::reconciling(Reason::WaitingForSecrets, message)
    }
}

fn applying() -> Health {
    Health::reconciling(Reason::Applying, "validating and applying the config")
}

fn foreign(name: &str) -> Health {
    let message = format!(
        "connector {name} exists and was not created from this resource: choose another name, or \
         take it over with the annotation {}: \"true\"",
        barnabas_crds::connector::ADOPT
    );
    Health::stalled(Reason::ConnectorExists, message)
}
