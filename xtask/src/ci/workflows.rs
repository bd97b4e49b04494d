//! Checks the GitHub workflows.

use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::go_tool::ACTIONLINT;
use barnabas_testkit::repository;
use barnabas_testkit::results::Tally;

use super::output::run_quietly;

/// Runs actionlint on every workflow.
pub(super) fn lint() -> Result<Tally> {
    run_quietly(Command::new(ACTIONLINT.find()?).current_dir(repository()))?;
    Ok(Tally::ONE)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use serde_json::{Value, json};

    use super::super::plan::SHARDS;
    use super::*;

    fn read(path: &str) -> String {
        fs::read_to_string(repository().join(path)).unwrap()
    }

    fn workflows() -> Vec<Value> {
        let files = fs::read_dir(repository().join(".github/workflows")).unwrap();
        let texts = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
        texts.map(|text| serde_yaml::from_str(&text).unwrap()).collect()
    }

    fn jobs() -> Vec<(String, Value)> {
        workflows().iter().flat_map(|it| it["jobs"].as_object().unwrap().clone()).collect()
    }

    /// Arguments are not allowed: values go through `env`, out of reach of shell injection.
    #[test]
    fn every_command_is_a_make_target() {
        let (makefile, jobs) = (read("Makefile"), jobs());
        let steps = jobs.iter().filter_map(|(_, job)| job["steps"].as_array()).flatten();
        let commands: Vec<&str> = steps.filter_map(|step| step["run"].as_str()).collect();
        assert!(commands.contains(&"make test"));
        for command in commands {
            let target = command.strip_prefix("make ");
            assert!(target.is_some_and(|it| makefile.contains(&format!("\n{it}:"))), "{command}");
        }
    }

    #[test]
    fn qualification_runs_every_shard() {
        let (_, job) = jobs().into_iter().find(|(name, _)| name == "qualify").unwrap();
        let matrix = job["strategy"]["matrix"]["shard"].as_array().unwrap();
        let listed: BTreeSet<&str> = matrix.iter().filter_map(Value::as_str).collect();
        assert_eq!(listed, SHARDS.iter().map(|shard| shard.name).collect());
    }

    #[test]
    fn only_test_jobs_use_the_cache() {
        for (name, job) in jobs() {
            let is_cached = job["steps"].to_string().contains("./.github/actions/cache");
            assert_eq!(is_cached, name == "test" || name == "qualify", "{name}");
        }
    }

    #[test]
    fn only_publishing_has_write_access() {
        for workflow in workflows() {
            assert_eq!(workflow["permissions"], json!({"contents": "read"}));
        }
        for (name, job) in jobs() {
            assert_eq!(job["permissions"].is_null(), name != "publish", "{name}");
        }
    }

    #[test]
    fn containers_have_pinned_toolchain() {
        let toolchain = read("rust-toolchain.toml");
        let version = toolchain.split('"').nth(1).unwrap();
        for (name, job) in jobs().iter().filter(|(_, job)| !job["container"].is_null()) {
            assert_eq!(job["container"]["image"], format!("rust:{version}-bookworm"), "{name}");
        }
    }
}
