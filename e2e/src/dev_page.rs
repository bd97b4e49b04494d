//! The page of `barnabas-broker dev` in a real browser: markup in records and in names of groups
//! has to stay text.

use std::fs::File;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::process::{self, Running};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{artifacts, ensure, ports};

/// Each of them can do without a screen.
const BROWSERS: [&str; 3] = ["chromium", SMALLEST, "google-chrome"];
/// The program and the Debian package of the same name.
const SMALLEST: &str = "chromium-headless-shell";
/// Changes the title of a page that takes it for more than text.
const MARKUP: &str = "<img src=x onerror=\"document.title='changed'\">\
     <script>document.title='changed'</script>";
const TOPIC: &str = "markup";
/// A value, a key, a header and a group.
const PLACES: usize = 4;
const START_MAX: Duration = Duration::from_secs(60);
/// Seconds that the browser gets on a slow machine.
const BROWSER_MAX: &str = "120";
/// Width and height of its window.
const WINDOW: [u64; 2] = [1200, 900];

/// Shows a browser a record and a group that are full of markup.
///
/// # Errors
/// When there is no browser, or it takes any of it for markup.
pub fn run(broker: &Path) -> Result<()> {
    let browser = browser().context(
        "nothing was checked: there is no Chromium on the path, install the package chromium",
    )?;
    packages::ensure(&[("kcat", "kcat")])?;
    let folder = tempfile::tempdir()?;
    let [port, page] = ports::free()?;
    let log = File::create(folder.path().join("broker.log"))?;
    let mut dev = Command::new(broker);
    dev.args(["dev", "--port", &port.to_string(), "--page-port", &page.to_string(), "--dir"])
        .arg(folder.path().join("data"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    let _dev = Running(dev.spawn().context(broker.display())?);
    until("the page is served", START_MAX, || {
        Ok(TcpStream::connect(("127.0.0.1", page)).err().map(|error| error.to_string()))
    })?;
    let (bootstrap, header) = (format!("127.0.0.1:{port}"), format!("header={MARKUP}"));
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &bootstrap, "-P", "-t", TOPIC, "-k", MARKUP, "-H", &header]);
    process::output_with_input(&mut kcat, MARKUP.as_bytes())?;
    Connection::open(&bootstrap)?.commit(MARKUP, TOPIC, 0, 0)?;
    let url = format!("http://127.0.0.1:{page}/");
    let shown = browse(browser, folder.path(), WINDOW, "--dump-dom", &url)?;
    let is_text = shown.matches("&lt;img src=x").count() == PLACES && !shown.contains("<img");
    ensure!(is_text && shown.contains("<title>Barnabas</title>"), "the page became:\n{shown}");
    println!("ok    records and a group full of markup are text in {browser}");
    let picture = artifacts::target().join("page.png");
    take_picture(browser, folder.path(), WINDOW, &url, &picture)?;
    println!("      what people see is in {}", picture.display());
    Ok(())
}

/// Installs a browser if this machine has none.
///
/// # Errors
/// When there is no package of it.
pub fn install_browser() -> Result<()> {
    if browser().is_some() {
        return Ok(());
    }
    packages::ensure(&[(SMALLEST, SMALLEST)]).context("install Chromium or Google Chrome")
}

/// The browser of this machine, if it has one.
pub(crate) fn browser() -> Option<&'static str> {
    BROWSERS.into_iter().find(|name| process::exists(name))
}

/// Writes what people see in a window of this width and height into a PNG file. The browser keeps
/// its own files in `folder`.
pub(crate) fn take_picture(
    browser: &str,
    folder: &Path,
    window: [u64; 2],
    url: &str,
    picture: &Path,
) -> Result<()> {
    let action = format!("--screenshot={}", picture.display());
    browse(browser, folder, window, &action, url)?;
    ensure!(picture.exists(), "{browser} makes no picture");
    Ok(())
}

/// Does something with what a page has become after its script has run for a while, and returns
/// what the browser prints.
fn browse(
    browser: &str,
    folder: &Path,
    [width, height]: [u64; 2],
    action: &str,
    url: &str,
) -> Result<String> {
    let mut command = Command::new("timeout");
    // Chromium refuses to run as root within its sandbox, and the tests are run by root.
    command
        .args([BROWSER_MAX, browser, "--headless", "--no-sandbox", "--disable-gpu"])
        .arg(format!("--user-data-dir={}", folder.join("browser").display()))
        .arg(format!("--window-size={width},{height}"))
        .args(["--virtual-time-budget=5000", action, url]);
    process::output(&mut command)
}
