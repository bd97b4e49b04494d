//! Checks references to documentation: Markdown links, the manual's index, and page paths in
//! comments, messages and manifests.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use barnabas_checks::{files, repository};

/// The directories whose README lists pages.
const INDEXED: [&str; 2] = ["docs", "docs/internals"];

#[test]
fn markdown_links_resolve() {
    let mut broken = Vec::new();
    for file in files("*.md").unwrap() {
        for link in links(&read(&file)) {
            let target = if link.starts_with('#') {
                format!("{file}{link}")
            } else {
                Path::new(&file).with_file_name(&link).display().to_string()
            };
            if !exists(&target) {
                broken.push(format!("{file}: {link}"));
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn mentioned_pages_exist() {
    let mut mentions = Vec::new();
    for file in files("*").unwrap() {
        mentions.extend(page_paths(&read(&file)).map(|path| (file.clone(), path.to_owned())));
    }
    assert!(mentions.len() >= 100, "only {} mentions", mentions.len());
    let stale = mentions.iter().filter(|(_, path)| !exists(path));
    let stale: Vec<String> = stale.map(|(file, path)| format!("{file}: {path}")).collect();
    assert!(stale.is_empty(), "missing pages or headings:\n{}", stale.join("\n"));
}

#[test]
fn index_links_every_page() {
    let mut unlisted = files("docs/*.md").unwrap();
    for dir in INDEXED {
        let index = format!("{dir}/README.md");
        let page = |link: &String| format!("{dir}/{}", link.split('#').next().unwrap());
        let linked: BTreeSet<String> = links(&read(&index)).iter().map(page).collect();
        unlisted.retain(|page| *page != index && !linked.contains(page));
    }
    assert!(unlisted.is_empty(), "add these pages to a README in {INDEXED:?}: {unlisted:#?}");
}

#[test]
fn finds_local_links_and_anchors_outside_code() {
    let text = "# From `0.2.0`, re-run\n[`a`](b.md#c) [d](https://e)\n```sh\n# [f](g)\n```\n\
                `^[a-z](-[a-z])*$`\n## Verify\n## Verify\n";
    assert_eq!(links(text), ["b.md#c"]);
    assert_eq!(Vec::from_iter(anchors(text)), ["from-020-re-run", "verify", "verify-1"]);
}

#[test]
fn finds_page_paths_but_not_urls() {
    let text = "See docs/alerts.md. (../docs/README.md#start) https://example.com/docs/a.md";
    assert_eq!(Vec::from_iter(page_paths(text)), ["docs/alerts.md", "docs/README.md#start"]);
}

fn read(file: &str) -> String {
    String::from_utf8_lossy(&fs::read(repository().join(file)).unwrap()).into_owned()
}

/// Whether `path` or `path#anchor`, relative to the repository root, exists.
fn exists(target: &str) -> bool {
    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    repository().join(path).exists()
        && (anchor.is_empty() || !is_markdown(path) || anchors(&read(path)).contains(anchor))
}

fn is_markdown(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|extension| extension == "md")
}

/// The lines outside fenced code blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    let mut is_block = false;
    text.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        is_block ^= is_fence;
        !is_block && !is_fence
    })
}

/// The targets of links and images, except URLs and lookalikes in inline code.
fn links(text: &str) -> Vec<String> {
    let text = prose(text).collect::<Vec<_>>().join("\n");
    let plain = text.split("\n\n").flat_map(|paragraph| paragraph.split('`').step_by(2));
    let tails = plain.flat_map(|part| part.split("](").skip(1));
    let targets = tails.filter_map(|tail| tail.split(')').next());
    targets.filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

/// The anchors that GitHub derives from headings. Repeated headings get a numeric suffix.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in prose(text).filter(|line| line.starts_with('#')) {
        let mut slug = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        slug.retain(|letter| letter.is_alphanumeric() || "-_".contains(letter));
        let (mut anchor, mut repeats) = (slug.clone(), 0);
        while !anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
    anchors
}

/// The paths of manual pages in any text, with their anchors.
fn page_paths(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"./#-_".contains(letter);
    text.lines()
        .filter(|line| line.contains("docs/"))
        .flat_map(move |line| line.split(is_separator))
        .map(|word| word.trim_start_matches(['.', '/']).trim_end_matches('.'))
        .filter(|word| word.starts_with("docs/") && word.split('#').next().is_some_and(is_markdown))
}
