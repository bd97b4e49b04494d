//! Tasks that end with their owner.

use barnabas_runtime::machine;
use tokio::task::JoinHandle;

/// A task that is aborted when dropped.
pub(super) struct Task(JoinHandle<()>);

impl Task {
    pub(super) fn spawn(future: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(machine::spawn(future))
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}
