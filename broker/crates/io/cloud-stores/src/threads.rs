//! The threads that run requests. They start when the first cloud store is opened.

use std::io;
use std::sync::LazyLock;

use barnabas_objects::StoreError;
use tokio::runtime::{Builder, Runtime};

const MAX_THREADS: usize = 8;

pub(crate) fn runtime() -> Result<&'static Runtime, StoreError> {
    static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Builder::new_multi_thread()
            .worker_threads(cores.div_ceil(2).min(MAX_THREADS))
            .max_blocking_threads(MAX_THREADS)
            .thread_name("object-store")
            .enable_all()
            .build()
    });
    let failed = |error| StoreError::Unavailable(format!("cannot start threads: {error}"));
    RUNTIME.as_ref().map_err(failed)
}
