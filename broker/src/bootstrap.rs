//! The first metadata records of a cluster: feature levels and SCRAM users (Kafka: `Formatter`).

use std::collections::BTreeMap;
use std::fs;

use barnabas_controller::bootstrap_records;
use barnabas_metadata::feature::{
    FEATURES, KRAFT_VERSION, METADATA_VERSION, MetadataVersion, feature,
};
use barnabas_metadata::record::{FeatureLevelRecord, MetadataRecord};
use barnabas_metadata::{FORMAT_FEATURE, FORMAT_LEVEL, level_record};
use barnabas_metadata_log::{METADATA_DIR, check_metadata_version, read_bootstrap};
use barnabas_server::config::BrokerConfig;
use barnabas_storage::RealDisk;
use barnabas_storage::directory::MetaProperties;

use crate::cli::BootstrapArguments;
use crate::error::StartError;
use crate::scram;

/// The snapshot that formatting writes.
const BOOTSTRAP_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// The contents of `bootstrap.checkpoint`.
#[derive(Clone, Debug)]
pub(crate) struct Bootstrap {
    pub(crate) version: MetadataVersion,
    pub(crate) records: Vec<MetadataRecord>,
}

impl Default for Bootstrap {
    fn default() -> Self {
        let version = MetadataVersion::LATEST_PRODUCTION;
        Self { version, records: bootstrap_records(version) }
    }
}

impl Bootstrap {
    /// Applies `--release-version`, `--feature` and `--add-scram`. A quorum is dynamic if
    /// `controller.quorum.voters` is empty.
    pub(crate) fn new(
        arguments: &BootstrapArguments,
        is_dynamic_quorum: bool,
    ) -> Result<Self, StartError> {
        let features = Self::from_features(arguments, is_dynamic_quorum);
        let mut bootstrap = features.map_err(StartError::Features)?;
        for user in &arguments.add_scram {
            bootstrap.add_user(scram::record(user)?)?;
        }
        Ok(bootstrap)
    }

    /// Adds a SCRAM credential.
    pub(crate) fn add_user(&mut self, user: MetadataRecord) -> Result<(), StartError> {
        if !self.version.supports_scram() {
            return Err(StartError::Features(format!(
                "SCRAM users need {METADATA_VERSION} 3.5-IV2 or later, not {}",
                self.version
            )));
        }
        self.records.push(user);
        Ok(())
    }

    fn from_features(arguments: &BootstrapArguments, is_dynamic: bool) -> Result<Self, String> {
        let mut levels = parse_levels(&arguments.features)?;
        let release = arguments.release_version.as_deref();
        let version = metadata_version(release, levels.remove(METADATA_VERSION))?;
        check_kraft_version(levels.remove(KRAFT_VERSION), version, is_dynamic)?;
        if let Some(level) = levels.remove(FORMAT_FEATURE).filter(|it| *it != FORMAT_LEVEL) {
            return Err(format!("{FORMAT_FEATURE} cannot be {level}: omit it"));
        }
        let mut finalized = vec![(METADATA_VERSION, version.level())];
        for definition in FEATURES {
            let name = definition.name;
            let level = levels.remove(name).unwrap_or_else(|| definition.default_level(version));
            let (min, max) = (definition.min_level, definition.max_level);
            if !(min..=max).contains(&level) {
                return Err(format!("{name} has no level {level}: expected {min} to {max}"));
            }
            if !definition.allows(level, version) {
                return Err(format!(
                    "{name}={level} needs {METADATA_VERSION} {} or later, not {version}",
                    definition.requires
                ));
            }
            finalized.extend((level > 0).then_some((name, level)));
        }
        if let Some((unknown, _)) = levels.pop_first() {
            let names: Vec<&str> = FEATURES.iter().map(|definition| definition.name).collect();
            return Err(format!(
                "unknown feature {unknown}: expected one of {}, {KRAFT_VERSION}, \
                 {METADATA_VERSION}",
                names.join(", ")
            ));
        }
        let records = finalized.into_iter().map(|(name, feature_level)| {
            MetadataRecord::from(FeatureLevelRecord { name: name.to_owned(), feature_level })
        });
        Ok(Self {
            version,
            records: records.chain([level_record(FORMAT_FEATURE, FORMAT_LEVEL)]).collect(),
        })
    }
}

/// Rejects metadata written by a newer release before any file is modified. Checks the log's
/// `metadata.version` and the bootstrap records, which a controller would fail to replay.
pub(crate) fn check_supported(config: &BrokerConfig) -> Result<(), StartError> {
    let dir = &config.metadata_log_dir;
    check_metadata_version(&RealDisk, dir)?;
    let is_formatted = matches!(MetaProperties::load(&RealDisk, dir), Ok(Some(_)));
    // A later snapshot has the current levels, which a downgrade may have lowered.
    let files = fs::read_dir(dir.join(METADATA_DIR)).into_iter().flatten().flatten();
    let has_snapshot = files
        .filter_map(|file| file.file_name().into_string().ok())
        .any(|name| name.ends_with(".checkpoint") && name != BOOTSTRAP_SNAPSHOT);
    if !config.roles.controller || !is_formatted || has_snapshot {
        return Ok(());
    }
    for record in read_bootstrap(&RealDisk, dir)? {
        if let MetadataRecord::FeatureLevel(FeatureLevelRecord { name, feature_level }) = record
            && !is_supported(&name, feature_level)
        {
            return Err(StartError::UnsupportedLevel { dir: dir.clone(), name, feature_level });
        }
    }
    Ok(())
}

pub(crate) fn is_supported(name: &str, level: i16) -> bool {
    match name {
        METADATA_VERSION => MetadataVersion::from_level(level).is_some(),
        KRAFT_VERSION => true,
        _ => level <= feature(name).map_or(0, |definition| definition.max_level),
    }
}

fn parse_levels(features: &[String]) -> Result<BTreeMap<&str, i16>, String> {
    let mut levels = BTreeMap::new();
    for text in features {
        let parsed = text
            .split_once('=')
            .and_then(|(name, level)| Some((name.trim(), level.trim().parse::<i16>().ok()?)));
        let Some((name, level)) = parsed else {
            return Err(format!("--feature {text}: expected NAME=LEVEL, as in group.version=1"));
        };
        if levels.insert(name, level).is_some() {
            return Err(format!("--feature {name} is given twice"));
        }
    }
    Ok(levels)
}

fn metadata_version(release: Option<&str>, level: Option<i16>) -> Result<MetadataVersion, String> {
    let (oldest, latest) = (MetadataVersion::OLDEST, MetadataVersion::LATEST_PRODUCTION);
    match (release, level) {
        (None, None) => Ok(latest),
        (Some(_), Some(_)) => {
            Err(format!("use either --release-version or --feature {METADATA_VERSION}, not both"))
        }
        (Some(release), None) => {
            // A patch release such as 4.1.2 has the versions of 4.1.
            let minor: Vec<&str> = release.trim().split('.').take(2).collect();
            MetadataVersion::from_name(&minor.join(".").to_ascii_uppercase()).ok_or_else(|| {
                format!("--release-version {release} is unsupported: expected {oldest} to {latest}")
            })
        }
        (None, Some(level)) => MetadataVersion::from_level(level).ok_or_else(|| {
            let (min, max) = (oldest.level(), latest.level());
            format!("{METADATA_VERSION} has no level {level}: expected {min} to {max}")
        }),
    }
}

/// The kind of quorum determines `kraft.version`, so a given level can only confirm it.
fn check_kraft_version(
    level: Option<i16>,
    version: MetadataVersion,
    is_dynamic: bool,
) -> Result<(), String> {
    let expected = i16::from(is_dynamic);
    if let Some(level) = level.filter(|level| *level != expected) {
        let voters = if is_dynamic { "is not set" } else { "is set" };
        return Err(format!(
            "{KRAFT_VERSION} must be {expected}, not {level}, if controller.quorum.voters {voters}"
        ));
    }
    if is_dynamic && !version.supports_dynamic_quorum() {
        return Err(format!(
            "a dynamic quorum needs {METADATA_VERSION} 3.9-IV0 or later, not {version}: choose a \
             later release, or set controller.quorum.voters"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl::Secret;

    use super::*;

    fn arguments(release: Option<&str>, features: &[&str]) -> BootstrapArguments {
        BootstrapArguments {
            release_version: release.map(str::to_owned),
            features: features.iter().map(|text| (*text).to_owned()).collect(),
            add_scram: Vec::new(),
        }
    }

    fn levels(release: Option<&str>, features: &[&str]) -> String {
        let mut bootstrap = Bootstrap::new(&arguments(release, features), false).unwrap();
        assert!(matches!(bootstrap.records.pop(), Some(MetadataRecord::Config(_))));
        let level = |record: MetadataRecord| match record {
            MetadataRecord::FeatureLevel(it) => format!("{}={}", it.name, it.feature_level),
            other => panic!("{other:?}"),
        };
        bootstrap.records.into_iter().map(level).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn feature_flags_override_release_defaults() {
        let latest = Bootstrap::new(&BootstrapArguments::default(), true).unwrap();
        assert_eq!(latest.records, Bootstrap::default().records);
        for release in ["3.9", "3.9.1", "3.9-IV0", "3.9-iv0"] {
            assert_eq!(levels(Some(release), &[]), "metadata.version=21");
        }
        assert_eq!(
            levels(Some("4.0"), &["group.version=0", "share.version=1", "kraft.version=0"]),
            "metadata.version=25 share.version=1 transaction.version=2"
        );
        assert_eq!(levels(None, &["metadata.version=22"]), "metadata.version=22 group.version=1");
    }

    #[test]
    fn format_does_not_depend_on_release() {
        for feature in ["group.version=1", "barnabas.format.version=1"] {
            let bootstrap = Bootstrap::new(&arguments(Some("4.3"), &[feature]), false).unwrap();
            assert_eq!(bootstrap.records.last(), Some(&level_record(FORMAT_FEATURE, 1)));
        }
    }

    #[test]
    fn rejects_invalid_feature_levels() {
        for (release, feature, expected) in [
            (Some("4.5"), "group.version=1", "expected 3.3-IV3 to 4.4-IV2"),
            (Some("4.0"), "metadata.version=25", "not both"),
            (None, "metadata.version=34", "expected 7 to 33"),
            (None, "group.version", "expected NAME=LEVEL"),
            (None, "group.version=2", "expected 0 to 1"),
            (None, "barnabas.format.version=0", "omit it"),
            (None, "groups.version=1", "unknown feature groups.version"),
            (None, "kraft.version=1", "must be 0"),
            (Some("3.9"), "eligible.leader.replicas.version=1", "4.0-IV1 or later"),
        ] {
            let error = Bootstrap::new(&arguments(release, &[feature]), false).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
        assert!(Bootstrap::new(&arguments(None, &["group.version=1"; 2]), false).is_err());
        assert!(Bootstrap::new(&arguments(Some("3.8"), &[]), true).is_err());
        let add_scram = vec![Secret::new("SCRAM-SHA-256=[name=a,password=b]")];
        let old = BootstrapArguments { add_scram, ..arguments(Some("3.4"), &[]) };
        assert!(Bootstrap::new(&old, false).unwrap_err().to_string().contains("3.5-IV2"));
    }
}
