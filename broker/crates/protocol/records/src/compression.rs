//! Record batch codecs (`CompressionType`), with bounded decompression.

mod lz4_frame;
mod pool;
mod xerial;
pub(crate) mod zstandard;

use std::io::{self, Read};

use bytes::Bytes;
use flate2::Compression as GzipLevel;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use lz4::block::CompressionMode;
use zstd::zstd_safe::CCtx;

pub(crate) use self::lz4_frame::header_checksum as lz4_header_checksum;
use self::pool::Pool;
pub use self::zstandard::ORDINARY_WINDOW_BYTES;
use crate::error::BatchError;

const CODEC_MASK: i16 = 0b111;
const LZ4_FAST: i32 = 9;
/// Decompressed bytes that are read at a time.
pub(crate) const READ_BYTES: usize = 16 << 10;

/// Fits four contexts for the Java producer's default level, whose window is 2 MiB.
static ZSTD_DECODERS: Pool<zstandard::Context> = Pool::new(10 << 20);
static ZSTD_ENCODERS: Pool<CCtx<'static>> = Pool::new(3 << 20);
static LZ4_BUFFERS: Pool<Vec<u8>> = Pool::new(3 << 20);

/// How the records of a batch are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub enum Codec {
    /// No compression.
    #[default]
    None,
    /// RFC 1952.
    Gzip,
    /// Snappy in Xerial's framing; raw snappy is read too, as snappy-java does.
    Snappy,
    /// The LZ4 frame format with independent blocks.
    Lz4,
    /// RFC 8878.
    Zstd,
}

/// Compression levels of the topic configs; each has the range and default of Kafka (KIP-390).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Levels {
    /// `compression.gzip.level`: 1 to 9, -1 the library's default.
    pub gzip: i32,
    /// `compression.lz4.level`: 1 to 17. The default selects the fast compressor, any other level
    /// the high compressor (`Lz4BlockOutputStream`).
    pub lz4: i32,
    /// `compression.zstd.level`: -131072 to 22.
    pub zstd: i32,
}

impl Default for Levels {
    fn default() -> Self {
        Self { gzip: -1, lz4: LZ4_FAST, zstd: 3 }
    }
}

impl Codec {
    /// The codec in the low bits of a batch's attributes.
    ///
    /// # Errors
    ///
    /// Fails with `UnknownCodec` for 5 to 7.
    pub fn from_attributes(attributes: i16) -> Result<Self, BatchError> {
        match attributes & CODEC_MASK {
            0 => Ok(Self::None),
            1 => Ok(Self::Gzip),
            2 => Ok(Self::Snappy),
            3 => Ok(Self::Lz4),
            4 => Ok(Self::Zstd),
            other => Err(BatchError::UnknownCodec(other)),
        }
    }

    /// The bits of the attributes that name this codec.
    #[must_use]
    pub fn bits(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// Parses a `compression.type` value; `None` for `producer` or an unknown name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "uncompressed" | "none" => Some(Self::None),
            "gzip" => Some(Self::Gzip),
            "snappy" => Some(Self::Snappy),
            "lz4" => Some(Self::Lz4),
            "zstd" => Some(Self::Zstd),
            _ => None,
        }
    }
}

/// Decompresses `payload`; without compression it is returned as it is, uncopied.
///
/// # Errors
///
/// Fails with `Decompression`, or `TooLarge` if the result would exceed `limit` bytes.
pub fn decompress(codec: Codec, payload: &Bytes, limit: usize) -> Result<Bytes, BatchError> {
    if codec == Codec::None {
        return Ok(payload.clone());
    }
    let mut reader = decompressor(codec, payload)?;
    let (mut out, mut chunk) = (Vec::new(), [0; READ_BYTES]);
    loop {
        match reader.read(&mut chunk).map_err(|_| BatchError::Decompression)? {
            0 => return Ok(Bytes::from(out)),
            count if count > limit - out.len() => return Err(BatchError::TooLarge),
            count => out.extend_from_slice(&chunk[..count]),
        }
    }
}

/// A reader of the decompressed bytes. It may wait for the readers of other threads (see
/// [`ORDINARY_WINDOW_BYTES`]), so a thread must use only one at a time.
pub(crate) fn decompressor(codec: Codec, payload: &[u8]) -> Result<Box<dyn Read + '_>, BatchError> {
    let failed = |_| BatchError::Decompression;
    Ok(match codec {
        Codec::None => Box::new(payload),
        Codec::Gzip => Box::new(MultiGzDecoder::new(payload)),
        Codec::Snappy => Box::new(xerial::Decoder::new(payload)),
        Codec::Lz4 => Box::new(lz4_frame::Decoder::new(payload, &LZ4_BUFFERS).map_err(failed)?),
        Codec::Zstd => Box::new(zstandard::Decoder::new(payload, &ZSTD_DECODERS).map_err(failed)?),
    })
}

/// Compresses `plain`.
///
/// # Errors
///
/// Fails with `Decompression` if the encoder fails.
pub fn compress(codec: Codec, levels: Levels, plain: &[u8]) -> Result<Vec<u8>, BatchError> {
    compress_from(codec, levels, plain, plain.len() as u64).map_err(|_| BatchError::Decompression)
}

/// Compresses `source`, which has exactly `size` bytes.
pub(crate) fn compress_from(
    codec: Codec,
    levels: Levels,
    mut source: impl Read,
    size: u64,
) -> io::Result<Vec<u8>> {
    let mut out = Vec::new();
    match codec {
        Codec::None => {
            out.reserve_exact(size as usize);
            source.read_to_end(&mut out)?;
        }
        Codec::Gzip => {
            let mut encoder = GzEncoder::new(&mut out, gzip_level(levels.gzip));
            io::copy(&mut source, &mut encoder)?;
            encoder.finish()?;
        }
        Codec::Snappy => {
            out.extend_from_slice(&xerial::HEADER);
            for_each_block(source, size, xerial::BLOCK, |it| xerial::put_block(it, &mut out))?;
        }
        Codec::Lz4 => {
            out.extend_from_slice(&lz4_frame::HEADER);
            let put = |block: &[u8]| lz4_frame::put_block(block, lz4_mode(levels.lz4), &mut out);
            for_each_block(source, size, lz4_frame::BLOCK, put)?;
            out.extend_from_slice(&lz4_frame::END_MARK);
        }
        Codec::Zstd => zstandard::compress(source, size, levels.zstd, &mut out, &ZSTD_ENCODERS)?,
    }
    Ok(out)
}

/// Visits the `size` bytes of `source` in blocks of at most `block_max`.
fn for_each_block(
    mut source: impl Read,
    size: u64,
    block_max: usize,
    mut visit: impl FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let mut block = Vec::new();
    for start in (0..size).step_by(block_max) {
        block.resize((size - start).min(block_max as u64) as usize, 0);
        source.read_exact(&mut block)?;
        visit(&block)?;
    }
    Ok(())
}

fn gzip_level(level: i32) -> GzipLevel {
    u32::try_from(level).map_or_else(|_| GzipLevel::default(), |level| GzipLevel::new(level.min(9)))
}

/// The library's high compression levels start at 3.
fn lz4_mode(level: i32) -> CompressionMode {
    match level {
        LZ4_FAST => CompressionMode::DEFAULT,
        level => CompressionMode::HIGHCOMPRESSION(level.max(3)),
    }
}

#[cfg(test)]
mod tests;
