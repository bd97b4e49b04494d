//! Connections to listeners with TLS and SASL.

use std::num::NonZeroU32;
use std::sync::Arc;

use barnabas_security::sasl::{SaslCredentials, ScramMechanism};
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
/// The minimum SCRAM iteration count that brokers accept.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).unwrap();

/// The name in the certificates of brokers under test.
const HOST: &str = "localhost";

/// A client's TLS and SASL settings. The default is unauthenticated plaintext.
#[derive(Clone, Debug, Default)]
pub struct ClientSecurity {
    /// The TLS configuration.
    pub tls: Option<Arc<ClientConfig>>,
    /// The SASL credentials.
    pub login: Option<SaslCredentials>,
}

impl Connection {
    /// Connects with TLS and SASL as configured.
    ///
    /// # Errors
    ///
    /// Fails if the connection, handshake or authentication fails.
    pub fn open_with(address: &str, access: &ClientSecurity) -> Result<Self> {
        Self::open_with_server_name(address, HOST, access)
    }

    /// Like [`Connection::open_with`], with an explicit TLS server name, as needed for a
    /// port-forward.
    ///
    /// # Errors
    ///
    /// See [`Connection::open_with`].
    pub fn open_with_server_name(
        address: &str,
        host: &str,
        access: &ClientSecurity,
    ) -> Result<Self> {
        let stream = match &access.tls {
            Some(config) => Socket::connect_with_tls(address, host, config)?,
            None => Socket::connect(address)?,
        };
        let mut connection = Self::new(stream);
        if let Some(login) = &access.login {
            connection.authenticate(login)?;
        }
        Ok(connection)
    }

    /// Creates or updates a user's SCRAM credential.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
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
            ensure!(
                result.error_code == ErrorCode::NONE,
                "failed to create user {name}: {result:?}"
            );
        }
        Ok(())
    }

    /// Authenticates with SASL.
    ///
    /// # Errors
    ///
    /// Fails if the broker rejects the mechanism or the credentials.
    pub fn authenticate(&mut self, login: &SaslCredentials) -> Result<()> {
        let mechanism = login.mechanism.name().to_owned();
        let response = self.request(&SaslHandshakeRequest { mechanism }, HANDSHAKE_VERSION)?;
        ensure!(response.error_code == ErrorCode::NONE, "SASL: {:?}", response.error_code);
        // A fixed client nonce suffices: the proof also covers the broker's fresh nonce.
        let (mut message, mut proof) = login.begin("e2e".to_owned());
        loop {
            let request = SaslAuthenticateRequest { auth_bytes: SecretBytes(message.into()) };
            let response = self.request(&request, AUTHENTICATE_VERSION)?;
            let (code, reason) = (response.error_code, response.error_message.unwrap_or_default());
            ensure!(code == ErrorCode::NONE, "failed to authenticate: {code:?} {reason}");
            match proof.next(&response.auth_bytes.0)? {
                Some(next) => message = next,
                None => return Ok(()),
            }
        }
    }
}
