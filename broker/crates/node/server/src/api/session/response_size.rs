//! Predicts which queries have a large response.
//!
//! Large responses wait while clients have not read others. The queries that producers and
//! consumers need for their own topics must not wait with them.

use barnabas_metadata::Image;
use barnabas_metadata::image::TopicImage;
use barnabas_wire::api::{MetadataRequest, OffsetFetchRequest};
use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader};
use bytes::Bytes;

use crate::api::queries;
use crate::node::ClusterState;

/// The size above which any query has a large response.
const SMALL_FRAME_MAX: usize = 16 << 10;
/// The topics and partitions of a small Metadata response, which then has about 64 KiB.
const SMALL_ENTRIES_MAX: usize = 2_000;

/// Whether `frame` is a query whose response may be large.
pub(super) fn is_large(cluster: &ClusterState, frame: &Bytes) -> bool {
    let is_query = |key: &ApiKey| queries::is_read_only(*key);
    let Some(key) = queries::key_of(frame).filter(is_query) else { return false };
    match key {
        // Will be rejected.
        _ if frame.len() > queries::QUERY_MAX_BYTES => false,
        _ if frame.len() > SMALL_FRAME_MAX => true,
        ApiKey::DescribeCluster
        | ApiKey::DescribeQuorum
        | ApiKey::FindCoordinator
        | ApiKey::ListOffsets
        | ApiKey::OffsetForLeaderEpoch => false,
        ApiKey::Metadata => decode(frame).is_none_or(|(request, version)| {
            has_many_partitions(&cluster.image.load(), request, version)
        }),
        ApiKey::OffsetFetch => {
            decode::<OffsetFetchRequest>(frame).is_none_or(|(request, _)| match &request.groups[..]
            {
                [] => request.topics.is_none(),
                groups => groups.iter().any(|group| group.topics.is_none()),
            })
        }
        _ => true,
    }
}

fn decode<M: Message>(frame: &Bytes) -> Option<(M, i16)> {
    let mut body = Decoder::new(frame.clone());
    let version = RequestHeader::decode(&mut body).ok()?.api_version;
    Some((M::decode(&mut body, version).ok()?, version))
}

fn has_many_partitions(image: &Image, request: MetadataRequest, version: i16) -> bool {
    let mut entries = 0;
    let mut exceeds = |topic: &TopicImage| {
        entries += 1 + topic.partitions.len();
        entries > SMALL_ENTRIES_MAX
    };
    // In version 0 an empty list means all topics.
    let Some(topics) = request.topics.filter(|it| version > 0 || !it.is_empty()) else {
        return image.topics.iter().any(|topic| exceeds(topic));
    };
    topics.iter().any(|it| {
        let by_name = || image.topics.by_name(it.name.as_deref()?);
        image.topics.by_id(it.topic_id).or_else(by_name).is_some_and(|topic| exceeds(topic))
    })
}
