//! Kubernetes quantities.

/// Parses a size such as `10Gi`.
pub(crate) fn bytes(size: &str) -> Option<u64> {
    let end = size.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(size.len());
    let (number, unit) = size.split_at(end);
    let (letter, base) = match unit.strip_suffix('i') {
        Some(letter) => (letter, 1024_f64),
        None => (unit, 1000_f64),
    };
    let letters = ["", "k", "m", "g", "t", "p"];
    let power = letters.iter().position(|it| it.eq_ignore_ascii_case(letter))?;
    Some((number.parse::<f64>().ok()? * base.powi(i32::try_from(power).ok()?)) as u64)
}
