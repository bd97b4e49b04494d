//! The release that a node announces when it registers.

use std::fmt;

use crate::reserved::RELEASE_FEATURE;

/// The level of one major version.
const MAJOR: i16 = 1_000;

/// A major and minor version of Barnabas. Nodes announce it from 0.6.0 on.
///
/// Compare with `Some(release)`: the `None` of earlier releases and Apache Kafka sorts lowest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release(i16);

impl Release {
    /// The first release with durable acknowledgements.
    pub const V0_6: Self = Self(6);
    /// The release of this build.
    pub const CURRENT: Self = Self(
        number(env!("CARGO_PKG_VERSION_MAJOR")) * MAJOR + number(env!("CARGO_PKG_VERSION_MINOR")),
    );

    /// The name, lowest level and highest level of the feature that announces this release. The
    /// range includes 0, which every controller assumes for a feature that it does not know.
    #[must_use]
    pub const fn feature(self) -> (&'static str, i16, i16) {
        (RELEASE_FEATURE, 0, self.0)
    }

    /// Finds the release among the names and highest levels of a registration's features.
    pub(crate) fn of<'a>(mut features: impl Iterator<Item = (&'a String, i16)>) -> Option<Self> {
        features.find_map(|(name, level)| (name == RELEASE_FEATURE).then_some(Self(level)))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0 / MAJOR, self.0 % MAJOR)
    }
}

const fn number(text: &str) -> i16 {
    match i16::from_str_radix(text, 10) {
        Ok(number) => number,
        Err(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn announces_version_of_crate() {
        let (name, _, level) = Release::CURRENT.feature();
        let release = Release::of([(&name.to_owned(), level)].into_iter()).unwrap();
        assert!(env!("CARGO_PKG_VERSION").starts_with(&format!("{release}.")));
        assert!(release >= Release::V0_6);
        assert_eq!(Release(2_011).to_string(), "2.11");
    }

    #[test]
    fn earlier_releases_sort_lowest() {
        let release = Release::of([(&"barnabas.format.version".to_owned(), 1)].into_iter());
        assert!(release < Some(Release::V0_6));
    }
}
