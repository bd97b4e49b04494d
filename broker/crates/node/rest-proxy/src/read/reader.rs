//! Fills a page in rounds of one Fetch per leader. Nothing is buffered between HTTP requests.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{
    Client, ClientConfig, ClientError, FetchOptions, FetchedBatches, FetchedPartitions, Partition,
    Rejection,
};
use barnabas_client::{PeerAddress, ResponseBudget};
use barnabas_http_api::ApiError;
use barnabas_records::{Batches, Codec};
use barnabas_runtime::machine;
use barnabas_wire::api::fetch::PartitionData;
use barnabas_wire::{ErrorCode, Records};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};

use super::decoder::{Decoder, unreadable};
use super::options::ReadOptions;
use super::page::Page;
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{Result, from_kafka, within};
use crate::metadata;
use crate::sessions::check_quota;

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
const WAIT: Duration = Duration::from_millis(500);
/// A round ends when all leaders have responded, so an idle leader delays records by this much.
const WAIT_WITH_SEVERAL_LEADERS: Duration = Duration::from_millis(100);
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
    client: Client,
    decoder: Decoder<'a>,
    deadline: Instant,
    /// False for the first round, so that idle leaders do not delay records that already exist.
    may_wait: bool,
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

    pub(crate) fn new(ctx: Context<'a>, options: ReadOptions) -> Result<Self> {
        let idle = ctx.session.take_fetcher()?;
        let client = idle.unwrap_or_else(|| {
            let (cluster, budget) = (&ctx.services.cluster, Some(ctx.fetch_budget.clone()));
            let config = ClientConfig { budget, ..cluster.client_config() };
            Client::new(cluster.dialer(ctx.caller), config)
        });
        let (decoder, deadline) = (Decoder::new(ctx, options), Instant::now() + options.timeout);
        Ok(Self {
            page: Page::default(),
            ctx,
            options,
            client,
            decoder,
            deadline,
            may_wait: false,
            fetched_bytes: 0,
            shortage: None,
        })
    }

    pub(crate) fn is_done(&self) -> bool {
        self.page.is_ready(&self.options)
            || Instant::now() >= self.deadline
            || self.ctx.is_interrupted()
            || check_quota(&self.client).is_err()
    }

    /// Returns the page, or an error if a quota or the memory limit kept it empty.
    pub(crate) fn finish(self) -> Result<Page> {
        let error = check_quota(&self.client).err().or(self.shortage);
        self.ctx.session.return_fetcher(self.client);
        error.filter(|_| self.page.count == 0).map_or(Ok(self.page), Err)
    }

    /// Fetches from the page's positions. Records before a failure are kept, and the failure is
    /// left to the next request.
    pub(crate) async fn round(&mut self) -> Result<Round> {
        let (mut round, retry_at) = (Round::default(), Instant::now() + RETRY_BACKOFF);
        (self.fetched_bytes, self.shortage) = (0, None);
        match Box::pin(self.fill(&mut round)).await {
            Err(error) if self.page.count == 0 => return Err(error),
            Err(_) => self.page.is_full = true,
            Ok(()) => {}
        }
        self.ctx.request.reserve(self.page.size())?;
        self.page.is_full |= self.shortage.is_some() && self.page.count > 0;
        let has_failed = self.shortage.is_some()
            || round.unavailable.is_some()
            || !round.out_of_range.is_empty();
        if (has_failed || self.page.positions.is_empty()) && !self.is_done() {
            sleep_until(retry_at.min(self.deadline)).await;
        }
        self.may_wait = true;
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
        for (partition, data) in fetched {
            self.decode(&partition, data, deadline).await?;
            if self.page.is_full {
                break;
            }
        }
        Ok(())
    }

    /// Returns the partitions that have data.
    async fn fetch(&mut self, round: &mut Round) -> Result<FetchedPartitions> {
        let positions = &self.page.positions;
        let metadata = metadata::of_partitions(&self.ctx.session.control, positions.keys()).await?;
        let mut leaders: BTreeMap<&PeerAddress, Vec<_>> = BTreeMap::new();
        for (partition, offset) in positions {
            match metadata.leader(&partition.0, partition.1) {
                Ok(leader) => leaders.entry(leader).or_default().push((partition.clone(), *offset)),
                Err(error) => round.tolerate(error)?,
            }
        }
        let options = self.fetch_options(leaders.len().max(1));
        let (mut sends, mut fetched) = (FuturesUnordered::new(), Vec::new());
        for (leader, mut positions) in leaders {
            rotate(&mut positions);
            sends.push(self.client.fetch(leader, positions, options));
        }
        while let Some(response) = sends.next().await {
            let response = response.or_else(|error| round.tolerate(error).map(|()| Vec::new()))?;
            let bytes: usize = response.iter().map(|(_, data)| size(data)).sum();
            if let Err(error) = self.reserve(HEADROOM_FACTOR * bytes) {
                self.shortage = Some(error);
                continue;
            }
            self.fetched_bytes += bytes;
            self.reserve(0)?;
            for (partition, data) in response {
                if data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE {
                    round.out_of_range.push(partition);
                } else if let Err(error) = Rejection::check(&partition.0, data.error_code, None) {
                    round.tolerate(error.into())?;
                } else if size(&data) > 0 {
                    fetched.push((partition, data));
                }
            }
        }
        Ok(fetched)
    }

    /// Reserves `bytes` in addition to the page and the current round's batches.
    fn reserve(&self, bytes: usize) -> Result<()> {
        self.ctx.request.reserve(self.fetched_bytes + self.page.size() + bytes)
    }

    fn fetch_options(&self, leaders: usize) -> FetchOptions {
        let max_bytes = self.options.max_bytes.min(ROUND_BYTES).div_ceil(leaders);
        let max_bytes = i32::try_from(max_bytes).unwrap_or(i32::MAX);
        let wait = match leaders {
            _ if !self.may_wait => Duration::ZERO,
            1 => WAIT,
            _ => WAIT_WITH_SEVERAL_LEADERS,
        };
        FetchOptions {
            wait: wait.min(self.deadline.saturating_duration_since(Instant::now())),
            timeout: Some(FETCH_TIMEOUT),
            // A former leader that lags would report a valid offset as out of range, and
            // `auto.offset.reset` would then skip or repeat records.
            is_leader_only: true,
            ..FetchOptions::new(self.options.isolation, max_bytes)
        }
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

fn size(data: &PartitionData) -> usize {
    data.records.as_ref().and_then(Records::bytes).map_or(0, bytes::Bytes::len)
}

fn is_compressed(data: &PartitionData) -> bool {
    let records = data.records.as_ref().and_then(Records::bytes).cloned().unwrap_or_default();
    Batches::new(records)
        .map_while(Result::ok)
        .any(|batch| !matches!(batch.header.codec(), Ok(Codec::None)))
}

/// Varies which partition comes first, so that a busy one cannot starve the others.
fn rotate<T>(items: &mut [T]) {
    items.rotate_left(machine::random::<u32>() as usize % items.len().max(1));
}
