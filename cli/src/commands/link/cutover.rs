//! `barnabas link promote` and `barnabas link failover`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::link::{DesiredState, Link, LinkPhase, LinkState, LinkStatus};
use clap::Args;
use tokio::time::{Instant, sleep, timeout};

use super::session::{LinkApi, OBSERVATION_TIMEOUT, POLL_INTERVAL, Session, wrong_state};
use super::{access, tables};
use crate::admin::managed::{Edit, link_note};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input;
use crate::input::duration::duration;
use crate::input::interrupt::Interrupts;
use crate::output::Report;
use crate::text::print_note;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// The time that a cut-over gets to finish after a cancellation came too late.
const FINISH_TIMEOUT: Duration = Duration::from_secs(30);
const CANCEL_ATTEMPTS: usize = 3;
const MAY_BE_PENDING: &str = "The promotion may be pending, and then completes without further \
     notice: run `barnabas link promote --cancel` before you restart the source's clients.";

#[derive(Debug, Args)]
pub(crate) struct Promote {
    /// Link name.
    #[arg(value_name = "LINK")]
    name: String,
    /// Cancel the promotion if it is still blocked after this time.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "2m")]
    #[arg(conflicts_with_all = ["no_wait", "cancel"])]
    wait: Duration,
    /// Request the promotion and return. It stays pending until it completes or is cancelled.
    #[arg(long)]
    no_wait: bool,
    /// Cancel a pending promotion. Fails if the cut-over has begun.
    #[arg(long, conflicts_with_all = ["no_wait", "dry_run"])]
    cancel: bool,
    /// Only list the blockers, and the topics that no user of this cluster can read or write.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Failover {
    /// Link name.
    #[arg(value_name = "LINK")]
    name: String,
    /// Do not ask for confirmation. Required without a terminal.
    #[arg(long)]
    yes: bool,
    /// Wait this long for the topics to become writable. The failover continues afterwards.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "2m")]
    wait: Duration,
    /// Only show what may be missing.
    #[arg(long)]
    dry_run: bool,
}

impl Promote {
    pub(super) fn edit(&self) -> Option<Edit> {
        let state = if self.cancel { DesiredState::Mirroring } else { DesiredState::Promoted };
        (!self.dry_run).then(|| Edit::Link(self.name.clone(), Some(state)))
    }
}

pub(super) async fn promote(cluster: &Cluster, promote: &Promote) -> Result<Report> {
    let mut session = Session::open(cluster, &promote.name).await?;
    if promote.dry_run {
        return Box::pin(preview(session)).await;
    }
    if let Some(note) = link_note(&session.status.link) {
        print_note(&note);
    }
    let outcome = if promote.cancel {
        cancel(&mut session, DesiredState::Mirroring).await?;
        let link = &session.status.link;
        if has_cut_over(link) {
            Err(wrong_state(link))
        } else {
            print_note("no promotion is pending any more, and the topics stay read-only");
            Ok(())
        }
    } else if promote.no_wait {
        start(&mut session).await
    } else {
        let (mut first, mut second) = (Interrupts::all()?, Interrupts::all()?);
        let abandoned = async {
            second.next().await;
            second.another().await;
        };
        tokio::select! {
            outcome = Box::pin(attempt(&mut session, promote.wait, first.next())) => outcome,
            () = abandoned => Err(Error::Failed(format!("interrupted again\n{MAY_BE_PENDING}"))),
        }
    };
    let mut report = tables::overview(&session.status);
    report.failures.extend(outcome.err());
    Ok(report)
}

pub(super) async fn fail_over(cluster: &Cluster, failover: &Failover) -> Result<Report> {
    let mut session = Session::open(cluster, &failover.name).await?;
    if session.status.link.state() == LinkState::Paused {
        print_note(
            "the link is paused, so records that the source has received since are neither copied \
             nor counted. If the source is reachable, resume and promote the link instead",
        );
    }
    let (mut outcome, mut uncounted) = (Ok(()), None);
    if !failover.dry_run {
        if !failover.yes {
            // Without a source, only the partitions show what is known to be missing.
            let _ = timeout(OBSERVATION_TIMEOUT, session.refresh(true)).await;
        }
        if !has_cut_over(&session.status.link) {
            confirm(&session.status, failover.yes)?;
            uncounted = tables::uncounted_loss(&session.status);
            session.request(DesiredState::FailedOver).await?;
        }
        let mut interrupts = Interrupts::all()?;
        follow(&mut session, failover.wait, interrupts.next()).await;
        if !is_finished(&session.status) {
            outcome = Err(wrong_state(&session.status.link));
        }
    }
    let has_topics = matches!(timeout(FINISH_TIMEOUT, session.refresh(true)).await, Ok(Ok(())));
    let status = &session.status;
    let partitions = has_topics.then(|| [tables::partitions(status, tables::is_incomplete)]);
    let unknown = "failed to get the offsets: use `barnabas link describe --partitions`";
    let mut report = tables::overview(status)
        .with_tables_or_warning(["partitions"], partitions.ok_or_else(|| unknown.to_owned()));
    if status.link.state() != LinkState::Promoted {
        report.warnings.push(tables::possible_loss(status));
        report.warnings.extend(uncounted);
    }
    report.failures.extend(outcome.err());
    Ok(report)
}

async fn preview(mut session: Session<'_, Cluster>) -> Result<Report> {
    ensure_promotable(&session.status.link)?;
    session.until(OBSERVATION_TIMEOUT, |it| it.is_observed || !it.link.is_copying()).await;
    let status = session.api.status(&session.status.link.name, true).await?;
    let mut report = access::add_to(tables::overview(&status), session.api, &status).await;
    if !has_cut_over(&status.link) && (!status.is_observed || !status.blockers.is_empty()) {
        let text = format!("a promotion would wait for {}", awaited(&status));
        report.failures.push(Error::Unhealthy(text));
    }
    Ok(report)
}

/// Succeeds only if the link is promoted, and returns `Unhealthy` only if it is known not to be.
async fn attempt(
    session: &mut Session<'_, impl LinkApi>,
    wait: Duration,
    interrupt: impl Future<Output = ()>,
) -> Result<()> {
    let definition = &session.status.link.definition;
    let (previous, is_managed) = (definition.state, definition.owner.is_some());
    start(session).await?;
    let is_interrupted = follow(session, wait, interrupt).await;
    let cause = if is_interrupted { "interrupted" } else { "timed out" };
    let waiting = session.status.clone();
    if is_pending(&waiting.link) {
        let awaited = awaited(&waiting);
        let was_pending = previous == DesiredState::Promoted;
        if was_pending && is_managed {
            return Err(Error::Failed(format!(
                "{cause}: the promotion stays pending until you change spec.state of the \
                 KafkaClusterLink. It waits for {awaited}"
            )));
        }
        print_note(&format!("{cause}: cancelling the promotion"));
        cancel(session, if was_pending { DesiredState::Mirroring } else { previous }).await?;
        if !has_cut_over(&session.status.link) {
            // Report the observation that explains the outcome.
            session.status = LinkStatus { link: session.status.link.clone(), ..waiting };
            let text = format!(
                "{cause}: the promotion is cancelled, and the topics stay read-only. It waited \
                 for {awaited}"
            );
            return Err(if is_interrupted { Error::Failed(text) } else { Error::Unhealthy(text) });
        }
        print_note("too late to cancel: the cut-over has begun");
    }
    if matches!(session.status.link.phase, LinkPhase::Stopping(_)) {
        session.until(FINISH_TIMEOUT, is_finished).await;
    }
    let link = &session.status.link;
    if link.state() == LinkState::Promoted { Ok(()) } else { Err(wrong_state(link)) }
}

async fn start(session: &mut Session<'_, impl LinkApi>) -> Result<()> {
    let link = &session.status.link;
    ensure_promotable(link)?;
    if is_pending(link) || has_cut_over(link) {
        return Ok(());
    }
    session.request(DesiredState::Promoted).await.map_err(with_pending_warning)
}

/// On success, no promotion is pending: it is cancelled, or the cut-over has begun.
async fn cancel(session: &mut Session<'_, impl LinkApi>, state: DesiredState) -> Result<()> {
    let mut outcome = Ok(());
    for _ in 0..CANCEL_ATTEMPTS {
        let link = &session.status.link;
        if link.is_deleted || has_cut_over(link) {
            return Ok(());
        }
        // An unchanged definition is stored too: that fails if the status was stale.
        let state = if is_pending(link) { state } else { link.definition.state };
        outcome = session.request(state).await;
        if outcome.is_ok() {
            break;
        }
        sleep(POLL_INTERVAL).await;
        session.until(OBSERVATION_TIMEOUT, |_| true).await;
    }
    outcome.map_err(with_pending_warning)
}

/// Prints progress while a promotion or failover runs. Returns whether `interrupt` ended the wait.
async fn follow(
    session: &mut Session<'_, impl LinkApi>,
    wait: Duration,
    interrupt: impl Future<Output = ()>,
) -> bool {
    let poll = async {
        let mut next_note = Instant::now() + Duration::from_secs(1);
        while matches!(session.status.link.state(), LinkState::Promoting | LinkState::FailingOver) {
            if Instant::now() >= next_note {
                print_note(&format!("waiting for {}", awaited(&session.status)));
                next_note = Instant::now() + PROGRESS_INTERVAL;
            }
            sleep(POLL_INTERVAL).await;
            if let Err(error) = session.refresh(false).await
                && Instant::now() >= next_note
            {
                print_note(&format!("retrying: {error}"));
            }
        }
    };
    tokio::select! {
        _ = timeout(wait, Box::pin(poll)) => false,
        () = interrupt => true,
    }
}

/// Names the first blocker of each reason.
fn awaited(status: &LinkStatus) -> String {
    if has_cut_over(&status.link) {
        return "all partitions to commit the cut-over".to_owned();
    }
    let first: BTreeMap<_, _> = status.blockers.iter().rev().map(|it| (it.reason, it)).collect();
    if first.is_empty() {
        return "the brokers to check the source".to_owned();
    }
    let lines: Vec<String> = first.into_values().map(tables::problem_line).collect();
    format!("these blockers:\n  {}", lines.join("\n  "))
}

fn confirm(status: &LinkStatus, is_confirmed: bool) -> Result<()> {
    if let Some(note) = link_note(&status.link) {
        print_note(&note);
    }
    if is_confirmed {
        return Ok(());
    }
    print_note(&tables::possible_loss(status));
    if let Some(note) = tables::uncounted_loss(status) {
        print_note(&note);
    }
    input::confirm("a failover", "link", &status.link.name)
}

fn ensure_promotable(link: &Link) -> Result<()> {
    match link.state() {
        LinkState::Mirroring | LinkState::Promoting | LinkState::Promoted => Ok(()),
        LinkState::Paused if !link.is_restored => Ok(()),
        _ => Err(wrong_state(link)),
    }
}

fn with_pending_warning(error: Error) -> Error {
    match error {
        Error::Rejected(rejection) if rejection.is_unauthorized() => rejection.into(),
        error => Error::Failed(format!("{error}\n{MAY_BE_PENDING}")),
    }
}

fn is_pending(link: &Link) -> bool {
    link.state() == LinkState::Promoting && link.is_copying()
}

/// Whether the topics are writable, or will be without further conditions.
fn has_cut_over(link: &Link) -> bool {
    link.phase != LinkPhase::Mirroring || link.state() == LinkState::FailingOver
}

fn is_finished(status: &LinkStatus) -> bool {
    matches!(status.link.phase, LinkPhase::Finished(_))
}
