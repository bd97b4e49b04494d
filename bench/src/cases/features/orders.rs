//! The records of all workloads: JSON orders of about 310 bytes, keyed by customer.

use std::io::Write;

use barnabas_records::{BatchBuilder, BatchOptions, Codec, EncodedBatch, RecordBatch};
use barnabas_testkit::error::Result;
use bytes::Bytes;

/// The approximate size of an order with its key.
pub(super) const BYTES: usize = 320;
/// The Avro schema of an order.
pub(super) const SCHEMA: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "customer", "type": "string"},
    {"name": "email", "type": "string"}, {"name": "status", "type": "string"},
    {"name": "total", "type": "double"}, {"name": "created", "type": "long"},
    {"name": "address", "type": {"type": "record", "name": "Address", "fields": [
        {"name": "street", "type": "string"}, {"name": "city", "type": "string"},
        {"name": "zip", "type": "string"}]}},
    {"name": "items", "type": {"type": "array", "items": {
        "type": "record", "name": "Item", "fields": [
            {"name": "sku", "type": "string"}, {"name": "quantity", "type": "int"},
            {"name": "price", "type": "double"}]}}}]}"#;

pub(super) struct Order {
    pub key: String,
    pub value: String,
}

/// A client's compression. The frames do not state their content size, like the Java client's.
#[derive(Clone, Copy)]
pub(super) enum Compression {
    None,
    Zstd,
    Lz4,
    /// The frame announces blocks of 4 MiB, as franz-go's do.
    WideLz4,
}

/// The same orders in every run, three per customer on average.
pub(super) fn generate(count: u64) -> Vec<Order> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut below = move |end: u64| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state % end
    };
    let order = |(id, status): (u64, &str)| {
        let items = Vec::from_iter((0..=id % 3).map(|_| {
            let [sku, quantity, price] = [99_999, 5, 200].map(&mut below);
            format!(r#"{{"sku":"SKU-{sku:05}","quantity":{quantity},"price":{price}.95}}"#)
        }));
        let [customer, total, house, city, zip] =
            [count / 3, 900, 300, 500, 99_999].map(&mut below);
        let (key, created) = (format!("customer-{customer}"), 1_790_000_000_000 + id * 37);
        let value = [
            format!(r#"{{"id":{id},"customer":"{key}","email":"user{customer}@example.com","#),
            format!(r#""status":"{status}","total":{total}.5,"created":{created},"address":{{"#),
            format!(r#""street":"{house} Main Street","city":"City {city}","zip":"{zip:05}"}},"#),
            format!(r#""items":[{}]}}"#, items.join(",")),
        ];
        Order { key, value: value.concat() }
    };
    (0..count).zip(["paid", "open", "shipped"].into_iter().cycle()).map(order).collect()
}

/// Batches of `size` orders, whose timestamps count up from `first_ms`.
pub(super) fn batches(
    orders: &[Order],
    size: usize,
    compression: Compression,
    first_ms: i64,
) -> Result<Vec<Bytes>> {
    let mut timestamps = first_ms..;
    let batch = |orders: &[Order]| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for (order, timestamp) in orders.iter().zip(&mut timestamps) {
            builder.append(timestamp, Some(order.key.as_bytes()), Some(order.value.as_bytes()));
        }
        compression.apply(builder.build().to_bytes())
    };
    orders.chunks(size).map(batch).collect()
}

impl Compression {
    /// Bypasses the broker's encoders, so that a change to them does not change the input.
    fn apply(self, plain: Bytes) -> Result<Bytes> {
        let batch = RecordBatch::parse(&plain)?;
        let lz4 = |size| -> Result<Vec<u8>> {
            let mut encoder = lz4::EncoderBuilder::new()
                .block_size(size)
                .block_mode(lz4::BlockMode::Independent)
                .block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum)
                .checksum(lz4::ContentChecksum::NoChecksum)
                .build(Vec::new())?;
            encoder.write_all(&batch.payload())?;
            let (frame, outcome) = encoder.finish();
            Ok(outcome.map(|()| frame)?)
        };
        let (codec, payload) = match self {
            Self::None => return Ok(plain),
            Self::Zstd => (Codec::Zstd, zstd::encode_all(&batch.payload()[..], 3)?),
            Self::Lz4 => (Codec::Lz4, lz4(lz4::BlockSize::Max64KB)?),
            Self::WideLz4 => (Codec::Lz4, lz4(lz4::BlockSize::Max4MB)?),
        };
        let mut header = batch.header;
        header.attributes = codec.bits();
        Ok(EncodedBatch::seal(header, payload.into()).to_bytes())
    }
}
