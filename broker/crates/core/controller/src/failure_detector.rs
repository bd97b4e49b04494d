//! Which brokers count as gone before their sessions end.
//!
//! The active controller has a connection to each broker. It breaks the moment the process ends;
//! when its machine then refuses another, nobody has to wait for heartbeats. A process that stands
//! still (SIGSTOP, a disk that hangs all threads) does not answer in time. What a report means is
//! decided by the [`Controller`](crate::Controller).

use std::collections::BTreeMap;
use std::time::Duration;

/// Pause between questions to a broker that answers.
const INTERVAL: Duration = Duration::from_millis(500);
/// How long a broker that has just entered the cluster may take for its first answer: it opens its
/// partitions.
const FIRST_ANSWER: Duration = Duration::from_secs(30);
/// Pause between two refused connections; one alone may be an accident.
const REFUSED_PAUSE: Duration = Duration::from_millis(20);
/// Refusals in a row that count.
const REFUSALS: u32 = 2;
/// Pause after a report, and after what says nothing about the broker.
const PAUSE: Duration = Duration::from_secs(1);

/// What an attempt to reach a broker led to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeEvent {
    /// The broker answered over a new connection.
    Answered,
    /// It did not answer in time. Its machine may have accepted the connection.
    Silent,
    /// Its machine refused the connection.
    Refused,
    /// The connection broke, or was lost on the way.
    Lost,
    /// The controller has heard that the broker is gone.
    Reported,
}

/// What to do next about a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeAction {
    /// Open a new connection, after a pause.
    Connect {
        /// The pause before the connection is opened.
        after: Duration,
        /// How long the broker may take to answer.
        limit: Duration,
    },
    /// Ask over the connection until it breaks, or an answer does not come in time.
    Attend {
        /// Pause between two questions.
        interval: Duration,
        /// How long each answer may take.
        limit: Duration,
    },
    /// Report to the controller that the broker is gone.
    Report {
        /// Whether connections were refused.
        refused: bool,
    },
}

/// What is known of one broker process.
#[derive(Debug)]
pub struct BrokerProbe {
    id: i32,
    epoch: i64,
    /// How long the broker may be silent before it has answered once.
    first_limit: Duration,
    has_answered: bool,
    is_connected: bool,
    refusals: u32,
}

/// Decides for all brokers. It lives as long as the node, whoever leads.
#[derive(Debug)]
pub struct FailureDetector {
    node_id: i32,
    /// `barnabas.broker.silence.timeout.ms`.
    silence: Duration,
    leader: Option<i32>,
    /// The leader before that.
    deposed: Option<i32>,
    /// Whether this node leads since the last change.
    takes_over: bool,
    /// Brokers that were reported before they had answered once, with their epochs. One that comes
    /// back in the same epoch lives, and only this controller cannot reach it: its session has to
    /// decide.
    unanswered: BTreeMap<i32, i64>,
}

impl FailureDetector {
    /// The failure detector of a controller. A broker that is silent for `silence` counts as gone.
    #[must_use]
    pub fn new(node_id: i32, silence: Duration) -> Self {
        Self {
            node_id,
            silence,
            leader: None,
            deposed: None,
            takes_over: false,
            unanswered: BTreeMap::new(),
        }
    }

    /// Notes who leads the metadata quorum, before brokers are watched that were not before.
    pub fn set_leader(&mut self, leader: Option<i32>) {
        self.takes_over = leader != self.leader && leader == Some(self.node_id);
        if leader != self.leader && leader.is_some() {
            self.deposed = self.leader;
            self.leader = leader;
        }
    }

    /// Begins to watch a broker process.
    #[must_use]
    pub fn watch(&self, id: i32, epoch: i64) -> (BrokerProbe, ProbeAction) {
        let first_limit = if self.takes_over && self.deposed == Some(id) {
            // Its controller fell silent, too, and was replaced for that: by now it has said
            // nothing for half the time already.
            self.silence / 2
        } else if self.takes_over {
            self.silence
        } else {
            self.silence.max(FIRST_ANSWER)
        };
        let probe = BrokerProbe {
            id,
            epoch,
            first_limit,
            has_answered: false,
            is_connected: false,
            refusals: 0,
        };
        let begin = self.connect(&probe, Duration::ZERO);
        (probe, begin)
    }

    /// Decides what follows from an event.
    pub fn step(&mut self, probe: &mut BrokerProbe, event: ProbeEvent) -> ProbeAction {
        let was_connected = probe.is_connected;
        probe.is_connected = event == ProbeEvent::Answered;
        match event {
            ProbeEvent::Answered => {
                probe.refusals = 0;
                probe.has_answered = true;
                self.unanswered.remove(&probe.id);
                ProbeAction::Attend { interval: INTERVAL, limit: self.silence }
            }
            ProbeEvent::Lost | ProbeEvent::Refused if was_connected => {
                self.connect(probe, Duration::ZERO)
            }
            ProbeEvent::Refused => {
                probe.refusals += 1;
                if probe.refusals < REFUSALS {
                    return self.connect(probe, REFUSED_PAUSE);
                }
                self.report(probe)
            }
            ProbeEvent::Silent => self.report(probe),
            // A connection that is lost on the way is for the session to decide.
            ProbeEvent::Lost | ProbeEvent::Reported => self.connect(probe, PAUSE),
        }
    }

    fn connect(&self, probe: &BrokerProbe, after: Duration) -> ProbeAction {
        let limit = if probe.has_answered { self.silence } else { probe.first_limit };
        ProbeAction::Connect { after, limit }
    }

    fn report(&mut self, probe: &BrokerProbe) -> ProbeAction {
        let is_first = probe.has_answered
            || self.unanswered.insert(probe.id, probe.epoch) != Some(probe.epoch);
        if is_first {
            ProbeAction::Report { refused: probe.refusals > 0 }
        } else {
            self.connect(probe, PAUSE)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SILENCE: Duration = Duration::from_secs(2);
    const NOW: Duration = Duration::ZERO;

    /// The detector of node 1, which leads since it was started.
    fn leading() -> FailureDetector {
        let mut detector = FailureDetector::new(1, SILENCE);
        detector.set_leader(Some(1));
        detector.set_leader(Some(1));
        detector
    }

    fn connect(after: Duration, limit: Duration) -> ProbeAction {
        ProbeAction::Connect { after, limit }
    }

    #[test]
    fn a_process_that_ended_is_reported_after_two_refusals() {
        let mut detector = leading();
        let (mut probe, _) = detector.watch(2, 7);
        let attend = ProbeAction::Attend { interval: INTERVAL, limit: SILENCE };
        assert_eq!(detector.step(&mut probe, ProbeEvent::Answered), attend);
        assert_eq!(detector.step(&mut probe, ProbeEvent::Lost), connect(NOW, SILENCE));
        let refused = detector.step(&mut probe, ProbeEvent::Refused);
        assert_eq!(refused, connect(REFUSED_PAUSE, SILENCE));
        let refused = detector.step(&mut probe, ProbeEvent::Refused);
        assert_eq!(refused, ProbeAction::Report { refused: true });
        assert_eq!(detector.step(&mut probe, ProbeEvent::Reported), connect(PAUSE, SILENCE));
    }

    #[test]
    fn a_process_that_stands_still_is_reported_and_a_bad_way_is_not() {
        let mut detector = leading();
        let (mut probe, _) = detector.watch(2, 7);
        assert_eq!(detector.step(&mut probe, ProbeEvent::Lost), connect(PAUSE, FIRST_ANSWER));
        detector.step(&mut probe, ProbeEvent::Answered);
        let silent = detector.step(&mut probe, ProbeEvent::Silent);
        assert_eq!(silent, ProbeAction::Report { refused: false });
    }

    #[test]
    fn a_broker_that_never_answered_is_reported_once_for_each_of_its_processes() {
        let mut detector = leading();
        let is_reported = |detector: &mut FailureDetector, epoch| {
            let (mut probe, _) = detector.watch(2, epoch);
            let action = detector.step(&mut probe, ProbeEvent::Silent);
            matches!(action, ProbeAction::Report { .. })
        };
        assert!(is_reported(&mut detector, 7));
        assert!(!is_reported(&mut detector, 7));
        assert!(is_reported(&mut detector, 8));
        let (mut probe, _) = detector.watch(2, 8);
        detector.step(&mut probe, ProbeEvent::Answered);
        assert!(is_reported(&mut detector, 8));
    }

    #[test]
    fn a_new_controller_expects_answers_at_once_and_of_its_predecessor_sooner() {
        let mut detector = FailureDetector::new(1, SILENCE);
        detector.set_leader(Some(2));
        detector.set_leader(None);
        detector.set_leader(Some(1));
        let first = |detector: &FailureDetector, id| detector.watch(id, 7).1;
        assert_eq!(first(&detector, 2), connect(NOW, SILENCE / 2));
        assert_eq!(first(&detector, 3), connect(NOW, SILENCE));
        detector.set_leader(Some(1));
        assert_eq!(first(&detector, 3), connect(NOW, FIRST_ANSWER), "it has just entered");
        assert_eq!(first(&detector, 2), connect(NOW, FIRST_ANSWER), "it was restarted since");
    }
}
