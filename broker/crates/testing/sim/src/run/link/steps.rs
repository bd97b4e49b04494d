//! Times faults to the steps of a cut-over, which are too short for random faults to hit.

use barnabas_metadata::Image;
use barnabas_metadata::link::{DesiredState, LinkPhase, TopicAccess};
use tokio::time::Instant;

use crate::client::LINK;
use crate::random::Random;

/// The steps that show in the metadata, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CutoverStep {
    Requested,
    Claimed,
    Stopped,
    Sealing,
    Released,
    Finished,
}

/// Each step triggers at most one fault, so that the cut-over can complete.
#[derive(Debug, Default)]
pub(super) struct StepFaults {
    /// Revisions up to this one precede the request.
    earlier_revision: i64,
    requested_revision: Option<i64>,
    reached: Option<CutoverStep>,
    due: Vec<(Instant, CutoverStep)>,
}

impl StepFaults {
    /// Follows the first cut-over that is requested after `image`.
    pub(super) fn after(image: &Image) -> Self {
        let earlier_revision = image.links.get(LINK).map_or(0, |link| link.revision);
        Self { earlier_revision, ..Self::default() }
    }

    /// Returns a step whose fault is due.
    pub(super) fn poll(&mut self, image: &Image, random: &Random) -> Option<CutoverStep> {
        let now = Instant::now();
        if let Some(step) = self.step(image)
            && Some(step) > self.reached
        {
            self.reached = Some(step);
            if random.chance(0.6) {
                // A delay reaches the work between two steps, such as the final offset sync.
                self.due.push((now + random.millis(0..random.pick(&[1, 50, 1_500])), step));
            }
        }
        let index = self.due.iter().position(|(at, _)| *at <= now)?;
        Some(self.due.remove(index).1)
    }

    fn step(&mut self, image: &Image) -> Option<CutoverStep> {
        let link = image.links.get(LINK).filter(|link| link.revision > self.earlier_revision)?;
        if matches!(link.definition.state, DesiredState::Mirroring | DesiredState::Paused) {
            return None;
        }
        let requested = *self.requested_revision.get_or_insert(link.revision);
        let has = |access: TopicAccess| image.links.topics_of(LINK).any(|it| it.access == access);
        Some(match link.phase {
            LinkPhase::Mirroring if link.revision > requested => CutoverStep::Claimed,
            LinkPhase::Mirroring => CutoverStep::Requested,
            LinkPhase::Stopping(_) if has(TopicAccess::Released) => CutoverStep::Released,
            LinkPhase::Stopping(_) if has(TopicAccess::Sealing) => CutoverStep::Sealing,
            LinkPhase::Stopping(_) => CutoverStep::Stopped,
            LinkPhase::Finished(_) => CutoverStep::Finished,
        })
    }
}
