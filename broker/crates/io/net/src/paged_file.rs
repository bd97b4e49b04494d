//! A file range that is being sent, one cached window at a time.

use std::fmt::{self, Debug, Formatter};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use barnabas_runtime::network::FileSlice;
use tokio::time::Instant;

/// Bytes paged in at a time, so that a large response does not evict its own data.
const WINDOW: usize = 1 << 20;
/// How long a window is assumed to stay cached while the peer is slow to read.
const WINDOW_LIFETIME: Duration = Duration::from_secs(1);

type Loading = Pin<Box<dyn Future<Output = io::Result<()>> + Send>>;

pub(super) struct PagedFile {
    /// The range up to the end of the current window.
    slice: FileSlice,
    len: usize,
    sent: usize,
    cached_at: Option<Instant>,
    loading: Option<Loading>,
}

impl PagedFile {
    pub(super) fn new(slice: FileSlice) -> Self {
        Self { len: slice.len, slice, sent: 0, cached_at: None, loading: None }
    }

    /// Waits until unsent bytes are cached. Returns a slice that ends with them, and the number of
    /// its bytes that were already sent.
    pub(super) fn poll_window(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<(&FileSlice, usize)>> {
        if self.loading.is_none() && !self.has_window() {
            match &self.slice.pager {
                Some(pager) if !pager.is_live() => {
                    let len = WINDOW.min(self.len - self.sent);
                    self.loading = Some(Arc::clone(pager).page_in(self.sent, len));
                    self.slice.len = self.sent + len;
                }
                _ => self.slice.len = self.len,
            }
        }
        if let Some(loading) = &mut self.loading {
            let loaded = ready!(loading.as_mut().poll(cx));
            self.loading = None;
            loaded?;
            self.cached_at = Some(Instant::now());
        }
        if let Some(pager) = &self.slice.pager {
            pager.check()?;
        }
        Poll::Ready(Ok((&self.slice, self.sent)))
    }

    pub(super) fn is_loading(&self) -> bool {
        self.loading.is_some()
    }

    fn has_window(&self) -> bool {
        self.sent < self.slice.len
            && self.cached_at.is_some_and(|at| at.elapsed() < WINDOW_LIFETIME)
    }

    /// Records sent bytes. Returns whether the range is complete.
    pub(super) fn advance(&mut self, count: usize) -> bool {
        self.sent += count;
        self.sent == self.len
    }
}

impl Debug for PagedFile {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "PagedFile({} of {} bytes sent)", self.sent, self.len)
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::future::poll_fn;

    use barnabas_runtime::network::Pager;

    use super::*;

    #[derive(Debug)]
    struct SlowPager {
        is_live: bool,
        is_truncated: bool,
    }

    impl Pager for SlowPager {
        fn check(&self) -> io::Result<()> {
            if self.is_truncated { Err(io::Error::other("truncated")) } else { Ok(()) }
        }

        fn is_live(&self) -> bool {
            self.is_live
        }

        fn page_in(self: Arc<Self>, _: usize, _: usize) -> Loading {
            Box::pin(async {
                tokio::time::sleep(2 * WINDOW_LIFETIME).await;
                Ok(())
            })
        }
    }

    fn paged(is_live: bool) -> PagedFile {
        let file = Arc::new(File::open("/dev/null").unwrap());
        let pager: Arc<dyn Pager> = Arc::new(SlowPager { is_live, is_truncated: false });
        PagedFile::new(FileSlice { file, position: 0, len: 2 * WINDOW, pager: Some(pager) })
    }

    /// The end of the next window, and whether it had to be loaded.
    async fn window(file: &mut PagedFile) -> (usize, bool) {
        let start = Instant::now();
        let end = poll_fn(|cx| file.poll_window(cx).map_ok(|(slice, _)| slice.len)).await;
        (end.unwrap(), !start.elapsed().is_zero())
    }

    #[tokio::test(start_paused = true)]
    async fn stops_within_a_window_after_a_truncation() {
        let mut file = paged(false);
        window(&mut file).await;
        assert!(!file.advance(10));
        file.slice.pager = Some(Arc::new(SlowPager { is_live: false, is_truncated: true }));
        assert!(poll_fn(|cx| file.poll_window(cx).map_ok(|_| ())).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn sends_live_data_at_once() {
        assert_eq!(window(&mut paged(true)).await, (2 * WINDOW, false));
    }

    #[tokio::test(start_paused = true)]
    async fn loads_each_window_and_reloads_for_a_slow_peer() {
        let mut file = paged(false);
        assert_eq!(window(&mut file).await, (WINDOW, true));
        assert!(!file.advance(10));
        assert_eq!(window(&mut file).await, (WINDOW, false));
        tokio::time::advance(WINDOW_LIFETIME).await;
        assert_eq!(window(&mut file).await, (WINDOW + 10, true));
        assert!(!file.advance(WINDOW));
        assert_eq!(window(&mut file).await, (2 * WINDOW, true));
        assert!(file.advance(WINDOW - 10));
    }
}
