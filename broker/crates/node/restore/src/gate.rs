//! Keeps clients out of a cluster whose ACLs and users are not yet in place.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::restore::RestorePhase;
use barnabas_metadata::{Image, LiveConfig};

/// A static value holds clients until the cluster-wide dynamic value equals it.
const HOLD_TOKEN: &str = "barnabas.hold.token";

/// The requests that client listeners serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GateState {
    /// All requests.
    Open = 0,
    /// Only those of brokers, which the ACLs now identify.
    Brokers = 1,
    /// None.
    Closed = 2,
}

/// The current [`GateState`], cheap enough to read for every request.
#[derive(Debug)]
pub struct ListenerGate {
    state: AtomicU8,
    /// Whether [`HOLD_TOKEN`] awaits its release. No later config change closes the gate again.
    is_held: AtomicBool,
}

impl ListenerGate {
    /// The gate of a node that has no metadata yet.
    #[must_use]
    pub fn new(static_config: &LiveConfig) -> Self {
        let is_held = !static_config.text(HOLD_TOKEN).is_empty();
        Self {
            state: AtomicU8::new(state(&Image::default(), static_config, is_held) as u8),
            is_held: AtomicBool::new(is_held),
        }
    }

    /// Follows restores and holds. Call after the image's ACLs and credentials are in effect.
    pub fn apply(&self, image: &Image, static_config: &LiveConfig) {
        let released = image.configs.value(&ConfigResource::default_broker(), HOLD_TOKEN);
        if released.is_some_and(|token| token.trim() == static_config.text(HOLD_TOKEN)) {
            self.is_held.store(false, Ordering::Release);
        }
        let is_held = self.is_held.load(Ordering::Acquire);
        self.state.store(state(image, static_config, is_held) as u8, Ordering::Release);
    }

    /// The requests that are served now.
    pub fn state(&self) -> GateState {
        match self.state.load(Ordering::Acquire) {
            0 => GateState::Open,
            1 => GateState::Brokers,
            _ => GateState::Closed,
        }
    }
}

fn state(image: &Image, static_config: &LiveConfig, is_held: bool) -> GateState {
    match RestorePhase::of(image, static_config.file()) {
        Some(RestorePhase::Pending | RestorePhase::Metadata) => GateState::Closed,
        Some(RestorePhase::Held) => GateState::Brokers,
        Some(RestorePhase::Serving | RestorePhase::Independent | RestorePhase::Refused) | None => {
            if is_held {
                GateState::Brokers
            } else {
                GateState::Open
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{ConfigResourceType, Provenance};
    use barnabas_metadata::record::{ConfigRecord, MetadataRecord};
    use barnabas_metadata::restore::SOURCE_CONFIG;

    use super::*;

    #[test]
    fn holds_clients_until_own_token_is_released() {
        let static_config = LiveConfig::from_iter(&[(HOLD_TOKEN, "2")]);
        let gate = ListenerGate::new(&static_config);
        assert_eq!(gate.state(), GateState::Brokers);
        for (token, expected) in
            [("1", GateState::Brokers), ("2", GateState::Open), ("3", GateState::Open)]
        {
            let record = MetadataRecord::Config(ConfigRecord {
                resource_type: ConfigResourceType::Broker.value(),
                resource_name: String::new(),
                name: HOLD_TOKEN.to_owned(),
                value: Some(token.to_owned()),
            });
            let image = Image::from_records(&[record], Provenance::default()).unwrap();
            gate.apply(&image, &static_config);
            assert_eq!(gate.state(), expected, "{token}");
        }
    }

    #[test]
    fn follows_stored_phase_even_without_restore_settings() {
        assert_eq!(ListenerGate::new(&LiveConfig::default()).state(), GateState::Open);
        let gate = ListenerGate::new(&LiveConfig::from_iter(&[(SOURCE_CONFIG, "file:///old")]));
        assert_eq!(gate.state(), GateState::Closed);
        for (phase, expected) in [
            (RestorePhase::Metadata, GateState::Closed),
            (RestorePhase::Held, GateState::Brokers),
            (RestorePhase::Serving, GateState::Open),
        ] {
            let image = Image::from_records(&[phase.record()], Provenance::default()).unwrap();
            gate.apply(&image, &LiveConfig::default());
            assert_eq!(gate.state(), expected);
        }
    }
}
