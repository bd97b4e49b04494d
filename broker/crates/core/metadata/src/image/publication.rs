//! Images on their way to the broker, which may be slower than the quorum.

use std::collections::VecDeque;
use std::sync::Arc;

use super::{Changes, Image, Published};

/// Images that the broker was not given yet. While it is busy, recovering its logs perhaps, they
/// become one.
#[derive(Debug, Default)]
pub struct PublicationQueue {
    /// The last image that the broker was given.
    shown: Arc<Image>,
    waiting: VecDeque<Published>,
    is_open: bool,
}

impl PublicationQueue {
    /// Adds an image that was committed.
    pub fn push(&mut self, published: Published) {
        if !self.is_open {
            self.waiting.clear();
        }
        self.waiting.push_back(published);
    }

    /// Whether the broker is given images.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.is_open
    }

    /// Begins to give images to the broker, with the newest one. Those before it are of the past:
    /// by one of them the broker would set aside the logs of topics that were made since, or delete
    /// records that are to be kept by now (`MetadataLoader.stillNeedToCatchUp`).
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
    pub fn pop(&mut self) -> Option<Published> {
        if self.is_open { self.waiting.pop_front() } else { None }
    }

    /// The broker was given an image.
    pub fn shown(&mut self, image: Arc<Image>) {
        self.shown = image;
    }

    /// The broker has no room for the image that was taken: all that wait become one.
    pub fn put_back(&mut self, published: Published) {
        match self.waiting.pop_back() {
            Some(newest) => self.merge_into(newest),
            None => self.waiting.push_back(published),
        }
    }

    /// Drops the images that wait: nobody applies them any more.
    pub fn clear(&mut self) {
        self.waiting.clear();
    }

    fn merge_into(&mut self, newest: Published) {
        let changes = Changes::between(&self.shown, &newest.image);
        self.waiting.clear();
        self.waiting.push_back(Published { changes, ..newest });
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

    /// The topics of the next image, and those that its changes name.
    fn next(queue: &mut PublicationQueue) -> Option<(Vec<String>, Vec<u8>)> {
        let Published { image, changes } = queue.pop()?;
        let topics = image.topics.iter().map(|topic| topic.name.to_string()).collect();
        queue.shown(image);
        Some((topics, changes.topics.keys().map(|id| id[0]).collect()))
    }

    #[test]
    fn the_broker_is_given_the_newest_image_first_and_then_each() {
        let (mut queue, mut loader) = (PublicationQueue::default(), Loader::default());
        let mut commit = |queue: &mut PublicationQueue, record| {
            queue.push(loader.apply(0, 1, 0, &[record]).unwrap().unwrap());
        };
        commit(&mut queue, topic(1));
        commit(&mut queue, topic(2));
        assert!(!queue.is_waiting());
        assert_eq!(next(&mut queue), None, "what was committed before is not known to be all");
        queue.open();
        commit(&mut queue, topic(3));
        assert_eq!(next(&mut queue), Some((vec!["t1".into(), "t2".into()], vec![1, 2])));
        assert_eq!(next(&mut queue).unwrap().1, [3]);
        assert!(!queue.is_waiting());
    }

    #[test]
    fn images_that_a_busy_broker_has_no_room_for_become_one() {
        let (mut queue, mut loader) = (PublicationQueue::default(), Loader::default());
        queue.open();
        let removal = RemoveTopicRecord { topic_id: Uuid([1; 16]) };
        for record in [topic(1), topic(2), removal.into()] {
            queue.push(loader.apply(0, 1, 0, &[record]).unwrap().unwrap());
        }
        next(&mut queue).unwrap();
        let refused = queue.pop().unwrap();
        queue.put_back(refused);
        let merged = queue.pop().unwrap();
        assert!(matches!(merged.changes.topics[&[1; 16]], TopicChange::Removed(_)));
        assert!(matches!(merged.changes.topics[&[2; 16]], TopicChange::Changed(_)));
        queue.put_back(merged);
        assert_eq!(next(&mut queue), Some((vec!["t2".into()], vec![1, 2])));
        assert!(!queue.is_waiting());
    }
}
