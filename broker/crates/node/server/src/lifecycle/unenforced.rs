//! Startup warnings about metadata that this broker does not enforce, which Apache Kafka may have
//! written.

use std::net::IpAddr;

use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::{Image, quota};

use crate::access::Authorizer;

/// Maximum names listed in a warning.
const LISTED_NAMES_MAX: usize = 10;

/// One warning per kind of metadata that is stored but has no effect.
pub(super) fn restrictions(
    image: &Image,
    authorizer: &dyn Authorizer,
    has_bucket: bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    warnings.extend(acls(image).filter(|_| !authorizer.has_acls()));
    warnings.extend(host_names(image));
    warnings.extend(tiered(image).filter(|_| !has_bucket));
    warnings
}

/// The warning for a node without an authorizer, if there are ACLs.
#[must_use]
pub fn acls(image: &Image) -> Option<String> {
    let count = image.acls.iter().count();
    (count > 0).then(|| {
        format!(
            "{count} ACLs in the metadata are kept, but not enforced: every client that can \
             connect may read, write and administer everything. Set authorizer.class.name to \
             enforce them"
        )
    })
}

/// The warning about host names in IP quotas, which Apache Kafka allows.
#[must_use]
pub fn host_names(image: &Image) -> Option<String> {
    let addresses = image.quotas.iter().filter_map(|(entity, _)| entity.get(quota::IP)?.as_ref());
    let names: Vec<&str> =
        addresses.filter(|it| it.parse::<IpAddr>().is_err()).map(String::as_str).collect();
    let shown = names.get(..LISTED_NAMES_MAX).unwrap_or(&names).join(", ");
    (!names.is_empty()).then(|| {
        format!("host name quotas have no effect; set them for IP addresses instead ({shown})")
    })
}

/// Topics whose older records may be in remote storage (KIP-405), such as that of Apache Kafka.
fn tiered(image: &Image) -> Option<String> {
    let is_tiered = |value: &String| value.trim().eq_ignore_ascii_case("true");
    let topics: Vec<&str> = image
        .configs
        .iter()
        .filter(|(resource, _)| resource.resource_type == ConfigResourceType::Topic)
        .filter(|(_, configs)| configs.get("remote.storage.enable").is_some_and(is_tiered))
        .map(|(resource, _)| resource.name.as_str())
        .collect();
    let shown = topics.get(..LISTED_NAMES_MAX).unwrap_or(&topics).join(", ");
    let more = topics.len().saturating_sub(LISTED_NAMES_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    (!topics.is_empty()).then(|| {
        format!(
            "records in remote storage cannot be read: clients see only those on the disks of the \
             brokers (topics with remote.storage.enable: {shown}{more})"
        )
    })
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::{AccessControlEntryRecord, ConfigRecord, MetadataRecord};
    use barnabas_wire::Uuid;

    use super::*;
    use crate::access::AllowAll;

    #[test]
    fn warns_about_acls_without_authorizer() {
        let empty = Image::default();
        assert_eq!(restrictions(&empty, &AllowAll, false), Vec::<String>::new());
        let mut delta = Delta::new(&empty);
        for id in 1..=2 {
            let entry = AccessControlEntryRecord { id: Uuid([id; 16]), ..Default::default() };
            delta.replay(&MetadataRecord::AccessControlEntry(entry)).unwrap();
        }
        let (image, _) = delta.finish(Provenance::default());
        let [warning] = &restrictions(&image, &AllowAll, false)[..] else {
            panic!("one warning is expected")
        };
        assert!(warning.starts_with("2 ACLs in the metadata are kept, but not enforced"));
    }

    #[test]
    fn warns_about_tiered_topics() {
        let mut delta = Delta::new(&Image::default());
        let mut set = |topic: String, value: &str| {
            let record = ConfigRecord {
                resource_type: ConfigResourceType::Topic.value(),
                resource_name: topic,
                name: "remote.storage.enable".to_owned(),
                value: Some(value.to_owned()),
            };
            delta.replay(&MetadataRecord::Config(record)).unwrap();
        };
        set("local".to_owned(), "false");
        (0..12).for_each(|number| set(format!("t{number:02}"), "true"));
        let (image, _) = delta.finish(Provenance::default());
        let [warning] = &restrictions(&image, &AllowAll, false)[..] else {
            panic!("one warning is expected")
        };
        assert!(warning.contains("remote.storage.enable: t00, t01, "), "{warning}");
        assert!(warning.ends_with(", t09 and 2 more)"), "{warning}");
        assert!(restrictions(&image, &AllowAll, true).is_empty());
    }
}
