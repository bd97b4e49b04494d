//! Why connections did not come about, in the words of those who tried.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;

/// A dialer that remembers its last failure for each address. The connections above it pass on
/// only what kind of failure it was.
#[derive(Debug)]
pub(crate) struct Reasons {
    inner: Arc<dyn Dialer>,
    failed: Mutex<BTreeMap<(String, u16), String>>,
}

impl Reasons {
    pub(crate) fn new(inner: Arc<dyn Dialer>) -> Self {
        Self { inner, failed: Mutex::default() }
    }

    /// Why there was no connection to an address at the last attempt.
    pub(crate) fn of(&self, host: &str, port: u16) -> Option<String> {
        self.failed.lock().unpoisoned().get(&(host.to_owned(), port)).cloned()
    }
}

impl Dialer for Reasons {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let dialed = self.inner.dial(&host, port).await;
            let mut failed = self.failed.lock().unpoisoned();
            match &dialed {
                Ok(_) => failed.remove(&(host, port)),
                Err(error) => failed.insert((host, port), error.to_string()),
            };
            drop(failed);
            dialed
        })
    }
}
