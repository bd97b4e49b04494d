//! `GET /topics/{topic}/partitions/{partition}/records`: a read without a consumer group.

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_http_api::header::HeaderName;
use barnabas_http_api::{ApiError, ApiResponse};

use super::options::{ReadOptions, isolation};
use super::page::Page;
use super::reader::Reader;
use crate::context::Context;
use crate::error::{Result, from_kafka};
use crate::format::Embedded;
use crate::{metadata, time};

/// The offset for the next request. It also passes transaction markers and compacted records.
const NEXT_OFFSET: HeaderName = HeaderName::from_static("kafka-next-offset");

pub(crate) async fn by_offset(ctx: Context<'_>, topic: &str, index: i32) -> Result<ApiResponse> {
    let query = ctx.request.parameters()?;
    let format = Embedded::accepted(ctx.request).first().copied().unwrap_or(Embedded::Binary);
    let level = query.get("isolation.level").unwrap_or("read_committed");
    let isolation = isolation(level).map_err(|it| ApiError::new(400, it))?;
    let options = ReadOptions::new(format, isolation).with_query(&query)?;
    let partition = (topic.to_owned(), index);
    metadata::check_readable(ctx, std::slice::from_ref(&partition)).await?;
    let start = query.get("offset").unwrap_or("earliest");
    let positions = if let Ok(offset @ 0..) = start.parse::<i64>() {
        [(partition.clone(), offset)].into()
    } else {
        let timestamps = [(partition.clone(), timestamp(start)?)].into();
        metadata::offsets_at(&ctx.session.control, &timestamps, isolation).await?
    };
    ctx.session.check_fetch_quota()?;
    let mut reader = Reader::new(ctx, options);
    reader.page = Page::starting_at(positions);
    let round = loop {
        let round = reader.round().await?;
        if reader.is_done() || !round.out_of_range.is_empty() {
            break round;
        }
    };
    let (page, _) = reader.finish()?;
    if page.count == 0 && !round.out_of_range.is_empty() {
        let message = format!(
            "The offset is out of range. /topics/{topic}/partitions/{index}/offsets has the range."
        );
        return Err(ApiError::new(416, message));
    }
    if let Some(error) = round.unavailable.filter(|_| page.count == 0) {
        return Err(from_kafka(error));
    }
    ctx.services.metrics.consumed_records.inc_by(page.count as u64);
    let unknown = || ApiError::unavailable("The partition's leader reported no offset. Retry.");
    let next = page.positions.get(&partition).copied().ok_or_else(unknown)?;
    Ok(ApiResponse::ok(format.media_type(), page.to_json()).with_header(NEXT_OFFSET, next))
}

fn timestamp(start: &str) -> Result<i64> {
    match start {
        "earliest" => Ok(EARLIEST),
        "latest" => Ok(LATEST),
        _ => start.strip_prefix("ts:").and_then(time::parse_ms).ok_or_else(|| {
            let choices = "a number, earliest, latest, or ts: followed by";
            ApiError::new(400, format!("'offset' must be {choices} {}.", time::EXPECTED))
        }),
    }
}
