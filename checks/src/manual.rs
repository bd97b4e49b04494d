//! The code blocks of the manual, and the tests that run them.

mod table;

pub use table::{Coverage, DocTest, Row, pages, rows};

/// The fence language of command blocks.
pub const COMMANDS: &str = "sh";

/// A fenced code block.
#[derive(Clone, Debug)]
pub struct Block {
    /// Line number of the first content line.
    pub line: usize,
    /// The fence language.
    pub language: String,
    /// The content, with a trailing newline.
    pub text: String,
    /// The headings of the sections that contain the block, from the page's title inwards.
    pub headings: Vec<String>,
}

/// Pairs each command block of a page with its test coverage.
///
/// # Errors
///
/// Fails if `rows` do not match the page.
pub fn coverage(name: &str, text: &str, rows: &[Row]) -> Result<Vec<(Block, Coverage)>, String> {
    let table = "checks/src/manual/table.rs";
    let mut rows = rows.iter();
    let mut found = Vec::new();
    for block in blocks(text).into_iter().filter(|block| block.language == COMMANDS) {
        let row = rows.next().filter(|(part, _)| block.text.contains(part));
        let Some((_, block_coverage)) = row else {
            return Err(format!("{name}:{}: this block has no row in {table}", block.line));
        };
        found.push((block, *block_coverage));
    }
    if let Some((part, _)) = rows.next() {
        return Err(format!("{name} has no more commands, and {table} has `{part}`"));
    }
    Ok(found)
}

/// Returns the fenced code blocks of a page.
pub fn blocks(text: &str) -> Vec<Block> {
    let mut found = Vec::new();
    let mut open: Option<Block> = None;
    let mut headings: Vec<String> = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let fence = line.trim_start().strip_prefix("```");
        match (fence, &mut open) {
            (Some(language), None) => {
                let language = language.trim().to_owned();
                let headings = headings.clone();
                open = Some(Block { line: index + 2, language, text: String::new(), headings });
            }
            (Some(_), Some(_)) => found.extend(open.take()),
            (None, Some(block)) => block.text.extend([line, "\n"]),
            (None, None) => {
                let title = line.trim_start_matches('#');
                if let Some(depth) = (line.len() - title.len()).checked_sub(1) {
                    headings.truncate(depth);
                    headings.push(title.trim().to_owned());
                }
            }
        }
    }
    found
}
