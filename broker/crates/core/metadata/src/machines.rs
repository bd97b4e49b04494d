//! The brokers that share a machine, which is the failure domain below the rack.

use std::collections::BTreeMap;
use std::fmt;

/// The broker config that holds [`Machines`].
pub const COLOCATED_BROKERS: &str = "barnabas.colocated.brokers";

/// Groups of brokers on one machine, written as `0+3,1+4`. Any other broker is alone on its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Machines {
    /// The lowest id of its group, by broker.
    groups: BTreeMap<i32, i32>,
}

impl Machines {
    /// Groups brokers by the names of their machines.
    pub fn from_names<T: Ord>(brokers: impl IntoIterator<Item = (i32, T)>) -> Self {
        let mut by_name: BTreeMap<T, Vec<i32>> = BTreeMap::new();
        for (id, name) in brokers.into_iter().collect::<BTreeMap<_, _>>() {
            by_name.entry(name).or_default().push(id);
        }
        let shared = by_name.values().filter(|ids| ids.len() > 1);
        Self { groups: shared.flat_map(|ids| ids.iter().map(|id| (*id, ids[0]))).collect() }
    }

    /// Returns `None` if the text is malformed or lists a broker twice.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut names = BTreeMap::new();
        for group in text.split(',').filter(|it| !it.trim().is_empty()) {
            for id in group.split('+') {
                let id = id.trim().parse::<i32>().ok().filter(|id| *id >= 0)?;
                names.insert(id, group).is_none().then_some(())?;
            }
        }
        Some(Self::from_names(names))
    }

    /// Whether every broker has its own machine.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Identifies a broker's machine by the lowest broker id on it.
    #[must_use]
    pub fn of(&self, broker: i32) -> i32 {
        self.groups.get(&broker).copied().unwrap_or(broker)
    }

    /// The number of `replicas` on a broker's machine.
    #[must_use]
    pub fn count(&self, broker: i32, replicas: &[i32]) -> usize {
        replicas.iter().filter(|id| self.of(**id) == self.of(broker)).count()
    }
}

impl fmt::Display for Machines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut groups: BTreeMap<i32, Vec<String>> = BTreeMap::new();
        for (id, machine) in &self.groups {
            groups.entry(*machine).or_default().push(id.to_string());
        }
        f.write_str(&groups.values().map(|ids| ids.join("+")).collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_lists_only_shared_machines() {
        let machines = Machines::from_names([(4, "a"), (3, "b"), (2, "c"), (1, "a"), (0, "b")]);
        assert_eq!(machines.to_string(), "0+3,1+4");
        assert_eq!(Machines::parse("4 + 1, 2, 3+0").as_ref(), Some(&machines));
        assert_eq!([0, 1, 2].map(|id| machines.count(id, &[0, 2, 3])), [2, 0, 1]);
        assert_eq!(Machines::parse(""), Some(Machines::default()));
        for text in ["0+", "a+b", "0+1,1+2", "-1+0"] {
            assert_eq!(Machines::parse(text), None, "{text}");
        }
    }
}
