//! Login modules from the file set by `java.security.auth.login.config` (Kafka: `JaasContext`).

use std::path::Path;

use barnabas_properties::{JaasFile, JavaOptions};
use barnabas_security::sasl::LoginModule;

use super::text::read_for_parser;

const SERVER_SECTION: &str = "KafkaServer";

/// A JAAS file. A read error is reported only when a listener needs one of its modules.
#[derive(Clone, Debug)]
pub(super) struct ServerJaas {
    path: String,
    file: Result<JaasFile, String>,
}

impl ServerJaas {
    /// Reads the JAAS file set in `options`, if any.
    pub(super) fn read(options: &JavaOptions) -> Option<Self> {
        let path = options.jaas_path()?;
        let text = read_for_parser(Path::new(path)).map_err(|error| error.to_string());
        let file = text.and_then(|text| {
            JaasFile::parse(&text, options).map_err(|error| format!("{path}: {error}"))
        });
        Some(Self { path: path.to_owned(), file })
    }

    /// The module of `class` in the section `<listener>.KafkaServer` or, without that section, in
    /// `KafkaServer`. Several modules of that class are merged; the first value of an option wins.
    pub(super) fn module(
        &self,
        listener: &str,
        class: &str,
    ) -> Result<Option<LoginModule>, String> {
        let file = self.file.as_ref().map_err(Clone::clone)?;
        let mut found: Option<LoginModule> = None;
        for entry in file.section(&section_name(file, listener)).unwrap_or_default() {
            let mut module = LoginModule::parse(&entry.text)
                .map_err(|error| format!("{}: line {}: {error}", self.path, entry.line))?;
            if module.class == class {
                module.options.extend(found.take().into_iter().flat_map(|first| first.options));
                found = Some(module);
            }
        }
        Ok(found)
    }

    /// Describes the listener's section and file, for error messages.
    pub(super) fn location(&self, listener: &str) -> String {
        let section = self.file.as_ref().ok().map(|file| section_name(file, listener));
        format!("section {} of {}", section.as_deref().unwrap_or(SERVER_SECTION), self.path)
    }

    /// Warns about sections that are ignored only because of their letter case.
    pub(super) fn warn_of_ignored_sections(&self) {
        for name in self.file.iter().flat_map(JaasFile::names) {
            let lower = name.to_ascii_lowercase();
            let Some(prefix) = lower.strip_suffix("kafkaserver") else { continue };
            let expected = format!("{prefix}{SERVER_SECTION}");
            if name != expected {
                let path = &self.path;
                tracing::warn!("{path}: section {name} is ignored: rename it to {expected}");
            }
        }
    }
}

fn section_name(file: &JaasFile, listener: &str) -> String {
    let listener_section = format!("{}.{SERVER_SECTION}", listener.to_ascii_lowercase());
    if file.section(&listener_section).is_some() {
        listener_section
    } else {
        SERVER_SECTION.to_owned()
    }
}
