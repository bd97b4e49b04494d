//! Hints for flags that other Kafka tools spell differently.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};

const PROPERTIES: &str = "Use --properties PATH to specify a client config file.";
const CONFIG: &str = "Use --properties PATH to specify a client config file, or --set NAME=VALUE \
     to set a topic or broker config.";
const MAX: &str = "Use `consume --max COUNT` to limit the number of records.";

/// The message for an unknown option that another tool has. clap would suggest a similar name with
/// another meaning, such as `--kubeconfig` for `--config`.
pub(crate) fn for_unknown_option(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else {
        return None;
    };
    let tip = match option.as_str() {
        _ if error.kind() != ErrorKind::UnknownArgument => return None,
        "--config" => CONFIG,
        "-F" | "--config-file" | "--command-config" | "--consumer.config" | "--producer.config" => {
            PROPERTIES
        }
        "--count" | "--num" | "--max-messages" => MAX,
        _ => return None,
    };
    Some(format!("unexpected argument '{option}'\n{tip}"))
}

/// A tip for a failed `consume -n 1` or `consume -c 1`. A number is a valid name in Kubernetes, so
/// such a command is tried first.
pub(crate) fn for_count(words: &[OsString]) -> Option<String> {
    let words: Vec<&str> = words.iter().filter_map(|word| word.to_str()).collect();
    if !words.contains(&"consume") {
        return None;
    }
    let has_number = |option: &str| {
        words.iter().enumerate().any(|(index, word)| {
            let value = match word.strip_prefix(option) {
                Some("") => words.get(index + 1).copied(),
                attached => attached,
            };
            value.is_some_and(|value| value.parse::<u64>().is_ok())
        })
    };
    let options = [("-n", "a Kubernetes namespace"), ("-c", "a KafkaCluster")];
    let (option, meaning) = options.into_iter().find(|(option, _)| has_number(option))?;
    Some(format!("{option} selects {meaning}. {MAX}"))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::arguments::Arguments;

    #[test]
    fn suggests_equivalents_for_flags_of_other_tools() {
        let tip = |line: &str| {
            for_unknown_option(&Arguments::try_parse_from(line.split(' ')).unwrap_err())
        };
        for line in ["barnabas --config a topic list", "barnabas topic list --command-config=a"] {
            assert!(tip(line).unwrap().contains("--properties"), "{line}");
        }
        assert!(tip("barnabas consume t --max-messages 1").unwrap().contains("--max COUNT"));
        assert_eq!(tip("barnabas topic list --other"), None);
    }

    #[test]
    fn suggests_max_for_numeric_namespace_or_cluster() {
        let tip = |line: &str| for_count(&line.split(' ').map(OsString::from).collect::<Vec<_>>());
        for line in ["consume t -n 1", "consume t -c10", "-n kafka consume t -c 1"] {
            assert!(tip(line).unwrap().contains("--max"), "{line}");
        }
        for line in ["consume t -n kafka -m 1", "consume t -n", "topic list -n 1"] {
            assert_eq!(tip(line), None, "{line}");
        }
    }
}
