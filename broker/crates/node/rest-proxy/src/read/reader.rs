//! Fills a page in rounds.
//!
//! The first round asks all leaders for the records that exist. If there are too few, later rounds
//! keep a long fetch outstanding at each leader, and end with the first response.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::{
    ClientError, FetchOptions, FetchedBatches, Isolation, Partition, Rejection,
};
use barnabas_http_api::{ApiError, Operation};
use barnabas_records::Codec;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::PartitionData;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};

use super::decoder::{Decoder, unreadable};
use super::fetcher::{Fetcher, Response, batches, rotate, size};
use super::options::ReadOptions;
use super::page::Page;
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{Result, from_kafka, within};

/// The size of a round, divided among its leaders. A larger batch is still returned whole.
const ROUND_BYTES: usize = 1 << 20;
const DECOMPRESSED_BYTES_MAX: usize = 32 << 20;
/// The default `socket.request.max.bytes`, so that every stored batch can at least be reported.
const FETCH_BYTES_MAX: usize = 100 << 20;
/// The size of each pool for Fetch responses that are being received.
const RECEIVING_BYTES: u32 = 8 << 20;
/// Batches are kept only if this many times their size is free. If they could fill the memory, no
/// reader would have room for its page.
const HEADROOM_FACTOR: usize = 3;
/// The longest wait of a round. Between rounds, a poll sends heartbeats and notices interruptions.
const ROUND_WAIT: Duration = Duration::from_millis(500);
/// The wait of a fetch that can outlive its poll.
const LONG_WAIT: Duration = Duration::from_secs(5);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// A page that takes longer to decode is returned as it is.
const DECODE_TIME_MAX: Duration = Duration::from_millis(500);

/// The partitions that a round could not read.
#[derive(Debug, Default)]
pub(crate) struct Round {
    pub out_of_range: Vec<Partition>,
    /// A failure that a later round may not have, such as a leader election.
    pub unavailable: Option<ClientError>,
}

impl Round {
    fn tolerate(&mut self, error: ClientError) -> Result<()> {
        if !error.is_retriable() && !error.is_not_found() {
            return Err(from_kafka(error));
        }
        self.unavailable = Some(error);
        Ok(())
    }
}

pub(crate) struct Reader<'a> {
    pub page: Page,
    ctx: Context<'a>,
    options: ReadOptions,
    fetcher: Fetcher,
    /// Whether a later poll can use the fetches that are outstanding at the end.
    is_poll: bool,
    decoder: Decoder<'a>,
    deadline: Instant,
    /// False for the first round, so that idle leaders do not delay records that already exist.
    may_wait: bool,
    /// Whether the last round may have missed records that exist, and that the page has room for.
    has_more: bool,
    /// The size of the batches that the current round holds.
    fetched_bytes: usize,
    /// Set if the last round dropped data for lack of memory.
    shortage: Option<ApiError>,
}

impl<'a> Reader<'a> {
    /// Creates the budget that all readers of a broker share.
    pub(crate) fn budget() -> ResponseBudget {
        ResponseBudget::new(RECEIVING_BYTES, FETCH_TIMEOUT).with_max_response_bytes(FETCH_BYTES_MAX)
    }

    /// Creates a reader whose fetches end with the request.
    pub(crate) fn new(ctx: Context<'a>, options: ReadOptions) -> Self {
        Self { is_poll: false, ..Self::for_poll(ctx, options, None) }
    }

    /// Creates a reader that continues the fetches of the `previous` poll.
    pub(crate) fn for_poll(
        ctx: Context<'a>,
        options: ReadOptions,
        previous: Option<Fetcher>,
    ) -> Self {
        let previous = previous.filter(|fetcher| fetcher.belongs_to(ctx));
        Self {
            page: Page::default(),
            ctx,
            options,
            fetcher: previous.unwrap_or_else(|| Fetcher::new(ctx)),
            is_poll: true,
            decoder: Decoder::new(ctx, options),
            deadline: Instant::now() + options.timeout,
            may_wait: false,
            has_more: false,
            fetched_bytes: 0,
            shortage: None,
        }
    }

    /// Empties the page. A new `epoch` discards all fetches.
    pub(crate) fn start_at(&mut self, positions: BTreeMap<Partition, i64>, epoch: u64) {
        self.page = Page::starting_at(positions);
        self.fetcher.enter(epoch);
    }

    pub(crate) fn is_done(&self) -> bool {
        self.page.is_full
            || (self.page.is_ready(&self.options) && !self.has_more)
            || Instant::now() >= self.deadline
            || self.ctx.is_interrupted()
            || self.ctx.session.check_fetch_quota().is_err()
    }

    /// Returns the page and the fetches for the next poll. Fails if the caller has lost access, or
    /// if a quota or the memory limit kept the page empty.
    pub(crate) fn finish(self) -> Result<(Page, Fetcher)> {
        self.check_access()?;
        let error = self.ctx.session.check_fetch_quota().err().or(self.shortage);
        error.filter(|_| self.page.count == 0).map_or(Ok((self.page, self.fetcher)), Err)
    }

    /// Fetches from the page's positions. Records before a failure are kept, and the failure is
    /// left to the next request.
    pub(crate) async fn round(&mut self) -> Result<Round> {
        let (mut round, retry_at) = (Round::default(), Instant::now() + RETRY_BACKOFF);
        (self.fetched_bytes, self.has_more, self.shortage) = (0, false, None);
        match Box::pin(self.fill(&mut round)).await {
            Err(error) if self.page.count == 0 => return Err(error),
            Err(_) => {
                self.page.is_full = true;
                // The responses that the round has dropped still count as outstanding.
                self.fetcher.discard();
            }
            Ok(()) => {}
        }
        self.ctx.request.reserve(self.page.size())?;
        self.page.is_full |= self.shortage.is_some() && self.page.count > 0;
        self.has_more &= self.shortage.is_none();
        let has_failed = self.shortage.is_some()
            || round.unavailable.is_some()
            || !round.out_of_range.is_empty();
        if (has_failed || self.page.positions.is_empty()) && !self.has_more && !self.is_done() {
            sleep_until(retry_at.min(self.deadline)).await;
        }
        self.may_wait = !self.has_more && self.shortage.is_none();
        Ok(round)
    }

    async fn fill(&mut self, round: &mut Round) -> Result<()> {
        let mut fetched = self.fetch(round).await?;
        if fetched.is_empty() {
            return Ok(());
        }
        rotate(&mut fetched);
        let _permit = self.ctx.decoders.acquire(self.ctx.caller.principal().into(), 1).await;
        let deadline = Instant::now() + DECODE_TIME_MAX;
        self.check_access()?;
        for response in fetched {
            if self.page.is_full {
                self.fetcher.keep(response, &self.ctx.request.memory);
            } else {
                self.decode_response(response, deadline).await?;
            }
        }
        Ok(())
    }

    /// A leader authorizes a fetch when it arrives, which can be long before its records are used.
    fn check_access(&self) -> Result<()> {
        if self.ctx.caller.is_revoked() {
            return Err(ApiError::new(401, "The login was revoked. Authenticate again."));
        }
        let mut topics: Vec<_> = self.page.positions.keys().map(|(topic, _)| topic).collect();
        topics.dedup();
        topics.into_iter().try_for_each(|topic| self.ctx.authorize_topic(Operation::Read, topic))
    }

    /// Returns the responses that have records.
    async fn fetch(&mut self, round: &mut Round) -> Result<Vec<Response>> {
        for error in self.fetcher.route(&self.page.positions).await? {
            round.tolerate(error)?;
        }
        let (options, mut fetched) = (self.fetch_options(), Vec::new());
        let is_long = self.is_poll && self.may_wait;
        if is_long {
            self.fetcher.spawn(&self.page.positions, options, &self.ctx.request.memory);
            self.fetcher.wait(self.deadline.min(Instant::now() + ROUND_WAIT)).await;
        }
        for response in self.fetcher.take_arrived() {
            fetched.extend(self.accept(response, round)?);
        }
        if is_long {
            return Ok(fetched);
        }
        if !fetched.is_empty() {
            // The leaders may have received further records since these responses.
            self.has_more = true;
            return Ok(fetched);
        }
        let fetches = self.fetcher.fetches(&self.page.positions, options);
        let mut fetches = FuturesUnordered::from_iter(fetches);
        while let Some(response) = fetches.next().await {
            fetched.extend(self.accept(response, round)?);
        }
        Ok(fetched)
    }

    /// Handles the errors of a response. Returns it if it has records that fit into memory.
    fn accept(&mut self, mut response: Response, round: &mut Round) -> Result<Option<Response>> {
        self.fetcher.receive(&mut response);
        self.has_more |= response.is_dropped;
        let mut errors = Vec::from_iter(response.error.take());
        for (partition, data) in response.partitions.extract_if(.., |it| !it.1.error_code.is_none())
        {
            if data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE {
                round.out_of_range.push(partition);
            } else if let Err(error) = Rejection::check(&partition.0, data.error_code, None) {
                errors.push(error.into());
            }
        }
        for error in errors {
            self.fetcher.forget_leaders();
            round.tolerate(error)?;
        }
        let bytes @ 1.. = response.size() else { return Ok(None) };
        if let Err(error) = self.reserve(HEADROOM_FACTOR * bytes) {
            self.shortage = Some(error);
            return Ok(None);
        }
        self.fetched_bytes += bytes;
        self.reserve(0)?;
        Ok(Some(response))
    }

    /// Reserves `bytes` in addition to the page and the current round's batches.
    fn reserve(&self, bytes: usize) -> Result<()> {
        self.ctx.request.reserve(self.fetched_bytes + self.page.size() + bytes)
    }

    /// A leader's part of a round.
    fn leader_bytes(&self) -> usize {
        self.options.max_bytes.min(ROUND_BYTES).div_ceil(self.fetcher.leader_count().max(1))
    }

    fn fetch_options(&self) -> FetchOptions {
        let wanted = self.fetcher.bytes_for(self.options.max_records - self.page.count);
        let max_bytes = i32::try_from(self.leader_bytes().min(wanted)).unwrap_or(i32::MAX);
        let wait = match (self.may_wait, self.is_poll) {
            (false, _) => Duration::ZERO,
            (true, false) => {
                ROUND_WAIT.min(self.deadline.saturating_duration_since(Instant::now()))
            }
            (true, true) => LONG_WAIT,
        };
        FetchOptions {
            wait,
            timeout: Some(wait + FETCH_TIMEOUT),
            // A former leader that lags would report a valid offset as out of range, and
            // `auto.offset.reset` would then skip or repeat records.
            is_leader_only: true,
            ..FetchOptions::new(self.options.isolation, max_bytes)
        }
    }

    async fn decode_response(&mut self, mut response: Response, deadline: Instant) -> Result<()> {
        // A fetch that was sized by the count may have been too small.
        let is_counted =
            self.options.max_records < usize::MAX && response.size() < self.leader_bytes();
        rotate(&mut response.partitions);
        for (partition, data) in response.partitions {
            let end = match self.options.isolation {
                Isolation::Committed => data.last_stable_offset,
                Isolation::Uncommitted => data.high_watermark,
            };
            if size(&data) > 0 {
                self.decode(&partition, data, deadline).await?;
            }
            if self.page.is_full {
                break;
            }
            let is_behind = self.page.positions.get(&partition).is_some_and(|next| *next < end);
            self.has_more |= is_counted && is_behind;
        }
        Ok(())
    }

    /// Advances the position only past records that are in the page or invisible to consumers.
    async fn decode(
        &mut self,
        from: &Partition,
        data: PartitionData,
        deadline: Instant,
    ) -> Result<()> {
        let Some(&start) = self.page.positions.get(from) else { return Ok(()) };
        let at = |offset: i64, error| {
            within(&format!("Cannot read offset {offset} of {}-{}", from.0, from.1), error)
        };
        let batch_cost = if is_compressed(&data) { UNKNOWN_BYTES } else { 0 };
        self.ctx.cpu.admit(size(&data).max(batch_cost)).await;
        for batch in FetchedBatches::new(data, DECOMPRESSED_BYTES_MAX) {
            let batch = batch.map_err(|error| at(start, unreadable(error)))?;
            for record in batch.records() {
                let record = record.map_err(|error| at(start, unreadable(error)))?;
                self.ctx.cpu.admit(0).await;
                if record.offset < start {
                    continue;
                }
                let json = self.decoder.record(from, &record).await;
                let json = json.map_err(|error| at(record.offset, error))?;
                if let Err(error) = self.reserve(json.len() + ",".len()) {
                    self.shortage = Some(error);
                    return Ok(());
                }
                if self.page.push(&json, &self.options) {
                    self.page.advance(from, record.offset + 1);
                }
                self.page.is_full |= Instant::now() >= deadline;
                if self.page.is_full {
                    return Ok(());
                }
            }
            self.page.advance(from, batch.next_offset());
            self.ctx.cpu.admit(batch_cost).await;
        }
        Ok(())
    }
}

fn is_compressed(data: &PartitionData) -> bool {
    batches(data).any(|batch| !matches!(batch.header.codec(), Ok(Codec::None)))
}
