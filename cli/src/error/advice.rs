//! Classifies connection failures and suggests a fix.

use std::io::{self, ErrorKind};

use barnabas_client::SaslFailure;
use barnabas_security::SecurityProtocol;
use barnabas_tls::CertificateFailure;

/// The kind of a connection failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The broker cannot be reached.
    Network,
    /// The broker closed the connection, or sent something unexpected.
    Protocol,
    Certificate(CertificateFailure),
    Login(SaslFailure),
}

impl Cause {
    pub(crate) fn from_error(error: &io::Error) -> Self {
        let cause = CertificateFailure::from_io_error(error).map(Self::Certificate);
        let cause = cause.or_else(|| SaslFailure::from_io_error(error).map(Self::Login));
        cause.unwrap_or(match error.kind() {
            ErrorKind::UnexpectedEof
            | ErrorKind::ConnectionReset
            | ErrorKind::ConnectionAborted
            | ErrorKind::BrokenPipe
            | ErrorKind::InvalidData => Self::Protocol,
            _ => Self::Network,
        })
    }

    /// Returns a hint for a client that connects with `protocol`.
    pub(crate) fn advice(self, protocol: SecurityProtocol) -> String {
        let text = match self {
            Self::Network => {
                "Check the address. Use --bootstrap to specify brokers, or --properties to \
                 specify a client config file."
            }
            Self::Protocol | Self::Login(SaslFailure::Protocol) => return mismatch(protocol),
            Self::Certificate(failure) => return format!("TLS: {failure}."),
            Self::Login(SaslFailure::Rejected) => {
                "Check the credentials in sasl.jaas.config or the token, and that the user has a \
                 password for this sasl.mechanism. A delegation token needs tokenauth=\"true\"."
            }
            Self::Login(SaslFailure::Mechanism) => "Set sasl.mechanism to one of these.",
            Self::Login(SaslFailure::NoToken) => {
                "Check the token file specified by sasl.oauthbearer.token.endpoint.url."
            }
            Self::Login(SaslFailure::UntrustedPeer) => {
                "Check that the address belongs to a broker of the intended cluster."
            }
        };
        text.to_owned()
    }
}

fn mismatch(protocol: SecurityProtocol) -> String {
    if !protocol.has_tls() && !protocol.has_sasl() {
        return "If the listener uses TLS or SASL, set security.protocol in the --properties file."
            .to_owned();
    }
    let certificate = if protocol.has_tls() {
        " If the listener requires a client certificate, check ssl.keystore.location."
    } else {
        ""
    };
    format!(
        "Check that the listener's security.protocol is {}.{certificate} If your tenant is at its \
         connection limit, close idle clients. If your user may be blocked, ask an administrator \
         to check `barnabas user blocks`.",
        protocol.name()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_security_protocol_only_on_mismatch() {
        let advice = |cause: Cause| cause.advice(SecurityProtocol::SaslSsl);
        let cases = [
            (Cause::from_error(&ErrorKind::ConnectionRefused.into()), "--bootstrap"),
            (Cause::Certificate(CertificateFailure::ClientMissing), "ssl.keystore.location"),
            (Cause::Certificate(CertificateFailure::ServerUntrusted), "ssl.truststore.location"),
            (Cause::Login(SaslFailure::Rejected), "sasl.jaas.config"),
            (Cause::Login(SaslFailure::Mechanism), "sasl.mechanism"),
        ];
        for (cause, config) in cases {
            let text = advice(cause);
            assert!(text.contains(config) && !text.contains("security.protocol"), "{text}");
        }
        let closed = Cause::from_error(&ErrorKind::UnexpectedEof.into());
        assert!(advice(closed).contains("security.protocol is SASL_SSL"));
        assert!(advice(closed).contains("connection limit"));
        assert!(advice(closed).contains("barnabas user blocks"));
        assert!(closed.advice(SecurityProtocol::Plaintext).contains("set security.protocol"));
    }
}
