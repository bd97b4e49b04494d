//! Cookies that are encrypted and authenticated with AES-256-GCM. No I/O.

use std::io::{Read, Write};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::hmac;
use barnabas_http_api::header::{COOKIE, HeaderValue, SET_COOKIE};
use barnabas_http_api::{ApiError, ApiRequest, ApiResponse};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::Serialize;
use serde::de::DeserializeOwned;

const KEY_BYTES_MIN: usize = 32;
/// Browsers drop a cookie of more than 4,096 bytes.
pub(super) const CHUNK_BYTES: usize = 3900;
/// More JSON than this exceeds two chunks, and so the 8 KiB that nginx allows a header by default.
/// It is compressed.
pub(super) const PLAIN_BYTES_MAX: usize = 5_800;
/// Precedes compressed JSON.
const COMPRESSED: u8 = 0;

#[derive(Clone, Copy)]
pub(super) enum Cookie {
    Session,
    /// A sign-in that is in progress at the identity provider.
    Pending,
    /// A message for the sign-in page.
    Notice,
    /// Set at sign-out, so that the provider's session does not sign the next person in.
    Reauthenticate,
}

impl Cookie {
    fn name(self) -> &'static str {
        match self {
            Self::Session => "session",
            Self::Pending => "pending",
            Self::Notice => "notice",
            Self::Reauthenticate => "reauthenticate",
        }
    }

    fn chunks(self) -> usize {
        if matches!(self, Self::Session) { 4 } else { 1 }
    }

    fn attributes(self) -> &'static str {
        match self {
            // The cookie outlives its session, so that the user is told about the expiry.
            Self::Session => "SameSite=Strict",
            // The callback is a cross-site navigation.
            Self::Pending => "SameSite=Lax; Max-Age=900",
            Self::Notice => "SameSite=Strict; Max-Age=30",
            // 90 days: the provider may remember a user after the browser closes.
            Self::Reauthenticate => "SameSite=Strict; Max-Age=7776000",
        }
    }
}

/// The session key of one cluster.
pub(super) struct CookieKey {
    key: hmac::Key,
    /// Differs by cluster, because all ports of a host share their cookies.
    prefix: String,
}

impl CookieKey {
    pub(super) fn new(secret: &[u8], cluster_id: &str) -> Result<Self, String> {
        if secret.len() < KEY_BYTES_MIN {
            return Err(format!(
                "the session key is shorter than {KEY_BYTES_MIN} bytes: generate one with \
                 `openssl rand -hex 32`"
            ));
        }
        let bound = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), cluster_id.as_bytes());
        let cluster = URL_SAFE_NO_PAD.encode(&digest(&SHA256, cluster_id.as_bytes()).as_ref()[..6]);
        let key = hmac::Key::new(hmac::HMAC_SHA256, bound.as_ref());
        Ok(Self { key, prefix: format!("__Host-barnabas-{cluster}") })
    }

    /// A keyed hash that is the same on every broker.
    pub(super) fn digest(&self, purpose: &str, parts: &[impl AsRef<[u8]>]) -> u128 {
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&self.sign(purpose, parts).as_ref()[..16]);
        u128::from_be_bytes(bytes)
    }

    /// Sets a cookie. `nonce` must be random.
    pub(super) fn store(
        &self,
        response: ApiResponse,
        cookie: Cookie,
        value: &impl Serialize,
        nonce: [u8; NONCE_LEN],
    ) -> Result<ApiResponse, ApiError> {
        let failed = || ApiError::new(500, "Failed to encrypt the cookie.");
        let text = self.seal(cookie, value, nonce).ok_or_else(failed)?;
        if text.len() > cookie.chunks() * CHUNK_BYTES {
            let message = "Your tokens are too large for a session. Ask an administrator to \
                           remove claims or groups from them at the identity provider.";
            return Err(ApiError::new(400, message));
        }
        Ok(self.write(response, cookie, &text))
    }

    pub(super) fn clear(&self, response: ApiResponse, cookie: Cookie) -> ApiResponse {
        self.write(response, cookie, "")
    }

    /// `None` if the cookie is missing, altered or sealed with another key.
    pub(super) fn open<T: DeserializeOwned>(
        &self,
        cookie: Cookie,
        request: &ApiRequest,
    ) -> Option<T> {
        let mut text = Vec::<u8>::new();
        for index in 0..cookie.chunks() {
            let name = format!("{}=", self.name(cookie, index));
            // Bytes, because the cookies of other applications on this host may not be ASCII.
            let lines = request.headers.get_all(COOKIE).into_iter();
            let mut pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
            let chunk = pairs.find_map(|pair| pair.trim_ascii().strip_prefix(name.as_bytes()));
            text.extend_from_slice(chunk.unwrap_or_default());
        }
        let mut bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let plain = self.cipher(cookie)?.open_in_place(nonce, Aad::empty(), sealed).ok()?;
        let Some(compressed) = plain.strip_prefix(&[COMPRESSED]) else {
            return serde_json::from_slice(plain).ok();
        };
        let mut json = Vec::new();
        DeflateDecoder::new(compressed).read_to_end(&mut json).ok()?;
        serde_json::from_slice(&json).ok()
    }

    fn seal(
        &self,
        cookie: Cookie,
        value: &impl Serialize,
        nonce: [u8; NONCE_LEN],
    ) -> Option<String> {
        let mut bytes = serde_json::to_vec(value).ok()?;
        if bytes.len() > PLAIN_BYTES_MAX {
            let mut encoder = DeflateEncoder::new(vec![COMPRESSED], Compression::default());
            encoder.write_all(&bytes).ok()?;
            bytes = encoder.finish().ok()?;
        }
        let unique = Nonce::assume_unique_for_key(nonce);
        self.cipher(cookie)?.seal_in_place_append_tag(unique, Aad::empty(), &mut bytes).ok()?;
        Some(URL_SAFE_NO_PAD.encode([nonce.as_slice(), bytes.as_slice()].concat()))
    }

    /// Also deletes the unused chunks, which an earlier, longer value may have left.
    fn write(&self, mut response: ApiResponse, cookie: Cookie, mut text: &str) -> ApiResponse {
        for index in 0..cookie.chunks() {
            let (chunk, rest) = text.split_at(text.len().min(CHUNK_BYTES));
            text = rest;
            let name = self.name(cookie, index);
            let attributes =
                if chunk.is_empty() { "SameSite=Strict; Max-Age=0" } else { cookie.attributes() };
            let line = format!("{name}={chunk}; Path=/; Secure; HttpOnly; {attributes}");
            if let Ok(mut value) = HeaderValue::try_from(line) {
                value.set_sensitive(true);
                response.headers.append(SET_COOKIE, value);
            }
        }
        response
    }

    fn name(&self, cookie: Cookie, index: usize) -> String {
        format!("{}-{}-{index}", self.prefix, cookie.name())
    }

    /// Each cookie has its own key, so that none can stand in for another.
    fn cipher(&self, cookie: Cookie) -> Option<LessSafeKey> {
        let key = self.sign("cookie", &[cookie.name()]);
        UnboundKey::new(&AES_256_GCM, key.as_ref()).ok().map(LessSafeKey::new)
    }

    fn sign(&self, purpose: &str, parts: &[impl AsRef<[u8]>]) -> hmac::Tag {
        let mut context = hmac::Context::with_key(&self.key);
        context.update(purpose.as_bytes());
        for part in parts {
            context.update(&(part.as_ref().len() as u64).to_be_bytes());
            context.update(part.as_ref());
        }
        context.sign()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(key: &CookieKey, cookie: Cookie, text: &str) -> Option<String> {
        let mut request = ApiRequest::default();
        let line = format!("other=ü; {}={text}", key.name(cookie, 0));
        request.headers.insert(COOKIE, HeaderValue::from_bytes(line.as_bytes()).unwrap());
        key.open(cookie, &request)
    }

    #[test]
    fn binds_values_to_key_cluster_and_cookie() {
        let key = |byte: u8, cluster: &str| CookieKey::new(&[byte; 32], cluster).unwrap();
        let text = key(1, "a").seal(Cookie::Notice, &"value", [7; NONCE_LEN]).unwrap();
        assert_eq!(open(&key(1, "a"), Cookie::Notice, &text).unwrap(), "value");
        assert_eq!(open(&key(2, "a"), Cookie::Notice, &text), None);
        assert_eq!(open(&key(1, "b"), Cookie::Notice, &text), None);
        assert_eq!(open(&key(1, "a"), Cookie::Session, &text), None);
        for index in 0..text.len() {
            let (head, tail) = text.split_at(index);
            let other = if tail.starts_with('A') { 'B' } else { 'A' };
            let altered = format!("{head}{other}{}", &tail[1..]);
            assert_eq!(open(&key(1, "a"), Cookie::Notice, &altered), None);
            assert_eq!(open(&key(1, "a"), Cookie::Notice, head), None);
        }
        assert!(CookieKey::new(&[1; 31], "a").is_err());
    }
}
