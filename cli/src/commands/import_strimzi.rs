//! `barnabas import-strimzi`: converts Strimzi resources from a namespace or from files. Read-only.

use std::path::PathBuf;

use clap::Args;
use serde_json::Value;

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::input::documents;
use crate::kubernetes::KubernetesArguments;
use crate::output::Report;
use crate::strimzi::object::Mode;
use crate::strimzi::{convert_as, convertible_kafkas, link, live};
use crate::yaml;

#[derive(Debug, Args)]
pub(crate) struct ImportStrimzi {
    /// YAML or JSON files with Strimzi resources, their directories, or - for standard input. By
    /// default, resources are read from the namespace selected by -n and --context.
    #[arg(short, long = "file", value_name = "FILE", num_args = 1..)]
    files: Vec<PathBuf>,
    /// Also print a KafkaClusterLink that copies all topics and groups at the same offsets.
    #[arg(long)]
    link: bool,
    /// Namespace in the link's source address (default: that of the Kafka resource).
    #[arg(long, value_name = "NAME", requires = "link")]
    source_namespace: Option<String>,
    /// Keep SCRAM listeners without TLS as they are. By default they get TLS.
    #[arg(long)]
    allow_plaintext: bool,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    import: &ImportStrimzi,
) -> Result<Report> {
    let all = if import.files.is_empty() {
        read_namespace(connection.kubernetes()?).await?
    } else {
        read_files(connection, &import.files)?
    };
    let kafkas = convertible_kafkas(&all);
    if import.link && kafkas.is_empty() {
        return Err(Error::Usage("--link requires a Kafka resource in the input".to_owned()));
    }
    let mode = if import.allow_plaintext { Mode::CopyWithPlaintext } else { Mode::Copy };
    let mut conversion = convert_as(all, mode)?;
    for kafka in kafkas.iter().filter(|_| import.link) {
        conversion.add_link(kafka, import.source_namespace.as_deref());
    }
    if conversion.resources.is_empty() && conversion.failures.is_empty() {
        let text = "no Strimzi resource to convert: select a Kafka's namespace with -n, or its \
                    files with -f";
        conversion.failures.push(Error::NotFound(text.to_owned()));
    }
    let texts: Vec<String> = conversion.resources.iter().map(yaml::text).collect();
    let mut report = Report::default().with_text(texts.join("---\n"));
    report.warnings = conversion.notes.lines();
    if !import.link && !kafkas.is_empty() {
        report.warnings.insert(0, link::SUGGESTION.to_owned());
    }
    report.failures = conversion.failures;
    Ok(report)
}

async fn read_namespace(kubernetes: &KubernetesArguments) -> Result<Vec<Value>> {
    if kubernetes.has_cluster_or_user() {
        let text = "this command reads a whole namespace: remove -c and --user";
        return Err(Error::Usage(text.to_owned()));
    }
    live::read(&kubernetes.namespace().await?).await
}

fn read_files(connection: &ConnectionArguments, files: &[PathBuf]) -> Result<Vec<Value>> {
    if connection.in_kubernetes().is_some_and(KubernetesArguments::is_any_set) {
        let text = "with -f, this command does not contact Kubernetes: remove -c, -n, --context, \
             --kubeconfig and --user. Choose the target namespace with `kubectl apply -n`";
        return Err(Error::Usage(text.to_owned()));
    }
    documents::read_files(files)
}
