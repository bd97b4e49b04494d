//! Checks that a node's authorization decisions match the ACLs in its metadata.

use std::collections::BTreeMap;
use std::net::IpAddr;

use barnabas_metadata::Image;
use barnabas_metadata::image::AclsImage;
use barnabas_server::access::{Authorizer, Operation, Principal, Requester, Resource};

use super::Finding;
use crate::history::ViolationKind;
use crate::network::NODE_RANGE;

/// `AclPermissionType.ALLOW`.
const ALLOW: i8 = 3;

/// A mismatch is a violation once it persists for this many images with the same ACLs.
const IMAGES: u32 = 3;

/// A node applies an image's ACLs before publishing the image, and opens logs in between. A single
/// mismatch therefore proves nothing.
#[derive(Debug, Default)]
pub(super) struct AclChecker(BTreeMap<i32, Mismatch>);

#[derive(Debug)]
struct Mismatch {
    finding: Finding,
    acls: AclsImage,
    /// End offset of the last mismatching image.
    end: i64,
    images: u32,
}

impl AclChecker {
    /// Checks a node's authorizer against its published image.
    pub(super) fn observe(
        &mut self,
        node: i32,
        image: &Image,
        authorizer: &dyn Authorizer,
    ) -> Option<Finding> {
        let before = self.0.remove(&node);
        let finding = check(node, &image.acls, authorizer).next()?;
        let end = image.provenance.end_offset();
        let before = before.filter(|it| it.finding == finding && it.acls == image.acls);
        let images = before.map_or(1, |it| it.images + u32::from(it.end < end));
        let acls = image.acls.clone();
        self.0.insert(node, Mismatch { finding: finding.clone(), acls, end, images });
        (images >= IMAGES).then_some(finding)
    }
}

/// Compares a node's decisions with its ACLs, each of which covers Describe for one user and topic.
fn check(
    node: i32,
    acls: &AclsImage,
    authorizer: &dyn Authorizer,
) -> impl Iterator<Item = Finding> {
    let mut permissions = BTreeMap::new();
    for acl in acls.iter().filter(|acl| acl.host != NODE_RANGE) {
        let expected = permissions.entry((&*acl.principal, &*acl.resource_name)).or_insert(true);
        *expected &= acl.permission_type == ALLOW;
    }
    permissions.into_iter().filter_map(move |((principal, topic), expected)| {
        let user = Principal::user(principal.strip_prefix("User:")?);
        let address = IpAddr::from([10, 0, 1, 1]);
        let requester = Requester { principal: &user, address, client_id: None };
        let is_allowed = authorizer.allows(requester, Operation::Describe, Resource::Topic(topic));
        let kind = if is_allowed { ViolationKind::AccessKept } else { ViolationKind::AccessLost };
        let text =
            format!("{principal} on {topic} at {node}: allowed={is_allowed}, contrary to ACLs");
        (is_allowed != expected).then_some((kind, text))
    })
}
