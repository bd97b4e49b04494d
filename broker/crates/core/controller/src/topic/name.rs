//! Topic names.

use std::sync::Arc;

use barnabas_metadata::image::TopicsImage;
use barnabas_wire::ErrorCode;

use crate::ApiError;

/// Maximum name length. A directory name must also fit `-`, the partition number and a suffix.
const LEN_MAX: usize = 249;

/// Validates a topic name.
///
/// # Errors
///
/// Fails with `INVALID_TOPIC_EXCEPTION` if the name is not legal.
pub fn validate(name: &str) -> Result<(), ApiError> {
    let invalid = |reason: &str| {
        let message = format!("topic name {name:?} is invalid: {reason}");
        Err(ApiError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, message))
    };
    if name.is_empty() {
        return invalid("it is empty");
    }
    if name == "." || name == ".." {
        return invalid("'.' and '..' are reserved");
    }
    if name.len() > LEN_MAX {
        return invalid("it has more than 249 characters");
    }
    let legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    if !name.bytes().all(legal) {
        return invalid("only ASCII letters, digits, '.', '_' and '-' are allowed");
    }
    Ok(())
}

/// Finds a topic whose name differs only in `.` and `_`, which are equivalent in metric names.
pub(super) fn collision(topics: &TopicsImage, name: &str) -> Option<Arc<str>> {
    if !name.contains(['.', '_']) {
        return None;
    }
    // Names are sorted, and colliding names share the prefix before the first `.` or `_`.
    let end = name.find(['.', '_']).unwrap_or(name.len());
    let prefix = &name[..end];
    topics
        .after(Some(prefix))
        .take_while(|topic| topic.name.starts_with(prefix))
        .find(|topic| collides(&topic.name, name))
        .map(|topic| Arc::clone(&topic.name))
}

/// Whether two different topic names map to the same metric name.
fn collides(one: &str, other: &str) -> bool {
    let normal = |byte: u8| if byte == b'.' { b'_' } else { byte };
    one != other
        && one.len() == other.len()
        && one.bytes().map(normal).eq(other.bytes().map(normal))
}
