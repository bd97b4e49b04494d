//! What was read of clusters in Kubernetes, kept until a watch reports a change. Otherwise most
//! requests of the operator would read what has not changed.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use jiff::Timestamp;
use kube::ResourceExt;
use tokio::time::Instant;

use crate::cluster::plan::unbound_claims::never_bound;
use crate::cluster::state::observed::Observed;
use crate::key::Key;
use crate::poison::Unpoisoned;

/// How long a view is kept: a watch that broke may have missed changes.
const AGE_MAX: Duration = Duration::from_secs(300);

/// The views of clusters. They are for passes that find nothing to do: before anything is changed,
/// the cluster is read again.
#[derive(Debug, Default)]
pub(crate) struct Views(Mutex<BTreeMap<Key, View>>);

#[derive(Debug, Default)]
struct View {
    /// How often a watch has reported a change.
    news: u64,
    /// What was read, when, and for which spec.
    seen: Option<(Observed, Instant, Version)>,
}

/// Which resource, and which generation of it.
type Version = (Option<String>, Option<i64>);

impl Views {
    /// Notes that a part of a cluster may be another than before.
    pub(crate) fn outdate(&self, key: &Key) {
        if let Some(view) = self.views().get_mut(key) {
            view.news += 1;
            view.seen = None;
        }
    }

    /// What was read of a cluster, if nothing is new since.
    #[must_use]
    pub(crate) fn last(&self, key: &Key, cluster: &KafkaCluster) -> Option<Observed> {
        let views = self.views();
        let (observed, read_at, version) = views.get(key)?.seen.as_ref()?;
        let holds = *version == version_of(cluster) && read_at.elapsed() < AGE_MAX;
        holds.then(|| Observed { at: Timestamp::now(), is_kept: true, ..observed.clone() })
    }

    /// Counts news from now on. Answers with how much there was, to be asked before reading.
    #[must_use]
    pub(crate) fn news(&self, key: &Key) -> u64 {
        self.views().entry(key.clone()).or_default().news
    }

    /// Keeps what was read, unless there was news meanwhile.
    pub(crate) fn keep(&self, key: &Key, news: u64, cluster: &KafkaCluster, observed: &Observed) {
        let mut views = self.views();
        let view = views.entry(key.clone()).or_default();
        if view.news == news && !waits_for_events(observed) {
            view.seen = Some((observed.clone(), Instant::now(), version_of(cluster)));
        }
    }

    /// Forgets a cluster that is gone.
    pub(crate) fn forget(&self, key: &Key) {
        self.views().remove(key);
    }

    fn views(&self) -> MutexGuard<'_, BTreeMap<Key, View>> {
        self.0.lock().unpoisoned()
    }
}

fn version_of(cluster: &KafkaCluster) -> Version {
    (cluster.uid(), cluster.metadata.generation)
}

/// Whether only Events may say what keeps pods or disks from being made: those are not watched.
fn waits_for_events(observed: &Observed) -> bool {
    let lacks_pods = observed.stateful_sets.values().any(|set| {
        let wanted = set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or_default();
        set.status.as_ref().map_or(0, |status| status.replicas) < wanted
    });
    lacks_pods || observed.claims.values().any(never_bound)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{resource, running, three};

    #[tokio::test(start_paused = true)]
    async fn a_view_holds_until_there_is_news_another_spec_or_much_time() {
        let views = Views::default();
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let (cluster, mut changed) = (resource(), resource());
        changed.metadata.generation = Some(2);
        let read = |news: u64| views.keep(&key, news, &cluster, &Observed::default());
        let is_known = |cluster: &KafkaCluster| views.last(&key, cluster).is_some();
        assert!(!is_known(&cluster));
        read(views.news(&key));
        assert!(is_known(&cluster) && !is_known(&changed));
        tokio::time::advance(AGE_MAX).await;
        assert!(!is_known(&cluster));
        // Something changed while it was read.
        let news = views.news(&key);
        views.outdate(&key);
        read(news);
        assert!(!is_known(&cluster));
        read(views.news(&key));
        assert!(is_known(&cluster));
        views.outdate(&key);
        assert!(!is_known(&cluster));
    }

    #[test]
    fn what_only_events_can_explain_is_read_again() {
        let (views, cluster) = (Views::default(), resource());
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let mut observed = running(&three());
        let mut is_kept = |pods: i32| {
            let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
            set.status.as_mut().unwrap().replicas = pods;
            views.keep(&key, views.news(&key), &cluster, &observed);
            views.last(&key, &cluster).is_some()
        };
        assert_eq!((is_kept(2), is_kept(3)), (false, true));
    }
}
