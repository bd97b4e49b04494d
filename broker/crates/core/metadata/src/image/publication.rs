//! Queues images for the broker, which may be slower than the quorum.

use std::collections::VecDeque;
use std::sync::Arc;

use super::{Image, ImageChanges, PublishedImage};

/// Images not yet delivered to the broker. They are coalesced while the broker is busy, for example
/// during log recovery.
#[derive(Debug, Default)]
pub struct PublicationQueue {
    /// The last image delivered to the broker.
    delivered: Arc<Image>,
    waiting: VecDeque<PublishedImage>,
    is_open: bool,
}

impl PublicationQueue {
    /// Adds an image that was committed.
    pub fn push(&mut self, published: PublishedImage) {
        if !self.is_open {
            self.waiting.clear();
        }
        self.waiting.push_back(published);
    }

    /// Whether delivery has started.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.is_open
    }

    /// Starts delivery with the newest image. An older image could make the broker treat the logs
    /// of newer topics as strays, or delete records under outdated retention settings
    /// (`MetadataLoader.stillNeedToCatchUp`).
    pub fn open(&mut self) {
        self.is_open = true;
        if let Some(newest) = self.waiting.pop_back() {
            self.merge_into(newest);
        }
    }

    /// Whether there is an image for the broker.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        self.is_open && !self.waiting.is_empty()
    }

    /// Takes the next image for the broker.
    pub fn pop(&mut self) -> Option<PublishedImage> {
        if self.is_open { self.waiting.pop_front() } else { None }
    }

    /// Records that `image` was delivered.
    pub fn mark_delivered(&mut self, image: Arc<Image>) {
        self.delivered = image;
    }

    /// Requeues an image that the broker could not accept, and coalesces all queued images.
    pub fn put_back(&mut self, published: PublishedImage) {
        match self.waiting.pop_back() {
            Some(newest) => self.merge_into(newest),
            None => self.waiting.push_back(published),
        }
    }

    /// Drops all queued images.
    pub fn clear(&mut self) {
        self.waiting.clear();
    }

    fn merge_into(&mut self, newest: PublishedImage) {
        let changes = ImageChanges::between(&self.delivered, &newest.image);
        self.waiting.clear();
        self.waiting.push_back(PublishedImage { changes, ..newest });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::{Loader, TopicChange};
    use crate::record::{MetadataRecord, RemoveTopicRecord, TopicRecord};
    use barnabas_wire::Uuid;

    fn topic(id: u8) -> MetadataRecord {
        TopicRecord { name: format!("t{id}"), topic_id: Uuid([id; 16]) }.into()
    }

    /// Pops an image and returns its topic names and changed topic ids.
    fn next(queue: &mut PublicationQueue) -> Option<(Vec<String>, Vec<u8>)> {
        let PublishedImage { image, changes } = queue.pop()?;
        let topics = image.topics.iter().map(|topic| topic.name.to_string()).collect();
        queue.mark_delivered(image);
        Some((topics, changes.topics.keys().map(|id| id[0]).collect()))
    }

    #[test]
    fn delivery_starts_with_the_newest_image() {
        let (mut queue, mut loader) = (PublicationQueue::default(), Loader::default());
        let mut commit = |queue: &mut PublicationQueue, record| {
            queue.push(loader.apply(0, 1, 0, &[record]).unwrap().unwrap());
        };
        commit(&mut queue, topic(1));
        commit(&mut queue, topic(2));
        assert!(!queue.is_waiting());
        assert_eq!(next(&mut queue), None, "not caught up yet");
        queue.open();
        commit(&mut queue, topic(3));
        assert_eq!(next(&mut queue), Some((vec!["t1".into(), "t2".into()], vec![1, 2])));
        assert_eq!(next(&mut queue).unwrap().1, [3]);
        assert!(!queue.is_waiting());
    }

    #[test]
    fn coalesces_images_for_a_busy_broker() {
        let (mut queue, mut loader) = (PublicationQueue::default(), Loader::default());
        queue.open();
        let removal = RemoveTopicRecord { topic_id: Uuid([1; 16]) };
        for record in [topic(1), topic(2), removal.into()] {
            queue.push(loader.apply(0, 1, 0, &[record]).unwrap().unwrap());
        }
        next(&mut queue).unwrap();
        let rejected = queue.pop().unwrap();
        queue.put_back(rejected);
        let merged = queue.pop().unwrap();
        assert!(matches!(merged.changes.topics[&[1; 16]], TopicChange::Removed(_)));
        assert!(matches!(merged.changes.topics[&[2; 16]], TopicChange::Changed(_)));
        queue.put_back(merged);
        assert_eq!(next(&mut queue), Some((vec!["t2".into()], vec![1, 2])));
        assert!(!queue.is_waiting());
    }
}
