//! Matches a client's regular expression against many names.

use std::collections::VecDeque;
use std::time::Duration;

use barnabas_groups::TopicPattern;
use barnabas_runtime::cpu::THREAD_MEMORY_BYTES;
use barnabas_wire::ErrorCode;
use tokio::time::Instant;

use super::context::RequestContext;

const INLINE_TIME: Duration = Duration::from_millis(1);
/// A worst-case pattern takes milliseconds per 100 bytes.
const INLINE_NAME_BYTES_MAX: usize = 249;
/// The length of one job, after which other principals get their turn.
const JOB_TIME: Duration = Duration::from_millis(10);

struct Search {
    pattern: TopicPattern,
    remaining: VecDeque<String>,
    found: Vec<String>,
}

/// The names that match, in their order. Moves to the CPU pool if matching takes long.
pub(super) async fn matching(
    ctx: &RequestContext,
    pattern: TopicPattern,
    names: Vec<String>,
) -> Result<Vec<String>, ErrorCode> {
    let search = Search { pattern, remaining: names.into(), found: Vec::new() };
    let mut search = search.advance(INLINE_TIME, INLINE_NAME_BYTES_MAX);
    while !search.remaining.is_empty() {
        let job = ctx.compute(THREAD_MEMORY_BYTES, move || search.advance(JOB_TIME, usize::MAX));
        search = job.await.map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
    }
    Ok(search.found)
}

impl Search {
    /// Stops after `time`, or before a name that is too long.
    fn advance(mut self, time: Duration, name_bytes_max: usize) -> Self {
        let started = Instant::now();
        while let Some(name) = self.remaining.pop_front() {
            if name.len() > name_bytes_max {
                self.remaining.push_front(name);
                break;
            }
            if self.pattern.matches(&name) {
                self.found.push(name);
            }
            if started.elapsed() >= time {
                break;
            }
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resumes_after_each_limit() {
        let pattern = TopicPattern::new("a.*").unwrap();
        let remaining = ["a", "b", "a-long", "a2"].map(str::to_owned).into();
        let search = Search { pattern, remaining, found: Vec::new() }.advance(Duration::ZERO, 2);
        assert_eq!(search.remaining.len(), 3);
        let search = search.advance(Duration::MAX, 2);
        assert_eq!(search.remaining.len(), 2);
        assert_eq!(search.advance(Duration::MAX, usize::MAX).found, ["a", "a-long", "a2"]);
    }
}
