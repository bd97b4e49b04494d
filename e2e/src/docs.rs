//! The manual, as somebody follows it who types its commands. Each block of commands belongs to one
//! test, which types it as it stands there, or to none for a reason: [`rows`] has all of them.

mod shell;
mod table;

pub use shell::{Desk, Going};
pub use table::{Fate, Reader, Row, pages, rows};

use std::collections::VecDeque;
use std::fs;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, fail};

/// The word after the first fence of commands.
const COMMANDS: &str = "sh";

/// A page, and how far a reader has followed it.
pub struct Page {
    name: &'static str,
    configurations: Vec<Block>,
    /// Those that this reader is still to type.
    commands: VecDeque<Block>,
}

/// What stands between two fences.
#[derive(Clone, Debug)]
pub struct Block {
    /// Its first line on the page.
    pub line: usize,
    /// The word after its first fence.
    pub language: String,
    /// The lines between the fences, each with a newline at its end.
    pub text: String,
}

impl Page {
    /// Opens a page, such as `docs/cli.md`.
    ///
    /// # Errors
    /// When there is none, or the table does not fit it.
    pub fn open(name: &'static str, reader: Reader) -> Result<Self> {
        let path = barnabas_testkit::repository().join(name);
        let text = fs::read_to_string(&path).context(path.display())?;
        Self::read(name, &text, rows(name), reader)
    }

    fn read(name: &'static str, text: &str, rows: &[Row], reader: Reader) -> Result<Self> {
        let own = fates(name, text, rows)?.into_iter();
        let own = own.filter(|(_, fate)| *fate == Fate::Typed(reader)).map(|(block, _)| block);
        let others = blocks(text).into_iter().filter(|block| block.language != COMMANDS);
        Ok(Self { name, configurations: others.collect(), commands: own.collect() })
    }

    /// The first configuration or manifest that has this text.
    ///
    /// # Errors
    /// When there is none.
    pub fn configuration(&self, part: &str) -> Result<&str> {
        let found = self.configurations.iter().find(|block| block.text.contains(part));
        let found = found.context(format!("{} has no configuration with {part}", self.name))?;
        Ok(found.text.as_str())
    }

    /// Types the next block of the reader, which has this text, and returns what it prints.
    ///
    /// # Errors
    /// When another block is next, or a command fails.
    pub fn run(&mut self, desk: &Desk, part: &str) -> Result<String> {
        let block = self.take(part)?;
        desk.run(&block.text).context(format!("{}:{}", self.name, block.line))
    }

    /// The same with a block that goes on until somebody stops it.
    ///
    /// # Errors
    /// When another block is next.
    pub fn start(&mut self, desk: &Desk, part: &str) -> Result<Going> {
        let block = self.take(part)?;
        desk.start(&block.text).context(format!("{}:{}", self.name, block.line))
    }

    /// The next block, which has this text, for somebody who types more in the same shell.
    ///
    /// # Errors
    /// When another block is next.
    pub fn take(&mut self, part: &str) -> Result<Block> {
        let name = self.name;
        let next = self.commands.pop_front();
        let block = next.context(format!("{name} has no more commands: expected {part}"))?;
        ensure!(block.text.contains(part), "{name}:{}: expected {part}", block.line);
        Ok(block)
    }

    /// The page must have no other commands for this reader.
    ///
    /// # Errors
    /// When it has.
    pub fn end(&self) -> Result<()> {
        let next = self.commands.front().map(|block| block.line);
        ensure!(next.is_none(), "{}:{} was not typed", self.name, next.unwrap_or(0));
        Ok(())
    }
}

/// Each block of commands of a page with what becomes of it.
///
/// # Errors
/// When these rows are not those of the page.
pub fn fates(name: &str, text: &str, rows: &[Row]) -> Result<Vec<(Block, Fate)>> {
    let table = "e2e/src/docs/table.rs";
    let mut rows = rows.iter();
    let mut found = Vec::new();
    for block in blocks(text).into_iter().filter(|block| block.language == COMMANDS) {
        let row = rows.next().filter(|(part, _)| block.text.contains(part));
        let Some((_, fate)) = row else {
            fail!("{name}:{}: who types this? {table} has no row here", block.line)
        };
        found.push((block, *fate));
    }
    if let Some((part, _)) = rows.next() {
        fail!("{name} has no more commands, and {table} has `{part}`");
    }
    Ok(found)
}

/// What stands between the fences of a page.
pub fn blocks(text: &str) -> Vec<Block> {
    let mut found = Vec::new();
    let mut open: Option<Block> = None;
    for (index, line) in text.lines().enumerate() {
        let fence = line.trim_start().strip_prefix("```");
        match (fence, &mut open) {
            (Some(language), None) => {
                let language = language.trim().to_owned();
                open = Some(Block { line: index + 2, language, text: String::new() });
            }
            (Some(_), Some(_)) => found.extend(open.take()),
            (None, Some(block)) => block.text.extend([line, "\n"]),
            (None, None) => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# Page\n```properties\na=b\n```\n1. One\n\n   ```sh\n   echo HOST |\n     \
                        cat\n   ```\n```yaml\nc: d\n```\n```sh\nsleep 1d\n```\n```sh\npwd\n```\n";
    const ROWS: [Row; 3] = [
        ("echo", Fate::Typed(Reader::Commands)),
        ("sleep", Fate::LeftOut("it takes a day")),
        ("pwd", Fate::Typed(Reader::Security)),
    ];

    #[test]
    fn a_reader_follows_a_page_to_its_end() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), vec![("HOST", "here".to_owned())]);
        let mut page = Page::read("page.md", PAGE, &ROWS, Reader::Commands)?;
        assert_eq!(page.configuration("a=")?, "a=b\n");
        assert_eq!(page.configuration("c:")?, "c: d\n");
        assert!(page.configuration("pwd").is_err());
        let forgotten = page.end().unwrap_err().to_string();
        assert!(forgotten.contains("page.md:8"), "{forgotten}");
        assert_eq!(page.run(&desk, "echo")?, "here\n");
        page.end()
    }

    #[test]
    fn commands_that_the_table_does_not_have_are_noticed() {
        let refusal = |rows: &[Row]| fates("page.md", PAGE, rows).err().map(|it| it.to_string());
        assert_eq!(refusal(&ROWS), None);
        let fewer = refusal(&ROWS[..2]).unwrap();
        assert!(fewer.contains("page.md:18"), "{fewer}");
        let [first, second, third] = ROWS;
        let other = refusal(&[first, third, second]).unwrap();
        assert!(other.contains("page.md:15"), "{other}");
        let more = refusal(&[first, second, third, third]).unwrap();
        assert!(more.contains("`pwd`"), "{more}");
    }

    #[test]
    fn other_commands_than_expected_are_not_run() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), Vec::new());
        let rows = [("touch", Fate::Typed(Reader::Commands))];
        let mut page = Page::read("page.md", "```sh\ntouch file\n```\n", &rows, Reader::Commands)?;
        assert!(page.run(&desk, "echo").is_err());
        assert!(!folder.path().join("file").exists());
        Ok(())
    }
}
