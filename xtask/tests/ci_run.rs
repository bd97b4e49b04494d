//! Runs `.ci/run` on a repository whose `make test` prints a file and its modification time.

use std::fs;
use std::process::Command;

use barnabas_testkit::{process, repository};

const SETUP: &str = r#"git init -q clone; cd clone; mkdir .ci; cp "$0" .ci/run; echo 1 >source
printf 'test:\n\t@cat source; stat -c %%y Makefile\n' >Makefile; git add -A; git commit -qm 1"#;

#[test]
fn tests_the_callers_files_and_touches_only_changed_ones() {
    let home = tempfile::tempdir().unwrap();
    let config = "[user]\nname = test\nemail = test@example.com\n";
    fs::write(home.path().join(".gitconfig"), config).unwrap();
    let run = |script: &str| {
        let mut shell = Command::new("sh");
        shell.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", home.path());
        shell.current_dir(home.path()).args(["-ec", script]).arg(repository().join(".ci/run"));
        process::output(&mut shell).unwrap()
    };
    run(SETUP);
    let first = run("clone/.ci/run");
    let time = first.strip_prefix("1\n").unwrap();
    assert_eq!(run("git clone -q clone other; other/.ci/run"), first);
    assert_eq!(run("echo 2 >other/source; other/.ci/run"), format!("2\n{time}"));
    run("touch .cache/barnabas/checkout/.git/index.lock");
    assert_eq!(run("GIT_DIR=$PWD/clone/.git clone/.ci/run"), first);
    assert_eq!(run("git -C clone status --short --branch").lines().count(), 1);
    run("git -C clone symbolic-ref HEAD");
}
