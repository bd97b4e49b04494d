//! Access control: a node decides by the ACLs that its metadata has.

use std::collections::BTreeMap;
use std::net::IpAddr;

use barnabas_metadata::Image;
use barnabas_metadata::image::AclsImage;
use barnabas_server::access::{Authorizer, Operation, Principal, Requester, Resource};

use super::Finding;
use crate::history::Kind;

/// `AclPermissionType.ALLOW`.
const ALLOW: i8 = 3;

/// A decision is wrong when it contradicts so many images in a row that have the same ACLs.
const IMAGES: u32 = 3;

/// A node decides by the ACLs of an image before it shows that image: it opens logs in between. So
/// one image that a decision contradicts proves nothing.
#[derive(Debug, Default)]
pub(super) struct Decisions(BTreeMap<i32, Suspicion>);

#[derive(Debug)]
struct Suspicion {
    finding: Finding,
    acls: AclsImage,
    /// Where the last of the images ends, and how many they were.
    end: i64,
    images: u32,
}

impl Decisions {
    /// A node shows this image, and decides so.
    pub(super) fn look(
        &mut self,
        node: i32,
        image: &Image,
        authorizer: &dyn Authorizer,
    ) -> Option<Finding> {
        let before = self.0.remove(&node);
        let finding = judge(node, &image.acls, authorizer).next()?;
        let end = image.provenance.end_offset();
        let before = before.filter(|it| it.finding == finding && it.acls == image.acls);
        let images = before.map_or(1, |it| it.images + u32::from(it.end < end));
        let acls = image.acls.clone();
        self.0.insert(node, Suspicion { finding: finding.clone(), acls, end, images });
        (images >= IMAGES).then_some(finding)
    }
}

/// Compares the decisions of a node with its ACLs. All of them say whether one user may describe
/// one topic.
fn judge(
    node: i32,
    acls: &AclsImage,
    authorizer: &dyn Authorizer,
) -> impl Iterator<Item = Finding> {
    let mut rights = BTreeMap::new();
    for acl in acls.iter() {
        let is_right = rights.entry((&*acl.principal, &*acl.resource_name)).or_insert(true);
        *is_right &= acl.permission_type == ALLOW;
    }
    rights.into_iter().filter_map(move |((principal, topic), is_right)| {
        let user = Principal::user(principal.strip_prefix("User:")?);
        let address = IpAddr::from([10, 0, 1, 1]);
        let requester = Requester { principal: &user, address, client_id: None };
        let is_allowed = authorizer.allows(requester, Operation::Describe, Resource::Topic(topic));
        let kind = if is_allowed { Kind::AccessKept } else { Kind::AccessLost };
        let text = format!("{principal} may see {topic} at {node}: {is_allowed}, against its ACLs");
        (is_allowed != is_right).then_some((kind, text))
    })
}
