//! Detects text that cannot be split at LF. The heuristics are strict because input may be binary.

/// Bytes at the start of the input that are examined.
const SAMPLE_BYTES: usize = 8 << 10;

/// Whether the input starts like UTF-16 text.
pub(super) fn is_utf16(start: &[u8]) -> bool {
    let (pairs, _) = start[..start.len().min(SAMPLE_BYTES)].as_chunks::<2>();
    let orders: [fn([u8; 2]) -> u16; 2] = [u16::from_le_bytes, u16::from_be_bytes];
    orders.into_iter().any(|order| {
        let units: Vec<u16> = pairs.iter().copied().map(order).collect();
        let is_ascii = |unit: &u16| matches!(unit, 0x09 | 0x0a | 0x0d | 0x20..=0x7e);
        let has_line_end = units.contains(&0x0a);
        match units.as_slice() {
            [0xfeff, first, ..] => is_ascii(first) || has_line_end,
            all => has_line_end && all.len() >= 4 && all[..4].iter().all(is_ascii),
        }
    })
}

/// Whether an input without any LF is text with several lines that end with CR.
pub(super) fn has_cr_line_ends(input: &[u8]) -> bool {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !matches!(byte, b'\t' | b'\r');
    input.trim_ascii_end().contains(&b'\r') && !input.iter().any(is_binary)
}
