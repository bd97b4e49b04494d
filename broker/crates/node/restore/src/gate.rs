//! Keeps clients out of a cluster whose ACLs and users are not yet in place.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU8, Ordering};

use barnabas_metadata::Image;
use barnabas_metadata::restore::RestorePhase;

/// The requests that client listeners serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// All requests.
    Open = 0,
    /// Only those of brokers, which the ACLs now identify.
    Brokers = 1,
    /// None.
    Closed = 2,
}

/// The current [`Admission`], cheap enough to read for every request.
#[derive(Debug)]
pub struct ListenerGate(AtomicU8);

impl ListenerGate {
    /// The gate of a node that has no metadata yet. `properties` are the static configs.
    #[must_use]
    pub fn new(properties: &BTreeMap<String, String>) -> Self {
        Self(AtomicU8::new(admission(&Image::default(), properties) as u8))
    }

    /// Follows the restore's phase. Call after the image's ACLs and credentials are in effect.
    pub fn apply(&self, image: &Image, properties: &BTreeMap<String, String>) {
        self.0.store(admission(image, properties) as u8, Ordering::Release);
    }

    /// The requests that are served now.
    pub fn admission(&self) -> Admission {
        match self.0.load(Ordering::Acquire) {
            0 => Admission::Open,
            1 => Admission::Brokers,
            _ => Admission::Closed,
        }
    }
}

fn admission(image: &Image, properties: &BTreeMap<String, String>) -> Admission {
    match RestorePhase::of(image, properties) {
        Some(RestorePhase::Pending | RestorePhase::Metadata) => Admission::Closed,
        Some(RestorePhase::Held) => Admission::Brokers,
        Some(RestorePhase::Serving | RestorePhase::Independent | RestorePhase::Refused) | None => {
            Admission::Open
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Provenance;
    use barnabas_metadata::restore::SOURCE_CONFIG;

    use super::*;

    #[test]
    fn follows_stored_phase_even_without_restore_settings() {
        assert_eq!(ListenerGate::new(&BTreeMap::new()).admission(), Admission::Open);
        let gate = ListenerGate::new(&[(SOURCE_CONFIG.into(), "file:///old".into())].into());
        assert_eq!(gate.admission(), Admission::Closed);
        for (phase, expected) in [
            (RestorePhase::Metadata, Admission::Closed),
            (RestorePhase::Held, Admission::Brokers),
            (RestorePhase::Serving, Admission::Open),
        ] {
            let image = Image::from_records(&[phase.record()], Provenance::default()).unwrap();
            gate.apply(&image, &BTreeMap::new());
            assert_eq!(gate.admission(), expected);
        }
    }
}
