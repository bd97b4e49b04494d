//! The status of the links that a node coordinates, for queries and metrics.

use barnabas_metadata::Image;
use barnabas_metadata::link::{LinkStatus, coordinator_of};

use super::Node;

impl Node {
    /// `None` unless this broker coordinates the link.
    pub(crate) fn link_status(&self, name: &str, with_topics: bool) -> Option<LinkStatus> {
        self.links.get()?.status(name, with_topics)
    }

    pub(super) fn write_link_metrics(&self, image: &Image, text: &mut String) {
        let Some(links) = self.links.get().filter(|_| !image.links.is_empty()) else { return };
        let id = Some(self.cluster.identity.node_id);
        let coordinated = image.links.iter().filter(|link| coordinator_of(image, &link.name) == id);
        let statuses = coordinated.map(|link| {
            let observed = links.status(&link.name, false);
            observed.unwrap_or_else(|| LinkStatus::stored(image, link, false))
        });
        barnabas_metrics::links::write(text, &statuses.collect::<Vec<_>>(), &links.copied_bytes());
    }
}
