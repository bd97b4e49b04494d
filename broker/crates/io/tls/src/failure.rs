//! Certificate failures of outgoing connections, for callers that give advice.

use std::io;

use rustls::{AlertDescription, CertificateError, Error};

use crate::unsupported::Unsupported;

/// Why a connection to a server failed, if a certificate is the cause. The message names the client
/// config to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFailure {
    /// The server sent the alert `certificate_required`.
    #[error("the server requires a client certificate: set ssl.keystore.location")]
    ClientMissing,
    /// The server sent the alert `unknown_ca`.
    #[error(
        "the server does not trust the CA of the client certificate: set ssl.keystore.location to \
         a certificate from a CA in the server's trust store"
    )]
    ClientUntrusted,
    /// The server sent the alert `certificate_expired`.
    #[error("the client certificate has expired or is not valid yet: check ssl.keystore.location")]
    ClientExpired,
    /// The server sent `bad_certificate` or a similar alert. Java also sends that one when a
    /// required certificate is missing.
    #[error(
        "the server rejected the client certificate, or requires one: check \
         ssl.keystore.location and the server's log"
    )]
    ClientRejected,
    /// The server's certificate does not chain to the trust store.
    #[error(
        "the server's certificate is from an unknown CA: set ssl.truststore.location to a file \
         with that CA's certificate"
    )]
    ServerUntrusted,
    /// The server's certificate is for another host.
    #[error(
        "the server's certificate is not valid for this host: connect by one of its subject \
         alternative names"
    )]
    ServerName,
    /// The server's certificate is expired, malformed or unsupported; see the underlying error.
    #[error("the server's certificate cannot be accepted: replace it on the server")]
    ServerInvalid,
}

impl CertificateFailure {
    /// Classifies an error of [`TlsConnector::connect`](crate::TlsConnector::connect) or of the
    /// stream that it returns. With TLS 1.3, the server's alert arrives with the first read.
    #[must_use]
    pub fn from_io_error(error: &io::Error) -> Option<Self> {
        let cause = error.get_ref()?;
        if cause.is::<Unsupported>() {
            return Some(Self::ServerInvalid);
        }
        match cause.downcast_ref::<Error>()? {
            Error::AlertReceived(alert) => Self::from_alert(*alert),
            Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
                Some(Self::ServerUntrusted)
            }
            Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            ) => Some(Self::ServerName),
            Error::InvalidCertificate(_) => Some(Self::ServerInvalid),
            _ => None,
        }
    }

    fn from_alert(alert: AlertDescription) -> Option<Self> {
        match alert {
            AlertDescription::CertificateRequired => Some(Self::ClientMissing),
            AlertDescription::UnknownCA => Some(Self::ClientUntrusted),
            AlertDescription::CertificateExpired => Some(Self::ClientExpired),
            AlertDescription::BadCertificate
            | AlertDescription::CertificateRevoked
            | AlertDescription::CertificateUnknown
            | AlertDescription::DecryptError
            | AlertDescription::UnsupportedCertificate => Some(Self::ClientRejected),
            _ => None,
        }
    }
}
