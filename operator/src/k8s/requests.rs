//! Runs many requests with bounded concurrency and memory.

use futures::stream::{self, BoxStream, StreamExt};

/// Maximum number of concurrent requests per call.
pub(crate) const CONCURRENCY: usize = 16;

/// Runs `requests` and yields their results as they complete.
///
/// Pass a lazy iterator if there can be many: a future takes kilobytes before it starts. The stream
/// is boxed, because rustc cannot prove `Send` for an iterator's closures across an `await`.
pub(crate) fn concurrently<'a, I, F>(requests: I) -> BoxStream<'a, F::Output>
where
    I: IntoIterator<Item = F>,
    I::IntoIter: Send + 'a,
    F: Future + Send + 'a,
{
    stream::iter(requests).buffer_unordered(CONCURRENCY).boxed()
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn creates_requests_only_when_they_can_start() {
        let created = AtomicUsize::new(0);
        let requests = (0..1_000).map(|_| ready(created.fetch_add(1, Ordering::Relaxed)));
        let mut results = concurrently(requests);
        assert!(results.next().await.is_some());
        assert_eq!(created.load(Ordering::Relaxed), CONCURRENCY);
        assert_eq!(results.count().await, 999);
    }
}
