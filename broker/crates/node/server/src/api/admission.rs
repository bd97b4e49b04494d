//! Counts a request's lists, and reserves their memory, before they are decoded.

use barnabas_net::ListenerRole;
use barnabas_runtime::backpressure;
use barnabas_wire::{ApiKey, DecodeError, Decoder, Extent, Request};

use super::call::{BadRequest, Call, Excess};

/// The most entries in one list of a client's request.
const LIST_MAX: usize = 100_000;
/// The most entries in all lists of a client's request: the longest list of topics, and twice as
/// many partitions.
const ENTRIES_MAX: usize = 3 * LIST_MAX;
/// How long a fetch waits for records while it holds memory that others may need.
const RESERVED_WAIT_MAX_MS: i32 = 1_000;

impl Call {
    /// Decodes a request of any size. Only one with long lists waits, and pauses its connection
    /// meanwhile, so that later requests cannot overtake it.
    pub(super) async fn admit<R: Request>(&mut self) -> Result<R, BadRequest> {
        match self.decode() {
            Err(BadRequest::Decode(DecodeError::OverBudget { .. })) => {}
            decoded => return decoded,
        }
        if self.context.is_from_node() {
            return self.decode_within(Decoder::default_budget(self.frame_bytes));
        }
        let extent = self.count::<R>()?;
        Box::pin(self.reserve(extent)).await?;
        self.decode_within(extent.memory)
    }

    /// Shortens the `max_wait_ms` of a fetch that has reserved memory.
    pub(super) fn limit_wait(&self, wait_ms: i32) -> i32 {
        if self.list_memory.is_some() { wait_ms.min(RESERVED_WAIT_MAX_MS) } else { wait_ms }
    }

    fn count<R: Request>(&self) -> Result<Extent, BadRequest> {
        let excess = match self.body.outline::<R>(self.context.version, ENTRIES_MAX) {
            Ok((_, extent)) if extent.longest <= LIST_MAX => return Ok(extent),
            Ok(_) => Excess::Entries { max: LIST_MAX, of: "in one list" },
            Err(DecodeError::TooManyEntries(max)) => Excess::Entries { max, of: "in its lists" },
            Err(error) => return Err(error.into()),
        };
        Err(self.excessive(excess))
    }

    async fn reserve(&mut self, extent: Extent) -> Result<(), BadRequest> {
        let ctx = &self.context;
        if ctx.connection.role == ListenerRole::Controller && !ctx.is_direct_to_controller() {
            // The forwarding broker has reserved memory, and its connection must not pause.
            return Ok(());
        }
        let reserved = ctx.security().list_memory.reserve(&ctx.principal, extent);
        let permit = backpressure::apply(reserved).await.map_err(|it| self.excessive(it.into()))?;
        // These pass their lists to the group, and then wait for members that may need the memory.
        let is_rebalance = matches!(ctx.key, ApiKey::JoinGroup | ApiKey::SyncGroup);
        self.list_memory = (!is_rebalance).then_some(permit);
        Ok(())
    }
}
