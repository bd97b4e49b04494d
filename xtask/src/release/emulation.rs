//! Smoke-tests the arm64 binaries under QEMU.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::Result;
use barnabas_testkit::progress::step;
use barnabas_testkit::release::{cli_file, image_file, layout};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};

const QEMU: &str = "qemu-aarch64";
const TOPIC: &str = "greetings";
const LINE: &str = "hello from arm64\n";

/// Sends a record through the image's broker with the CLI, if the release includes arm64.
pub(super) fn run(dir: &Path) -> Result<()> {
    let cli = dir.join(cli_file(Architecture::Arm64));
    if !cli.exists() {
        return Ok(());
    }
    if let Err(error) = packages::ensure(&[(QEMU, "qemu-user")]) {
        println!("  skipped the arm64 smoke test: {error}");
        return Ok(());
    }
    step("run the arm64 binaries", || round_trip(&dir.join(image_file("broker")), &cli))
}

fn round_trip(image: &Path, cli: &Path) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let root = temporary.path().join("image");
    layout::unpack(image, Architecture::Arm64, &root)?;
    let mut unpack = Command::new("tar");
    process::output(unpack.arg("-xzf").arg(cli).arg("-C").arg(temporary.path()))?;

    let wrapper = temporary.path().join("broker");
    let program = root.join("barnabas-broker").display().to_string();
    process::write_wrapper(&wrapper, "", [QEMU.to_owned(), program])?;
    let mut broker = Broker::start(&wrapper, &temporary.path().join("node"), &[])?;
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
    ensure!(read == LINE, "consumed {read:?}, expected {LINE:?}");
    broker.terminate()
}
