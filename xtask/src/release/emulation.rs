//! The programs for 64-bit ARM, tried on a machine of another kind: QEMU runs them.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::Result;
use barnabas_testkit::progress::step;
use barnabas_testkit::release::{command_line_file, image_file, layout};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};

const QEMU: &str = "qemu-aarch64";
const TOPIC: &str = "greetings";
const LINE: &str = "hello from arm64\n";

/// Has the broker out of the image take a record from the command line, if the release in a folder
/// has both for 64-bit ARM.
pub(super) fn run(folder: &Path) -> Result<()> {
    let command_line = folder.join(command_line_file(Architecture::Arm64));
    if !command_line.exists() {
        return Ok(());
    }
    if let Err(error) = packages::ensure(&[(QEMU, "qemu-user")]) {
        println!("  the programs for arm64 are not tried: {error}");
        return Ok(());
    }
    step("run the programs for arm64", || {
        take_a_record(&folder.join(image_file("broker")), &command_line)
    })
}

fn take_a_record(image: &Path, command_line: &Path) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let root = temporary.path().join("image");
    layout::unpack(image, Architecture::Arm64, &root)?;
    let mut unpack = Command::new("tar");
    process::output(unpack.arg("-xzf").arg(command_line).arg("-C").arg(temporary.path()))?;

    let starter = temporary.path().join("broker");
    let program = root.join("barnabas-broker").display().to_string();
    process::write_starter(&starter, "", [QEMU.to_owned(), program])?;
    let mut broker = Broker::start(&starter, &temporary.path().join("node"), &[])?;
    let address = broker.bootstrap();
    let barnabas = |line: &str| {
        let mut command = Command::new(QEMU);
        command.arg(temporary.path().join("barnabas")).args(["-b", &address]);
        command.args(line.split(' ')).arg(TOPIC);
        command
    };
    process::output(&mut barnabas("topic create"))?;
    process::output_with_input(&mut barnabas("produce"), LINE.as_bytes())?;
    let read = process::output(&mut barnabas("consume --exit"))?;
    ensure!(read == LINE, "read {read:?}");
    broker.terminate()
}
