//! HTTP and HTTPS URLs without credentials.

use std::fmt;
use std::net::IpAddr;

use url::Position;

/// An HTTP or HTTPS URL.
#[derive(Clone, PartialEq, Eq)]
pub struct Url {
    /// Whether the connection is encrypted, as for `https`.
    pub is_encrypted: bool,
    /// A name or an address, without brackets.
    pub host: String,
    /// The port in the URL; without one, 443 for `https` and 80 for `http`.
    pub port: u16,
    parsed: url::Url,
}

impl Url {
    /// Parses an `http` or `https` URL. Returns `None` for other schemes and for URLs with
    /// userinfo.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        Self::new(url::Url::parse(text).ok()?)
    }

    fn new(mut parsed: url::Url) -> Option<Self> {
        parsed.set_fragment(None);
        if !matches!(parsed.scheme(), "http" | "https") || parsed.authority().contains('@') {
            return None;
        }
        Some(Self {
            is_encrypted: parsed.scheme() == "https",
            host: parsed.host_str()?.trim_matches(['[', ']']).to_owned(),
            port: parsed.port_or_known_default()?,
            parsed,
        })
    }

    /// Whether the host is `localhost` or a loopback address.
    #[must_use]
    pub fn is_local(&self) -> bool {
        let address: Option<IpAddr> = self.host.parse().ok();
        address.map_or(self.host == "localhost", |address| address.is_loopback())
    }

    /// Whether scheme, host and port are the same (RFC 6454).
    #[must_use]
    pub fn has_origin_of(&self, other: &Self) -> bool {
        self.parsed.origin() == other.parsed.origin()
    }

    /// The value of the `Host` header.
    #[must_use]
    pub fn authority(&self) -> &str {
        self.parsed.authority()
    }

    /// The path and the query.
    #[must_use]
    pub fn target(&self) -> &str {
        &self.parsed[Position::BeforePath..]
    }

    /// Resolves the `Location` of a redirect against this URL.
    pub(crate) fn join(&self, location: &str) -> Option<Self> {
        Self::new(self.parsed.join(location).ok()?)
    }
}

/// Omits the query.
impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.parsed[..Position::AfterPath])
    }
}

/// Omits the query, which may hold a secret.
impl fmt::Debug for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolves_relative_redirects() {
        let base = Url::parse("https://a.test:8443/b/c/d?q").expect("URL should parse");
        for (location, expected) in [
            ("http://x.test/y?z", "http://x.test/y?z"),
            ("//x.test/y", "https://x.test/y"),
            ("/y?z=a:b#part", "https://a.test:8443/y?z=a:b"),
            ("?z", "https://a.test:8443/b/c/d?z"),
            ("y/", "https://a.test:8443/b/c/y/"),
            ("./../y", "https://a.test:8443/b/y"),
            ("..", "https://a.test:8443/b/"),
            ("../../../y", "https://a.test:8443/y"),
        ] {
            assert_eq!(base.join(location), Url::parse(expected), "{location}");
        }
        assert_eq!(base.join("//user@x.test/"), None);
    }

    #[test]
    fn parses_only_http_urls_without_userinfo() {
        let url =
            Url::parse("https://issuer.example.com/keys?key=secret").expect("URL should parse");
        assert_eq!((url.is_encrypted, url.port, url.is_local()), (true, 443, false));
        assert_eq!(url.to_string(), "https://issuer.example.com/keys");
        for local in ["http://localhost:81", "http://127.0.0.9/", "http://[::1]:81/keys"] {
            assert!(Url::parse(local).expect("URL should parse").is_local(), "{local}");
        }
        for other in
            ["", "keys", "/keys", "file:///keys", "ftp://a/b", "https://u:p@a/b", "http://"]
        {
            assert_eq!(Url::parse(other), None, "{other}");
        }
    }
}
