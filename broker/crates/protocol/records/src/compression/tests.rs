use super::*;
use proptest::prelude::*;

const CODECS: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

fn compress(codec: Codec, plain: &[u8]) -> Bytes {
    compress_at(Levels::default(), codec, plain)
}

fn compress_at(levels: Levels, codec: Codec, plain: &[u8]) -> Bytes {
    super::compress(codec, levels, plain).unwrap().into()
}

/// Text that repeats at short and long distances.
pub(super) fn orders(bytes: usize) -> Vec<u8> {
    let order = |n: u32| format!("order {n} of customer {}: {} pieces\n", n * 7919 % 1009, n % 13);
    (0..).flat_map(|n| order(n).into_bytes()).take(bytes).collect()
}

/// Bytes that no codec can compress.
pub(super) fn noise(bytes: usize) -> Vec<u8> {
    (0..bytes).map(|at| twox_hash::XxHash32::oneshot(0, &at.to_le_bytes()) as u8).collect()
}

/// The bytes up to the first end of input, or `None` after an error.
pub(super) fn read_all(reader: io::Result<impl Read>) -> Option<Vec<u8>> {
    let (mut reader, mut out, mut chunk) = (reader.ok()?, Vec::new(), [0; READ_BYTES]);
    while let count @ 1.. = reader.read(&mut chunk).ok()? {
        out.extend_from_slice(&chunk[..count]);
    }
    Some(out)
}

proptest! {
    #[test]
    fn round_trips(plain in proptest::collection::vec(0..4u8, 0..10_000)) {
        for codec in CODECS {
            let compressed = compress(codec, &plain);
            prop_assert_eq!(&decompress(codec, &compressed, 100_000).unwrap()[..], &plain[..]);
        }
    }

    #[test]
    fn garbage_never_panics(garbage in proptest::collection::vec(any::<u8>(), 0..300)) {
        let garbage = Bytes::from(garbage);
        for codec in CODECS {
            let _ = decompress(codec, &garbage, 1 << 20);
        }
    }

    #[test]
    fn corruption_never_panics(at in 0..2000usize, with: u8) {
        let plain: Vec<u8> = (0..9000u32).flat_map(|n| (n / 7).to_be_bytes()).collect();
        for codec in CODECS {
            let mut bytes = compress(codec, &plain).to_vec();
            let index = at % bytes.len();
            bytes[index] = with;
            let _ = decompress(codec, &Bytes::from(bytes), 1 << 20);
        }
    }
}

#[test]
fn applies_compression_levels() {
    let plain = orders(300_000);
    let size = |codec, levels| {
        let compressed = compress_at(levels, codec, &plain);
        assert_eq!(&decompress(codec, &compressed, 1 << 20).unwrap()[..], &plain[..]);
        compressed.len()
    };
    let gzip = |gzip| size(Codec::Gzip, Levels { gzip, ..Levels::default() });
    assert!(gzip(9) < gzip(1));
    let zstd = |zstd| size(Codec::Zstd, Levels { zstd, ..Levels::default() });
    assert!(zstd(19) < zstd(1));
    let lz4 = |lz4| size(Codec::Lz4, Levels { lz4, ..Levels::default() });
    assert!(lz4(17) < lz4(1));
    assert!(
        lz4(1) < lz4(Levels::default().lz4),
        "the default level should use the fast compressor"
    );
}

#[test]
fn round_trips_blocks_up_to_the_exact_limit() {
    let mixed = [noise(70_000), orders(70_000)].concat();
    for size in [0, 1, 32 << 10, 64 << 10, (64 << 10) + 1, mixed.len()] {
        for codec in CODECS {
            let compressed = compress(codec, &mixed[..size]);
            assert!(decompress(codec, &compressed, size).unwrap() == mixed[..size], "{codec:?}");
            if size > 0 {
                assert_eq!(decompress(codec, &compressed, size - 1), Err(BatchError::TooLarge));
            }
        }
    }
}

#[test]
fn raw_snappy_is_read() {
    let plain = b"no framing at all, as librdkafka writes it".repeat(30);
    let raw = snap::raw::Encoder::new().compress_vec(&plain).unwrap();
    assert_eq!(&decompress(Codec::Snappy, &Bytes::from(raw), 10_000).unwrap()[..], &plain[..]);
}

#[test]
fn concatenated_xerial_streams_are_read() {
    let mut joined = compress(Codec::Snappy, b"one ").to_vec();
    joined.extend_from_slice(&compress(Codec::Snappy, b"two"));
    assert_eq!(&decompress(Codec::Snappy, &Bytes::from(joined), 100).unwrap()[..], b"one two");
}

#[test]
fn rejects_implausible_snappy_length_without_allocating() {
    let mut forged = MAGIC_AND_VERSIONS.to_vec();
    forged.extend_from_slice(&6i32.to_be_bytes());
    forged.extend_from_slice(&[0xff, 0xff, 0xff, 0xff, 0x0f, 0]);
    let result = decompress(Codec::Snappy, &Bytes::from(forged), usize::MAX - 1);
    assert_eq!(result, Err(BatchError::Decompression));
}

#[test]
fn rejects_decompression_bomb() {
    let zeros = vec![0; 50 << 20];
    for codec in CODECS {
        let bomb = compress(codec, &zeros);
        assert_eq!(decompress(codec, &bomb, 1 << 20), Err(BatchError::TooLarge));
    }
}

#[test]
fn parses_codec_names_and_attributes() {
    assert_eq!(Codec::from_name("uncompressed"), Some(Codec::None));
    assert_eq!(Codec::from_name("zstd"), Some(Codec::Zstd));
    assert_eq!(Codec::from_name("producer"), None);
    for codec in CODECS {
        assert_eq!(Codec::from_attributes(codec.bits() | 0x10), Ok(codec));
    }
    assert_eq!(Codec::from_attributes(5), Err(BatchError::UnknownCodec(5)));
}

const MAGIC_AND_VERSIONS: [u8; 16] =
    [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1];
