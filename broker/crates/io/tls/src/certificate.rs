//! Extracts the subject, SANs and validity of a certificate.

use std::collections::BTreeSet;
use std::fmt::Write;

use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::asn1_rs::{Any, Tag, ToDer};
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate, X509Name};

/// Attributes with a keyword in RFC 2253. Others are written as OIDs.
const KEYWORDS: &[(&str, &str)] = &[
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CertificateIdentity {
    /// The subject, as `X500Principal.getName()` of Java writes it.
    pub(crate) subject: String,
    /// Subject alternative names.
    pub(crate) names: BTreeSet<String>,
}

/// What identifies a client's certificate, so that it can be revoked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientCertificate {
    /// The content of the serial number's DER integer.
    pub serial: Vec<u8>,
    /// The issuer's name in DER.
    pub issuer: Vec<u8>,
    /// The end of the validity period, since the Unix epoch.
    pub expires_ms: i64,
}

/// Returns a client's subject and certificate, or `None` if the certificate cannot be parsed.
pub(crate) fn client(certificate: &CertificateDer<'_>) -> Option<(String, ClientCertificate)> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let identified = ClientCertificate {
        serial: certificate.raw_serial().to_vec(),
        issuer: certificate.issuer().as_raw().to_vec(),
        expires_ms: certificate.validity().not_after.timestamp().saturating_mul(1000),
    };
    Some((distinguished_name(certificate.subject())?, identified))
}

/// Returns the subject of a DER certificate, as input for `ssl.principal.mapping.rules`, or `None`
/// if the certificate cannot be parsed.
#[must_use]
pub fn subject(certificate: &[u8]) -> Option<String> {
    identity(&certificate.into()).map(|identity| identity.subject)
}

/// Returns `None` if the certificate cannot be parsed.
pub(crate) fn identity(certificate: &CertificateDer<'_>) -> Option<CertificateIdentity> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let names = certificate.subject_alternative_name().ok()?;
    let names = names.map(|names| names.value.general_names.iter().map(ToString::to_string));
    Some(CertificateIdentity {
        subject: distinguished_name(certificate.subject())?,
        names: names.into_iter().flatten().collect(),
    })
}

/// Whether `now` is within the certificate's validity period.
pub(crate) fn is_valid_at(certificate: &CertificateDer<'_>, now: UnixTime) -> bool {
    let Ok((_, certificate)) = X509Certificate::from_der(certificate) else { return false };
    let now = i64::try_from(now.as_secs()).ok().and_then(|now| ASN1Time::from_timestamp(now).ok());
    now.is_some_and(|now| certificate.validity().is_valid_at(now))
}

/// Formats an RFC 2253 name exactly as Java does, because existing mapping rules and ACLs depend on
/// that format.
fn distinguished_name(name: &X509Name<'_>) -> Option<String> {
    let mut parts = Vec::new();
    for part in name.iter_rdn() {
        let mut text = String::new();
        for (index, attribute) in part.iter().enumerate() {
            if index > 0 {
                text.push('+');
            }
            let number = attribute.attr_type().to_id_string();
            let keyword = KEYWORDS.iter().find(|(oid, _)| *oid == number);
            match (keyword, directory_string(attribute.attr_value())) {
                (Some((_, keyword)), Some(value)) => {
                    let _ = write!(text, "{keyword}={}", escaped(&value));
                }
                (keyword, _) => {
                    let der = attribute.attr_value().to_der_vec().ok()?;
                    let digits: String = der.iter().map(|byte| format!("{byte:02x}")).collect();
                    let _ = write!(text, "{}=#{digits}", keyword.map_or(&*number, |it| it.1));
                }
            }
        }
        parts.push(text);
    }
    parts.reverse();
    Some(parts.join(","))
}

/// Decodes a string-typed value. Java reads all these types as UTF-8.
fn directory_string(value: &Any<'_>) -> Option<String> {
    let is_text = matches!(
        value.tag(),
        Tag::PrintableString
            | Tag::Utf8String
            | Tag::Ia5String
            | Tag::TeletexString
            | Tag::GeneralString
            | Tag::BmpString
            | Tag::UniversalString
    );
    is_text.then(|| String::from_utf8_lossy(value.data).into_owned())
}

fn escaped(value: &str) -> String {
    let is_blank = |char: char| char == ' ' || char == '\r';
    let inner = value.trim_matches(is_blank);
    let begin = value.len() - value.trim_start_matches(is_blank).len();
    let mut text = String::new();
    for (at, char) in value.char_indices() {
        let is_outside = at < begin || at >= begin + inner.len();
        match char {
            '\0' => text.push_str("\\00"),
            ',' | '=' | '+' | '<' | '>' | '#' | ';' | '"' | '\\' => text.extend(['\\', char]),
            _ if is_outside => text.extend(['\\', char]),
            _ => text.push(char),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

    use super::*;

    fn subject(attributes: &[(DnType, &str)]) -> String {
        let mut params = CertificateParams::new(vec!["a.example".to_owned()]).unwrap();
        params.distinguished_name = DistinguishedName::new();
        for (attribute, value) in attributes {
            params.distinguished_name.push(attribute.clone(), *value);
        }
        let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        identity(certificate.der()).unwrap().subject
    }

    /// Expected values are from `X500Principal.getName()` in Java 17.
    #[test]
    fn formats_subjects_like_java() {
        let usual = [
            (DnType::CountryName, "US"),
            (DnType::OrganizationName, "Org, Inc."),
            (DnType::CommonName, "Duke"),
        ];
        assert_eq!(subject(&usual), r"CN=Duke,O=Org\, Inc.,C=US");
        let email = DnType::CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]);
        assert_eq!(subject(&[(email, "a@b")]), "1.2.840.113549.1.9.1=#0c03614062");
        assert_eq!(subject(&[(DnType::CommonName, " a=b#c ")]), r"CN=\ a\=b\#c\ ");
    }
}
