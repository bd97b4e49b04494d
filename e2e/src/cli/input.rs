//! Input of `produce` and properties files, as editors and other tools write them.

use std::fs::{self, File};
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, process};
use tempfile::NamedTempFile;

use super::Cli;

/// Byte order marks, CRLF and blank lines give the same records.
pub(super) fn variants(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create variants --partitions 1")?;
    cli.run_with_input("produce variants -K \\t", "\u{feff}a\t1\r\n\r\nb\t2\r\n")?;
    cli.run_with_input("produce variants --json", "\u{feff}{\"key\": \"c\", \"value\": 3} \r\n\n")?;
    cli.run_with_input("produce variants -K , --keep-cr", "d,4\r\n")?;
    let found = cli.run("consume variants -e -f %k=%s;")?;
    ensure!(found == "a=1;b=2;c=3;d=4\r;", "read {found:?}");
    let last = cli.run("consume variants -e -o -2 -f %k")?;
    ensure!(last == "cd", "the last two keys are {last:?}");
    Ok(())
}

/// Numbers and tombstones survive `consume --output json | produce --json`.
pub(super) fn json(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create json-from --partitions 2")?;
    cli.run("topic create json-to --partitions 2")?;
    let value = r#"{"z":19.90,"a":12345678901234567890123}"#;
    let lines = format!("{{\"key\":\"a\",\"value\":{value}}}\n{{\"key\":\"a\",\"value\":null}}\n");
    cli.run_with_input("produce json-from --json -p 1", &lines)?;
    let foreign = cli.run_with_input("produce json-from --json", r#"{"key": "a", "payload": "b"}"#);
    ensure!(foreign.is_err(), "a line without a value was sent");
    let printed = cli.run("consume json-from -e --output json")?;
    cli.run_with_input("produce json-to --json --keep-timestamps --keep-partitions", &printed)?;
    let copied = cli.run("consume json-to -e --output json")?;
    ensure!(copied == printed.replace("json-from", "json-to"), "{printed} became {copied}");
    let found = cli.run("consume json-to -e -f %S:%s;")?;
    ensure!(found == format!("{}:{value};-1:;", value.len()), "read {found:?}");
    Ok(())
}

/// A bad file sends nothing. With a pipe, the error reports where to resume.
pub(super) fn bad_line(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create resumed --partitions 1")?;
    let (produce, bad) = ("produce resumed -K ,", "a,1\n\nb,2\nc\nd,4\n");
    let file = NamedTempFile::new()?;
    fs::write(file.path(), bad)?;
    let output = cli.command(produce).stdin(File::open(file.path())?).output().context(produce)?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(!output.status.success(), "a file with a bad line was accepted");
    ensure!(error.contains("line 4") && error.contains("0 records"), "from a file: {error}");
    let error = cli.run_with_input(produce, bad).err().context("a bad line was sent")?.to_string();
    ensure!(error.contains("--skip-lines 3"), "from a pipe: {error}");
    cli.run_with_input(&format!("{produce} --skip-lines 3"), &bad.replace("c\n", "c,3\n"))?;
    let found = cli.run("consume resumed -e -f %k")?;
    ensure!(found == "abcd", "read {found:?}");
    Ok(())
}

/// Batches are split to fit the topic. A record that cannot fit reports where to resume.
pub(super) fn small_batches(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create small-batches --partitions 1 --set max.message.bytes=1000")?;
    let lines: String = (0..1000).map(|number| format!("{number}\n")).collect();
    let sent = cli.run_with_input("produce small-batches", &format!("{lines}{:1000}\nlast\n", 0));
    let error = sent.err().context("a record that is too large was sent")?.to_string();
    ensure!(error.contains("--skip-lines 1000.") && !error.contains("may have"), "{error}");
    let found = cli.run("consume small-batches -e")?;
    ensure!(found == lines, "read {found:?}");
    Ok(())
}

/// A properties file works in UTF-16, with a byte order mark, and with a comment in Latin-1.
pub(super) fn properties(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create named-in-file --partitions 1")?;
    let servers = format!("PLAINTEXT://{}", cli.bootstrap.replace(',', ", PLAINTEXT://"));
    let text = format!("bootstrap.servers={servers} \r\nsecurity.protocol=plaintext \r\n");
    let with_bom = format!("\u{feff}{text}");
    let encodings = [
        with_bom.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        with_bom.into_bytes(),
        [b"# Gr\xf6\xdfe\r".as_slice(), text.as_bytes()].concat(),
    ];
    let file = NamedTempFile::new()?;
    for bytes in encodings {
        fs::write(file.path(), bytes)?;
        let mut command = Command::new(cli.program);
        command.arg("--properties").arg(file.path());
        process::output(command.args(["produce", "named-in-file", "--dry-run"]))?;
    }
    Ok(())
}
