use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, ECDSA_P521_SHA512_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair,
    KeyPair, RSA_PKCS1_SHA256, RsaKeyPair,
};
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD};
use serde_json::{Value, json};

use super::*;

/// A token issuer for tests.
pub(in crate::sasl) struct Issuer(EcdsaKeyPair);

impl Issuer {
    pub(in crate::sasl) fn new() -> Self {
        Self(EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap())
    }

    pub(in crate::sasl) fn keys(&self) -> Jwks {
        self.keys_with(&json!({}))
    }

    /// Returns the JWKS, with `others` merged into the issuer's key.
    pub(in crate::sasl) fn keys_with(&self, others: &Value) -> Jwks {
        let point = self.0.public_key().as_ref();
        let (x, y) = (part(&point[1..33]), part(&point[33..]));
        let mut key = json!({"kty": "EC", "crv": "P-256", "kid": "k", "x": x, "y": y});
        for (name, value) in others.as_object().unwrap() {
            key[name] = value.clone();
        }
        // An unrelated key.
        let other = Self(EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap());
        let point = other.0.public_key().as_ref();
        let (x, y) = (part(&point[1..33]), part(&point[33..]));
        let other = json!({"kty": "EC", "crv": "P-256", "kid": "other", "x": x, "y": y});
        set(&[json!({"kty": "oct", "k": "c2VjcmV0"}), key, other]).unwrap()
    }

    pub(in crate::sasl) fn token(&self, claims: &Value) -> String {
        self.sign(&json!({"alg": "ES256", "kid": "k"}).to_string(), &claims.to_string())
    }

    pub(in crate::sasl) fn sign(&self, header: &str, claims: &str) -> String {
        let signed = format!("{}.{}", part(header.as_bytes()), part(claims.as_bytes()));
        let signature = self.0.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
        format!("{signed}.{}", part(signature.as_ref()))
    }
}

fn part(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn set(keys: &[Value]) -> Result<Jwks, InvalidJwks> {
    Jwks::parse(json!({"keys": keys}).to_string().as_bytes())
}

/// Whether any key verifies the signature; `None` if no key supports the algorithm.
fn verify(keys: &Jwks, name: &str, message: &[u8], signature: &[u8]) -> Option<bool> {
    let algorithm = Algorithm::from_name(name).unwrap();
    let mut candidates = keys.candidates(&algorithm, Some("any")).peekable();
    candidates.peek()?;
    Some(candidates.any(|key| key.verifies(&algorithm, message, signature)))
}

#[test]
fn rsa_keys_verify_signatures() {
    let pair = RsaKeyPair::generate(KeySize::Rsa2048).unwrap();
    // SEQUENCE { INTEGER modulus, INTEGER exponent }.
    let key = pair.public_key().as_ref();
    let key = json!({"kty": "RSA", "use": "sig", "n": part(&key[8..265]), "e": "AQAB"});
    let mut signature = vec![0; pair.public_modulus_len()];
    let random = SystemRandom::new();
    pair.sign(&RSA_PKCS1_SHA256, &random, b"message", &mut signature).unwrap();
    let keys = set(std::slice::from_ref(&key)).unwrap();
    let check = |algorithm, message: &[u8]| verify(&keys, algorithm, message, &signature);
    assert_eq!(check("RS256", b"message"), Some(true));
    assert_eq!(check("RS256", b"massage"), Some(false));
    assert_eq!(check("RS512", b"message"), Some(false));
    assert_eq!(check("PS256", b"message"), Some(false));
    assert_eq!(check("ES256", b"message"), None);
    let mut key = key;
    key["alg"] = json!("PS256");
    let for_another = set(&[key]).unwrap();
    assert_eq!(verify(&for_another, "RS256", b"message", &signature), None);
}

#[test]
fn ed25519_keys_verify_signatures() {
    let pair = Ed25519KeyPair::generate().unwrap();
    let x = part(pair.public_key().as_ref());
    let keys = set(&[json!({"kty": "OKP", "crv": "Ed25519", "x": x})]).unwrap();
    let signature = pair.sign(b"message");
    let check = |message: &[u8]| verify(&keys, "EdDSA", message, signature.as_ref());
    assert_eq!((check(b"message"), check(b"massage")), (Some(true), Some(false)));
}

#[test]
fn rejects_set_without_usable_keys() {
    let error = |text: &str| Jwks::parse(text.as_bytes()).unwrap_err();
    assert!(matches!(error("{}"), InvalidJwks::Form(_)));
    assert!(matches!(error(r#"{"keys": [{"kty": "oct"}]}"#), InvalidJwks::Empty));
    let key = |name: &str, value: Value| {
        let mut key = json!({"kty": "RSA", "n": "AQ", "e": "AQ"});
        key[name] = value;
        key
    };
    assert!(matches!(set(&[key("use", json!("enc"))]), Err(InvalidJwks::Empty)));
    assert!(matches!(set(&[key("key_ops", json!(["encrypt"]))]), Err(InvalidJwks::Empty)));
    assert!(set(&[key("key_ops", json!(["verify"]))]).is_ok());
    assert!(matches!(set(&vec![key("use", json!("sig")); 501]), Err(InvalidJwks::Size)));
}

#[test]
fn malformed_key_is_reported_and_skipped() {
    let good = json!({"kty": "RSA", "n": "AQ", "e": "AQ"});
    let malformed = [
        json!({"kty": "RSA", "kid": "number", "n": 1, "e": "AQ"}),
        json!({"kid": "type", "n": "AQ", "e": "AQ"}),
        json!({"kty": "EC", "crv": "P-256", "kid": "half", "x": "AQ"}),
        json!({"kty": "RSA", "kid": "text", "n": "?", "e": "AQ"}),
        json!({"kty": 1, "kid": 2}),
        json!(null),
    ];
    let unsupported = json!({"kty": "OKP", "crv": "X25519", "kid": "unsupported", "x": "AQ"});
    let mut keys = malformed.to_vec();
    keys.extend([unsupported, good]);
    let read = set(&keys).unwrap();
    assert_eq!(verify(&read, "RS256", b"", b""), Some(false));
    assert_eq!(read.malformed().len(), malformed.len());
    for (description, id) in read.malformed().iter().zip(["number", "type", "half", "text", "", ""])
    {
        assert!(description.ends_with(&format!("{id:?}")), "{description}");
    }
    assert!(matches!(set(&malformed), Err(InvalidJwks::Empty)));
}

#[test]
fn accepts_all_base64_variants() {
    // Encodes to both special characters, and needs padding.
    let raw = [0xFB, 0xFF, 0xFE, 0x01];
    let forms = [STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD].map(|form| form.encode(raw));
    for text in forms.iter().map(String::as_str).chain(["+//+\r\nAQ==\n", "-__-AR"]) {
        assert_eq!(bytes(Some(text)), Some(raw.to_vec()), "{text}");
    }
    let marked = "\u{feff}{\"keys\": [{\"kty\": \"RSA\", \"n\": \"+//+AQ==\", \"e\": \"AQAB\"}]}";
    assert!(Jwks::parse(marked.as_bytes()).unwrap().malformed().is_empty());
}

#[test]
fn normalizes_coordinate_length() {
    // The first byte of a coordinate is zero in half of all P-521 keys.
    let generate = || EcdsaKeyPair::generate(&ECDSA_P521_SHA512_FIXED_SIGNING).unwrap();
    let mut pairs = std::iter::repeat_with(generate);
    let pair = pairs.find(|pair| pair.public_key().as_ref()[1] == 0).unwrap();
    let point = pair.public_key().as_ref();
    let (x, y) = (&point[2..67], [&[0][..], &point[67..]].concat());
    let keys = set(&[json!({"kty": "EC", "crv": "P-521", "x": part(x), "y": part(&y)})]).unwrap();
    let signature = pair.sign(&SystemRandom::new(), b"message").unwrap();
    assert_eq!(verify(&keys, "ES512", b"message", signature.as_ref()), Some(true));
}

#[test]
fn rejects_invalid_curve_points() {
    let keys = set(&[
        json!({"kty": "EC", "crv": "P-256", "x": "AQ", "y": "AQ"}),
        json!({"kty": "EC", "crv": "P-256", "x": part(&[1; 33]), "y": "AQ"}),
        json!({"kty": "OKP", "crv": "Ed25519", "x": "AQ"}),
        json!({"kty": "RSA", "n": "AQ", "e": "AQ"}),
    ]);
    assert_eq!(keys.unwrap().malformed().len(), 3);
}
