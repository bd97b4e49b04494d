//! One consumer instance.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_http_api::{ApiError, Caller};
use barnabas_runtime::{Unpoisoned, machine};
use tokio::sync::{Mutex as AsyncMutex, MutexGuard as AsyncGuard, Notify};
use tokio::time::{Instant, timeout};

use super::membership::Membership;
use super::positions::{Positions, Receipt};
use super::settings::Settings;
use crate::context::Context;
use crate::error::{INSTANCE_NOT_FOUND, Result};
use crate::read::{Fetcher, Page, Reader};

/// How long a request waits to learn whether the previous response was written.
const WRITE_WAIT: Duration = Duration::from_secs(5);
/// After this time, an unwritten response counts as cut off: its broker may have stopped.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the fetches of a poll are kept for the next one.
const FETCHER_IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Each principal has its own namespace of instances.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct InstanceId {
    pub principal: String,
    pub group: String,
    pub name: String,
}

#[derive(Debug)]
pub(super) struct Instance {
    pub id: InstanceId,
    /// The tenant of the principal at creation.
    pub tenant: Option<Arc<str>>,
    pub creator: Caller,
    pub settings: Settings,
    /// Locked separately, so that confirming a delivery never waits for the group coordinator.
    positions: Arc<Mutex<Positions>>,
    membership: AsyncMutex<Membership>,
    /// The fetches of the last poll, and its end. A running poll has taken them.
    fetcher: Mutex<Option<(Fetcher, Instant)>>,
    used_at: Mutex<Instant>,
    is_closed: AtomicBool,
    /// Locked after `positions`.
    write_started_at: Mutex<Instant>,
    write_finished: Notify,
}

impl Instance {
    pub(super) fn new(ctx: Context<'_>, id: InstanceId, settings: Settings) -> Self {
        let positions = Arc::new(Mutex::new(Positions::new(machine::random())));
        let (group, session) = (id.group.clone(), Arc::clone(ctx.session));
        let membership = Membership::new(group, settings, Arc::clone(&positions), session).into();
        let (used_at, is_closed) = (Instant::now().into(), false.into());
        let (write_started_at, write_finished) = (Instant::now().into(), Notify::new());
        Self {
            id,
            tenant: ctx.caller.principal().tenant().cloned(),
            creator: ctx.caller.clone(),
            settings,
            positions,
            membership,
            fetcher: Mutex::default(),
            used_at,
            is_closed,
            write_started_at,
            write_finished,
        }
    }

    pub(super) fn start_write(&self, receipt: Receipt) -> bool {
        let mut positions = self.positions();
        let is_current = positions.start_write(receipt);
        if is_current {
            *self.write_started_at.lock().unpoisoned() = Instant::now();
        }
        is_current
    }

    pub(super) fn finish_write(&self, receipt: &Receipt, is_written: bool) {
        self.positions().finish_write(receipt, is_written);
        self.write_finished.notify_waiters();
    }

    /// Waits for the outcome of the last poll's response, which the client's next request can
    /// overtake. Returns whether it is known.
    pub(super) async fn wait_for_write(&self) -> bool {
        let finished = self.write_finished.notified();
        let Some(receipt) = self.positions().unwritten().cloned() else { return true };
        let age = self.write_started_at.lock().unpoisoned().elapsed();
        if age >= WRITE_TIMEOUT {
            self.finish_write(&receipt, false);
        }
        let _ = timeout(WRITE_WAIT, finished).await;
        self.positions().unwritten().is_none_or(|it| it.version != receipt.version)
    }

    pub(super) fn positions(&self) -> MutexGuard<'_, Positions> {
        self.positions.lock().unpoisoned()
    }

    /// Locks the membership on behalf of a request, which counts as use.
    pub(super) async fn membership(&self, ctx: Context<'_>) -> Result<AsyncGuard<'_, Membership>> {
        let mut membership = self.membership.lock().await;
        if self.is_closed.load(Ordering::Relaxed) {
            return Err(not_found());
        }
        membership.session = Arc::clone(ctx.session);
        self.touch();
        Ok(membership)
    }

    pub(super) fn touch(&self) {
        *self.used_at.lock().unpoisoned() = Instant::now();
    }

    /// Sends a heartbeat if one is due, and returns the time since the last use.
    pub(super) async fn keep_alive(&self) -> Duration {
        let epoch = self.positions().epoch();
        self.fetcher.lock().unpoisoned().take_if(|(fetcher, since)| {
            fetcher.epoch() != epoch || since.elapsed() >= FETCHER_IDLE_TIMEOUT
        });
        let Ok(mut membership) = self.membership.try_lock() else {
            self.touch();
            return Duration::ZERO;
        };
        let idle = self.used_at.lock().unpoisoned().elapsed();
        membership.keep_alive().await;
        idle
    }

    pub(super) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        self.membership.lock().await.unsubscribe().await;
    }

    /// Acknowledges the previous poll and reads the next records, without moving past them.
    pub(super) async fn poll(&self, ctx: Context<'_>) -> Result<(Page, Receipt)> {
        let options = self.settings.read.with_query(&ctx.request.parameters()?)?;
        self.positions().acknowledge();
        self.membership(ctx).await?.commit_automatically().await;
        ctx.session.check_fetch_quota()?;
        let fetcher = self.fetcher.lock().unpoisoned().take().map(|(fetcher, _)| fetcher);
        let mut reader = Reader::for_poll(ctx, options, fetcher);
        let mut page_version = None;
        let version = loop {
            self.membership(ctx).await?.prepare_fetch().await?;
            let version = {
                let positions = self.positions();
                if page_version.replace(positions.version()) != page_version {
                    reader.start_at(positions.delivered(), positions.epoch());
                }
                positions.version()
            };
            let out_of_range = reader.round().await?.out_of_range;
            if !out_of_range.is_empty() {
                let membership = self.membership(ctx).await?;
                if self.positions().version() == version {
                    membership.reset(out_of_range).await?;
                }
            }
            if self.positions().version() != version {
                reader.page = Page::default();
            }
            if reader.is_done() {
                break version;
            }
        };
        let (page, fetcher) = reader.finish()?;
        *self.fetcher.lock().unpoisoned() = Some((fetcher, Instant::now()));
        let before = self.positions().delivered();
        let mut moved = page.positions.clone();
        moved.retain(|partition, offset| before.get(partition) != Some(offset));
        let starts = before.into_iter().filter(|(it, _)| moved.contains_key(it)).collect();
        let receipt = Receipt {
            version,
            positions: moved.into_iter().collect(),
            starts,
            records: page.count,
        };
        Ok((page, receipt))
    }
}

pub(super) fn not_found() -> ApiError {
    let message = "Consumer instance not found. It may have expired, or its broker may have \
                   stopped. Create it again to resume from the committed offsets.";
    ApiError::new(INSTANCE_NOT_FOUND, message)
}
