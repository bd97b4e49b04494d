//! Parses rates such as `50M` and `10Mi`.

const UNITS: [(&str, u32); 7] = [
    ("k", 1000),
    ("K", 1000),
    ("M", 1_000_000),
    ("G", 1_000_000_000),
    ("Ki", 1 << 10),
    ("Mi", 1 << 20),
    ("Gi", 1 << 30),
];

/// Parses a positive number. With a unit, the result is rounded to an integer.
pub(crate) fn parse(text: &str) -> Result<f64, String> {
    let scaled = UNITS.iter().find_map(|(unit, factor)| {
        let number = text.strip_suffix('B').unwrap_or(text).strip_suffix(unit)?;
        Some((number.parse::<f64>().ok()? * f64::from(*factor)).round())
    });
    let number = scaled.or_else(|| text.parse().ok());
    number.filter(|it| *it > 0.0 && *it < i64::MAX as f64).ok_or_else(|| {
        "expected a positive number with an optional unit, such as 500000, 50M or 10Mi".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_units_and_rejects_other_text() {
        let valid = ["0.5", "2k", "1.5Ki", "1MiB", "3GB"].map(|text| parse(text).unwrap());
        assert_eq!(valid, [0.5, 2000.0, 1536.0, 1_048_576.0, 3e9]);
        for text in ["", "0", "-1M", "Mi", "5m", "NaN", "inf", "1e30"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
