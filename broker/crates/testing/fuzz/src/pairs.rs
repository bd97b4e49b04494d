//! Records of a coordinator's log, from the bytes of an input: key and value are a file each (see
//! [`crate::files`]).

use bytes::Bytes;

use crate::files::{push, split};

/// A value of this kind is a tombstone.
const NULL: u8 = 1;

/// Splits an input into keys and their values.
pub(crate) fn pairs(data: &[u8]) -> Vec<(Bytes, Option<Bytes>)> {
    let mut files = split(data, 2).into_iter();
    let pair = || {
        let ((_, key), (kind, value)) = (files.next()?, files.next()?);
        Some((key.into(), (kind != usize::from(NULL)).then(|| value.into())))
    };
    std::iter::from_fn(pair).collect()
}

/// Appends a record to an input.
pub(crate) fn push_pair(data: &mut Vec<u8>, key: &[u8], value: Option<&[u8]>) {
    push(data, 0, key);
    push(data, if value.is_some() { 0 } else { NULL }, value.unwrap_or_default());
}
