//! Password-protected PKCS#8 keys.

use p12_keystore::Pkcs12Archive;
use p12_keystore::error::Error;
use pkcs8::EncryptedPrivateKeyInfoRef;

use crate::pkcs12;

/// Error message for an unsupported encryption scheme.
pub(crate) const CONVERT: &str =
    "the key uses legacy encryption: convert it with `openssl pkcs8 -topk8`";

/// Decrypts an `EncryptedPrivateKeyInfo` to a PKCS#8 key.
///
/// # Errors
///
/// Fails if the password is wrong, or the key is malformed or unsupported.
pub(crate) fn decrypt(der: &[u8], password: &str) -> Result<Vec<u8>, String> {
    let wrong = || "ssl.key.password does not decrypt the key".to_owned();
    if let Ok(encrypted) = EncryptedPrivateKeyInfoRef::try_from(der)
        && encrypted.encryption_algorithm.pbes2().is_some()
    {
        let key = encrypted.decrypt(password).map_err(|_| wrong())?;
        return Ok(key.as_bytes().to_vec());
    }
    // Fall back to the PKCS#12 encryption schemes, which some Java versions require.
    let archive = pkcs12::wrap_key(der).map_err(Error::from);
    let opened = archive.and_then(|archive| Pkcs12Archive::from_pkcs12(&archive, password));
    match opened.map(|archive| archive.keys.into_iter().next()) {
        Ok(Some(bag)) => Ok(bag.key.as_der().to_vec()),
        Ok(None) | Err(Error::UnpadError | Error::InvalidPrivateKey) => Err(wrong()),
        Err(Error::UnsupportedEncryptionScheme) => Err(CONVERT.to_owned()),
        Err(error) => Err(format!("the key is malformed: {error}")),
    }
}
