//! The static files of the front end.

use std::io::Write;
use std::sync::LazyLock;

use barnabas_records::crc::crc32c;
use barnabas_runtime::machine;
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use warp::http::{HeaderMap, HeaderValue};

use crate::message::{Response, content};

const DOCUMENT: &str = include_str!("../web/index.html");
/// Placeholder in the document for the per-response CSP nonce.
const NONCE: &str = "{nonce}";
/// Placeholder in the document for the directory of this version of the files.
const DIRECTORY: &str = "{assets}";

/// Changes with any file, so that browsers can keep them for good.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let sums = FILES.iter().flat_map(|(_, file)| crc32c(file.as_bytes()).to_be_bytes());
    format!("{:08x}", crc32c(&Vec::from_iter(sums)))
});
/// In the order of [`FILES`].
static COMPRESSED: LazyLock<Vec<Option<Bytes>>> = LazyLock::new(|| {
    let compress = |file: &str| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(file.as_bytes()).and_then(|()| encoder.finish()).ok().map(Bytes::from)
    };
    FILES.iter().map(|(_, file)| compress(file)).collect()
});

macro_rules! embed {
    ($($path:literal,)+) => { &[$(($path, include_str!(concat!("../web", $path)))),+] };
}

/// Pairs of URL path and content.
const FILES: &[(&str, &str)] = embed![
    "/icon.svg",
    "/style.css",
    "/theme.css",
    "/api.js",
    "/app.js",
    "/chart.js",
    "/diff.js",
    "/dom.js",
    "/example.js",
    "/export.js",
    "/format.js",
    "/forms.js",
    "/history.js",
    "/json.js",
    "/pages.js",
    "/router.js",
    "/scan.js",
    "/search.js",
    "/session.js",
    "/submit.js",
    "/table.js",
    "/widgets.js",
    "/vendor/preact.LICENSE",
    "/vendor/preact.mjs",
    "/views/acls.js",
    "/views/actions.js",
    "/views/backups.js",
    "/views/brokers.js",
    "/views/configs.js",
    "/views/connect.js",
    "/views/connections.js",
    "/views/groups.js",
    "/views/headers.js",
    "/views/links.js",
    "/views/listing.js",
    "/views/operations.js",
    "/views/overview.js",
    "/views/partitions.js",
    "/views/problems.js",
    "/views/produce.js",
    "/views/record.js",
    "/views/record-list.js",
    "/views/records.js",
    "/views/schemas.js",
    "/views/tenants.js",
    "/views/topic.js",
    "/views/topics.js",
];

/// Returns the file at a URL path, for a request with these headers.
#[must_use]
pub fn asset(path: &str, headers: &HeaderMap) -> Option<Response> {
    if path == "/" {
        return document();
    }
    let versioned = path.strip_prefix("/assets/").and_then(|it| Some(it.split_at(it.find('/')?)));
    let (version, path) = versioned.unwrap_or(("", path));
    let index = FILES.iter().position(|(name, _)| *name == path)?;
    let media_type = match path.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("LICENSE") => "text/plain; charset=utf-8",
        _ => "text/javascript; charset=utf-8",
    };
    let compressed = accepts_gzip(headers).then(|| COMPRESSED[index].clone()).flatten();
    let encoding = compressed.is_some().then_some(("content-encoding", "gzip"));
    // During an upgrade, the page may have come from a broker with other files.
    let caching = (version == *VERSION).then_some(("cache-control", "max-age=31536000, immutable"));
    let mut response = content(media_type, compressed.unwrap_or(FILES[index].1.into()));
    for (name, value) in [("vary", "accept-encoding")].into_iter().chain(encoding).chain(caching) {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    Some(response)
}

fn accepts_gzip(headers: &HeaderMap) -> bool {
    let lines = headers.get_all("accept-encoding").iter().filter_map(|it| it.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let weight = weight.trim().strip_prefix("q=").map_or(Ok(1.0), str::parse::<f32>);
        name.trim() == "gzip" && weight.is_ok_and(|it| it > 0.0)
    })
}

/// Renders the page with a new CSP nonce. Trusted Types disable the DOM APIs that parse markup.
fn document() -> Option<Response> {
    let nonce = format!("{:032x}", machine::random::<u128>());
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}' 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
         require-trusted-types-for 'script'; trusted-types 'none'"
    );
    let text = DOCUMENT.replace(NONCE, &nonce).replace(DIRECTORY, &format!("/assets/{}", *VERSION));
    let mut page = content("text/html; charset=utf-8", text);
    page.headers_mut().insert("content-security-policy", HeaderValue::from_str(&policy).ok()?);
    Some(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embeds_every_imported_module() {
        let lines = FILES.iter().flat_map(|(_, content)| content.lines());
        let imports = lines.filter_map(|line| line.split_once(" from \".")?.1.strip_suffix("\";"));
        let imports: Vec<&str> = imports.map(|path| path.trim_start_matches('.')).collect();
        assert!(!imports.is_empty());
        for import in imports {
            assert!(FILES.iter().any(|(path, _)| path.ends_with(import)), "{import}");
        }
    }

    #[test]
    fn compresses_on_request_and_caches_only_this_version() {
        let current = format!("/assets/{}/app.js", *VERSION);
        for (path, encodings, is_compressed, is_cached) in [
            (current.as_str(), "gzip, br", true, true),
            (current.as_str(), "gzip;q=0", false, true),
            ("/assets/other/app.js", "br, gzip; q=0.5", true, false),
            ("/app.js", "", false, false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("accept-encoding", HeaderValue::from_static(encodings));
            let response = asset(path, &headers).unwrap();
            assert_eq!(response.headers().contains_key("content-encoding"), is_compressed);
            assert_eq!(response.body().starts_with(b"\x1f\x8b"), is_compressed);
            assert_eq!(response.headers().contains_key("cache-control"), is_cached);
        }
    }

    #[test]
    fn never_interprets_text_as_markup_or_code() {
        let own = FILES.iter().filter(|(path, _)| !path.starts_with("/vendor/"));
        for (path, content) in own.chain(&[("/", DOCUMENT)]) {
            for forbidden in
                ["innerHTML", "SetInnerHTML", "outerHTML", "insertAdjacentHTML", "write(", "eval("]
            {
                assert!(!content.contains(forbidden), "{path}: {forbidden}");
            }
        }
    }
}
