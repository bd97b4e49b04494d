//! Topic names.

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
