use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::image::{Image, ImageChanges, Provenance};

fn image(records: &[MetadataRecord]) -> Image {
    Image::from_records(records, Provenance::default()).unwrap()
}

fn record(name: &str, definition: &str) -> MetadataRecord {
    Tenant::parse(name, definition).unwrap().record()
}

proptest! {
    #[test]
    fn finds_same_tenants_as_scan(
        changes in vec(("[a-h]{2}", vec("[abäö]{0,4}", 0..4)), 0..80),
        topic in "[abäö]{0,5}",
    ) {
        let records = changes.into_iter().map(|(name, topic_prefixes)| {
            if topic_prefixes.is_empty() {
                return Tenant::removal(&name);
            }
            Tenant { name: name.into(), topic_prefixes, ..Tenant::default() }.record()
        });
        let replayed = image(&records.collect::<Vec<_>>());
        let mut found: Vec<_> = replayed.tenants.of_topic(&topic).collect();
        found.sort_by_key(|it| Arc::clone(&it.name));
        let is_match = |prefix: &String| topic.starts_with(prefix.as_str());
        let scanned = replayed.tenants.iter().filter(|it| it.topic_prefixes.iter().any(is_match));
        prop_assert_eq!(found, scanned.collect::<Vec<_>>());
        prop_assert_eq!(replayed.tenants.of_topic("__consumer_offsets").count(), 0);
        prop_assert!(ImageChanges::between(&replayed, &image(&replayed.records())).is_empty());
    }
}

#[test]
fn longest_prefix_owns_group() {
    let image = image(&[
        record("a", "groupPrefix=s\ngroupPrefix=s.eu.ci."),
        record("b", "groupPrefix=s.eu.\ngroupPrefix=t"),
        record("c", "groupPrefix=t"),
    ]);
    for (id, expected) in
        [("s.x", "a"), ("s.eu.x", "b"), ("s.eu.ci.x", "a"), ("t", "bc"), ("u", "")]
    {
        let owners: String = image.tenants.owners_of_group(id).iter().map(|it| &*it.name).collect();
        assert_eq!(owners, expected, "{id}");
    }
}

#[test]
fn prefers_user_then_longest_prefix_then_group() {
    let image = image(&[
        record("e", "principal=User:shop.eu.app"),
        record("d", "principal=User:shop.eu.app"),
        record("c", "principal=User:shop.eu.*"),
        record("b", "principal=User:shop.*\nprincipal=Group:oauth:p:x"),
        record("a", "principal=Group:oauth:p:y"),
    ]);
    let groups: [Arc<str>; 2] = ["oauth:p:x".into(), "oauth:p:y".into()];
    for (user, expected) in [("shop.eu.app", "d"), ("shop.eu.b", "c"), ("shop.", "b"), ("z", "a")] {
        assert_eq!(&*image.tenants.of_principal(user, &groups).unwrap().name, expected);
    }
    assert_eq!(image.tenants.of_principal("oauth:p:x", &[]), None);
}

#[test]
fn stores_tenants_under_stable_negative_broker_ids() {
    let MetadataRecord::Config(stored) = record("a", "topics=1") else { panic!("not a config") };
    assert_eq!((stored.resource_type, stored.resource_name.as_str()), (4, "-4212"));
    assert_eq!(stored.name, "barnabas.tenant.a");
    let changes = ImageChanges::between(&Image::default(), &image(&[stored.into()]));
    assert!(changes.tenants && changes.configs.is_empty());
}

#[test]
fn lists_only_changed_tenants() {
    let mut image = super::TenantsImage::default();
    for definition in [Some("groups=1"), Some("groups=2"), None] {
        for number in 0..1_000 {
            let (before, name) = (image.clone(), format!("t{number}"));
            image.replay(&name, definition).unwrap();
            assert_eq!(image.changed_since(&before), [std::sync::Arc::<str>::from(name)]);
        }
    }
}
