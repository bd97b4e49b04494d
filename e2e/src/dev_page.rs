//! Checks in a real browser that the developer page escapes markup in records and group names.

use std::fs::File;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{artifacts, ensure, ports};

/// Browsers that can run headless.
const BROWSERS: [&str; 3] = ["chromium", HEADLESS_SHELL, "google-chrome"];
/// Name of both the binary and its Debian package.
const HEADLESS_SHELL: &str = "chromium-headless-shell";
/// Changes the page title if it is not escaped.
const MARKUP: &str = "<img src=x onerror=\"document.title='changed'\">\
     <script>document.title='changed'</script>";
const TOPIC: &str = "markup";
/// Occurrences of the markup: a value, a key, a header and a group.
const OCCURRENCES: usize = 4;
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Browser timeout in seconds.
const BROWSER_TIMEOUT: &str = "120";
/// Window width and height.
const WINDOW: [u64; 2] = [1200, 900];

/// Loads the page with a record and a group that contain markup.
///
/// # Errors
///
/// Fails if there is no browser or the markup is not escaped.
pub fn run(broker: &Path) -> Result<()> {
    let browser = browser().context(
        "nothing was checked: there is no Chromium on the path, install the package chromium",
    )?;
    packages::ensure(&[("kcat", "kcat")])?;
    let dir = tempfile::tempdir()?;
    let [port, page] = ports::free()?;
    let log = File::create(dir.path().join("broker.log"))?;
    let mut dev = Command::new(broker);
    dev.args(["dev", "--port", &port.to_string(), "--page-port", &page.to_string(), "--dir"])
        .arg(dir.path().join("data"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    let _dev = ChildGuard(dev.spawn().context(broker.display())?);
    until("the page is served", START_TIMEOUT, || {
        Ok(TcpStream::connect(("127.0.0.1", page)).err().map(|error| error.to_string()))
    })?;
    let (bootstrap, header) = (format!("127.0.0.1:{port}"), format!("header={MARKUP}"));
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &bootstrap, "-P", "-t", TOPIC, "-k", MARKUP, "-H", &header]);
    process::output_with_input(&mut kcat, MARKUP.as_bytes())?;
    Connection::open(&bootstrap)?.commit(MARKUP, TOPIC, 0, 0)?;
    let url = format!("http://127.0.0.1:{page}/");
    let shown = browse(browser, dir.path(), WINDOW, "--dump-dom", &url)?;
    let is_text = shown.matches("&lt;img src=x").count() == OCCURRENCES && !shown.contains("<img");
    ensure!(is_text && shown.contains("<title>Barnabas</title>"), "unexpected DOM:\n{shown}");
    println!("ok    markup in records and group names is escaped in {browser}");
    let picture = artifacts::target().join("page.png");
    take_screenshot(browser, dir.path(), WINDOW, &url, &picture)?;
    println!("      screenshot: {}", picture.display());
    Ok(())
}

/// Installs a browser if this machine has none.
///
/// # Errors
///
/// Fails if the package is unavailable.
pub fn install_browser() -> Result<()> {
    if browser().is_some() {
        return Ok(());
    }
    packages::ensure(&[(HEADLESS_SHELL, HEADLESS_SHELL)])
        .context("install Chromium or Google Chrome")
}

/// The browser of this machine, if it has one.
pub(crate) fn browser() -> Option<&'static str> {
    BROWSERS.into_iter().find(|name| process::exists(name))
}

/// Saves a PNG screenshot of `url`. The browser profile is kept in `dir`.
pub(crate) fn take_screenshot(
    browser: &str,
    dir: &Path,
    window: [u64; 2],
    url: &str,
    picture: &Path,
) -> Result<()> {
    let action = format!("--screenshot={}", picture.display());
    browse(browser, dir, window, &action, url)?;
    ensure!(picture.exists(), "{browser} wrote no screenshot");
    Ok(())
}

/// Loads a page, lets its scripts run, performs `action` and returns the browser's output.
fn browse(
    browser: &str,
    dir: &Path,
    [width, height]: [u64; 2],
    action: &str,
    url: &str,
) -> Result<String> {
    let mut command = Command::new("timeout");
    // Chromium's sandbox does not support root, and the tests run as root.
    command
        .args([BROWSER_TIMEOUT, browser, "--headless", "--no-sandbox", "--disable-gpu"])
        .arg(format!("--user-data-dir={}", dir.join("browser").display()))
        .arg(format!("--window-size={width},{height}"))
        .args(["--virtual-time-budget=5000", action, url]);
    process::output(&mut command)
}
