//! Client identity for telemetry.

use barnabas_telemetry::Client;
use barnabas_wire::Uuid;

use crate::api::RequestContext;

/// The attributes of the client that sent a request.
pub(super) fn client(ctx: &RequestContext, instance_id: Uuid) -> Client<'_> {
    let software = ctx.connection.software.get();
    Client {
        instance_id,
        client_id: ctx.client_id.as_deref(),
        software_name: software.map(|software| software.name.as_str()),
        software_version: software.map(|software| software.version.as_str()),
        peer: ctx.connection.peer,
    }
}
