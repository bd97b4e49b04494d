//! Early CA rotation, on request (for example after a key compromise) or because the keys are lost.
//!
//! The new CAs are distributed first. Then they start signing and certificates are reissued.
//! Finally the old CAs are removed. Each phase has a waiting period, because clients may read their
//! Secret only at startup and nodes may be partitioned for a day. The period starts when the
//! operator enters the phase, so operator downtime skips nothing.

use std::fmt;

use jiff::Timestamp;

use super::{Ca, CaSet, DAY, Takeover};

/// The annotation value that requests a rotation.
const REQUESTED: &str = "true";
/// Separates the phase from its start time in the annotation.
const SINCE: &str = " since ";
/// Time for running nodes to load a new trust bundle. The kubelet updates the files in about a
/// minute.
const PROPAGATION_DELAY: i64 = 2 * 60;

/// The state of a CA rotation, stored as human-readable text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CaRotation {
    phase: RotationPhase,
    /// The start of the current phase.
    since: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RotationPhase {
    /// The new CAs are distributed to nodes and clients.
    Trusted,
    /// The new clients CA signs, so brokers must trust it.
    ForClients,
    /// The new nodes CA also signs, so clients must trust it.
    ForNodes,
    /// The old CAs are no longer trusted.
    Done,
}

impl RotationPhase {
    const ALL: [Self; 4] = [Self::Trusted, Self::ForClients, Self::ForNodes, Self::Done];

    fn name(self) -> &'static str {
        match self {
            Self::Trusted => "trusted",
            Self::ForClients => "sign for clients",
            Self::ForNodes => "sign for clients and nodes",
            Self::Done => "done",
        }
    }

    /// The next phase and the delay before it.
    fn next(self) -> Option<(Self, i64)> {
        match self {
            Self::Trusted => Some((Self::ForClients, 2 * DAY)),
            // Clients that restart in this period load both the new CA and their new certificate.
            Self::ForClients => Some((Self::ForNodes, 12 * DAY)),
            Self::ForNodes => Some((Self::Done, 7 * DAY)),
            Self::Done => None,
        }
    }
}

impl CaRotation {
    /// Whether the annotation requests a rotation.
    #[must_use]
    pub(crate) fn is_requested(annotation: &str) -> bool {
        annotation == REQUESTED
    }

    /// Parses the stored state.
    #[must_use]
    pub(crate) fn parse(annotation: &str) -> Option<Self> {
        let (name, since) = annotation.split_once(SINCE)?;
        let phase = RotationPhase::ALL.into_iter().find(|phase| phase.name() == name)?;
        Some(Self { phase, since: since.parse::<Timestamp>().ok()?.as_second() })
    }

    /// Whether the rotation is in progress.
    #[must_use]
    pub(crate) fn is_in_progress(self) -> bool {
        self.phase != RotationPhase::Done
    }

    /// Whether the new CA must issue the node certificate.
    #[must_use]
    pub(crate) fn signs_for_nodes(self) -> bool {
        self.phase == RotationPhase::ForNodes
    }

    /// Starts a rotation to the newest CAs, or enters the next phase when due. `annotation` is the
    /// stored state or a rotation request. `is_distributed` is whether the nodes have received all
    /// CAs and the certificate for the current phase.
    pub(crate) fn advance(
        annotation: Option<&str>,
        is_distributed: bool,
        [nodes, clients]: [&mut CaSet; 2],
        now: i64,
    ) -> Option<Self> {
        let before = annotation.and_then(Self::parse);
        let in_progress = before.filter(|it| it.is_in_progress());
        let is_due = annotation.is_some_and(Self::is_requested)
            || has_lost_keys(nodes, now)
            || has_lost_keys(clients, now);
        let after = match in_progress {
            Some(it)
                if is_distributed && keeps_parent_chain(nodes) && keeps_parent_chain(clients) =>
            {
                Some(it.next(now))
            }
            Some(it) => Some(it),
            None if is_due => Some(Self { phase: RotationPhase::Trusted, since: now }),
            None => before,
        };
        let ends = in_progress.is_some() && after.is_some_and(|it| it.phase == RotationPhase::Done);
        for (cas, signs) in [(nodes, RotationPhase::ForNodes), (clients, RotationPhase::ForClients)]
        {
            if ends {
                let newest = cas.newest();
                cas.all = cas.all.split_off(newest);
            }
            cas.takeover = after.and_then(|it| it.takeover(signs));
        }
        after
    }

    fn next(self, now: i64) -> Self {
        match self.phase.next() {
            Some((phase, pause)) if now - self.since >= pause => Self { phase, since: now },
            _ => self,
        }
    }

    /// The state of a CA that starts signing in phase `signs`.
    fn takeover(self, signs: RotationPhase) -> Option<Takeover> {
        let signs_at = self.earliest_start(signs);
        match self.phase {
            RotationPhase::Done => None,
            phase if phase >= signs => Some(Takeover::Complete),
            RotationPhase::Trusted => {
                Some(Takeover::Started { known_at: self.since + PROPAGATION_DELAY, signs_at })
            }
            _ => Some(Takeover::Started { known_at: self.since, signs_at }),
        }
    }

    /// The earliest start of phase `later`.
    fn earliest_start(self, later: RotationPhase) -> i64 {
        let between =
            RotationPhase::ALL.into_iter().filter(|phase| (self.phase..later).contains(phase));
        let pauses = between.filter_map(RotationPhase::next).map(|(_, pause)| pause);
        self.since + pauses.sum::<i64>()
    }
}

impl fmt::Display for CaRotation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = Timestamp::from_second(self.since).unwrap_or_default();
        write!(f, "{}{SINCE}{since}", self.phase.name())
    }
}

/// Whether the newest CA was just created because all others lost their keys. An old loss must not
/// trigger an unexpected rotation.
fn has_lost_keys(cas: &CaSet, now: i64) -> bool {
    let [others @ .., newest] = cas.all.as_slice() else { return false };
    // Validity starts at midnight on the day before creation.
    let is_new = now - newest.fields.not_before < 2 * DAY;
    is_new && !others.is_empty() && others.iter().all(|ca| ca.key.is_none())
}

/// Whether the newest CA is cross-signed, or no CA is. If the parent CA is unusable the rotation
/// must wait, or clients that trust only the parent would reject new certificates.
fn keeps_parent_chain(cas: &CaSet) -> bool {
    let has_chain = |ca: &Ca| !ca.chain.is_empty();
    cas.all.last().is_some_and(has_chain) || !cas.all.iter().any(has_chain)
}

#[cfg(test)]
mod tests;
