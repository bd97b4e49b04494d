//! Limits on JSON request bodies.

use serde::Deserialize;

use crate::ApiError;

/// Maximum nesting of arrays and objects.
const DEPTH_MAX: usize = 100;
/// Maximum number of values. A parsed value takes far more memory than its text.
const VALUES_MAX: usize = 500_000;
/// Too short for [`VALUES_MAX`] values.
const SMALL_TEXT_BYTES: usize = 4 << 10;

/// Parses one JSON document within the limits of [`check_json`].
///
/// # Errors
///
/// 400 if the text is not JSON, 422 if it does not match `T`, and the errors of [`check_json`].
pub fn parse_json<'a, T: Deserialize<'a>>(text: &'a [u8]) -> Result<T, ApiError> {
    check_json(text)?;
    serde_json::from_slice(text).map_err(|error| match error.is_data() {
        true => ApiError::new(422, format!("Invalid request body: {error}")),
        false => ApiError::new(400, format!("The request body is not valid JSON: {error}")),
    })
}

/// Like [`check_json`] followed by `parse`, but scans `text` only if it is large or invalid.
/// `parse` must reject text that is nested more deeply than its argument.
///
/// # Errors
///
/// Those of [`check_json`], or else that of `parse`.
pub fn parse_json_with<T>(
    text: &[u8],
    parse: impl FnOnce(usize) -> Result<T, ApiError>,
) -> Result<T, ApiError> {
    if text.len() > VALUES_MAX {
        check_json(text)?;
    }
    parse(DEPTH_MAX).or_else(|error| check_json(text).and(Err(error)))
}

/// Bounds the stack and memory that a parser needs for `text`, which may hold several documents.
/// Does not check the syntax.
///
/// # Errors
///
/// 400 if the nesting is too deep, 413 if there are too many values.
pub fn check_json(text: &[u8]) -> Result<(), ApiError> {
    // Most records and small bodies pass this count, which the compiler vectorizes.
    let brackets = || text.iter().map(|it| u32::from(matches!(it, b'[' | b'{'))).sum::<u32>();
    if text.len() <= SMALL_TEXT_BYTES && brackets() as usize <= DEPTH_MAX {
        return Ok(());
    }
    let (mut depth, mut values, mut is_in_string) = (0_usize, 0_usize, false);
    let mut bytes = text.iter();
    while let Some(byte) = bytes.next() {
        match (is_in_string, byte) {
            (_, b'"') => is_in_string = !is_in_string,
            (true, b'\\') => _ = bytes.next(),
            (false, b'[' | b'{') if depth == DEPTH_MAX => {
                let message = format!("The request body is nested deeper than {DEPTH_MAX} levels.");
                return Err(ApiError::new(400, message));
            }
            (false, b'[' | b'{') => (depth, values) = (depth + 1, values + 1),
            (false, b']' | b'}') => depth = depth.saturating_sub(1),
            (false, b',') => values += 1,
            _ => {}
        }
    }
    if values > VALUES_MAX {
        let message =
            format!("The request body has more than {VALUES_MAX} JSON values. Split the request.");
        return Err(ApiError::new(413, message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn error_code(text: &str) -> Option<u32> {
        parse_json::<Vec<Value>>(text.as_bytes()).err().map(|error| error.error_code)
    }

    #[test]
    fn limits_nesting_outside_strings() {
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert_eq!(error_code(&nested(DEPTH_MAX)), None);
        assert_eq!(error_code(&nested(DEPTH_MAX + 1)), Some(400));
        assert_eq!(error_code(&format!(r#"["\"{}"]"#, nested(500))), None);
        assert_eq!(error_code(&format!(r#"["\\",{}]"#, nested(DEPTH_MAX))), Some(400));
    }

    #[test]
    fn limits_value_count() {
        assert_eq!(error_code(&format!("[{}0]", "0,".repeat(VALUES_MAX))), Some(413));
    }

    #[test]
    fn distinguishes_syntax_from_type_errors() {
        assert_eq!([error_code(""), error_code("{}")], [Some(400), Some(422)]);
    }
}
