//! Memory accounting for requests and unsent responses.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::fair::{Account, Party};
use barnabas_security::Principal;
use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::ApiError;

/// The charge for a request without a body. Bounds the number of running requests, including
/// abandoned ones.
const REQUEST_BYTES: usize = 8 << 10;
/// What a principal may use even if others have exhausted the pool, until its tenant holds
/// three quarters of it.
const GUARANTEED_BYTES: usize = 64 << 10;
/// Data that was read ahead may fill the pool's capacity divided by this.
const READ_AHEAD_DIVISOR: usize = 8;

/// A pool of which one party may reserve at most half. Reservations never wait.
#[derive(Debug)]
pub(crate) struct MemoryPool {
    capacity: usize,
    usage: Mutex<PoolUsage>,
    read_ahead: Arc<Semaphore>,
}

#[derive(Debug, Default)]
struct PoolUsage {
    total: usize,
    by_party: HashMap<Party, usize>,
    by_principal: HashMap<Account, usize>,
}

/// The memory of one request, released on drop.
#[derive(Debug)]
pub(crate) struct Reservation {
    pool: Arc<MemoryPool>,
    principal: Principal,
    bytes: usize,
    _read_ahead: Option<OwnedSemaphorePermit>,
}

/// A running request's share of `http.api.max.buffered.bytes`. The default is unlimited.
#[derive(Clone, Debug, Default)]
pub struct MemoryShare(Option<Arc<Mutex<Reservation>>>);

struct AccountedBody {
    body: Bytes,
    _share: MemoryShare,
}

impl MemoryShare {
    pub(crate) fn new(reservation: Option<Reservation>) -> Self {
        Self(reservation.map(|it| Arc::new(Mutex::new(it))))
    }

    /// Grows or shrinks the share.
    pub(crate) fn resize(&self, bytes: usize) -> Result<(), ApiError> {
        let Some(reservation) = &self.0 else { return Ok(()) };
        let mut reservation = reservation.lock().unpoisoned();
        // Rounding avoids locking the pool for every record.
        let bytes = reservation.pool.cap(bytes) / REQUEST_BYTES * REQUEST_BYTES;
        if bytes + REQUEST_BYTES < reservation.bytes {
            reservation.resize_if(bytes + REQUEST_BYTES, |_| true);
        }
        reservation.grow_to(bytes)
    }

    /// Charges the same principal for state that outlives the request, unless it is under 8 KiB.
    ///
    /// # Errors
    ///
    /// 503 if the principal or the API has too much data in flight.
    pub fn retain(&self, bytes: usize) -> Result<Self, ApiError> {
        let reservation = self.0.as_ref().filter(|_| bytes >= REQUEST_BYTES);
        let Some(reservation) = reservation else { return Ok(Self::default()) };
        let reservation = reservation.lock().unpoisoned();
        Ok(Self::new(Some(reservation.pool.reserve(&reservation.principal, bytes)?)))
    }

    /// An empty share of the same principal, for a task that outlives the request.
    #[must_use]
    pub fn detach(&self) -> Self {
        Self::new(self.0.as_ref().map(|reservation| {
            let reservation = reservation.lock().unpoisoned();
            reservation.pool.empty(&reservation.principal)
        }))
    }

    /// Charges the same principal for data that a later request may need. All such data has a small
    /// part of the memory, so that it cannot crowd out requests. `None` means: drop the data.
    #[must_use]
    pub fn read_ahead(&self, bytes: usize) -> Option<Self> {
        let Some(reservation) = &self.0 else { return Some(Self::default()) };
        let Reservation { pool, principal, .. } = &*reservation.lock().unpoisoned();
        let permits = u32::try_from(bytes.saturating_add(REQUEST_BYTES)).ok()?;
        let permit = Arc::clone(&pool.read_ahead).try_acquire_many_owned(permits).ok()?;
        let mut reserved = pool.reserve(principal, bytes).ok()?;
        reserved._read_ahead = Some(permit);
        Some(Self::new(Some(reserved)))
    }

    /// Counts a response body until it is dropped. This may exceed the limits, because the request
    /// has already taken effect; further requests are then rejected.
    pub(crate) fn attach(self, body: Bytes) -> Bytes {
        let Some(reservation) = &self.0 else { return body };
        reservation.lock().unpoisoned().resize_if(body.len(), |_| true);
        Bytes::from_owner(AccountedBody { body, _share: self })
    }
}

impl MemoryPool {
    pub(crate) fn new(capacity: usize) -> Arc<Self> {
        let read_ahead = Arc::new(Semaphore::new(capacity / READ_AHEAD_DIVISOR));
        Arc::new(Self { capacity, usage: Mutex::default(), read_ahead })
    }

    /// Caps the charge for a request, so that any single one can complete.
    pub(crate) fn cap(&self, bytes: usize) -> usize {
        bytes.min(self.capacity / 4)
    }

    pub(crate) fn reserve(
        self: &Arc<Self>,
        principal: &Principal,
        body_bytes: usize,
    ) -> Result<Reservation, ApiError> {
        let mut reservation = self.empty(principal);
        reservation.grow_to(body_bytes)?;
        Ok(reservation)
    }

    fn empty(self: &Arc<Self>, principal: &Principal) -> Reservation {
        let (pool, principal) = (Arc::clone(self), principal.clone());
        Reservation { pool, principal, bytes: 0, _read_ahead: None }
    }
}

impl Reservation {
    /// Makes room for a request body of `body_bytes`.
    pub(crate) fn grow_to(&mut self, body_bytes: usize) -> Result<(), ApiError> {
        let (bytes, capacity) = (body_bytes.saturating_add(REQUEST_BYTES), self.pool.capacity);
        let fits = |[own, party, total]: [usize; 3]| {
            let is_guaranteed = own <= GUARANTEED_BYTES && party - own <= capacity / 4 * 3;
            is_guaranteed || (party <= capacity / 2 && total <= capacity)
        };
        if bytes <= self.bytes || self.resize_if(bytes, fits) {
            return Ok(());
        }
        Err(ApiError::unavailable(
            "Too much data is in flight (http.api.max.buffered.bytes). Retry with fewer \
             concurrent requests.",
        ))
    }

    /// `fits` receives the resulting usage of the principal, of its party and of the pool.
    fn resize_if(&mut self, bytes: usize, fits: impl FnOnce([usize; 3]) -> bool) -> bool {
        let account = Account::from(&self.principal);
        let mut usage = self.pool.usage.lock().unpoisoned();
        let own = usage.by_principal.get(&account).copied().unwrap_or(0);
        let party = usage.by_party.get(&account.party).copied().unwrap_or(0);
        let [own, party, total] =
            [own, party, usage.total].map(|used| (used - self.bytes).saturating_add(bytes));
        if !fits([own, party, total]) {
            return false;
        }
        (usage.total, self.bytes) = (total, bytes);
        set_usage(&mut usage.by_party, account.party.clone(), party);
        set_usage(&mut usage.by_principal, account, own);
        true
    }
}

fn set_usage<K: Eq + Hash>(usage: &mut HashMap<K, usize>, key: K, bytes: usize) {
    match bytes {
        0 => usage.remove(&key),
        _ => usage.insert(key, bytes),
    };
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.resize_if(0, |_| true);
    }
}

impl AsRef<[u8]> for AccountedBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_each_principal_and_the_total() {
        let pool = MemoryPool::new(1 << 20);
        let reserve = |user, kib: usize| pool.reserve(&Principal::user(user), kib << 10);
        let first = reserve("a", 504).unwrap();
        assert!(reserve("a", 0).is_err());
        let second = reserve("b", 504).unwrap();
        assert!(reserve("c", 100).is_err());
        assert!(reserve("c", 1).is_ok());
        drop((first, second));
        let usage = pool.usage.lock().unwrap();
        assert_eq!((usage.total, usage.by_principal.len()), (0, 0));
    }

    #[test]
    fn running_requests_compete_for_their_principals_half() {
        let pool = MemoryPool::new(1 << 20);
        let share = |user| MemoryShare::new(Some(pool.reserve(&Principal::user(user), 0).unwrap()));
        let [first, second, other] = ["a", "a", "b"].map(share);
        first.resize(usize::MAX).unwrap();
        assert_eq!(second.resize(256 << 10).unwrap_err().error_code, 503);
        other.resize(256 << 10).unwrap();
        first.resize(0).unwrap();
        second.resize(256 << 10).unwrap();
        drop((first, second, other));
        assert_eq!(pool.usage.lock().unwrap().total, 0);
    }

    #[test]
    fn retained_state_counts_after_its_request() {
        let pool = MemoryPool::new(1 << 20);
        let share = || MemoryShare::new(pool.reserve(&Principal::user("a"), 0).ok());
        let retained = share().retain(300 << 10).unwrap();
        assert!(share().retain(300 << 10).is_err());
        drop(retained);
        assert!(share().retain(300 << 10).is_ok());
    }

    #[test]
    fn read_ahead_counts_and_leaves_room_for_requests() {
        let pool = MemoryPool::new(1 << 20);
        let share = MemoryShare::new(pool.reserve(&Principal::user("a"), 0).ok()).detach();
        let used = || pool.usage.lock().unwrap().total;
        assert_eq!(used(), 0);
        let held = share.read_ahead(100 << 10).unwrap();
        assert_eq!(used(), 108 << 10);
        assert!(share.read_ahead(20 << 10).is_none());
        drop(held);
        assert!(share.read_ahead(120 << 10).is_some());
        let _request = pool.reserve(&Principal::user("a"), 500 << 10).unwrap();
        assert!(share.read_ahead(1).is_none());
    }

    #[test]
    fn users_of_a_tenant_share_one_half() {
        let pool = MemoryPool::new(1 << 20);
        let member = |user: &str| Principal::user(user).with_tenant(Some("shop".into()));
        let _first = pool.reserve(&member("a"), 504 << 10).unwrap();
        assert!(pool.reserve(&member("b"), 100 << 10).is_err());
        assert!(pool.reserve(&member("b"), 1 << 10).is_ok());
        assert!(pool.reserve(&Principal::user("c"), 504 << 10).is_ok());
    }
}
