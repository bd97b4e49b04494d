//! State per caller, bounded in count, size and idle time.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_http_api::Principal;
use barnabas_runtime::fair::{Account, Party};
use tokio::time::Instant;

const ENTRIES_MAX: usize = 256;
const BYTES_MAX: usize = 128 << 20;
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Everything that ACLs and quotas depend on. A [`Principal`] compares by name only.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallerKey {
    account: Account,
    groups: Vec<Arc<str>>,
    address: IpAddr,
}

pub(crate) struct CallerCache<T> {
    /// Each value with the time of its last request.
    entries: BTreeMap<CallerKey, (Instant, Arc<T>)>,
}

impl CallerKey {
    pub(crate) fn new(principal: &Principal, address: IpAddr) -> Self {
        Self { account: Account::from(principal), groups: principal.groups().to_vec(), address }
    }
}

impl<T> CallerCache<T> {
    pub(crate) fn new() -> Self {
        Self { entries: BTreeMap::new() }
    }

    pub(crate) fn get(&mut self, key: CallerKey, now: Instant, new: impl FnOnce() -> T) -> Arc<T> {
        let (used, value) = self.entries.entry(key).or_insert_with(|| (now, Arc::new(new())));
        *used = now;
        Arc::clone(value)
    }

    /// Removes and returns the idle values, and the least recently used ones beyond the limits.
    /// Keeps values in use, whose removal would free nothing, and the newest one at any size.
    pub(crate) fn evict(&mut self, now: Instant, size: impl Fn(&T) -> usize) -> Vec<Arc<T>> {
        if self.entries.len() <= ENTRIES_MAX
            && self.entries.values().all(|(used, _)| now < *used + IDLE_TIMEOUT)
            && self.entries.values().map(|(_, value)| size(value)).sum::<usize>() <= BYTES_MAX
        {
            return Vec::new();
        }
        let mut entries: Vec<_> = self.entries.iter().collect();
        entries.sort_by_key(|(_, (used, _))| Reverse(*used));
        // Tenants take turns, so that one with many users or addresses evicts only its own values.
        let (mut turns, mut ordered) = (BTreeMap::<&Party, usize>::new(), Vec::new());
        for (key, entry) in entries {
            let turn = turns.entry(&key.account.party).or_default();
            *turn += 1;
            ordered.push((*turn, key, entry));
        }
        ordered.sort_by_key(|it| it.0);
        let (mut count, mut bytes, mut evicted) = (0, 0, Vec::<CallerKey>::new());
        for (_, key, (used, value)) in ordered {
            let total = bytes + size(value);
            let fits = count == 0 || (count < ENTRIES_MAX && total <= BYTES_MAX);
            if Arc::strong_count(value) > 1 || (fits && now < *used + IDLE_TIMEOUT) {
                (count, bytes) = (count + 1, total);
            } else {
                evicted.push(key.clone());
            }
        }
        evicted.iter().filter_map(|key| Some(self.entries.remove(key)?.1)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(principal: &Principal, host: u8) -> CallerKey {
        CallerKey::new(principal, IpAddr::from([10, 0, 0, host]))
    }

    #[test]
    fn separates_callers_whose_acls_may_differ() {
        let (mut cache, now, ann) = (CallerCache::new(), Instant::now(), Principal::user("ann"));
        let keys = [
            key(&ann, 1),
            key(&ann, 2),
            key(&Principal::user("bob"), 1),
            key(&ann.clone().with_groups(["admins".to_owned()]), 1),
            key(&ann.clone().with_tenant(Some("shop".into())), 1),
        ];
        for (index, key) in keys.into_iter().enumerate() {
            assert_eq!(*cache.get(key, now, || index), index);
        }
        assert_eq!(*cache.get(key(&ann, 1), now, || 9), 0);
    }

    #[test]
    fn evicts_from_tenant_with_most_callers() {
        let (mut cache, mut now) = (CallerCache::<Option<u8>>::new(), Instant::now());
        cache.get(key(&Principal::user("ann"), 1), now, || None);
        for host in 0..=u8::MAX {
            now += Duration::from_millis(1);
            let member = Principal::user(&host.to_string()).with_tenant(Some("shop".into()));
            cache.get(key(&member, host), now, || Some(host));
        }
        assert_eq!(cache.evict(now, |_| 0), [Arc::new(Some(0))]);
    }

    #[test]
    fn evicts_by_count_size_and_idle_time_unless_in_use() {
        let (mut cache, mut now) = (CallerCache::<usize>::new(), Instant::now());
        for index in 0..=ENTRIES_MAX {
            now += Duration::from_millis(1);
            cache.get(key(&Principal::user(&index.to_string()), 1), now, || index);
        }
        assert_eq!(cache.evict(now, |_| 0), [Arc::new(0)]);
        assert!(cache.evict(now, |_| BYTES_MAX / ENTRIES_MAX).is_empty());
        assert_eq!(cache.evict(now, |_| BYTES_MAX / 2).len(), ENTRIES_MAX - 2);
        let _in_use = cache.get(key(&Principal::user("ann"), 1), now, || 0);
        assert_eq!(cache.evict(now + IDLE_TIMEOUT, |_| 0).len(), 2);
        assert_eq!(cache.entries.len(), 1);
    }
}
