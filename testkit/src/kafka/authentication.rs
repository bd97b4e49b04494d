//! Connections to listeners with TLS and SASL.

use std::num::NonZeroU32;
use std::sync::Arc;

use barnabas_security::sasl::{Login, ScramMechanism};
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use barnabas_wire::api::sasl_authenticate::SaslAuthenticateRequest;
use barnabas_wire::api::sasl_handshake::SaslHandshakeRequest;
use barnabas_wire::{ErrorCode, SecretBytes};
use rustls::ClientConfig;

use super::{Connection, Socket};
use crate::ensure;
use crate::error::Result;

const HANDSHAKE_VERSION: i16 = 1;
const AUTHENTICATE_VERSION: i16 = 2;
/// Steps from a password to its credential: the fewest that brokers take.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).unwrap();

/// The name in the certificates of brokers under test.
const HOST: &str = "localhost";

/// What a listener wants of its clients; nothing by default.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// TLS, and whom it trusts.
    pub tls: Option<Arc<ClientConfig>>,
    /// SASL: who the client is.
    pub login: Option<Login>,
}

impl Connection {
    /// Connects in the way that the listener wants.
    ///
    /// # Errors
    /// When nobody listens at the address, or the client is not let in.
    pub fn open_by(address: &str, access: &Access) -> Result<Self> {
        Self::open_to(address, HOST, access)
    }

    /// The same where the broker has another name than its address, as through a forwarded port.
    ///
    /// # Errors
    /// As [`Connection::open_by`].
    pub fn open_to(address: &str, host: &str, access: &Access) -> Result<Self> {
        let stream = match &access.tls {
            Some(config) => Socket::connect_with_tls(address, host, config)?,
            None => Socket::connect(address)?,
        };
        let mut connection = Self { stream };
        if let Some(login) = &access.login {
            connection.log_in(login)?;
        }
        Ok(connection)
    }

    /// Makes a user of SCRAM, or changes the password.
    ///
    /// # Errors
    /// When the broker refuses.
    pub fn add_user(
        &mut self,
        mechanism: ScramMechanism,
        name: &str,
        password: &str,
    ) -> Result<()> {
        let salt = b"salt".as_slice();
        let upsertion = ScramCredentialUpsertion {
            name: name.to_owned(),
            mechanism: mechanism.id(),
            iterations: i32::try_from(ITERATIONS.get())?,
            salt: SecretBytes(salt.into()),
            salted_password: SecretBytes(
                mechanism.salted_password(password, salt, ITERATIONS).into(),
            ),
        };
        let request =
            AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions: vec![upsertion] };
        for result in self.request(&request, 0)?.results {
            ensure!(result.error_code == ErrorCode::NONE, "no user {name}: {result:?}");
        }
        Ok(())
    }

    /// Says who the client is.
    ///
    /// # Errors
    /// When the broker does not believe it.
    pub fn log_in(&mut self, login: &Login) -> Result<()> {
        let mechanism = login.mechanism.name().to_owned();
        let answer = self.request(&SaslHandshakeRequest { mechanism }, HANDSHAKE_VERSION)?;
        ensure!(answer.error_code == ErrorCode::NONE, "SASL: {:?}", answer.error_code);
        // A proof is for both random texts, and that of the broker is new each time.
        let (mut message, mut proof) = login.begin("e2e".to_owned());
        loop {
            let request = SaslAuthenticateRequest { auth_bytes: SecretBytes(message.into()) };
            let answer = self.request(&request, AUTHENTICATE_VERSION)?;
            let (code, reason) = (answer.error_code, answer.error_message.unwrap_or_default());
            ensure!(code == ErrorCode::NONE, "not let in: {code:?} {reason}");
            match proof.next(&answer.auth_bytes.0)? {
                Some(next) => message = next,
                None => return Ok(()),
            }
        }
    }
}
