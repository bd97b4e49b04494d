//! Authenticates with credentials whose character encoding is ambiguous.
//!
//! Java decodes a properties file as ISO 8859-1 even if it is UTF-8, so Java clients send a
//! different non-ASCII password than an editor shows.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use barnabas_client::SaslFailure;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;

/// Tries the credentials decoded as UTF-8, then as ISO 8859-1 if the broker rejects them.
#[derive(Debug)]
pub(super) struct CharsetFallback {
    utf8: Arc<dyn Dialer>,
    java: Arc<dyn Dialer>,
    /// Set once the fallback has succeeded, so that later connections skip the failing attempt.
    is_java: AtomicBool,
}

impl CharsetFallback {
    pub(super) fn new(utf8: Arc<dyn Dialer>, java: Arc<dyn Dialer>) -> Self {
        Self { utf8, java, is_java: AtomicBool::new(false) }
    }
}

impl Dialer for CharsetFallback {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            if !self.is_java.load(Ordering::Relaxed) {
                match self.utf8.dial(&host, port).await {
                    Err(error)
                        if SaslFailure::from_io_error(&error) == Some(SaslFailure::Rejected) => {}
                    outcome => return outcome,
                }
            }
            let stream = self.java.dial(&host, port).await?;
            self.is_java.store(true, Ordering::Relaxed);
            Ok(stream)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    /// Counts connection attempts and fails each with the given error, if any.
    #[derive(Debug)]
    struct Broker(Option<SaslFailure>, AtomicUsize);

    impl Dialer for Broker {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            self.1.fetch_add(1, Ordering::Relaxed);
            Box::pin(async move {
                match self.0 {
                    Some(failure) => Err(failure.with_message(String::new())),
                    None => Ok(Box::new(tokio::io::duplex(1).0) as Box<dyn PeerStream>),
                }
            })
        }
    }

    #[tokio::test]
    async fn falls_back_once_on_rejected_credentials() {
        let cases = [
            (None, [2, 0]),
            (Some(SaslFailure::Rejected), [1, 2]),
            (Some(SaslFailure::Mechanism), [2, 0]),
        ];
        for (failure, expected) in cases {
            let brokers = [failure, None].map(|it| Arc::new(Broker(it, AtomicUsize::new(0))));
            let [utf8, java] = brokers.clone();
            let charset = CharsetFallback::new(utf8, java);
            for _ in 0..2 {
                let is_connected = charset.dial("b", 1).await.is_ok();
                assert_eq!(is_connected, failure != Some(SaslFailure::Mechanism));
            }
            assert_eq!(brokers.map(|broker| broker.1.load(Ordering::Relaxed)), expected);
        }
    }
}
