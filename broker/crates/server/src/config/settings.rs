//! Checked settings by name, with where each comes from.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use barnabas_metadata::config::{
    ConfigError, ConfigType, Scope, Support, Value, check, definition, find, foreign, lookup,
    repeated_items,
};

use super::error::{Origin, SettingsError};

/// What becomes of a setting that no config has the name of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Unknown {
    /// It is an error: most likely a typing error.
    #[default]
    Refuse,
    /// It is left out.
    Ignore,
}

/// The settings of the file and its overrides, each known and well-typed; the later of two with
/// one name counts.
#[derive(Clone, Default)]
pub struct Settings {
    values: BTreeMap<String, String>,
    unknown: Unknown,
    /// What was left out, with the reason.
    ignored: BTreeMap<String, &'static str>,
}

/// Without values: some are passwords.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.keys()).finish()
    }
}

impl Settings {
    /// None yet.
    #[must_use]
    pub fn new(unknown: Unknown) -> Self {
        Self { unknown, ..Self::default() }
    }

    /// Reads a properties file.
    ///
    /// # Errors
    /// [`SettingsError`], with file and line.
    pub fn read(path: &Path, unknown: Unknown) -> Result<Self, SettingsError> {
        let text = std::fs::read_to_string(path)
            .map_err(|source| SettingsError::Read { path: path.to_owned(), source })?;
        Self::new(unknown).with(&text, path)
    }

    /// Parses the text of a properties file.
    ///
    /// # Errors
    /// [`SettingsError`], with file and line.
    pub fn parse(text: &str, path: &Path) -> Result<Self, SettingsError> {
        Self::default().with(text, path)
    }

    fn with(self, text: &str, path: &Path) -> Result<Self, SettingsError> {
        let mut settings = self;
        let properties = barnabas_properties::parse(text)
            .map_err(|source| SettingsError::Syntax { path: path.to_owned(), source })?;
        for property in properties {
            let origin = Origin::File { path: path.to_owned(), line: property.line };
            settings.set(&property.name, &property.value, origin)?;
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

    /// Sets one config.
    ///
    /// # Errors
    /// [`SettingsError::Setting`] when it is unknown, ill-typed, out of bounds or not supported.
    pub fn set(&mut self, name: &str, value: &str, origin: Origin) -> Result<(), SettingsError> {
        let Err(source) = find(Scope::Broker, name).and_then(|found| check(found, name, value))
        else {
            self.values.insert(name.to_owned(), value.trim().to_owned());
            return Ok(());
        };
        let Some(reason) = self.ignorable(&source) else {
            return Err(SettingsError::Setting { origin, source });
        };
        self.ignored.insert(name.to_owned(), reason);
        Ok(())
    }

    /// Why a setting that is refused for `error` can be left out instead.
    fn ignorable(&self, error: &ConfigError) -> Option<&'static str> {
        let ConfigError::Unknown { name, .. } = error else { return None };
        let is_ignored = self.unknown == Unknown::Ignore;
        foreign(name).or_else(|| is_ignored.then_some("no config has this name"))
    }

    /// Everything that is set, by name.
    #[must_use]
    pub fn values(&self) -> &BTreeMap<String, String> {
        &self.values
    }

    /// Settings that cannot make a difference, with the reason.
    pub fn inert(&self) -> impl Iterator<Item = (&str, &'static str)> {
        let known = self.values.iter().filter_map(|(name, value)| {
            let found = find(Scope::Broker, name).ok()?;
            let changed = found.default != Some(value.as_str());
            match found.support {
                Support::Inert(reason) if changed => Some((name.as_str(), reason)),
                _ => None,
            }
        });
        known.chain(self.ignored.iter().map(|(name, reason)| (name.as_str(), *reason)))
    }

    /// Lists that name something more than once, with what they do: it counts once.
    pub fn repeated(&self) -> impl Iterator<Item = (&str, Vec<&str>)> {
        self.values.iter().filter_map(|(name, value)| {
            let is_list = find(Scope::Broker, name).ok()?.config_type == ConfigType::List;
            let items: Vec<&str> =
                if is_list { repeated_items(value).into_iter().collect() } else { Vec::new() };
            (!items.is_empty()).then_some((name.as_str(), items))
        })
    }

    /// The text of a config, or its default; none when that is null. An empty text stands for null.
    ///
    /// # Errors
    /// [`SettingsError::Setting`] when it must be set and is not.
    pub fn text(&self, name: &'static str) -> Result<Option<&str>, SettingsError> {
        let missing = |source| SettingsError::Setting { origin: Origin::Preset, source };
        let definition = lookup(Scope::Broker, name).map_err(missing)?;
        let can_be_null = definition.default.is_none() && !definition.required;
        if let Some(value) = self.values.get(name) {
            return Ok(Some(value.as_str()).filter(|value| !can_be_null || !value.is_empty()));
        }
        if definition.required {
            return Err(missing(ConfigError::Missing { name }));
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

    /// An integer that fits where it is used.
    ///
    /// # Errors
    /// As [`Settings::integer`]; [`SettingsError::Invalid`] when it does not fit.
    pub fn number<T: TryFrom<i64>>(&self, name: &'static str) -> Result<T, SettingsError> {
        let number = self.integer(name)?;
        T::try_from(number)
            .map_err(|_| SettingsError::invalid(name, format!("{number} is out of bounds")))
    }

    /// A boolean; null counts as false.
    ///
    /// # Errors
    /// As [`Settings::text`].
    pub fn boolean(&self, name: &'static str) -> Result<bool, SettingsError> {
        Ok(self.value(name)? == Some(Value::Boolean(true)))
    }

    /// A list; a text is taken apart at its commas, null counts as empty.
    ///
    /// # Errors
    /// As [`Settings::text`].
    pub fn list(&self, name: &'static str) -> Result<Vec<String>, SettingsError> {
        match self.value(name)? {
            Some(Value::List(items)) => Ok(items),
            Some(Value::Text(text)) if !text.is_empty() => {
                Ok(text.split(',').map(|item| item.trim().to_owned()).collect())
            }
            _ => Ok(Vec::new()),
        }
    }
}
