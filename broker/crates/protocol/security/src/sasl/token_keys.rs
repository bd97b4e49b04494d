//! JSON Web Key Sets (JWKS, RFC 7517).

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, ECDSA_P521_SHA512_FIXED, ED25519,
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512,
    RSA_PSS_2048_8192_SHA256, RSA_PSS_2048_8192_SHA384, RSA_PSS_2048_8192_SHA512, RsaParameters,
    RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use base64::{Engine, alphabet};
use serde::Deserialize;
use serde::de::IgnoredAny;
use thiserror::Error;

/// Maximum keys per issuer. A token without a `kid` is checked against all of them.
const KEYS_MAX: usize = 500;
/// Limits on the number of malformed keys reported and on the length of their ids.
const MALFORMED_MAX: usize = 10;
const ID_CHARS_MAX: usize = 100;
/// Decodes the fields of a key once their padding is removed.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::URL_SAFE,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::RequireNone)
        .with_decode_allow_trailing_bits(true),
);

/// The public keys of an issuer.
#[derive(Clone, Debug, Default)]
pub struct Jwks {
    keys: Vec<Key>,
    malformed: Vec<String>,
}

/// An invalid JWKS document.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum InvalidJwks {
    /// The document is not JSON or not a key set.
    #[error("it is not a JSON Web Key Set: {0}")]
    Form(#[from] serde_json::Error),
    /// The set has no usable verification key.
    #[error("it has no well-formed public key for signatures, of the type RSA, EC or OKP")]
    Empty,
    /// The set has too many keys.
    #[error("it has more than {KEYS_MAX} keys")]
    Size,
}

/// A key that can check signatures.
#[derive(Clone, Debug)]
pub(super) struct Key {
    id: Option<String>,
    /// The algorithm that the key is restricted to, if any.
    algorithm: Option<String>,
    material: Material,
    /// A hash of the material.
    pub fingerprint: u64,
}

#[derive(Clone, Debug)]
enum Material {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Point { curve: Curve, point: Vec<u8> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Curve {
    P256,
    P384,
    P521,
    Ed25519,
}

/// A JWS algorithm (RFC 7518, RFC 8037). Symmetric algorithms and `none` are not supported.
pub(super) struct Algorithm {
    name: String,
    scheme: Scheme,
}

enum Scheme {
    Rsa(&'static RsaParameters),
    Point(Curve),
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Member>,
}

/// An element of `keys`. A malformed element does not affect the others.
#[derive(Deserialize)]
#[serde(untagged)]
enum Member {
    Key(Box<Jwk>),
    Named { kid: String },
    Other(IgnoredAny),
}

/// A JWK with the fields of all key types.
#[derive(Deserialize)]
struct Jwk {
    kty: String,
    kid: Option<String>,
    alg: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    key_ops: Option<Vec<String>>,
    n: Option<String>,
    e: Option<String>,
    crv: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl Algorithm {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        let scheme = match name {
            "RS256" => Scheme::Rsa(&RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Scheme::Rsa(&RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Scheme::Rsa(&RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Scheme::Rsa(&RSA_PSS_2048_8192_SHA256),
            "PS384" => Scheme::Rsa(&RSA_PSS_2048_8192_SHA384),
            "PS512" => Scheme::Rsa(&RSA_PSS_2048_8192_SHA512),
            "ES256" => Scheme::Point(Curve::P256),
            "ES384" => Scheme::Point(Curve::P384),
            "ES512" => Scheme::Point(Curve::P521),
            "EdDSA" => Scheme::Point(Curve::Ed25519),
            _ => return None,
        };
        Some(Self { name: name.to_owned(), scheme })
    }
}

impl Curve {
    /// The size of one coordinate.
    fn coordinate_bytes(self) -> usize {
        match self {
            Self::P256 | Self::Ed25519 => 32,
            Self::P384 => 48,
            Self::P521 => 66,
        }
    }

    fn verification(self) -> &'static dyn VerificationAlgorithm {
        match self {
            Self::P256 => &ECDSA_P256_SHA256_FIXED,
            Self::P384 => &ECDSA_P384_SHA384_FIXED,
            Self::P521 => &ECDSA_P521_SHA512_FIXED,
            Self::Ed25519 => &ED25519,
        }
    }
}

impl Jwks {
    /// Parses a JWKS, skipping encryption keys and unsupported or malformed keys.
    ///
    /// # Errors
    ///
    /// See [`InvalidJwks`].
    pub fn parse(text: &[u8]) -> Result<Self, InvalidJwks> {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let mut read = Self::default();
        for (at, member) in serde_json::from_slice::<KeySet>(text)?.keys.into_iter().enumerate() {
            let (id, key) = match member {
                Member::Key(jwk) if !jwk.is_verification_key() => continue,
                Member::Key(jwk) => (jwk.kid.clone(), jwk.key()),
                Member::Named { kid } => (Some(kid), None),
                Member::Other(IgnoredAny) => (None, None),
            };
            match key {
                Some(key) => read.keys.push(key),
                None if read.malformed.len() < MALFORMED_MAX => {
                    let id: String = id.unwrap_or_default().chars().take(ID_CHARS_MAX).collect();
                    read.malformed.push(format!("number {} with the kid {id:?}", at + 1));
                }
                None => {}
            }
        }
        match read.keys.len() {
            0 => Err(InvalidJwks::Empty),
            1..=KEYS_MAX => Ok(read),
            _ => Err(InvalidJwks::Size),
        }
    }

    /// Position and id of the first few keys skipped as malformed.
    #[must_use]
    pub fn malformed(&self) -> &[String] {
        &self.malformed
    }

    /// Whether the set has the key that [`signing_key`](super::signing_key) has returned.
    #[must_use]
    pub fn contains(&self, fingerprint: u64) -> bool {
        self.keys.iter().any(|it| it.fingerprint == fingerprint)
    }

    /// Returns the keys that support `algorithm` and have a matching id or no id.
    pub(super) fn candidates<'a>(
        &'a self,
        algorithm: &'a Algorithm,
        id: Option<&'a str>,
    ) -> impl Iterator<Item = &'a Key> {
        self.keys.iter().filter(move |key| {
            let id_matches = id.is_none() || key.id.is_none() || key.id.as_deref() == id;
            id_matches && key.supports(algorithm)
        })
    }
}

impl Key {
    fn supports(&self, algorithm: &Algorithm) -> bool {
        let is_of_type = match (&self.material, &algorithm.scheme) {
            (Material::Rsa { .. }, Scheme::Rsa(_)) => true,
            (Material::Point { curve, .. }, Scheme::Point(expected)) => curve == expected,
            _ => false,
        };
        is_of_type && self.algorithm.as_ref().is_none_or(|only| *only == algorithm.name)
    }

    pub(super) fn verifies(&self, algorithm: &Algorithm, message: &[u8], signature: &[u8]) -> bool {
        match (&self.material, &algorithm.scheme) {
            (Material::Rsa { modulus: n, exponent: e }, Scheme::Rsa(parameters)) => {
                RsaPublicKeyComponents { n, e }.verify(parameters, message, signature).is_ok()
            }
            (Material::Point { curve, point }, Scheme::Point(expected)) => {
                let key = UnparsedPublicKey::new(curve.verification(), point);
                curve == expected && key.verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

impl Jwk {
    /// Whether this is a verification key of a supported type.
    fn is_verification_key(&self) -> bool {
        self.purpose.as_deref().is_none_or(|purpose| purpose == "sig")
            && self.key_ops.as_ref().is_none_or(|uses| uses.iter().any(|it| it == "verify"))
            && (self.kty == "RSA" || self.curve().is_some())
    }

    fn key(&self) -> Option<Key> {
        let material = self.material()?;
        let (Material::Rsa { modulus: bytes, .. } | Material::Point { point: bytes, .. }) =
            &material;
        let fingerprint = u64::from_be_bytes(*digest(&SHA256, bytes).as_ref().first_chunk()?);
        Some(Key { id: self.kid.clone(), algorithm: self.alg.clone(), material, fingerprint })
    }

    fn material(&self) -> Option<Material> {
        if self.kty == "RSA" {
            let (n, e) = (number(self.n.as_deref())?, number(self.e.as_deref())?);
            return Some(Material::Rsa { modulus: n, exponent: e });
        }
        let curve = self.curve()?;
        let (x, y, size) = (self.x.as_deref(), self.y.as_deref(), curve.coordinate_bytes());
        let point = match curve {
            Curve::Ed25519 => bytes(x).filter(|x| x.len() == size)?,
            // An uncompressed point.
            _ => [vec![4], coordinate(x, size)?, coordinate(y, size)?].concat(),
        };
        // A point that is not on the curve would fail every signature without a warning.
        UnparsedPublicKey::new(curve.verification(), &point).parse().ok()?;
        Some(Material::Point { curve, point })
    }

    fn curve(&self) -> Option<Curve> {
        match (self.kty.as_str(), self.crv.as_deref()?) {
            ("EC", "P-256") => Some(Curve::P256),
            ("EC", "P-384") => Some(Curve::P384),
            ("EC", "P-521") => Some(Curve::P521),
            ("OKP", "Ed25519") => Some(Curve::Ed25519),
            _ => None,
        }
    }
}

/// Decodes Base64 in either alphabet, with or without padding and line breaks. RFC 7518 allows
/// only unpadded Base64url, but issuers publish the other forms and Apache Kafka accepts them.
fn bytes(text: Option<&str>) -> Option<Vec<u8>> {
    let text: String = text?.split_ascii_whitespace().collect();
    BASE64.decode(text.trim_end_matches('=').replace('+', "-").replace('/', "_")).ok()
}

/// A coordinate of exactly `size` bytes. Some issuers drop leading zeros or add a sign byte.
fn coordinate(text: Option<&str>, size: usize) -> Option<Vec<u8>> {
    let number = number(text)?;
    let mut padded = vec![0; size.checked_sub(number.len())?];
    padded.extend(number);
    Some(padded)
}

/// Decodes an integer and strips leading zeros, which some issuers include.
fn number(text: Option<&str>) -> Option<Vec<u8>> {
    let bytes = bytes(text)?;
    let first = bytes.iter().position(|byte| *byte != 0)?;
    Some(bytes[first..].to_vec())
}

#[cfg(test)]
pub(in crate::sasl) mod tests;
