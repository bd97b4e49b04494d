mod levels;

use barnabas_metadata::feature::{KRAFT_VERSION, METADATA_VERSION};
use barnabas_metadata::image::ConfigResource;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::ELR_VERSION;
use crate::tests::{Cluster, registration};
use crate::{Quorum, Request, Response};

const UPGRADE: i8 = 1;
const SAFE: i8 = 2;
const UNSAFE: i8 = 3;

fn update(cluster: &mut Cluster, updates: &[(&str, i16, i8)], validate_only: bool) -> ErrorCode {
    let feature_updates = updates.iter().map(|(feature, level, upgrade_type)| FeatureUpdateKey {
        feature: (*feature).to_owned(),
        max_version_level: *level,
        allow_downgrade: false,
        upgrade_type: *upgrade_type,
    });
    let feature_updates = feature_updates.collect();
    let request = UpdateFeaturesRequest { feature_updates, validate_only, timeout_ms: 0 };
    match cluster.send(&Request::UpdateFeatures(request)) {
        Response::UpdateFeatures(response) => response.error_code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn level_changes_respect_the_upgrade_type() {
    let rejected = ErrorCode::INVALID_UPDATE_VERSION;
    let mut cluster = Cluster::new(2);
    let cases = [
        (("group.version", 0, UPGRADE), rejected),
        (("group.version", 0, UNSAFE + 1), rejected),
        (("group.version", 0, SAFE), ErrorCode::NONE),
        (("group.version", 1, SAFE), rejected),
        (("group.version", 2, UPGRADE), rejected),
        (("group.version", -1, SAFE), rejected),
        (("group.version", 1, UPGRADE), ErrorCode::NONE),
        (("group.version", 1, UPGRADE), ErrorCode::NONE),
        (("no.such.version", 1, UPGRADE), rejected),
        (("kraft.version", 1, UPGRADE), ErrorCode::NONE),
        (("kraft.version", 0, UNSAFE), rejected),
        (("metadata.version", 34, UPGRADE), rejected),
        (("metadata.version", 32, SAFE), rejected),
        (("metadata.version", 32, UNSAFE), rejected),
        (("metadata.version", 33, UPGRADE), ErrorCode::NONE),
    ];
    for (case, error) in cases {
        assert_eq!(update(&mut cluster, &[case], false), error, "{case:?}");
    }
    assert_eq!(cluster.controller.state().features.level("group.version"), 1);
}

#[test]
fn upgrades_kraft_version_unless_blocked() {
    let mut cluster = Cluster::new(1);
    let send = |cluster: &mut Cluster, validate_only| {
        let raise = [(METADATA_VERSION, 33), (KRAFT_VERSION, 1)];
        let feature_updates = raise.map(|(feature, level)| FeatureUpdateKey {
            feature: feature.to_owned(),
            max_version_level: level,
            allow_downgrade: false,
            upgrade_type: UPGRADE,
        });
        let feature_updates = feature_updates.to_vec();
        let request = UpdateFeaturesRequest { feature_updates, validate_only, timeout_ms: 0 };
        let outcome = cluster.controller.handle(0, &Request::UpdateFeatures(request));
        let outcome = outcome.expect("records should replay");
        let Response::UpdateFeatures(response) = outcome.response else {
            panic!("unexpected response")
        };
        assert_eq!(outcome.records, [], "kraft.version is not a metadata record");
        (outcome.kraft_version, response)
    };
    let static_voters = Quorum::default();
    cluster.controller.set_quorum(static_voters.clone());
    let (raised, response) = send(&mut cluster, true);
    assert_eq!((raised, response.error_code), (None, ErrorCode::NONE), "only validated");
    let (raised, response) = send(&mut cluster, false);
    assert_eq!((raised, response.error_code), (Some(1), ErrorCode::NONE));
    let blocker = Some("voter 3 is missing".to_owned());
    cluster.controller.set_quorum(Quorum { upgrade_blocker: blocker, ..static_voters });
    for validate_only in [true, false] {
        let (raised, response) = send(&mut cluster, validate_only);
        assert_eq!((raised, response.error_code), (None, ErrorCode::INVALID_UPDATE_VERSION));
        assert!(response.error_message.is_some_and(|text| text.contains("voter 3 is missing")));
    }
    cluster.controller.set_quorum(Quorum { kraft_version: 1, ..Quorum::default() });
    let (raised, response) = send(&mut cluster, false);
    assert_eq!((raised, response.error_code), (None, ErrorCode::NONE), "already at that level");
}

#[test]
fn updates_are_atomic() {
    let mut cluster = Cluster::new(1);
    let updates = [("group.version", 0, SAFE), ("share.version", 7, UPGRADE)];
    assert_eq!(update(&mut cluster, &updates, false), ErrorCode::INVALID_UPDATE_VERSION);
    assert_eq!(cluster.records, []);
    assert_eq!(update(&mut cluster, &updates[..1], true), ErrorCode::NONE);
    assert_eq!(cluster.records, [], "only validated");
}

#[test]
fn upgrade_requires_support_from_all_nodes() {
    let mut cluster = Cluster::new(1);
    assert_eq!(update(&mut cluster, &[("group.version", 0, SAFE)], false), ErrorCode::NONE);
    let mut old = registration(1, 1);
    old.features.retain(|feature| feature.name != "group.version");
    assert_eq!(cluster.register_with(old).error_code, ErrorCode::NONE);
    let raise = [("group.version", 1, UPGRADE)];
    assert_eq!(update(&mut cluster, &raise, false), ErrorCode::INVALID_UPDATE_VERSION);
    cluster.now += 100_000;
    assert_eq!(cluster.register(1, 2).error_code, ErrorCode::NONE);
    assert_eq!(update(&mut cluster, &raise, true), ErrorCode::NONE);
    cluster.controller.config.quorum.voters = vec![0, 9];
    assert_eq!(update(&mut cluster, &raise, false), ErrorCode::INVALID_UPDATE_VERSION);
}

#[test]
fn enabling_elr_makes_min_isr_cluster_wide() {
    let mut cluster = Cluster::new(1);
    assert_eq!(update(&mut cluster, &[(ELR_VERSION, 0, SAFE)], false), ErrorCode::NONE);
    cluster.configure(4, "0", "min.insync.replicas", Some("2"));
    cluster.configure(4, "", "min.insync.replicas", None);
    assert_eq!(update(&mut cluster, &[(ELR_VERSION, 1, UPGRADE)], false), ErrorCode::NONE);
    let configs = &cluster.controller.state().configs;
    assert_eq!(configs.value(&ConfigResource::default_broker(), "min.insync.replicas"), Some("1"));
    assert_eq!(configs.value(&ConfigResource::broker(0), "min.insync.replicas"), None);
}

#[test]
fn reports_misspelled_feature() {
    let feature = "shares.version".to_owned();
    let update = FeatureUpdateKey { feature, max_version_level: 2, ..Default::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    let response = Cluster::new(1).controller.update_features(&request).response;
    assert!(response.error_message.unwrap().ends_with("there is no such feature"));
}

#[test]
fn release_is_announced_but_cannot_be_finalized() {
    let mut cluster = Cluster::new(1);
    assert_eq!(cluster.broker(0).release(), Some(barnabas_metadata::Release::V0_6));
    let error_code = update(&mut cluster, &[("barnabas.release", 6, UPGRADE)], false);
    assert_eq!(error_code, ErrorCode::INVALID_UPDATE_VERSION);
}
