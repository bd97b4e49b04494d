//! The static files of the front end.

use barnabas_runtime::machine;
use warp::http::HeaderValue;

use crate::message::{Response, content};

const DOCUMENT: &str = include_str!("../web/index.html");
/// Placeholder in the document for the per-response CSP nonce.
const NONCE: &str = "{nonce}";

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
    "/format.js",
    "/forms.js",
    "/history.js",
    "/router.js",
    "/scan.js",
    "/search.js",
    "/session.js",
    "/table.js",
    "/widgets.js",
    "/views/acls.js",
    "/views/actions.js",
    "/views/backups.js",
    "/views/brokers.js",
    "/views/configs.js",
    "/views/connect.js",
    "/views/groups.js",
    "/views/links.js",
    "/views/listing.js",
    "/views/operations.js",
    "/views/overview.js",
    "/views/record.js",
    "/views/records.js",
    "/views/schemas.js",
    "/views/tenants.js",
    "/views/topic.js",
    "/views/topics.js",
];

/// Returns the file at a URL path.
#[must_use]
pub fn asset(path: &str) -> Option<Response> {
    if path == "/" {
        return document();
    }
    let (_, file) = FILES.iter().find(|(name, _)| *name == path)?;
    let media_type = match path.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };
    Some(content(media_type, *file))
}

/// Renders the page with a new CSP nonce. Trusted Types disable the DOM APIs that parse markup.
fn document() -> Option<Response> {
    let nonce = format!("{:032x}", machine::random::<u128>());
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}' 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
         require-trusted-types-for 'script'; trusted-types 'none'"
    );
    let mut page = content("text/html; charset=utf-8", DOCUMENT.replace(NONCE, &nonce));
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
    fn never_interprets_text_as_markup_or_code() {
        for (path, content) in FILES.iter().chain(&[("/", DOCUMENT)]) {
            for forbidden in ["innerHTML", "outerHTML", "insertAdjacentHTML", "write(", "eval("] {
                assert!(!content.contains(forbidden), "{path}: {forbidden}");
            }
        }
    }
}
