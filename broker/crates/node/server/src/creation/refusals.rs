//! Topics that the controller has refused. Members of streams groups ask for them with every
//! heartbeat: the controller is spared most of that (`ExpiringErrorCache`).

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::create_topics::CreatableTopic;

use super::NotCreated;

/// Refusals that are remembered; topics beyond them have no pause.
const MAX: usize = 1_000;

/// The refusals, by topic.
#[derive(Debug, Default)]
pub(super) struct Refusals(BTreeMap<String, Refusal>);

#[derive(Debug)]
struct Refusal {
    reason: String,
    until_ms: i64,
}

impl Refusals {
    /// Remembers refusals for the length of a pause.
    pub(super) fn note(&mut self, refused: &[NotCreated], now_ms: i64, pause: Duration) {
        self.0.retain(|_, refusal| refusal.until_ms > now_ms);
        let pause_ms = i64::try_from(pause.as_millis()).unwrap_or(i64::MAX);
        let until_ms = now_ms.saturating_add(pause_ms);
        for NotCreated { topic, reason } in refused.iter().take(MAX.saturating_sub(self.0.len())) {
            self.0.insert(topic.clone(), Refusal { reason: reason.clone(), until_ms });
        }
    }

    /// Takes out the topics whose pause is not over, and says why they were refused.
    pub(super) fn take_paused(
        &self,
        topics: &mut Vec<CreatableTopic>,
        now_ms: i64,
    ) -> Vec<NotCreated> {
        let mut paused = Vec::new();
        topics.retain(|topic| {
            let refusal = self.0.get(&topic.name).filter(|refusal| refusal.until_ms > now_ms);
            paused.extend(refusal.map(|refusal| NotCreated {
                topic: topic.name.clone(),
                reason: refusal.reason.clone(),
            }));
            refusal.is_none()
        });
        paused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAUSE: Duration = Duration::from_millis(10);

    fn refused(topic: &str) -> NotCreated {
        NotCreated { topic: topic.to_owned(), reason: "no room".to_owned() }
    }

    fn wanted(names: &[&str]) -> Vec<CreatableTopic> {
        let topic = |name: &&str| CreatableTopic { name: (*name).to_owned(), ..Default::default() };
        names.iter().map(topic).collect()
    }

    #[test]
    fn a_refused_topic_has_a_pause() {
        let mut refusals = Refusals::default();
        refusals.note(&[refused("a")], 100, PAUSE);
        let mut topics = wanted(&["a", "b"]);
        assert_eq!(refusals.take_paused(&mut topics, 109), [refused("a")]);
        assert_eq!(topics, wanted(&["b"]));
        let mut topics = wanted(&["a", "b"]);
        assert!(refusals.take_paused(&mut topics, 110).is_empty());
        assert_eq!(topics, wanted(&["a", "b"]));
    }

    #[test]
    fn only_so_many_refusals_are_remembered_at_a_time() {
        let mut refusals = Refusals::default();
        let many: Vec<NotCreated> = (0..=MAX).map(|number| refused(&number.to_string())).collect();
        refusals.note(&many, 0, PAUSE);
        refusals.note(&[refused("a")], 9, PAUSE);
        assert_eq!(refusals.0.len(), MAX);
        refusals.note(&[refused("a")], 10, PAUSE);
        assert_eq!(refusals.take_paused(&mut wanted(&["a"]), 10), [refused("a")]);
    }
}
