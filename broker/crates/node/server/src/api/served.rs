//! The supported versions and listener roles of each API.

use barnabas_net::ListenerRole;
use barnabas_wire::{ApiKey, Listeners, VersionRange};

/// All stable versions.
pub(super) fn versions(key: ApiKey) -> VersionRange {
    VersionRange { min: key.versions().min, max: key.latest_stable_version() }
}

/// Whether listeners of this role serve the API.
pub(super) fn is_served_on(key: ApiKey, role: ListenerRole) -> bool {
    match key.listeners() {
        Listeners::Both => true,
        Listeners::Broker => role == ListenerRole::Broker,
        Listeners::Controller => role == ListenerRole::Controller,
    }
}
