//! Selects partitions, and reads and writes the offset files of `kafka-consumer-groups.sh`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::str::FromStr;

use crate::cluster::Partition;
use crate::error::Error;
use crate::text::printable;

pub(super) type Offsets = BTreeMap<Partition, i64>;

const SEPARATORS: [char; 3] = [',', ';', '\t'];

/// `TOPIC` or `TOPIC:0,1`.
#[derive(Clone, Debug)]
pub(crate) struct TopicPartitions {
    pub topic: String,
    /// Empty for all partitions.
    pub partitions: Vec<i32>,
}

impl TopicPartitions {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let (topic, partitions) = match text.split_once(':') {
            Some((topic, list)) => (topic, list.split(',').map(unsigned::<i32>).collect()),
            None => (text, Some(Vec::new())),
        };
        match partitions {
            Some(partitions) if !topic.is_empty() => Ok(Self { topic: topic.into(), partitions }),
            _ => Err("expected TOPIC or TOPIC:PARTITIONS, such as orders:0,1"),
        }
    }

    pub(crate) fn contains(&self, (topic, index): &Partition) -> bool {
        self.topic == *topic && (self.partitions.is_empty() || self.partitions.contains(index))
    }
}

/// Keeps the selected offsets, or all if `selection` is empty. Fails if a selected topic or
/// partition has none in `source`.
pub(super) fn select(
    mut offsets: Offsets,
    selection: &[TopicPartitions],
    source: &str,
) -> Result<Offsets, Error> {
    for TopicPartitions { topic, partitions } in selection {
        let missing =
            match partitions.iter().find(|it| !offsets.contains_key(&(topic.clone(), **it))) {
                Some(index) => format!("{topic}-{index}"),
                None if offsets.keys().all(|(name, _)| name != topic) => topic.clone(),
                None => continue,
            };
        return Err(Error::NotFound(format!(
            "{source} has no offset for {missing}: check the topic and partition"
        )));
    }
    offsets.retain(|key, _| selection.is_empty() || selection.iter().any(|it| it.contains(key)));
    Ok(offsets)
}

pub(super) fn to_csv(offsets: &Offsets) -> String {
    let mut text = String::new();
    for ((topic, index), offset) in offsets {
        let _ = writeln!(text, "{},{index},{offset}", printable(topic));
    }
    text
}

/// Parses `[GROUP,]TOPIC,PARTITION,OFFSET` lines, and skips those of other groups. Spreadsheets may
/// separate the fields with semicolons or tabs.
pub(super) fn from_csv(text: &str, group: &str) -> Result<Offsets, String> {
    let mut offsets = Offsets::new();
    let separator = SEPARATORS.into_iter().find(|it| text.contains(*it)).unwrap_or(',');
    let is_blank = |line: &str| line.split(separator).all(|it| it.trim().is_empty());
    let mut has_groups: Option<bool> = None;
    for (number, line) in (1_usize..).zip(text.lines()).filter(|(_, it)| !is_blank(it)) {
        // Only a group name can contain the separator.
        let mut fields = line.rsplitn(4, separator).map(unquote);
        let offset = fields.next().and_then(|it| unsigned::<i64>(&it));
        let index = fields.next().and_then(|it| unsigned::<i32>(&it));
        let (Some(offset), Some(index), Some(topic)) = (offset, index, fields.next()) else {
            let line = printable(line);
            return Err(format!(
                "line {number}: expected TOPIC,PARTITION,OFFSET, not `{line:.80}`"
            ));
        };
        let owner = fields.next();
        // Otherwise `orders,0,1,000` would be skipped as a line of the group `orders`.
        if *has_groups.get_or_insert(owner.is_some()) != owner.is_some() {
            return Err(format!(
                "line {number} differs from earlier lines in its number of fields: remove \
                 thousands separators, and name a group on all lines or none"
            ));
        }
        let is_own = owner.is_none_or(|name| name == group);
        if is_own && offsets.insert((topic, index), offset).is_some() {
            return Err(format!("line {number} repeats a partition: keep one offset for it"));
        }
    }
    if offsets.is_empty() {
        return Err(format!("no offsets for {group}: expected TOPIC,PARTITION,OFFSET lines"));
    }
    Ok(offsets)
}

fn unquote(field: &str) -> String {
    let field = field.trim();
    let quoted = field.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    quoted.map_or_else(|| field.to_owned(), |it| it.replace("\"\"", "\""))
}

/// Rejects signs, which suggest a relative offset.
fn unsigned<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| !text.starts_with(['+', '-']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_both_kafka_formats() {
        for text in ["t,0,5\r\n\n\"t\", 1, 7", "\"a,b\",t,0,5\nother,t,0,9\n\"a,b\",t,1,7\n"] {
            assert_eq!(to_csv(&from_csv(text, "a,b").unwrap()), "t,0,5\nt,1,7\n");
        }
    }

    #[test]
    fn reads_spreadsheet_exports_without_dropping_lines() {
        for text in ["t;0;5\n;;\n", "t\t0\t5", "t,\t0,5\n,,"] {
            assert_eq!(to_csv(&from_csv(text, "g").unwrap()), "t,0,5\n");
        }
        for text in ["t,0,5\nt,1,1,000", "t,1,1,000\nt,0,5", "t;0;1,000", "t;0;1.000"] {
            assert!(from_csv(text, "g").is_err(), "{text}");
        }
    }

    #[test]
    fn rejects_ambiguous_input() {
        for text in ["", "t,0", "t,0,+1", "t,0,-1", "t,0,1e3", "t,0,1\nt,0,2", "other,t,0,1"] {
            assert!(from_csv(text, "g").is_err(), "{text}");
        }
        for text in ["", ":0", "t:", "t:0,", "t:-1", "t:0-2"] {
            assert!(TopicPartitions::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn every_selector_must_match() {
        let selected = |text: &str| {
            let all = from_csv("t,0,5\nt,1,7\nu,1,9", "g").unwrap();
            select(all, &[TopicPartitions::parse(text).unwrap()], "g").map(|it| to_csv(&it))
        };
        assert_eq!(selected("t:1").unwrap(), "t,1,7\n");
        assert_eq!(selected("u").unwrap(), "u,1,9\n");
        assert!(selected("t:1,2").is_err() && selected("v").is_err());
    }
}
