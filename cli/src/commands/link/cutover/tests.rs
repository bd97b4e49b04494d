use std::cell::RefCell;
use std::future::{pending, ready};

use barnabas_metadata::link::{CutoverKind, LinkDefinition, LinkWarning, Problem, Reason};

use super::*;
use crate::commands::link::edit::set_state;
use crate::output::Format;

const WAIT: Duration = Duration::from_secs(2);

/// After each change, brokers return all earlier versions of the link before the current one.
struct Brokers {
    versions: RefCell<Vec<Link>>,
    stale: RefCell<Vec<Link>>,
    /// The phase that a cancellation finds. `None` loses the request.
    phase_at_cancel: Option<LinkPhase>,
}

impl Brokers {
    fn new(phase_at_cancel: Option<LinkPhase>, prepare: fn(&mut Link)) -> Self {
        let mut link = Link::default();
        prepare(&mut link);
        Self { versions: RefCell::new(vec![link]), stale: RefCell::default(), phase_at_cancel }
    }

    fn link(&self) -> Link {
        self.versions.borrow().last().unwrap().clone()
    }

    async fn promote(&self, interrupt: impl Future<Output = ()>) -> (u8, String) {
        let mut session = Session::open(self, "").await.unwrap();
        let error = Box::pin(attempt(&mut session, WAIT, interrupt)).await.err();
        error.map_or_default(|it| (it.exit_code(), it.to_string()))
    }
}

impl LinkApi for Brokers {
    async fn status(&self, _: &str, _: bool) -> Result<LinkStatus> {
        let link = self.stale.borrow_mut().pop().unwrap_or_else(|| self.link());
        let (subject, message) = ("billing".to_owned(), String::new());
        let blockers = vec![Problem { reason: Reason::GroupsActive, subject, message }];
        Ok(LinkStatus { link, blockers, ..LinkStatus::default() })
    }

    async fn put(&self, _: &str, new: &LinkDefinition, old: Option<&LinkDefinition>) -> Result<()> {
        let mut link = self.link();
        assert_eq!(old, (!link.is_deleted).then_some(&link.definition));
        if is_pending(&link) {
            link.phase = self.phase_at_cancel.ok_or_else(|| Error::Failed("lost".to_owned()))?;
        }
        link.is_restored &= link.definition.state == new.state;
        link.revision += 1;
        let mut versions = self.versions.borrow_mut();
        self.stale.replace(versions.clone());
        versions.push(Link { definition: new.clone(), is_deleted: false, ..link });
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn reports_actual_outcome_of_cancellation() {
    for (phase, code, text) in [
        (Some(LinkPhase::Mirroring), 3, "GroupsActive billing"),
        (Some(LinkPhase::Finished(CutoverKind::Promotion)), 0, ""),
        (Some(LinkPhase::Stopping(CutoverKind::Promotion)), 1, "cut-over has begun"),
        (Some(LinkPhase::Finished(CutoverKind::Failover)), 1, "is FailedOver"),
        (None, 1, "may be pending"),
    ] {
        let found = Brokers::new(phase, |_| {}).promote(pending()).await;
        assert!(found.0 == code && found.1.contains(text), "{phase:?}: {found:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn interrupt_restores_pause() {
    let brokers =
        Brokers::new(Some(LinkPhase::Mirroring), |it| it.definition.state = DesiredState::Paused);
    assert_eq!(brokers.promote(ready(())).await.0, 1);
    assert_eq!((brokers.link().state(), brokers.link().revision), (LinkState::Paused, 2));
}

#[tokio::test(start_paused = true)]
async fn leaves_promotion_of_operator_pending() {
    let brokers = Brokers::new(Some(LinkPhase::Mirroring), |it| {
        it.definition.state = DesiredState::Promoted;
        it.definition.owner = Some("kafka/old".to_owned());
    });
    assert!(brokers.promote(pending()).await.1.contains("stays pending"));
    assert_eq!(brokers.link().revision, 0);
}

#[tokio::test(start_paused = true)]
async fn restored_link_must_be_resumed() {
    let brokers = Brokers::new(None, |it| it.is_restored = true);
    assert!(brokers.promote(pending()).await.1.contains("link resume"));
    set_state(&brokers, "", DesiredState::Mirroring, false).await.unwrap();
    assert_eq!(brokers.link().state(), LinkState::Mirroring);
}

#[tokio::test(start_paused = true)]
async fn fails_over_deleted_link_without_its_owner() {
    let brokers = Brokers::new(None, |it| {
        it.is_deleted = true;
        it.definition.owner = Some("kafka/old".to_owned());
    });
    Session::open(&brokers, "").await.unwrap().request(DesiredState::FailedOver).await.unwrap();
    let link = brokers.link();
    assert_eq!((link.state(), link.definition.owner), (LinkState::FailingOver, None));
}

#[tokio::test(start_paused = true)]
async fn names_unselected_groups_after_coordinator_is_gone() {
    let brokers = Brokers::new(None, |_| ());
    let mut session = Session::open(&brokers, "").await.unwrap();
    let findings = [("billing.app", String::new())];
    session.status.warnings = LinkWarning::list(LinkWarning::GROUP_NOT_SELECTED, findings);
    start(&mut session).await.unwrap();
    let text = tables::overview(&session.status).render(Format::Table);
    assert_eq!(text.matches("billing.app").count(), 1, "{text}");
}

#[test]
fn distinguishes_problems_from_blockers() {
    let mut status = LinkStatus { is_observed: true, ..LinkStatus::default() };
    let (subject, message) = ("orders".to_owned(), String::new());
    status.blockers.push(Problem { reason: Reason::TopicConflict, subject, message });
    assert_eq!(tables::uncounted_loss(&status), None);
    status.problems.clone_from(&status.blockers);
    assert!(tables::uncounted_loss(&status).unwrap().contains("TopicConflict orders"));
    let report = tables::overview(&status);
    let text = report.render(Format::Table);
    assert!(text.contains("\nPROBLEM ") && text.contains("\nBLOCKER "), "{text}");
    assert_eq!(report.render(Format::Json).matches("\"reason\"").count(), 2);
}

#[test]
fn only_promotion_is_synced_until_cutover() {
    for (kind, is_earlier) in [(CutoverKind::Promotion, false), (CutoverKind::Failover, true)] {
        let phase = LinkPhase::Finished(kind);
        let link = Link {
            phase,
            synced_at_ms: Some(1_000),
            stopped_at_ms: Some(9_000),
            ..Link::default()
        };
        let report = tables::overview(&LinkStatus { link, ..LinkStatus::default() });
        assert_eq!(report.render(Format::Table).contains("00:00:01Z"), is_earlier);
    }
}
