//! `barnabas feature`: cluster-wide feature levels (KIP-584).

use std::collections::BTreeMap;

use barnabas_client::cluster::finalized_level;
use barnabas_crds::cluster::{METADATA_VERSION, MetadataVersion};
use barnabas_metadata::feature::{SAFE_DOWNGRADE, UNSAFE_DOWNGRADE};
use barnabas_wire::api::ApiVersionsResponse;
use barnabas_wire::api::update_features::FeatureUpdateKey;
use clap::Subcommand;
use serde_json::json;

use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::input::assignment;
use crate::input::suggestion::did_you_mean;
use crate::output::changes::Changes;
use crate::output::{Report, Table};

#[derive(Debug, Subcommand)]
pub(crate) enum FeatureCommand {
    /// List the cluster's feature levels, and the highest that the bootstrap broker supports.
    List,
    /// Raise feature levels.
    ///
    /// Nodes that do not support a level can no longer join the cluster. Raising
    /// `metadata.version` or `kraft.version` cannot be undone.
    Upgrade {
        /// New levels, such as `share.version=2` or `metadata.version=4.4-IV2`.
        #[arg(required = true, value_name = "NAME=LEVEL", value_parser = parse_update)]
        levels: Vec<FeatureUpdateKey>,
        /// Validate the changes without applying them.
        #[arg(long)]
        dry_run: bool,
    },
    /// Lower feature levels, if that loses no metadata.
    Downgrade {
        /// New levels, such as `barnabas.extensions.version=0` once all tenants are deleted.
        #[arg(required = true, value_name = "NAME=LEVEL", value_parser = parse_update)]
        levels: Vec<FeatureUpdateKey>,
        /// Validate the changes without applying them.
        #[arg(long)]
        dry_run: bool,
        /// Accept the risk for which the cluster has rejected a safe downgrade.
        #[arg(long = "unsafe")]
        is_unsafe: bool,
    },
}

pub(crate) async fn run(cluster: &Cluster, command: &FeatureCommand) -> Result<Report> {
    match command {
        FeatureCommand::List => Ok(list(&describe(cluster).await?)),
        FeatureCommand::Upgrade { levels, dry_run } => {
            apply(cluster, levels, "upgraded", *dry_run).await
        }
        FeatureCommand::Downgrade { levels, dry_run, is_unsafe } => {
            let kind = if *is_unsafe { UNSAFE_DOWNGRADE } else { SAFE_DOWNGRADE };
            let features = describe(cluster).await?;
            let levels: Result<Vec<_>> =
                levels.iter().map(|it| downgrade(&features, it, kind)).collect();
            apply(cluster, &levels?, "downgraded", *dry_run).await
        }
    }
}

async fn describe(cluster: &Cluster) -> Result<ApiVersionsResponse> {
    let mut response = cluster.api_versions().await?;
    response.supported_features.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(response)
}

fn list(features: &ApiVersionsResponse) -> Report {
    let mut table = Table::new(&["name", "level", "maxLevel", "version"]);
    for feature in &features.supported_features {
        let level = finalized_level(features, &feature.name);
        let version = MetadataVersion::from_level(level).map(MetadataVersion::name);
        let version = version.filter(|_| feature.name == METADATA_VERSION);
        table.push([json!(feature.name), json!(level), json!(feature.max_version), json!(version)]);
    }
    Report::from_table("features", table)
}

/// Checks the name here, because controllers accept level 0 for a feature that they do not know.
fn downgrade(
    features: &ApiVersionsResponse,
    update: &FeatureUpdateKey,
    upgrade_type: i8,
) -> Result<FeatureUpdateKey> {
    let name = update.feature.as_str();
    let known: Vec<&str> = features.supported_features.iter().map(|it| it.name.as_str()).collect();
    if !known.contains(&name) {
        let hint = did_you_mean(name, &known);
        let text = format!("feature {name} not found{hint}: see `barnabas feature list`");
        return Err(Error::NotFound(text));
    }
    let level = finalized_level(features, name);
    if update.max_version_level > level {
        let text = format!("{name} is at level {level}: raise it with `barnabas feature upgrade`");
        return Err(Error::Usage(text));
    }
    Ok(FeatureUpdateKey { upgrade_type, ..update.clone() })
}

async fn apply(
    cluster: &Cluster,
    levels: &[FeatureUpdateKey],
    done: &'static str,
    dry_run: bool,
) -> Result<Report> {
    for (index, update) in levels.iter().enumerate() {
        if levels.iter().take(index).any(|it| it.feature == update.feature) {
            return Err(Error::Usage(format!("{} is repeated: specify one level", update.feature)));
        }
    }
    let mut outcomes =
        BTreeMap::from_iter(cluster.update_features(levels.to_vec(), dry_run).await?);
    let mut changes = Changes::new(done, dry_run);
    for update in levels {
        let title = format!("{}={}", update.feature, update.max_version_level);
        let outcome = outcomes.remove(&update.feature).unwrap_or(Ok(()));
        let outcome = outcome.map_err(|it| Rejection { resource: title.clone(), ..it });
        changes.record(&title, outcome.map_err(Error::from));
    }
    Ok(changes.report())
}

fn parse_update(text: &str) -> std::result::Result<FeatureUpdateKey, &'static str> {
    let (feature, value) = assignment::parse(text).or(Err("expected NAME=LEVEL"))?;
    let named = MetadataVersion::from_name(&value).filter(|_| feature == METADATA_VERSION);
    let level = named.map(MetadataVersion::level).or_else(|| value.parse().ok());
    let max_version_level =
        level.ok_or("expected an integer level, or a known metadata.version such as 4.4-IV2")?;
    Ok(FeatureUpdateKey { feature, max_version_level, ..FeatureUpdateKey::default() })
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::api_versions::{FinalizedFeatureKey, SupportedFeatureKey};
    use serde_json::Value;

    use super::*;
    use crate::output::Format;

    #[test]
    fn accepts_names_only_for_metadata_version() {
        let parsed = |text: &str| parse_update(text).ok().map(|it| it.max_version_level);
        assert_eq!(parsed("metadata.version=4.4-IV1"), Some(32));
        assert_eq!(parsed("metadata.version=4.4"), Some(33));
        assert_eq!(parsed("metadata.version=99"), Some(99), "the broker may be newer");
        for text in ["share.version=4.4", "metadata.version=9.9", "share.version"] {
            assert_eq!(parsed(text), None, "{text}");
        }
    }

    #[test]
    fn lists_disabled_features_at_level_zero() {
        let supported = |name: &str, max_version| SupportedFeatureKey {
            name: name.to_owned(),
            min_version: 0,
            max_version,
        };
        let features = ApiVersionsResponse {
            supported_features: vec![supported(METADATA_VERSION, 33), supported("other", 2)],
            finalized_features: vec![FinalizedFeatureKey {
                name: METADATA_VERSION.to_owned(),
                max_version_level: 30,
                min_version_level: 30,
            }],
            ..ApiVersionsResponse::default()
        };
        let shown: Value = serde_json::from_str(&list(&features).render(Format::Json)).unwrap();
        let expected = json!([
            {"name": "metadata.version", "level": 30, "maxLevel": 33, "version": "4.3-IV0"},
            {"name": "other", "level": 0, "maxLevel": 2, "version": null},
        ]);
        assert_eq!(shown, expected);
    }
}
