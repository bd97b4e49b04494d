//! Every command of the README and of `docs/` is typed by a test, or left out for a reason. Here
//! nothing is typed: the pages are compared with the table of who does it.

#![expect(clippy::unwrap_used, reason = "all of it is a test")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use barnabas_e2e::docs::{Fate, blocks, fates, pages, rows};

/// What blocks can be. One without a word is what a program prints.
const LANGUAGES: [&str; 4] = ["", "properties", "sh", "yaml"];

/// The README and all pages of `docs/`, by their names.
fn texts() -> Vec<(String, String)> {
    let root = barnabas_testkit::repository();
    let mut found = vec![root.join("README.md")];
    for folder in ["docs", "docs/internals"] {
        found.extend(files(&root.join(folder), "md"));
    }
    let name = |path: &Path| path.strip_prefix(root).unwrap().display().to_string();
    found.iter().map(|path| (name(path), fs::read_to_string(path).unwrap())).collect()
}

fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.extension().is_some_and(|it| it == extension)).collect()
}

/// The sources below a folder, each without its line breaks and indentation.
fn sources(folder: &Path) -> Vec<String> {
    let read = |path: PathBuf| fs::read_to_string(path).unwrap();
    let joined = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut found: Vec<String> = files(folder, "rs").into_iter().map(read).map(joined).collect();
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    found.extend(entries.filter(|path| path.is_dir()).flat_map(|path| sources(&path)));
    found
}

#[test]
fn every_block_of_commands_has_a_reader_or_a_reason() {
    let texts = texts();
    let wrong: Vec<String> = texts
        .iter()
        .filter_map(|(name, text)| fates(name, text, rows(name)).err())
        .map(|error| error.to_string())
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let gone: Vec<&str> =
        pages().filter(|page| !texts.iter().any(|(name, _)| name == page)).collect();
    assert!(gone.is_empty(), "the table has pages that are gone: {gone:?}");
}

#[test]
fn every_reader_opens_its_pages() {
    let sources = sources(&barnabas_testkit::repository().join("e2e/src"));
    for page in pages() {
        let readers: BTreeSet<String> = rows(page)
            .iter()
            .filter_map(|(_, fate)| match fate {
                Fate::Typed(reader) => Some(format!("Page::open(\"{page}\", Reader::{reader:?})")),
                Fate::LeftOut(_) => None,
            })
            .collect();
        for opens in readers {
            assert!(sources.iter().any(|text| text.contains(&opens)), "nobody has {opens}");
        }
    }
}

/// Commands in a block with another word would be overlooked.
#[test]
fn blocks_say_what_they_are() {
    for (name, text) in texts() {
        for block in blocks(&text) {
            let language = block.language.as_str();
            assert!(LANGUAGES.contains(&language), "{name}:{}: {language}", block.line);
        }
    }
}

/// Nobody types what stands in a line of text. So it has names of commands and small examples, and
/// what people copy as a whole is in a block.
#[test]
fn commands_that_work_together_stand_in_blocks() {
    for (name, text) in texts() {
        let wrong: Vec<String> =
            quoted(&text).into_iter().filter(|code| code.contains(" | ")).collect();
        assert!(wrong.is_empty(), "{name}: put these into blocks: {wrong:#?}");
    }
}

/// What stands between backticks outside of blocks, each without its line breaks.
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
fn quoted_commands_are_found_across_lines() {
    let text = "a `b |\n  c` d\n\n```sh\ne | `f`\n```\n`g`\n";
    assert_eq!(quoted(text), ["b | c", "g"]);
}

/// The scenarios put the tools of this version into the place of the image.
#[test]
fn the_pod_with_kafkas_tools_has_the_version_that_is_tested() {
    let read = |name: &str| fs::read_to_string(barnabas_testkit::repository().join(name)).unwrap();
    let versions = read("e2e/clients/java/pom.xml");
    let (_, version) = versions.split_once("<kafka.version>").unwrap();
    let (version, _) = version.split_once('<').unwrap();
    let image = format!("image: apache/kafka:{version}\n");
    assert!(read("manifests/client.yaml").contains(&image), "{image}");
}
