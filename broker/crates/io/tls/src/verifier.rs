//! Certificate verification. As in Java, a certificate is trusted if it chains to a CA in the trust
//! store or is itself in the trust store, which covers self-signed certificates.

use std::io;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, RootCertStore,
    SignatureScheme,
};

use crate::certificate::{client, is_valid_at};
use crate::crl::Crls;
use crate::unsupported::{Unsupported, check_version, explain_chain, explain_key};
use crate::{ClientAuth, TlsError};

/// Clients do not send a certificate that the server could not accept.
const NO_CERTIFICATE: &str = "peer sent no certificates: the client has none, none from a CA in \
    the trust store, or one with an unsupported key such as RSA-PSS or DSA";
const NO_CRL: &str = "the issuer of the client certificate is not in the trust store, has no CRL, \
    or is revoked";

type Trusted = Vec<CertificateDer<'static>>;

pub(crate) fn client_verifier(
    trusted: Trusted,
    crls: Option<Arc<Crls>>,
    provider: &Arc<CryptoProvider>,
    auth: ClientAuth,
) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let roots = Arc::new(roots(&trusted)?);
    let builder = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(provider));
    let builder = match auth {
        ClientAuth::Required => builder,
        ClientAuth::Requested | ClientAuth::None => builder.allow_unauthenticated(),
    };
    let webpki = builder.build().map_err(|error| TlsError::Settings(error.to_string()))?;
    Ok(Arc::new(ClientVerifier { webpki, trusted, crls }))
}

pub(crate) fn server_verifier(
    trusted: Trusted,
    provider: &Arc<CryptoProvider>,
    verifies_host: bool,
) -> Result<Arc<dyn ServerCertVerifier>, TlsError> {
    let roots = Arc::new(roots(&trusted)?);
    let builder = WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(provider));
    let webpki = builder.build().map_err(|error| TlsError::Settings(error.to_string()))?;
    Ok(Arc::new(ServerVerifier { webpki, trusted, verifies_host }))
}

/// Rewrites a handshake error whose cause is known, without the type names that rustls adds.
pub(crate) fn simplify_error(error: io::Error) -> io::Error {
    let kind = error.kind();
    let rewritten = match error.get_ref().and_then(|cause| cause.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(CertificateError::Other(OtherError(reason)))) => {
            reason.downcast_ref::<Unsupported>().map(|reason| io::Error::new(kind, *reason))
        }
        Some(Error::InvalidCertificate(CertificateError::UnknownRevocationStatus)) => {
            Some(io::Error::new(kind, NO_CRL))
        }
        Some(Error::NoCertificatesPresented) => Some(io::Error::new(kind, NO_CERTIFICATE)),
        _ => None,
    };
    rewritten.unwrap_or(error)
}

fn roots(trusted: &Trusted) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in trusted {
        roots.add(certificate.clone())?;
    }
    Ok(roots)
}

/// Whether the certificate itself is in the trust store. Fails if it is, but has expired.
fn is_trusted(
    trusted: &Trusted,
    certificate: &CertificateDer<'_>,
    now: UnixTime,
) -> Result<bool, Error> {
    if !trusted.iter().any(|known| known == certificate) {
        return Ok(false);
    }
    if is_valid_at(certificate, now) { Ok(true) } else { Err(CertificateError::Expired.into()) }
}

#[derive(Debug)]
struct ClientVerifier {
    webpki: Arc<dyn ClientCertVerifier>,
    trusted: Trusted,
    crls: Option<Arc<Crls>>,
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.webpki.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.webpki.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        mut intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        check_version(certificate)?;
        if let Some(crls) = &self.crls {
            crls.check(&client(certificate).ok_or(CertificateError::BadEncoding)?.1)?;
            // An intermediate CA that only the client has could take the name of one with a CRL.
            intermediates = &[];
        }
        if is_trusted(&self.trusted, certificate, now)? {
            return Ok(ClientCertVerified::assertion());
        }
        let verified = self.webpki.verify_client_cert(certificate, intermediates, now);
        verified.map_err(|error| explain_chain(error, certificate, intermediates))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self.webpki.verify_tls12_signature(message, certificate, signed);
        verified.map_err(|error| explain_key(error, certificate))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self.webpki.verify_tls13_signature(message, certificate, signed);
        verified.map_err(|error| explain_key(error, certificate))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}

#[derive(Debug)]
struct ServerVerifier {
    webpki: Arc<WebPkiServerVerifier>,
    trusted: Trusted,
    verifies_host: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        check_version(certificate)?;
        let verified = if is_trusted(&self.trusted, certificate, now)? {
            verify_server_name(&ParsedCertificate::try_from(certificate)?, host)
        } else {
            let verified =
                self.webpki.verify_server_cert(certificate, intermediates, host, ocsp, now);
            verified.map(|_| ()).map_err(|error| explain_chain(error, certificate, intermediates))
        };
        match verified {
            // The hostname is checked last, so all other checks have passed.
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if !self.verifies_host => {}
            verified => verified?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self.webpki.verify_tls12_signature(message, certificate, signed);
        verified.map_err(|error| explain_key(error, certificate))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self.webpki.verify_tls13_signature(message, certificate, signed);
        verified.map_err(|error| explain_key(error, certificate))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}
