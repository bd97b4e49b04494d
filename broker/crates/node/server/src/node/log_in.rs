//! The last step of an authentication, on Kafka and HTTP listeners.

use std::sync::Arc;

use barnabas_net::ConnectionContext;

use super::Node;
use crate::logins::{Identity, Login, Registration, Revoked};

impl Node {
    /// Registers and audits an authenticated connection. `number` is the user's revocation number
    /// in the image that supplied the credential, or `None` if no credential was looked up.
    pub(crate) fn log_in(
        &self,
        connection: &Arc<ConnectionContext>,
        identity: Identity,
        number: Option<i64>,
    ) -> Result<Registration, Revoked> {
        let (audit, now_ms) = (&self.security.audit, self.clock.monotonic_ms());
        let (principal, mechanism) = (identity.principal.clone(), identity.mechanism);
        let login = Login::new(Arc::clone(connection), identity, now_ms);
        let registered = self.security.logins.register(login, number, self.clock.wall_ms());
        match &registered {
            Ok(_) if principal.name() == "ANONYMOUS" => {}
            Ok(_) => audit.logged_in(connection, &principal, mechanism, now_ms),
            Err(error) => {
                let reason = format_args!("{principal}: {error}");
                audit.connection_rejected(connection, "authentication failed", &reason, now_ms);
            }
        }
        registered
    }
}
