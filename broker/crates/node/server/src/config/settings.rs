//! Validated settings by name.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use barnabas_metadata::config::{
    ConfigError, ConfigType, Scope, Value, canonical, check, definition, find,
    foreign_config_reason, lookup, repeated_items,
};
use barnabas_properties::{JavaOptions, broken_continuation};

use super::error::{Origin, SettingsError};
use super::jaas::ServerJaas;
use super::text::read_for_parser;

/// A system property in Apache Kafka, and a config here.
const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

/// How to treat settings with unknown names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UnknownConfigPolicy {
    /// Fail, since the name is probably a typo.
    #[default]
    Reject,
    /// Ignore the setting.
    Ignore,
}

/// Validated settings from the file and its overrides. The last value for a name wins.
#[derive(Clone, Default)]
pub struct Settings {
    values: BTreeMap<String, String>,
    unknown: UnknownConfigPolicy,
    /// Ignored settings, with the reason.
    ignored: BTreeMap<String, &'static str>,
    /// The properties file, if there is one.
    file: Option<PathBuf>,
    /// Configs whose value in the file is UTF-8 outside ASCII.
    utf8: BTreeSet<String>,
    jaas: Option<ServerJaas>,
    /// Set by [`Settings::collecting`].
    rejected: Option<BTreeMap<String, (Origin, ConfigError)>>,
}

/// Omits values, which may be passwords.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.keys()).finish()
    }
}

impl Settings {
    /// Creates empty settings.
    #[must_use]
    pub fn new(unknown: UnknownConfigPolicy) -> Self {
        Self { unknown, ..Self::default() }
    }

    /// Creates empty settings that skip invalid configs and list them in [`Settings::rejected`].
    /// A node must not run with them.
    #[must_use]
    pub fn collecting(unknown: UnknownConfigPolicy) -> Self {
        Self { rejected: Some(BTreeMap::new()), ..Self::new(unknown) }
    }

    /// The skipped configs, by name.
    pub fn rejected(&self) -> impl Iterator<Item = (&String, &(Origin, ConfigError))> {
        self.rejected.iter().flatten()
    }

    /// Reads a properties file in UTF-8 or UTF-16.
    ///
    /// # Errors
    /// [`SettingsError`], with file and line.
    pub fn read(path: &Path, unknown: UnknownConfigPolicy) -> Result<Self, SettingsError> {
        Self::new(unknown).with_file(path)
    }

    /// Like [`Settings::read`], on top of these settings.
    ///
    /// # Errors
    /// [`SettingsError`], with file and line.
    pub fn with_file(self, path: &Path) -> Result<Self, SettingsError> {
        self.with(&read_for_parser(path)?, path)
    }

    /// Parses the text of a properties file.
    ///
    /// # Errors
    /// [`SettingsError`], with file and line.
    pub fn parse(text: &str, path: &Path) -> Result<Self, SettingsError> {
        Self::default().with(text, path)
    }

    fn with(self, text: &str, path: &Path) -> Result<Self, SettingsError> {
        let mut settings = Self { file: Some(path.to_owned()), ..self };
        if broken_continuation(text).is_some() {
            // The remaining lines of a secret would be listed as unknown names.
            settings.rejected = None;
        }
        let properties = barnabas_properties::parse(text)
            .map_err(|source| SettingsError::Syntax { path: path.to_owned(), source })?;
        for property in properties {
            let origin = Origin::File { path: path.to_owned(), line: property.line };
            settings.set(&property.name, &property.value, origin).map_err(|error| {
                match broken_continuation(text) {
                    Some(line) => SettingsError::Continuation { line, source: Box::new(error) },
                    None => error,
                }
            })?;
            if !property.is_ascii {
                settings.utf8.insert(property.name);
            }
        }
        Ok(settings)
    }

    /// Applies `name=value`.
    ///
    /// # Errors
    /// [`SettingsError`].
    pub fn apply_override(&mut self, text: &str) -> Result<(), SettingsError> {
        let (name, value) =
            text.split_once('=').ok_or_else(|| SettingsError::Override(text.to_owned()))?;
        self.set(name.trim(), value, Origin::Override)
    }

    /// Sets one config from an environment variable. Its value is written as in a properties file.
    ///
    /// # Errors
    /// [`SettingsError`], with the variable.
    pub fn apply_variable(
        &mut self,
        variable: &str,
        name: &str,
        value: &str,
    ) -> Result<(), SettingsError> {
        let properties = barnabas_properties::parse(&format!("{name}={value}"))
            .map_err(|source| SettingsError::Syntax { path: variable.into(), source })?;
        for property in properties {
            let origin = Origin::Variable(variable.to_owned());
            self.set(&property.name, &property.value, origin)?;
        }
        Ok(())
    }

    /// Applies the system properties in JVM options such as `KAFKA_OPTS`: the JAAS file, and the
    /// allowed OAuth URLs unless they are set already. Other options are ignored.
    ///
    /// # Errors
    /// As [`Settings::set`]. A JAAS file that cannot be read is reported when a listener needs it.
    pub fn apply_java_options(&mut self, text: &str) -> Result<(), SettingsError> {
        let options = JavaOptions::parse(text);
        self.jaas = ServerJaas::read(&options);
        match options.property(ALLOWED_URLS) {
            Some(urls) if !self.values.contains_key(ALLOWED_URLS) => {
                self.set(ALLOWED_URLS, urls, Origin::Variable("KAFKA_OPTS".to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Whether the JVM options name a JAAS file.
    #[must_use]
    pub fn has_jaas_file(&self) -> bool {
        self.jaas.is_some()
    }

    pub(super) fn jaas(&self) -> Option<&ServerJaas> {
        self.jaas.as_ref()
    }

    /// Sets one config.
    ///
    /// # Errors
    /// [`SettingsError::Setting`] when it is unknown, ill-typed, out of bounds or not supported.
    pub fn set(&mut self, name: &str, value: &str, origin: Origin) -> Result<(), SettingsError> {
        let checked = find(Scope::Broker, name).and_then(|found| {
            let value = canonical(found, value);
            check(found, name, &value)?;
            Ok(value)
        });
        let source = match checked {
            Ok(value) => {
                self.utf8.remove(name);
                self.values.insert(name.to_owned(), value);
                return Ok(());
            }
            Err(source) => source,
        };
        let Some(reason) = self.ignorable(&source) else {
            let Some(rejected) = &mut self.rejected else {
                return Err(SettingsError::Setting { origin, source });
            };
            rejected.insert(name.to_owned(), (origin, source));
            return Ok(());
        };
        self.ignored.insert(name.to_owned(), reason);
        Ok(())
    }

    /// The reason to ignore a setting that failed with `error`, if it can be ignored.
    fn ignorable(&self, error: &ConfigError) -> Option<&'static str> {
        let ConfigError::Unknown { name, .. } = error else { return None };
        let is_ignored = self.unknown == UnknownConfigPolicy::Ignore;
        foreign_config_reason(name).or_else(|| is_ignored.then_some("no config has this name"))
    }

    /// Everything that is set, by name.
    #[must_use]
    pub fn values(&self) -> &BTreeMap<String, String> {
        &self.values
    }

    /// Settings that have no effect, with the reason.
    pub fn inert(&self) -> impl Iterator<Item = (&str, &'static str)> {
        let inert_values = self.values.iter().filter_map(|(name, value)| {
            let reason = find(Scope::Broker, name).ok()?.inert_reason(value)?;
            Some((name.as_str(), reason))
        });
        inert_values.chain(self.ignored.iter().map(|(name, reason)| (name.as_str(), *reason)))
    }

    /// Configs whose value in the file is UTF-8 outside ASCII. Java reads the same bytes as
    /// ISO 8859-1, and gets other characters.
    pub fn read_differently_by_java(&self) -> impl Iterator<Item = &str> {
        self.utf8.iter().filter(|name| self.values.contains_key(*name)).map(String::as_str)
    }

    /// List configs with duplicate items, and those items. Duplicates are ignored.
    pub fn repeated(&self) -> impl Iterator<Item = (&str, Vec<&str>)> {
        self.values.iter().filter_map(|(name, value)| {
            let is_list = find(Scope::Broker, name).ok()?.config_type == ConfigType::List;
            let items: Vec<&str> =
                if is_list { repeated_items(value).into_iter().collect() } else { Vec::new() };
            (!items.is_empty()).then_some((name.as_str(), items))
        })
    }

    /// The text of a config or its default; `None` if null. For nullable configs, empty means null.
    ///
    /// # Errors
    ///
    /// [`SettingsError::Missing`] if a required config is not set.
    pub fn text(&self, name: &'static str) -> Result<Option<&str>, SettingsError> {
        let unknown = |source| SettingsError::Setting { origin: Origin::Preset, source };
        let definition = lookup(Scope::Broker, name).map_err(unknown)?;
        let can_be_null = definition.default.is_none() && !definition.required;
        if let Some(value) = self.values.get(name) {
            return Ok(Some(value.as_str()).filter(|value| !can_be_null || !value.is_empty()));
        }
        if definition.required {
            let place = match &self.file {
                Some(path) => format!("in {}", path.display()),
                None => format!("with KAFKA_{}", name.to_ascii_uppercase().replace('.', "_")),
            };
            return Err(SettingsError::Missing { name, place });
        }
        Ok(definition.default)
    }

    /// A typed config; none when it is null.
    ///
    /// # Errors
    /// As [`Settings::text`].
    pub fn value(&self, name: &'static str) -> Result<Option<Value>, SettingsError> {
        let definition = definition(Scope::Broker, name);
        let text = self.text(name)?;
        Ok(text.and_then(|text| definition?.config_type.parse(text)))
    }

    /// The value of a setting that must be an integer.
    ///
    /// # Errors
    /// As [`Settings::text`]; [`SettingsError::Invalid`] when it is null.
    pub fn integer(&self, name: &'static str) -> Result<i64, SettingsError> {
        match self.value(name)? {
            Some(Value::Integer(number)) => Ok(number),
            _ => Err(SettingsError::invalid(name, "must be set to an integer")),
        }
    }

    /// An integer converted to `T`.
    ///
    /// # Errors
    ///
    /// As [`Settings::integer`]; [`SettingsError::Invalid`] if it is out of range.
    pub fn number<T: TryFrom<i64>>(&self, name: &'static str) -> Result<T, SettingsError> {
        let number = self.integer(name)?;
        T::try_from(number)
            .map_err(|_| SettingsError::invalid(name, format!("{number} is out of bounds")))
    }

    /// A boolean; null is false.
    ///
    /// # Errors
    /// As [`Settings::text`].
    pub fn boolean(&self, name: &'static str) -> Result<bool, SettingsError> {
        Ok(self.value(name)? == Some(Value::Boolean(true)))
    }

    /// A list; null is empty. A string is split at commas and, as in Java, may end with some.
    ///
    /// # Errors
    /// As [`Settings::text`].
    pub fn list(&self, name: &'static str) -> Result<Vec<String>, SettingsError> {
        match self.value(name)? {
            Some(Value::List(items)) => Ok(items),
            Some(Value::Text(text)) => {
                let text = text.trim_end_matches(|it: char| it == ',' || it.is_whitespace());
                Ok(text.split_terminator(',').map(|item| item.trim().to_owned()).collect())
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Whether `log.dirs` or `log.dir` is set. The default is a temporary directory.
    #[must_use]
    pub fn names_log_dirs(&self) -> bool {
        self.values.get("log.dirs").is_some_and(|dirs| !dirs.is_empty())
            || self.values.contains_key("log.dir")
    }
}
