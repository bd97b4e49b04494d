//! Livelock detection. Simulated time advances only while all tasks are idle, so tasks that keep
//! waking each other would hang the simulation.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use barnabas_runtime::Unpoisoned;
use tokio::runtime::Builder;
use tokio::time::Instant;

/// Far more polls of tasks than a cluster needs in one millisecond.
const POLLS_MAX: u64 = 250_000;

/// Makes the runtime panic if its time stops advancing.
pub(crate) fn forbid(builder: &mut Builder) {
    let (polls, before) = (AtomicU64::new(0), Mutex::new(None));
    builder.on_before_task_poll(move |_| {
        if polls.fetch_add(1, Ordering::Relaxed).is_multiple_of(POLLS_MAX) {
            let now = Some(Instant::now());
            let before = std::mem::replace(&mut *before.lock().unpoisoned(), now);
            assert!(before != now, "livelock: simulated time is not advancing");
        }
    });
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    #[should_panic(expected = "livelock")]
    fn busy_task_fails_simulation() {
        let mut builder = Builder::new_current_thread();
        forbid(builder.enable_time().start_paused(true));
        builder.build().unwrap().block_on(async {
            tokio::spawn(async {
                loop {
                    tokio::task::yield_now().await;
                }
            });
            tokio::time::sleep(Duration::from_secs(1)).await;
        });
    }
}
