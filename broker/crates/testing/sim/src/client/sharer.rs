//! A member of a share group, which has single records for a while, not partitions (KIP-932).

mod membership;
mod session;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_wire::api::share_fetch::AcquiredRecords;
use tokio::sync::watch;
use tokio::time::Instant;

use self::membership::Membership;
use self::session::Session;
use super::{Lost, Router};
use crate::history::{History, LOCK_MS, Partition, Verdict};
use crate::random::Random;

const BACKOFF: Duration = Duration::from_millis(100);
const LOCK: Duration = Duration::from_millis(LOCK_MS);
/// The longest pause before a member fetches, and before it says what became of its records, ms.
const PAUSE_MS: u64 = 200;
/// How late a member is that has a record for too long, ms: others have it by then, and are not
/// done with it.
const LATE_MS: u64 = 300;
/// How often a slow member looks whether another one has its record.
const LOOK: Duration = Duration::from_millis(10);
/// How long members may take to get everything when all faults have ended.
const PATIENCE: Duration = Duration::from_secs(100);
/// After that, what was delivered so often that it may be given up is not waited for.
const QUIET: Duration = Duration::from_secs(20);

/// A share group, as all its members know it.
#[derive(Clone, Debug)]
pub struct ShareGroup {
    /// The group id that the members join with.
    pub name: String,
    /// Whether members often quit while they have records.
    pub churns: bool,
    /// What it consumes: all partitions of one topic.
    pub partitions: Vec<Partition>,
    /// How many producers still write there.
    pub producers: Arc<AtomicUsize>,
    /// Decides what members renew.
    pub renewals: Random,
    /// Whether members often need longer than a lock lasts, with and without a renewal.
    pub is_slow: bool,
}

impl ShareGroup {
    fn topic(&self) -> &str {
        &self.partitions[0].topic
    }
}

/// Makes a new group known: on return, its partitions have state. What a coordinator is asked for a
/// second time, because the first answer was lost, would begin the state anew.
pub async fn begin_share_group(router: &mut Router, group: &ShareGroup) {
    let mut member = Membership::new(router.random());
    while member.numbers.len() < group.partitions.len() {
        member.beat(router, group).await;
        tokio::time::sleep(BACKOFF).await;
    }
    member.leave(router, group).await;
}

/// Gets records, accepts most of them, gives some back, rejects or forgets others, renews the locks
/// of some, keeps some for too long, and dies.
#[derive(Debug)]
pub struct Sharer {
    router: Router,
    history: Arc<History>,
    group: ShareGroup,
    membership: Membership,
    session: Option<Session>,
}

impl Sharer {
    /// A member that has not joined yet.
    #[must_use]
    pub fn new(router: Router, history: Arc<History>, group: ShareGroup) -> Self {
        let membership = Membership::new(router.random());
        Self { router, history, group, membership, session: None }
    }

    /// Runs until it is stopped and the group is done with everything.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        while !*stop.borrow() {
            self.round(false).await;
            if self.router.random().chance(0.03) {
                self.end_session().await;
            } else if self.router.random().chance(0.01) {
                self.die();
            }
        }
        let since = Instant::now();
        while since.elapsed() < PATIENCE && !self.is_done(since.elapsed() > QUIET) {
            self.round(true).await;
        }
        self.end_session().await;
        self.membership.leave(&mut self.router, &self.group).await;
    }

    fn is_done(&self, forgives: bool) -> bool {
        let is_done =
            |partition: &Partition| self.history.first_undelivered(partition, forgives).is_none();
        self.group.producers.load(Ordering::Relaxed) == 0
            && self.group.partitions.iter().all(is_done)
    }

    /// Gets some records of one partition. `accepts`: does what it should with all of them.
    async fn round(&mut self, accepts: bool) {
        let pause = self.router.random().millis(0..PAUSE_MS);
        tokio::time::sleep(pause).await;
        self.membership.beat(&mut self.router, &self.group).await;
        let numbers = &self.membership.numbers;
        let session = self.session.take().filter(|it| numbers.contains(&it.partition.number));
        let session = match session {
            Some(session) => Ok(session),
            None => self.begin_session().await,
        };
        let Ok(mut session) = session else { return };
        let partition = session.partition.clone();
        match self.consume(&mut session, accepts).await {
            // The next partition gets its turn. What the member has there goes on.
            Ok(0) if self.membership.numbers.len() > 1 => {}
            Ok(_) => self.session = Some(session),
            Err(Lost) => {
                self.router.forget_leader(&partition);
                tokio::time::sleep(BACKOFF).await;
            }
        }
    }

    /// Returns how many runs of records there were.
    async fn consume(&mut self, session: &mut Session, accepts: bool) -> Result<usize, Lost> {
        let acquired = self.fetch(session).await?;
        if acquired.is_empty() {
            return Ok(0);
        }
        if !accepts && self.group.churns && self.router.random().chance(0.08) {
            self.quit(session).await;
            return Err(Lost);
        }
        if !accepts && self.group.is_slow && self.router.random().chance(0.15) {
            self.overstay(session, acquired[0].first_offset).await?;
            return Ok(acquired.len());
        }
        let random = self.router.random();
        let pause = if !accepts && random.chance(0.1) {
            LOCK + random.millis(0..LATE_MS)
        } else {
            random.millis(0..PAUSE_MS)
        };
        tokio::time::sleep(pause).await;
        let mut intents = self.intents(&acquired, accepts);
        let renewal_share = if self.group.is_slow { 0.3 } else { 0.1 };
        if !accepts && self.group.renewals.chance(renewal_share) {
            intents = self.renew(session, intents).await?;
        }
        if !intents.is_empty() {
            self.acknowledge(session, &intents).await?;
        }
        Ok(acquired.len())
    }

    /// Accepts a record after its lock has ended, if possible while another member has it.
    async fn overstay(&mut self, session: &mut Session, offset: i64) -> Result<(), Lost> {
        let (deadline, member) = (Instant::now() + LOCK + LOCK / 4, self.membership.id);
        while Instant::now() < deadline
            && !self.history.is_held_by_another(&session.partition, offset, member)
        {
            tokio::time::sleep(LOOK).await;
        }
        self.acknowledge(session, &[(offset, session::ACCEPT)]).await.map(drop)
    }

    /// Renews the locks of some records and acknowledges the others. Returns what is left to say,
    /// when the first locks may have ended.
    async fn renew(
        &mut self,
        session: &mut Session,
        mut intents: Vec<(i64, i8)>,
    ) -> Result<Vec<(i64, i8)>, Lost> {
        let random = self.group.renewals.clone();
        let mut later = Vec::new();
        for intent in &mut intents {
            if random.chance(0.5) {
                later.push(*intent);
                intent.1 = session::RENEW;
            }
        }
        if later.is_empty() {
            return Ok(intents);
        }
        // A slow member renews in time, and always finishes after the first lock would have ended.
        let pause_ms = if self.group.is_slow { LOCK_MS / 2..LOCK_MS * 3 / 4 } else { 0..LOCK_MS };
        tokio::time::sleep(random.millis(pause_ms.clone())).await;
        if self.acknowledge(session, &intents).await? == Verdict::NotHeld {
            return Ok(Vec::new());
        }
        tokio::time::sleep(random.millis(pause_ms)).await;
        Ok(later)
    }

    /// What the member says of records; nothing of those that it forgets.
    fn intents(&self, acquired: &[AcquiredRecords], accepts: bool) -> Vec<(i64, i8)> {
        let random = self.router.random();
        let offsets = acquired.iter().flat_map(|run| run.first_offset..=run.last_offset);
        let intent = |offset: i64| {
            let lot = if accepts { u64::MAX } else { random.within(0..100) };
            let kind = match lot {
                0..3 => return None,
                3..18 => session::RELEASE,
                18..25 => session::REJECT,
                _ => session::ACCEPT,
            };
            Some((offset, kind))
        };
        offsets.filter_map(intent).collect()
    }

    /// Disconnects without an acknowledgement, usually after leaving the group. A new member joins.
    async fn quit(&mut self, session: &Session) {
        if self.router.random().chance(0.7) {
            self.membership.leave(&mut self.router, &self.group).await;
        }
        session.connection.close();
        self.membership = Membership::new(self.router.random());
    }

    /// Another one comes. The coordinator keeps this one until its session ends.
    fn die(&mut self) {
        if let Some(session) = self.session.take() {
            session.connection.close();
        }
        self.membership = Membership::new(self.router.random());
    }
}
