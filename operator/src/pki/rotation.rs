//! The replacement of authorities before their time: because somebody asks for it, for example
//! after a theft, or because their keys are lost.
//!
//! First everybody learns to trust the new ones. Then these sign, and what the old ones signed is
//! replaced. At last nobody trusts the old ones any more. Clients may read their Secret only when
//! they start, and nodes may be cut off for a day, so each step leaves them time. That counts from
//! the moment when the operator took the step: one that was away skips nothing.

use std::fmt;

use jiff::Timestamp;

use super::{Authorities, Authority, DAY, Takeover};

/// The text by which people ask for a replacement.
const ASKED: &str = "true";
/// What is between a step and its time in the text of a replacement.
const SINCE: &str = " since ";
/// How long nodes that run may take to read whom to trust: kubelets write the files within a minute
/// or so.
const READ: i64 = 2 * 60;

/// How far the new authorities of a cluster are. Its text is for people, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Replacement {
    step: Step,
    /// When the operator took this step.
    since: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// Nodes and clients are given the new authorities to trust.
    Trusted,
    /// One of them signs for clients: it is the brokers that have to trust that one.
    ForClients,
    /// The other one signs for nodes, too: clients have to trust it.
    ForNodes,
    /// The old ones are not trusted any more.
    Done,
}

impl Step {
    const ALL: [Self; 4] = [Self::Trusted, Self::ForClients, Self::ForNodes, Self::Done];

    fn name(self) -> &'static str {
        match self {
            Self::Trusted => "trusted",
            Self::ForClients => "sign for clients",
            Self::ForNodes => "sign for clients and nodes",
            Self::Done => "done",
        }
    }

    /// What follows, and after how long.
    fn next(self) -> Option<(Self, i64)> {
        match self {
            Self::Trusted => Some((Self::ForClients, 2 * DAY)),
            // Clients that start again in this time find all that is new in their Secret.
            Self::ForClients => Some((Self::ForNodes, 12 * DAY)),
            Self::ForNodes => Some((Self::Done, 7 * DAY)),
            Self::Done => None,
        }
    }
}

impl Replacement {
    /// Whether people ask for a replacement by this text.
    #[must_use]
    pub(crate) fn is_asked(said: &str) -> bool {
        said == ASKED
    }

    /// Reads the text of a replacement.
    #[must_use]
    pub(crate) fn parse(said: &str) -> Option<Self> {
        let (name, since) = said.split_once(SINCE)?;
        let step = Step::ALL.into_iter().find(|step| step.name() == name)?;
        Some(Self { step, since: since.parse::<Timestamp>().ok()?.as_second() })
    }

    /// Whether there are steps left.
    #[must_use]
    pub(crate) fn goes_on(self) -> bool {
        self.step != Step::Done
    }

    /// Whether the nodes are to have a certificate of the new authority.
    #[must_use]
    pub(crate) fn signs_for_nodes(self) -> bool {
        self.step == Step::ForNodes
    }

    /// Begins a replacement by the newest authorities, or takes its next step, if it is time.
    /// `said` is the text of the last step, or that of people who ask for it.
    /// `is_distributed` is whether the nodes have been given all authorities that there are, and
    /// the certificate that this step is for.
    pub(crate) fn advance(
        said: Option<&str>,
        is_distributed: bool,
        [nodes, clients]: [&mut Authorities; 2],
        now: i64,
    ) -> Option<Self> {
        let before = said.and_then(Self::parse);
        let going_on = before.filter(|it| it.goes_on());
        let is_due = said.is_some_and(Self::is_asked)
            || has_lost_keys(nodes, now)
            || has_lost_keys(clients, now);
        let after = match going_on {
            Some(it) if is_distributed && leads_on(nodes) && leads_on(clients) => {
                Some(it.next(now))
            }
            Some(it) => Some(it),
            None if is_due => Some(Self { step: Step::Trusted, since: now }),
            None => before,
        };
        let ends = going_on.is_some() && after.is_some_and(|it| it.step == Step::Done);
        for (authorities, signs) in [(nodes, Step::ForNodes), (clients, Step::ForClients)] {
            if ends {
                let newest = authorities.newest();
                authorities.all = authorities.all.split_off(newest);
            }
            authorities.takeover = after.and_then(|it| it.takeover(signs));
        }
        after
    }

    fn next(self, now: i64) -> Self {
        match self.step.next() {
            Some((step, pause)) if now - self.since >= pause => Self { step, since: now },
            _ => self,
        }
    }

    /// How far an authority is that signs from this step on.
    fn takeover(self, signs: Step) -> Option<Takeover> {
        let signs_at = self.reaches(signs);
        match self.step {
            Step::Done => None,
            step if step >= signs => Some(Takeover::Complete),
            Step::Trusted => Some(Takeover::Begun { known_at: self.since + READ, signs_at }),
            _ => Some(Takeover::Begun { known_at: self.since, signs_at }),
        }
    }

    /// When it comes to a later step, if nothing holds it up.
    fn reaches(self, later: Step) -> i64 {
        let between = Step::ALL.into_iter().filter(|step| (self.step..later).contains(step));
        let pauses = between.filter_map(Step::next).map(|(_, pause)| pause);
        self.since + pauses.sum::<i64>()
    }
}

impl fmt::Display for Replacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = Timestamp::from_second(self.since).unwrap_or_default();
        write!(f, "{}{SINCE}{since}", self.step.name())
    }
}

/// Whether the newest authority has just been made because no other has its key any more. If that
/// was long ago, nobody expects a replacement.
fn has_lost_keys(authorities: &Authorities, now: i64) -> bool {
    let [others @ .., newest] = authorities.all.as_slice() else { return false };
    // It begins at midnight of the day before it was made.
    let is_new = now - newest.facts.begins < 2 * DAY;
    is_new && !others.is_empty() && others.iter().all(|authority| authority.key.is_none())
}

/// Whether the newest authority leads to one of somebody else, if older ones do. It may not yet,
/// because that one cannot be used: clients that trust no other would refuse what the newest signs.
fn leads_on(authorities: &Authorities) -> bool {
    let leads = |authority: &Authority| !authority.chain.is_empty();
    authorities.all.last().is_some_and(leads) || !authorities.all.iter().any(leads)
}

#[cfg(test)]
mod tests;
