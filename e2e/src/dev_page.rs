//! Runs the linters and browser tests of the web UI, which are npm scripts of its crate.

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, absolute};
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::keycloak::Keycloak;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{artifacts, ensure, npm, process, repository};

const CRATE: &str = "broker/crates/io/ui";
/// The files of the crate that the npm scripts read.
const SOURCES: [&str; 5] = ["eslint.config.js", "package.json", "tests", "tsconfig.json", "web"];
/// The only script outside the crate that ESLint checks.
const SERIALIZERS: &str = "e2e/clients/schemas/serde.js";
/// Browsers that can run headless.
const BROWSERS: [&str; 3] = ["chromium", HEADLESS_SHELL, "google-chrome"];
/// Name of both the binary and its Debian package.
const HEADLESS_SHELL: &str = "chromium-headless-shell";
/// Browser timeout in seconds.
const BROWSER_TIMEOUT: &str = "120";

/// Checks the front end with ESLint, TypeScript and its unit tests.
///
/// # Errors
///
/// Fails if the tools cannot be installed or report a problem.
pub fn lint() -> Result<()> {
    run_script("lint", &[])
}

/// Tests the UI of `barnabas-broker dev` and of `barnabas ui` in headless Chromium.
///
/// # Errors
///
/// Fails if there is no browser or a test fails.
pub fn run(broker: &Path) -> Result<()> {
    run_script("test", &environment(&artifacts::cli()?, broker)?)
}

/// Tests the shared console of three brokers in headless Chromium, with two OIDC providers.
///
/// # Errors
///
/// Fails if the browser or Keycloak cannot be installed, or a test fails.
pub fn run_console(cli: &Path, broker: &Path) -> Result<()> {
    install_browser()?;
    let mut variables = environment(cli, broker)?;
    let keycloak = Keycloak::start()?;
    variables.push(("BARNABAS_KEYCLOAK", keycloak.issuer().into()));
    run_script("console", &variables)
}

/// Prints the console's page times, and the memory and latency that searches cost.
///
/// # Errors
///
/// Fails if a measurement cannot be taken, but not if it misses its goal.
pub fn bench_console(cli: &Path, broker: &Path) -> Result<()> {
    install_browser()?;
    run_script("console-bench", &environment(cli, broker)?)
}

/// Installs the tools of the browser tests, and returns their environment variables.
fn environment(cli: &Path, broker: &Path) -> Result<Vec<(&'static str, OsString)>> {
    let browser = browser().and_then(process::find).context(
        "nothing was checked: there is no Chromium on the path, install the package chromium",
    )?;
    packages::ensure(&[("kcat", "kcat"), ("openssl", "openssl")])?;
    let pictures = absolute(artifacts::target().join("ui"))?;
    println!("      screenshots: {}", pictures.display());
    let variables = [
        ("BARNABAS_BROKER", absolute(broker)?),
        ("BARNABAS_BROWSER", browser),
        ("BARNABAS_CLI", absolute(cli)?),
        ("BARNABAS_PICTURES", pictures),
    ];
    Ok(variables.into_iter().map(|(name, path)| (name, path.into_os_string())).collect())
}

/// Runs an npm script in a copy of the sources, to keep `node_modules` out of the checkout.
fn run_script(name: &str, variables: &[(&str, OsString)]) -> Result<()> {
    let (sources, copy) = (repository().join(CRATE), tempfile::tempdir()?);
    symlink(npm::install("ui-tools", &sources)?, copy.path().join("node_modules"))?;
    let mut cp = Command::new("cp");
    process::output(cp.current_dir(&sources).arg("-R").args(SOURCES).arg(copy.path()))?;
    fs::copy(repository().join(SERIALIZERS), copy.path().join("serde.js"))?;
    let mut npm = Command::new("npm");
    npm.current_dir(copy.path()).args(["run", "--silent", name]).envs(variables.iter().cloned());
    process::run(&mut npm)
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
