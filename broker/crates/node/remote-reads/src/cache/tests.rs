use std::future::ready;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::time::advance;

use super::*;

/// Odd values are consumed.
impl Cached for u8 {
    fn weight(&self) -> u64 {
        10
    }

    fn is_consumed(&self) -> bool {
        self % 2 == 1
    }
}

async fn filled(values: &[u8]) -> Cache<u8, u8> {
    let cache = Cache::default();
    for &value in values {
        loaded(|| cache.get_or_load(value, || Ok(ready(Ok(value))))).await.unwrap();
        advance(Duration::from_millis(1)).await;
    }
    cache
}

fn trim(cache: &Cache<u8, u8>, bytes: u64, entries: usize) -> Vec<u8> {
    cache.trim(Size { bytes, entries }).iter().map(|value| **value).collect()
}

#[tokio::test(start_paused = true)]
async fn shares_one_load_and_retries_failures_after_delay() {
    let (cache, loads) = (Cache::<u8, u8>::default(), AtomicUsize::new(0));
    let lookup = || {
        cache.get_or_load(0, || match loads.fetch_add(1, Ordering::Relaxed) {
            0 => Ok(ready(Err(LoadError::Missing(0)))),
            _ => Ok(ready(Ok(2))),
        })
    };
    let (first, second) = tokio::join!(loaded(lookup), loaded(lookup));
    assert!(first.is_err() && second.is_err());
    advance(RETRY_AFTER).await;
    assert_eq!(*loaded(lookup).await.unwrap(), 2);
    assert_eq!(loads.load(Ordering::Relaxed), 2);
}

#[tokio::test(start_paused = true)]
async fn protects_new_values_until_consumed() {
    let cache = filled(&[2, 3]).await;
    assert_eq!(trim(&cache, 0, 9), [3]);
    advance(PROTECTED_FOR).await;
    assert_eq!(trim(&cache, 0, 9), [2]);
}

#[tokio::test(start_paused = true)]
async fn evicts_consumed_values_before_least_recently_used() {
    let cache = filled(&[2, 4, 6, 7]).await;
    advance(PROTECTED_FOR).await;
    assert!(cache.get(&2).is_some());
    assert_eq!(trim(&cache, 20, 9), [7, 4]);
    assert_eq!(trim(&cache, 20, 1), [6]);
}

#[tokio::test(start_paused = true)]
async fn limits_consumed_values_separately() {
    let cache = filled(&[2, 3, 5, 7]).await;
    assert!(cache.get(&3).is_some());
    assert_eq!(cache.trim_consumed(20), [Arc::new(5)]);
}

#[tokio::test(start_paused = true)]
async fn expires_unused_values() {
    let cache = filled(&[2, 3]).await;
    assert_eq!(cache.active_size(), Size { bytes: 10, entries: 1 });
    advance(ACTIVE_FOR).await;
    assert_eq!(cache.active_size(), Size::default());
    assert!(trim(&cache, 99, 9).is_empty());
    advance(KEPT_FOR).await;
    assert_eq!(trim(&cache, 99, 9), [2, 3]);
}
