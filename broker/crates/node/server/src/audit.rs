//! Who was not let in, who was refused what, and who changed what: a logger of its own.

mod pace;
mod request;

use std::fmt::Display;
use std::sync::Mutex;

use barnabas_net::ConnectionContext;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ApiKey;

use crate::access::{Operation, Requester, Resource};
use pace::Pace;

pub(crate) use request::{describe, errors};

/// Characters of a name that a line has; clients choose names.
const NAME_MAX: usize = 256;
/// Characters of a reason that a line has: some repeat what a certificate or token says.
const REASON_MAX: usize = 512;
/// Failed logins and TLS handshakes of one address that are logged per window. They are fewer than
/// refusals: whoever reaches a port can cause them.
const STRANGERS_MAX: u32 = 5;
/// Refusals of one client that are logged per window.
const REFUSALS_MAX: u32 = 20;
/// Changes of one client that are logged per window.
const CHANGES_MAX: u32 = 1_000;

/// Logs what clients are refused and what they change, without secrets. What a client causes
/// beyond a limit is counted, and the next line about it says how much that was.
#[derive(Debug)]
pub(crate) struct Audit {
    strangers: Mutex<Pace>,
    refusals: Mutex<Pace>,
    changes: Mutex<Pace>,
}

/// A request, as far as the lines about it have it in common.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occasion<'a> {
    /// Who asks.
    pub requester: Requester<'a>,
    /// For what.
    pub api: ApiKey,
    /// Monotonic time, ms.
    pub now_ms: i64,
}

impl Default for Audit {
    fn default() -> Self {
        let pace = |lines| Mutex::new(Pace::new(lines));
        Self {
            strangers: pace(STRANGERS_MAX),
            refusals: pace(REFUSALS_MAX),
            changes: pace(CHANGES_MAX),
        }
    }
}

impl Audit {
    /// Logs that a client was not let in: what failed, and why. The user that it named is left
    /// out: some people type their password there.
    pub(crate) fn turned_away(
        &self,
        connection: &ConnectionContext,
        what: &str,
        reason: &dyn Display,
        now_ms: i64,
    ) {
        let address = connection.peer.ip().to_canonical();
        let admitted = self.strangers.lock().unpoisoned().admit(&address, now_ms);
        let Some(left_out) = admitted else { return };
        let error: String = reason.to_string().chars().take(REASON_MAX).collect();
        let listener = &connection.listener;
        tracing::info!(%address, %listener, error, left_out, "{what}");
    }

    /// Logs that a client may not do what it asks for.
    pub(crate) fn refused(
        &self,
        occasion: Occasion<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) {
        let Occasion { requester, api, now_ms } = occasion;
        let client = (requester.principal, requester.address);
        let admitted = self.refusals.lock().unpoisoned().admit(&client, now_ms);
        let Some(left_out) = admitted else { return };
        tracing::info!(
            principal = name(&requester.principal.to_string()),
            address = %requester.address.to_canonical(),
            client_id = name(requester.client_id.unwrap_or_default()),
            api = api.name(),
            operation = ?operation,
            resource_type = ?resource.resource_type(),
            resource = name(resource.name()),
            left_out,
            "refused"
        );
    }

    /// Logs what a client has deleted at this broker.
    pub(crate) fn deleted(&self, occasion: Occasion<'_>, thing: &str) {
        self.changed(occasion, &name(thing), "");
    }

    /// Logs which parts of a thing a client has changed at this broker, if any.
    pub(crate) fn changed_parts(
        &self,
        occasion: Occasion<'_>,
        thing: &str,
        parts: impl Iterator<Item = String>,
    ) {
        let parts: Vec<String> = parts.collect();
        let Some(parts) = request::listed(&parts, |part| name(part)) else { return };
        self.changed(occasion, &format!("{}: {parts}", name(thing)), "");
    }

    /// Logs what a client has changed, and the errors if a part was not possible.
    pub(crate) fn changed(&self, occasion: Occasion<'_>, what: &str, errors: &str) {
        let Occasion { requester, api, now_ms } = occasion;
        let client = (requester.principal, requester.address);
        let admitted = self.changes.lock().unpoisoned().admit(&client, now_ms);
        let Some(left_out) = admitted else { return };
        tracing::info!(
            principal = name(&requester.principal.to_string()),
            address = %requester.address.to_canonical(),
            client_id = name(requester.client_id.unwrap_or_default()),
            api = api.name(),
            what,
            errors,
            left_out,
            "changed"
        );
    }
}

/// A name that a client has chosen, as a part of one line.
fn name(text: &str) -> String {
    let mut name: String = text.chars().take(NAME_MAX).flat_map(char::escape_debug).collect();
    if text.chars().nth(NAME_MAX).is_some() {
        name.push('…');
    }
    name
}
