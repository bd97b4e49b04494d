//! Runs the shell examples in the documentation verbatim. [`rows`] assigns each block to one test
//! or gives the reason for skipping it.

mod shell;

pub use barnabas_checks::manual::{Block, DocTest};
pub use shell::{BackgroundJob, Shell};

use std::collections::VecDeque;
use std::fs;

use barnabas_checks::manual::{COMMANDS, Coverage, Row, blocks, coverage, rows};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Failure, Result};

/// A documentation page and one test's position in it.
pub struct Page {
    name: &'static str,
    configurations: Vec<Block>,
    /// The blocks that this test has yet to run.
    commands: VecDeque<Block>,
}

impl Page {
    /// Opens a page, such as `docs/operations/scale.md`.
    ///
    /// # Errors
    ///
    /// Fails if the page is missing or does not match the table.
    pub fn open(name: &'static str, test: DocTest) -> Result<Self> {
        let path = barnabas_testkit::repository().join(name);
        let text = fs::read_to_string(&path).context(path.display())?;
        Self::read(name, &text, rows(name), test)
    }

    /// Opens only the section of a page under `heading`, with its subsections.
    ///
    /// # Errors
    ///
    /// See [`Self::open`].
    pub fn section(name: &'static str, heading: &str, test: DocTest) -> Result<Self> {
        Ok(Self::open(name, test)?.within(heading))
    }

    fn within(mut self, heading: &str) -> Self {
        let is_inside = |block: &Block| block.headings.iter().any(|it| it == heading);
        self.configurations.retain(is_inside);
        self.commands.retain(is_inside);
        self
    }

    fn read(name: &'static str, text: &str, rows: &[Row], test: DocTest) -> Result<Self> {
        let assigned = coverage(name, text, rows).map_err(Failure::new)?.into_iter();
        let assigned = assigned
            .filter(|(_, block_coverage)| *block_coverage == Coverage::RunBy(test))
            .map(|(block, _)| block);
        let others = blocks(text).into_iter().filter(|block| block.language != COMMANDS);
        Ok(Self { name, configurations: others.collect(), commands: assigned.collect() })
    }

    /// Returns the first configuration or manifest that contains `part`.
    ///
    /// # Errors
    ///
    /// Fails if there is none.
    pub fn configuration(&self, part: &str) -> Result<&str> {
        let found = self.configurations.iter().find(|block| block.text.contains(part));
        let found = found.context(format!("{} has no configuration with {part}", self.name))?;
        Ok(found.text.as_str())
    }

    /// Runs the next block and returns its output.
    ///
    /// # Errors
    ///
    /// Fails if the block does not contain `part` or a command fails.
    pub fn run(&mut self, shell: &Shell, part: &str) -> Result<String> {
        let block = self.take(part)?;
        shell.run(&block.text).context(format!("{}:{}", self.name, block.line))
    }

    /// Runs this test's only remaining block and returns its output.
    ///
    /// # Errors
    ///
    /// See [`Self::run`] and [`Self::finish`].
    pub fn run_last(mut self, shell: &Shell, part: &str) -> Result<String> {
        let printed = self.run(shell, part)?;
        self.finish()?;
        Ok(printed)
    }

    /// Starts the next block in the background.
    ///
    /// # Errors
    ///
    /// Fails if the block does not contain `part`.
    pub fn start(&mut self, shell: &Shell, part: &str) -> Result<BackgroundJob> {
        let block = self.take(part)?;
        shell.start(&block.text).context(format!("{}:{}", self.name, block.line))
    }

    /// Returns the next block, so that the caller can add commands to it.
    ///
    /// # Errors
    ///
    /// Fails if the block does not contain `part`.
    pub fn take(&mut self, part: &str) -> Result<Block> {
        let name = self.name;
        let next = self.commands.pop_front();
        let block = next.context(format!("{name} has no more commands: expected {part}"))?;
        ensure!(block.text.contains(part), "{name}:{}: expected {part}", block.line);
        Ok(block)
    }

    /// Checks that the test has run all its blocks.
    ///
    /// # Errors
    ///
    /// Fails if a block remains.
    pub fn finish(&self) -> Result<()> {
        let next = self.commands.front().map(|block| block.line);
        ensure!(next.is_none(), "{}:{} was not run", self.name, next.unwrap_or(0));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# Page\n```properties\na=b\n```\n1. One\n\n   ```sh\n   echo HOST |\n     \
                        cat\n   ```\n```yaml\nc: d\n```\n```sh\nsleep 1d\n```\n```sh\npwd\n```\n";
    const ROWS: [Row; 3] = [
        ("echo", Coverage::RunBy(DocTest::Commands)),
        ("sleep", Coverage::Skipped("it takes a day")),
        ("pwd", Coverage::RunBy(DocTest::Security)),
    ];

    #[test]
    fn runs_all_assigned_blocks() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), vec![("HOST", "here".to_owned())]);
        let mut page = Page::read("page.md", PAGE, &ROWS, DocTest::Commands)?;
        assert_eq!(page.configuration("a=")?, "a=b\n");
        assert_eq!(page.configuration("c:")?, "c: d\n");
        assert!(page.configuration("pwd").is_err());
        let error = page.finish().unwrap_err().to_string();
        assert!(error.contains("page.md:8"), "{error}");
        assert_eq!(page.run(&shell, "echo")?, "here\n");
        page.finish()
    }

    #[test]
    fn run_last_rejects_remaining_blocks() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), Vec::new());
        let page = |rows: &[Row]| Page::read("page.md", PAGE, rows, DocTest::Commands);
        assert_eq!(page(&ROWS)?.run_last(&shell, "echo")?, "HOST\n");
        let rows = [ROWS[0], ROWS[1], ("pwd", Coverage::RunBy(DocTest::Commands))];
        let error = page(&rows)?.run_last(&shell, "echo").unwrap_err().to_string();
        assert!(error.contains("page.md:18 was not run"), "{error}");
        Ok(())
    }

    #[test]
    fn section_has_only_its_own_blocks() -> Result<()> {
        let text = "# Page\n## A\n```sh\na\n```\n## B\n### C\n```sh\n# comment\nb\n```\n\
                    ```yaml\nc: 1\n```\n## D\n```sh\nd\n```\n";
        let rows = ["a", "b", "d"].map(|part| (part, Coverage::RunBy(DocTest::Commands)));
        let page = || Page::read("page.md", text, &rows, DocTest::Commands);
        assert!(page()?.within("A").configuration("c:").is_err());
        let mut section = page()?.within("B");
        assert_eq!(section.configuration("c:")?, "c: 1\n");
        assert_eq!(section.take("b")?.text, "# comment\nb\n");
        section.finish()
    }

    #[test]
    fn detects_blocks_missing_from_the_table() {
        let rejection = |rows: &[Row]| coverage("page.md", PAGE, rows).err();
        assert_eq!(rejection(&ROWS), None);
        let fewer = rejection(&ROWS[..2]).unwrap();
        assert!(fewer.contains("page.md:18"), "{fewer}");
        let [first, second, third] = ROWS;
        let other = rejection(&[first, third, second]).unwrap();
        assert!(other.contains("page.md:15"), "{other}");
        let more = rejection(&[first, second, third, third]).unwrap();
        assert!(more.contains("`pwd`"), "{more}");
    }

    #[test]
    fn does_not_run_unexpected_blocks() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), Vec::new());
        let rows = [("touch", Coverage::RunBy(DocTest::Commands))];
        let mut page = Page::read("page.md", "```sh\ntouch file\n```\n", &rows, DocTest::Commands)?;
        assert!(page.run(&shell, "echo").is_err());
        assert!(!dir.path().join("file").exists());
        Ok(())
    }
}
