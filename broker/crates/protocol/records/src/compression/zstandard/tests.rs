use std::io::Write;

use super::*;
use crate::compression::READ_BYTES;
use crate::compression::tests::{noise, orders, read_all};

/// A frame with a checksum and without its content size, as a streaming producer writes it.
pub(crate) fn streamed(plain: &[u8], window_log: u32) -> Vec<u8> {
    let mut encoder = Encoder::new(Vec::new(), 1).unwrap();
    encoder.window_log(window_log).unwrap();
    encoder.include_checksum(true).unwrap();
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap()
}

fn decode(payload: &[u8], pool: &Pool<Context>) -> Option<Vec<u8>> {
    read_all(Decoder::new(payload, pool))
}

fn idle<T>(pool: &Pool<T>) -> Vec<T> {
    std::iter::from_fn(|| pool.take(|_| true)).collect()
}

#[test]
fn reused_contexts_decode_like_new_ones() {
    let (plain, pool) = (orders(3_000), Pool::new(10 << 20));
    let (sized, skippable) =
        (zstd::bulk::compress(&plain, 3).unwrap(), b"\x5a\x2a\x4d\x18\x01\0\0\0x");
    let joined =
        [&skippable[..], &sized, &streamed(b"", 10), skippable, &streamed(&plain, 11)].concat();
    assert_eq!(decode(&joined, &pool), Some(plain.repeat(2)));
    for frame in [sized, streamed(&plain, 10), streamed(&plain, 16), joined] {
        for at in 0..frame.len() {
            let mut damaged = frame.clone();
            damaged[at] ^= 1 << (at % 8);
            for payload in [&frame[..at], &damaged, &frame] {
                let expected = read_all(zstd::stream::read::Decoder::with_buffer(payload));
                assert!(decode(payload, &pool) == expected, "at {at} of {}", frame.len());
            }
        }
    }
}

#[test]
fn one_context_decodes_batch_after_batch() {
    let (plain, pool) = (orders(100_000), Pool::new(10 << 20));
    let frame = streamed(&plain, 21);
    Decoder::new(&frame, &pool).unwrap().read_exact(&mut [0; 10]).unwrap();
    let abandoned = Decoder::new(&frame, &pool).unwrap();
    assert!(abandoned.context.as_ref().unwrap().inner.sizeof() > 2 << 20, "has its window");
    assert!(read_all(Ok(abandoned)).unwrap() == plain);
    assert!(decode(&streamed(&plain, 27), &pool).unwrap() == plain);
    assert_eq!(idle(&pool).iter().map(|it| it.window).collect::<Vec<_>>(), [Some(2 << 20)]);
}

#[test]
fn rejects_reference_outside_the_window_after_a_larger_window() {
    const AT_WINDOW: usize = 5;
    let pool = Pool::new(10 << 20);
    let plain = [noise(1_000), vec![0; 50_000], noise(1_000)].concat();
    let mut encoder = Encoder::new(Vec::new(), 3).unwrap();
    for block in plain.chunks(1_000) {
        encoder.write_all(block).and_then(|()| encoder.flush()).unwrap();
    }
    let mut frame = encoder.finish().unwrap();
    assert!(decode(&frame, &pool).unwrap() == plain);
    frame[AT_WINDOW] = 0;
    assert_eq!(largest_window(&frame), 1 << 10);
    assert!(decode(&frame, &pool).is_none());
}

#[test]
fn only_one_decoder_fills_a_large_window() {
    let pool = Pool::new(0);
    let plain = vec![7; ORDINARY_WINDOW_BYTES as usize + 2 * READ_BYTES];
    let (large, ordinary) = (streamed(&plain, 27), streamed(&plain, 23));
    let read = |decoder: &mut Decoder<'_>, bytes: usize| {
        for expected in plain[..bytes].chunks(READ_BYTES) {
            let mut chunk = [0; READ_BYTES];
            decoder.read_exact(&mut chunk).unwrap();
            assert!(chunk == expected);
        }
        decoder.large_window.is_some()
    };
    let mut first = Decoder::new(&large, &pool).unwrap();
    assert!(read(&mut first, plain.len()) && LARGE_WINDOW.try_lock().is_err());
    // Neither of these waits for the first.
    assert!(!read(&mut Decoder::new(&ordinary, &pool).unwrap(), plain.len()));
    assert!(!read(&mut Decoder::new(&large, &pool).unwrap(), plain.len() - READ_BYTES));
    drop(first);
    assert!(read(&mut Decoder::new(&large, &pool).unwrap(), plain.len()));
}

#[test]
fn encoder_is_reused_and_sized_for_its_input() {
    let (plain, pool) = (orders(3_000), Pool::new(3 << 20));
    let encode = |level, size, pool: &Pool<_>| {
        let mut out = Vec::new();
        compress(&plain[..], size, level, &mut out, pool).map(|()| out).ok()
    };
    assert_eq!(encode(3, 3_001, &pool), None);
    for level in [3, 19, -5, 3] {
        let frame = encode(level, 3_000, &pool).unwrap();
        assert_eq!(zstd::decode_all(&frame[..]).unwrap(), plain);
        assert_eq!(largest_window(&frame), 3_000);
        assert_eq!(Some(frame), encode(level, 3_000, &Pool::new(0)));
    }
    assert!(matches!(&idle(&pool)[..], [context] if context.sizeof() < 512 << 10));
}
