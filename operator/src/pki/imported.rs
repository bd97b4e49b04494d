//! CAs that Strimzi created.

use rcgen::{CertificateParams, KeyIdMethod, KeyPair, SerialNumber};
use x509_parser::extensions::ParsedExtension;

use super::{
    CA_RENEWAL, Ca, CaSet, Error, Identity, ca_params, distinguished_name, read, set_validity,
    with_first_certificate,
};

impl Ca {
    /// The subject and key identifier by which certificates refer to this CA.
    pub(super) fn params(&self) -> Result<CertificateParams, Error> {
        let (name, organization) = (&self.fields.subject, self.fields.organization.as_deref());
        let mut params = ca_params(name)?;
        params.distinguished_name = distinguished_name(name, organization);
        let id = with_first_certificate(&self.certificate, |certificate| {
            certificate.iter_extensions().find_map(|it| match it.parsed_extension() {
                ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0.to_vec()),
                _ => None,
            })
        });
        if let Some(id) = id {
            params.key_identifier_method = KeyIdMethod::PreSpecified(id);
        }
        Ok(params)
    }

    /// Signs a certificate with the same subject and key, and a new validity.
    fn reissued(&self, now: i64, validity: i64) -> Result<String, Error> {
        let key = KeyPair::from_pem(self.key.as_ref().ok_or(Error::NoSigningCa)?.reveal())?;
        let mut params = self.params()?;
        params.serial_number = Some(SerialNumber::from(rand::random::<u64>()));
        set_validity(&mut params, now, now + validity);
        Ok(params.self_signed(&key)?.pem())
    }
}

impl CaSet {
    /// Loads one CA.
    ///
    /// # Errors
    ///
    /// Fails unless the key belongs to the certificate, and certificates that it signs would name
    /// exactly this issuer.
    pub(crate) fn import(certificate: &str, key: &str) -> Result<Self, Error> {
        let set = Self::parse(certificate, key)?;
        let [ca] = set.all.as_slice() else { return Err(Error::Malformed) };
        let key = ca.key.clone().ok_or(Error::NoSigningCa)?;
        let subject =
            |pem: &str| with_first_certificate(pem, |it| Some(it.subject().as_raw().to_vec()));
        let is_usable = Identity { certificate: String::new(), key }.has_key(&ca.fields.public_key)
            && subject(&ca.reissued(ca.fields.not_before, 0)?) == subject(&ca.certificate);
        if is_usable { Ok(set) } else { Err(Error::Malformed) }
    }

    /// Renews an imported CA as Strimzi would, with the same key, so that clients which keep the
    /// old certificate notice nothing. It then has the usual lifetime, and ends with a successor.
    /// Returns whether anything changed.
    ///
    /// # Errors
    ///
    /// Fails if signing fails.
    pub(crate) fn extend_imported(&mut self, now: i64) -> Result<bool, Error> {
        let [ca] = self.all.as_mut_slice() else { return Ok(false) };
        let (begins, ends) = (ca.fields.not_before, ca.fields.not_after);
        let is_due = ca.fields.organization.is_some()
            && ca.key.is_some()
            && ends - begins < self.lifetimes.ca
            && ends - now < CA_RENEWAL;
        if is_due {
            ca.certificate = ca.reissued(now, self.lifetimes.ca)?;
            ca.fields = read(&ca.certificate).ok_or(Error::Malformed)?;
        }
        Ok(is_due)
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::CertificateDer;
    use rustls::pki_types::pem::PemObject;

    use super::super::{DAY, verify_server};
    use super::*;

    const NOW: i64 = 1_800_000_000;

    /// The certificate and key of a CA as Strimzi names it, valid for a year.
    fn strimzi_ca(name: &str) -> (String, String) {
        let (key, mut params) = (KeyPair::generate().unwrap(), ca_params("").unwrap());
        params.distinguished_name = distinguished_name(name, Some("io.strimzi"));
        params.key_identifier_method = KeyIdMethod::PreSpecified(vec![7; 20]);
        set_validity(&mut params, NOW, NOW + 365 * DAY);
        (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
    }

    #[test]
    fn old_certificate_verifies_what_an_extended_ca_signs() {
        let (certificate, key) = strimzi_ca("cluster-ca v0");
        let mut set = CaSet::import(&certificate, &key).unwrap();
        let now = NOW + 300 * DAY;
        assert!(set.extend_imported(now).unwrap());
        assert!(!set.extend_imported(now).unwrap() && !set.renew("nodes", now).unwrap());
        let leaf = set.issue("my-kafka", &["broker".to_owned()], now).unwrap();
        assert!(leaf.expires().unwrap().as_second() > NOW + 600 * DAY);
        for trusted in [certificate, set.certificates()] {
            let der = |pem: &str| [CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()];
            assert_eq!(verify_server(&der(&leaf.certificate), &der(&trusted), now), Ok(()));
        }
        let late = now + 4 * 365 * DAY + 9 * DAY;
        assert!(!set.extend_imported(late).unwrap() && set.renew("nodes", late).unwrap());
    }

    #[test]
    fn rejects_key_of_another_ca() {
        let ((certificate, _), (_, key)) = (strimzi_ca("a"), strimzi_ca("a"));
        assert!(CaSet::import(&certificate, &key).is_err());
        assert!(CaSet::import(&certificate, "").is_err());
    }

    #[test]
    fn complete_subject_has_no_organization() {
        let (certificate, key) = strimzi_ca("clients-ca v0");
        let set = CaSet::import(&certificate, &key).unwrap().with_organization(Some("barnabas"));
        let [adopted, new] = ["CN=app", "app"].map(|it| set.issue(it, &[], NOW).unwrap());
        let subject = |it: &Identity| {
            with_first_certificate(&it.certificate, |it| Some(it.subject().to_string()))
        };
        assert_eq!(subject(&adopted).unwrap(), "CN=app");
        assert_eq!(subject(&new).unwrap(), "O=barnabas, CN=app");
        assert!(
            set.is_current(&adopted, "CN=app", &[], NOW)
                && !set.is_current(&adopted, "app", &[], NOW)
        );
    }
}
