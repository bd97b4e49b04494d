use std::io::Write;

use lz4_flex::frame::{BlockMode, BlockSize, FrameDecoder, FrameEncoder, FrameInfo};

use super::*;
use crate::compression::tests::{noise, orders, read_all};
use crate::compression::{Codec, Levels, compress};

/// A frame that ends a block after every `block` bytes. `options` is a set of flags.
fn frame(plain: &[u8], block_size: BlockSize, block: usize, options: u8) -> Vec<u8> {
    let has = |flag| options & flag != 0;
    let info = FrameInfo::new()
        .block_size(block_size)
        .block_mode(if has(INDEPENDENT) { BlockMode::Independent } else { BlockMode::Linked })
        .block_checksums(has(BLOCK_CHECKSUMS))
        .content_checksum(has(CONTENT_CHECKSUM))
        .content_size(has(CONTENT_SIZE).then_some(plain.len() as u64));
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    for block in plain.chunks(block) {
        encoder.write_all(block).and_then(|()| encoder.flush()).unwrap();
    }
    encoder.finish().unwrap()
}

fn legacy_frame(plain: &[u8]) -> Vec<u8> {
    let block = lz4_flex::block::compress(plain);
    [&LEGACY_MAGIC.to_le_bytes()[..], &(block.len() as u32).to_le_bytes(), &block].concat()
}

#[test]
fn accepts_the_same_frames_as_the_library() {
    let (plain, pool) = ([orders(400), noise(100)].concat(), Pool::new(1 << 20));
    let frames = (0..16).map(|options| frame(&plain, BlockSize::Max64KB, 200, options << 2));
    for frame in frames {
        assert_eq!(read_all(Decoder::new(&frame, &pool)), Some(plain.clone()));
        assert_eq!(read_all(Decoder::new(&frame.repeat(2), &pool)), Some(plain.clone()));
        for at in 0..frame.len() {
            let mut damaged = frame.clone();
            damaged[at] ^= 1 << (at % 8);
            let expected = read_all(Ok(FrameDecoder::new(&damaged[..])));
            assert_eq!(read_all(Decoder::new(&damaged, &pool)), expected, "at {at}");
            let truncated = read_all(Decoder::new(&frame[..at], &pool));
            assert_eq!(truncated, (at == 0).then(Vec::new), "at {at}");
        }
    }
    assert_eq!(read_all(Decoder::new(&legacy_frame(&plain), &pool)), Some(plain));
}

#[test]
fn decodes_large_and_linked_blocks() {
    let plain = [vec![0; 1_100_000], noise(60_000).repeat(4), orders(100_000)].concat();
    for (block_size, block) in [
        (BlockSize::Max64KB, 5_000),
        (BlockSize::Max64KB, plain.len()),
        (BlockSize::Max256KB, plain.len()),
        (BlockSize::Max4MB, plain.len()),
    ] {
        for options in [INDEPENDENT, CONTENT_CHECKSUM] {
            let frame = frame(&plain, block_size, block, options);
            let decoded = read_all(Decoder::new(&frame, &Pool::new(0)));
            assert!(decoded.unwrap() == plain, "{block_size:?} {block} {options}");
        }
    }
}

#[test]
fn rejects_block_above_the_announced_size_in_a_larger_buffer() {
    let pool = Pool::new(1 << 20);
    for plain in [vec![0; BLOCK + 1], noise(BLOCK + 1)] {
        let mut frame = frame(&plain, BlockSize::Max256KB, plain.len(), INDEPENDENT);
        assert!(read_all(Decoder::new(&frame, &pool)).unwrap() == plain);
        frame[..HEADER.len()].copy_from_slice(&HEADER);
        assert!(read_all(Decoder::new(&frame, &pool)).is_none());
    }
}

#[test]
fn reuses_a_buffer_that_is_sized_for_the_content() {
    let (plain, pool) = (orders(3_000), Pool::new(8 << 20));
    let frame = frame(&plain, BlockSize::Max4MB, plain.len(), INDEPENDENT);
    assert_eq!(read_all(Decoder::new(&frame, &pool)), Some(plain.clone()));
    let decoder = Decoder::new(&frame, &pool).unwrap();
    assert_eq!(decoder.buffer.capacity(), BLOCK);
    assert_eq!(read_all(Ok(decoder)), Some(plain));
}

#[test]
fn reference_decoder_reads_written_frames() {
    let plain = [noise(BLOCK), orders(100_000)].concat();
    for (lz4, size) in [(9, 0), (9, 1), (9, plain.len()), (1, plain.len())] {
        let frame = compress(Codec::Lz4, Levels { lz4, ..Levels::default() }, &plain[..size]);
        assert!(read_all(lz4::Decoder::new(&frame.unwrap()[..])).unwrap() == plain[..size]);
    }
}
