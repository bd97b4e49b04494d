//! The initial offset of a share group in a partition (`ShareGroupAutoOffsetResetStrategy`).

/// The value of `share.auto.offset.reset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetReset {
    /// Start at the end of the log.
    Latest,
    /// Start at the beginning of the log.
    Earliest,
    /// Start this many milliseconds in the past.
    ByDuration(i64),
}

impl OffsetReset {
    /// Reads `latest`, `earliest` or `by_duration:` and an ISO 8601 duration.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "latest" => Some(Self::Latest),
            "earliest" => Some(Self::Earliest),
            other => duration_ms(other.strip_prefix("by_duration:")?).map(Self::ByDuration),
        }
    }
}

/// `PnDTnHnMn.nS` with at least one part, none negative (Java: `Duration.parse`).
fn duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let rest = text.strip_prefix('P')?;
    let (days, time) = match rest.split_once('T') {
        Some((days, time)) => (days, Some(time)),
        None => (rest, None),
    };
    let days_ms = match days {
        "" if time.is_some() => 0,
        days => integer(days.strip_suffix('D')?)?.saturating_mul(86_400_000),
    };
    match time {
        Some(time) => Some(days_ms.saturating_add(time_ms(time)?)),
        None => Some(days_ms),
    }
}

fn time_ms(mut time: &str) -> Option<i64> {
    let (mut parts, mut total_ms) = (0, 0_i64);
    for (unit, unit_ms) in [('H', 3_600_000), ('M', 60_000), ('S', 1_000)] {
        let Some((number, rest)) = time.split_once(unit) else { continue };
        let (number, part_ms) = match number.split_once('.') {
            Some((number, fraction)) if unit == 'S' => (number, thousandths(fraction)?),
            _ => (number, 0),
        };
        total_ms = total_ms
            .saturating_add(integer(number)?.saturating_mul(unit_ms))
            .saturating_add(part_ms);
        parts += 1;
        time = rest;
    }
    (parts > 0 && time.is_empty()).then_some(total_ms)
}

fn integer(text: &str) -> Option<i64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    // Saturate on overflow: the duration exceeds any retention.
    is_number.then(|| text.parse().unwrap_or(i64::MAX))
}

/// The first three digits of a fraction of up to nine.
fn thousandths(fraction: &str) -> Option<i64> {
    let is_fraction = fraction.len() <= 9 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    if !is_fraction {
        return None;
    }
    let digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(3);
    Some(digits.fold(0, |number, digit| number * 10 + i64::from(digit - b'0')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations_like_java() {
        let durations = [
            ("PT1H", 3_600_000),
            ("P1DT2H3M4.5S", 93_784_500),
            ("p2d", 172_800_000),
            ("PT0.0019S", 1),
        ];
        for (text, ms) in durations {
            let reset = OffsetReset::parse(&format!("by_duration:{text}"));
            assert_eq!(reset, Some(OffsetReset::ByDuration(ms)), "{text}");
        }
        assert_eq!(OffsetReset::parse("by_duration:P1DT"), None);
        assert_eq!(OffsetReset::parse("PT1H"), None);
    }
}
