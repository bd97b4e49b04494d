//! Checks that every command block in the README, CONTRIBUTING.md and `docs/` is assigned to a test
//! or skipped with a reason, and that history stays on the upgrade page. No commands run here.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_checks::manual::{Coverage, blocks, coverage, pages, rows};

/// Allowed code fence languages. Untagged blocks contain output.
const LANGUAGES: [&str; 11] =
    ["", "go", "ini", "java", "json", "mermaid", "properties", "python", "sh", "text", "yaml"];
/// The page and the fence language of the examples that the CLI's own tests parse.
const CLI_EXAMPLES: (&str, &str) = ("docs/reference/cli.md", "shell");
const UPGRADE: &str = "docs/operations/upgrade.md";

/// The README, CONTRIBUTING.md and all pages of `docs/`, by their names.
fn texts() -> Vec<(String, String)> {
    let root = barnabas_checks::repository();
    let mut found = vec![root.join("README.md"), root.join("CONTRIBUTING.md")];
    found.extend(files(&root.join("docs"), "md"));
    let name = |path: &Path| path.strip_prefix(root).unwrap().display().to_string();
    found.iter().map(|path| (name(path), fs::read_to_string(path).unwrap())).collect()
}

/// The files with `extension` below `dir`, at any depth.
fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let paths =
        entries.flat_map(|path| if path.is_dir() { files(&path, extension) } else { vec![path] });
    paths.filter(|path| path.extension().is_some_and(|it| it == extension)).collect()
}

/// The sources below a directory, each without its whitespace.
fn sources(dir: &Path) -> Vec<String> {
    let read = |path: PathBuf| fs::read_to_string(path).unwrap();
    files(dir, "rs").into_iter().map(read).map(|text| compact(&text)).collect()
}

fn compact(code: &str) -> String {
    code.split_whitespace().collect::<String>().replace(",)", ")")
}

#[test]
fn every_command_block_is_tested_or_skipped() {
    let texts = texts();
    let violations: Vec<String> =
        texts.iter().filter_map(|(name, text)| coverage(name, text, rows(name)).err()).collect();
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    let missing: Vec<&str> =
        pages().filter(|page| !texts.iter().any(|(name, _)| name == page)).collect();
    assert!(missing.is_empty(), "the table lists missing pages: {missing:?}");
}

/// A test fails if it leaves a block of what it opens, so no block can go unnoticed.
#[test]
fn every_test_opens_its_assigned_blocks() {
    let sources = sources(&barnabas_checks::repository().join("e2e/src"));
    let is_called = |call: String| {
        let call = compact(&call);
        sources.iter().any(|text| text.contains(&call))
    };
    let mut unopened = Vec::new();
    for (page, text) in texts() {
        for (block, coverage) in coverage(&page, &text, rows(&page)).unwrap_or_default() {
            let Coverage::RunBy(test) = coverage else { continue };
            let section = |it| format!("Page::section({page:?}, {it:?}, DocTest::{test:?})");
            let whole = format!("Page::open({page:?}, DocTest::{test:?})");
            if !block.headings.iter().map(section).chain([whole]).any(is_called) {
                unopened.push(format!("{page}:{}: {test:?}", block.line));
            }
        }
    }
    assert!(unopened.is_empty(), "no test opens these blocks: {unopened:#?}");
}

/// The hand-written parts of the pages for users.
fn user_texts() -> Vec<(String, String)> {
    let mut texts = texts();
    texts.retain(|(name, _)| name != "CONTRIBUTING.md" && !name.starts_with("docs/internals/"));
    for (_, text) in &mut texts {
        // Markers of generated text come in pairs.
        *text = text.split("<!-- generated").step_by(2).collect();
    }
    texts
}

/// Code may name a release, as in a file name or an image tag.
#[test]
fn only_upgrade_page_names_releases() {
    let changelog = fs::read_to_string(barnabas_checks::repository().join("CHANGELOG.md")).unwrap();
    let headings = changelog.lines().filter_map(|line| line.strip_prefix("## "));
    let releases: Vec<&str> = headings.filter(|heading| heading.contains('.')).collect();
    assert!(releases.contains(&"0.1.0"), "{releases:?}");
    let mut violations = Vec::new();
    for (name, text) in user_texts().into_iter().filter(|(name, _)| name != UPGRADE) {
        let prose = text.split("```").step_by(2).flat_map(|it| it.split('`').step_by(2));
        let words = prose.flat_map(|it| it.split(|it: char| !it.is_ascii_digit() && it != '.'));
        let named = words.map(|word| word.trim_matches('.')).filter(|it| releases.contains(it));
        violations.extend(named.map(|release| format!("{name}: {release}")));
    }
    assert!(violations.is_empty(), "move this history to {UPGRADE}: {violations:#?}");
}

#[test]
fn user_pages_do_not_link_into_internals() {
    let mut texts = user_texts();
    texts.retain(|(_, text)| text.replace("internals/README.md", "").contains("internals/"));
    let names: Vec<String> = texts.into_iter().map(|(name, _)| name).collect();
    assert!(names.is_empty(), "{names:#?}");
}

/// The README shows the command inline, where no test runs it.
#[test]
fn readme_starts_local_broker_like_its_guide() {
    let read = |name: &str| fs::read_to_string(barnabas_checks::repository().join(name)).unwrap();
    let command = blocks(&read("docs/start/local.md")).remove(0).text;
    assert!(quoted(&read("README.md")).iter().any(|code| code == command.trim()), "{command}");
}

/// Commands in a block with another language would go untested.
#[test]
fn code_blocks_use_known_languages() {
    for (name, text) in texts() {
        for block in blocks(&text) {
            let language = block.language.as_str();
            let is_known =
                LANGUAGES.contains(&language) || (name.as_str(), language) == CLI_EXAMPLES;
            assert!(is_known, "{name}:{}: {language}", block.line);
        }
    }
}

/// Inline code is not tested, so pipelines belong in code blocks.
#[test]
fn pipelines_are_in_code_blocks() {
    for (name, text) in texts() {
        let violations: Vec<String> =
            quoted(&text).into_iter().filter(|code| code.contains(" | ")).collect();
        assert!(violations.is_empty(), "{name}: put these into blocks: {violations:#?}");
    }
}

/// The inline code spans, with line breaks removed.
fn quoted(text: &str) -> Vec<String> {
    let mut is_block = false;
    let lines = text.lines().map(str::trim).filter(|line| {
        let is_fence = line.starts_with("```");
        is_block ^= is_fence;
        !is_block && !is_fence
    });
    let lines: Vec<&str> = lines.collect();
    let paragraphs = lines.split(|line| line.is_empty()).map(|lines| lines.join(" "));
    let quoted = |paragraph: String| {
        paragraph.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>()
    };
    paragraphs.flat_map(quoted).collect()
}

#[test]
fn finds_inline_code_across_lines() {
    let text = "a `b |\n  c` d\n\n```sh\ne | `f`\n```\n`g`\n";
    assert_eq!(quoted(text), ["b | c", "g"]);
}

/// The scenarios substitute this version's tools for the image.
#[test]
fn client_pod_uses_tested_kafka_version() {
    let read = |name: &str| fs::read_to_string(barnabas_checks::repository().join(name)).unwrap();
    let versions = read("e2e/clients/java/pom.xml");
    let (_, version) = versions.split_once("<kafka.version>").unwrap();
    let (version, _) = version.split_once('<').unwrap();
    let image = format!("image: docker.io/apache/kafka:{version}\n");
    assert!(read("manifests/client.yaml").contains(&image), "{image}");
}
