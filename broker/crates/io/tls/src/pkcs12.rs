//! Builds PKCS#12 archives without a MAC (RFC 7292, 4), for input that `p12_keystore` cannot read
//! as it is.

use pkcs8::ObjectIdentifier;
use pkcs8::der::{self, AnyRef, Decode, Encode, Tag, TagNumber};

const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");
const SHROUDED_KEY_BAG: ObjectIdentifier =
    ObjectIdentifier::new_unwrap("1.2.840.113549.1.12.10.1.2");
const CERTIFICATE_BAG: ObjectIdentifier =
    ObjectIdentifier::new_unwrap("1.2.840.113549.1.12.10.1.3");
const VERSION: u8 = 3;

/// Whether the bytes are valid DER of something other than an archive.
pub(crate) fn is_other_der(bytes: &[u8]) -> bool {
    let fields = Vec::<AnyRef<'_>>::from_der(bytes);
    fields.is_ok_and(|fields| fields.first().is_none_or(|first| first.value() != [VERSION]))
}

/// An archive that holds only this `EncryptedPrivateKeyInfo`.
pub(crate) fn wrap_key(key: &[u8]) -> der::Result<Vec<u8>> {
    archive(&sequence(&[SHROUDED_KEY_BAG.to_der()?, explicit(key)?].concat())?)
}

/// An archive that holds only the certificates of `store`. Returns `None` if they are encrypted, or
/// if the store is malformed.
pub(crate) fn extract_plain_certificates(store: &[u8]) -> Option<Vec<u8>> {
    let fields = Vec::<AnyRef<'_>>::from_der(store).ok()?;
    let mut bags = Vec::new();
    for safe in data(*fields.get(1)?)? {
        for bag in data(safe)? {
            let fields: Vec<AnyRef<'_>> = bag.decode_as().ok()?;
            if fields.first()?.value() == CERTIFICATE_BAG.as_bytes() {
                bags.extend(bag.to_der().ok()?);
            }
        }
    }
    archive(&bags).ok()
}

/// The elements of the sequence in an unencrypted `ContentInfo`.
fn data(content_info: AnyRef<'_>) -> Option<Vec<AnyRef<'_>>> {
    let fields: Vec<AnyRef<'_>> = content_info.decode_as().ok()?;
    let [kind, content] = fields[..] else { return None };
    if kind.value() != DATA.as_bytes() {
        return None;
    }
    let octets = AnyRef::from_der(content.value()).ok()?;
    Vec::<AnyRef<'_>>::from_der(octets.value()).ok()
}

fn archive(bags: &[u8]) -> der::Result<Vec<u8>> {
    let safe = sequence(&content_info(&sequence(bags)?)?)?;
    sequence(&[VERSION.to_der()?, content_info(&safe)?].concat())
}

fn content_info(content: &[u8]) -> der::Result<Vec<u8>> {
    let content = AnyRef::new(Tag::OctetString, content)?.to_der()?;
    sequence(&[DATA.to_der()?, explicit(&content)?].concat())
}

fn sequence(content: &[u8]) -> der::Result<Vec<u8>> {
    AnyRef::new(Tag::Sequence, content)?.to_der()
}

fn explicit(content: &[u8]) -> der::Result<Vec<u8>> {
    AnyRef::new(TagNumber(0).context_specific(true), content)?.to_der()
}
