//! The last step of an authentication, on Kafka and HTTP listeners, and its end by a CRL.

use std::sync::Arc;

use barnabas_metadata::image::RevocationsImage;
use barnabas_net::ConnectionContext;

use super::Node;
use crate::logins::{Identity, Login, Registration, Revoked};

impl Node {
    /// Registers and audits an authenticated connection. `listener` is the Kafka listener whose
    /// security applies. `before` has the revocations of the image that supplied the credential,
    /// or is `None` if no credential was looked up.
    pub(crate) fn log_in(
        &self,
        connection: &Arc<ConnectionContext>,
        listener: &str,
        identity: Identity,
        before: Option<&RevocationsImage>,
    ) -> Result<Registration, Revoked> {
        let (audit, now_ms) = (&self.security.audit, self.clock.monotonic_ms());
        let (principal, mechanism) = (identity.principal.clone(), identity.mechanism);
        let login = Login::new(
            Arc::clone(connection),
            self.security.tls.listener(listener),
            identity,
            now_ms,
        );
        let registered = self.security.logins.register(login, before, self.clock.wall_ms());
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

    /// Reloads certificates, and closes the connections that a CRL rejects, until the node stops.
    pub async fn watch_tls(self: Arc<Self>) {
        let close_rejected = || {
            for login in self.security.logins.list(None) {
                if login.is_rejected_by_crl() && !login.connection.closer.is_closed() {
                    crate::audit::revoked(&login.user, 1);
                    login.connection.closer.close();
                }
            }
        };
        self.security.tls.watch(close_rejected).await;
    }
}
