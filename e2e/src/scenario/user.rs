//! A client that has nothing but the Secret of a KafkaUser: kcat, in the network of the bed.

use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::process;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::user_secret::UserFiles;
use tempfile::TempDir;

use crate::scenario::context::Stage;

/// How long kcat may take to be let in, s: it tries again and again.
const PATIENCE: &str = "5";

/// A KafkaUser.
pub(super) struct User<'a> {
    stage: &'a Stage<'a>,
    name: String,
    /// The files of its Secret.
    pub files: UserFiles,
    folder: TempDir,
}

impl<'a> User<'a> {
    /// Creates a user that may read and write these topics, and takes its Secret when it is Ready.
    ///
    /// # Errors
    /// When it does not get Ready.
    pub(super) fn create(
        stage: &'a Stage<'a>,
        (cluster, name): (&str, &str),
        authentication: &str,
        topics: &str,
    ) -> Result<Self> {
        stage.apply(&format!(
            "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: {name}}}
spec:
  clusterRef: {{name: {cluster}}}
  authentication: {{type: {authentication}}}
  acls: [{{topics: [{topics}], operations: [Read, Write]}}]
"
        ))?;
        Self::of(stage, name)
    }

    /// Takes the Secret of a user when it is Ready.
    ///
    /// # Errors
    /// When it does not get Ready.
    pub(super) fn of(stage: &'a Stage<'a>, name: &str) -> Result<Self> {
        packages::ensure(&[("kcat", "kcat")])?;
        stage.ready(&format!("kafkauser/{name}"))?;
        let folder = tempfile::tempdir()?;
        let files = UserFiles::write(&stage.get(&format!("secret/{name}"))?, folder.path())?;
        Ok(Self { stage, name: name.to_owned(), files, folder })
    }

    /// Takes its Secret anew.
    ///
    /// # Errors
    /// When there is none.
    pub(super) fn renew(&mut self) -> Result<()> {
        let secret = self.stage.get(&format!("secret/{}", self.name))?;
        self.files = UserFiles::write(&secret, self.folder.path())?;
        Ok(())
    }

    /// Sends lines to a topic, each as a record.
    ///
    /// # Errors
    /// When kcat fails.
    pub(super) fn send(&self, topic: &str, lines: &str) -> Result<()> {
        let mut kcat = self.kcat()?;
        process::output_with_input(kcat.args(["-P", "-t", topic]), lines.as_bytes()).map(|_| ())
    }

    /// The records of a topic, each as a line.
    ///
    /// # Errors
    /// When kcat fails, as it does if the user may not read the topic.
    pub(super) fn receive(&self, topic: &str) -> Result<String> {
        process::output(self.kcat()?.args(["-C", "-q", "-e", "-t", topic]))
    }

    /// The topics that the brokers show it.
    ///
    /// # Errors
    /// When kcat fails.
    pub(super) fn topics(&self) -> Result<Vec<String>> {
        let shown = process::output(self.kcat()?.args(["-L", "-m", PATIENCE]))?;
        let name = |line: &str| {
            let (name, _) = line.trim_start().strip_prefix("topic \"")?.split_once('"')?;
            Some(name.to_owned())
        };
        Ok(shown.lines().filter_map(name).collect())
    }

    /// Whether the brokers let it in over a new connection.
    ///
    /// # Errors
    /// When its files cannot be read.
    pub(super) fn is_let_in(&self) -> Result<bool> {
        Ok(process::output(self.kcat()?.args(["-L", "-m", PATIENCE])).is_ok())
    }

    fn kcat(&self) -> Result<Command> {
        let mut kcat = self.stage.bed.inside("kcat");
        kcat.arg("-F").arg(self.files.kcat()?);
        Ok(kcat)
    }
}
