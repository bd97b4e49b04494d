//! The SCRAM credentials and quotas of `kafka-configs.sh`. Errors never repeat a config's value.

use barnabas_security::sasl::{ITERATIONS_MAX, ITERATIONS_MIN, Mechanism, ScramMechanism, Secret};

use super::session::{Connection, delegate};
use crate::admin::credentials;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::rate;
use crate::output::Report;
use crate::output::changes::Changes;
use crate::text::printable;

/// A user, client ID or IP address. Without a name, the default of its kind.
pub(super) struct Entity<'a> {
    pub kind: &'a str,
    pub name: Option<&'a str>,
}

impl Entity<'_> {
    /// With `is_all`, describes all entities of the kind.
    pub(super) async fn describe(&self, cluster: &Cluster, is_all: bool) -> Result<String> {
        let (mut text, noun) = (String::new(), self.kind.replace("user", "user-principal"));
        let title = |name: Option<&str>| match name {
            Some(name) => format!("{noun} '{}'", printable(name)),
            None => format!("the default {noun}"),
        };
        for (entity, quotas) in cluster.quotas(None).await? {
            let Some(name) = entity.get(self.kind).map(Option::as_deref) else { continue };
            if entity.len() == 1 && (is_all || name == self.name) {
                let quotas = quotas.iter().map(|(key, it)| format!("{key}={}", java_double(*it)));
                let quotas = printable(&Vec::from_iter(quotas).join(", "));
                text += &format!("Quota configs for {} are {quotas}\n", title(name));
            }
        }
        if self.kind != "user" || !is_all && self.name.is_none() {
            return Ok(text);
        }
        let users = cluster.scram_credentials(&[]).await?;
        for (user, credentials) in users.iter().filter(|it| is_all || self.name == Some(&it.0)) {
            let credentials = credentials.iter().filter_map(|it| {
                let mechanism = ScramMechanism::from_id(it.mechanism)?.name();
                Some(format!("{mechanism}=iterations={}", it.iterations))
            });
            let (user, credentials) = (title(Some(user)), Vec::from_iter(credentials).join(", "));
            text += &format!("SCRAM credential configs for {user} are {credentials}\n");
        }
        Ok(text)
    }

    pub(super) async fn alter(
        &self,
        connection: &Connection,
        added: &[String],
        deleted: &[String],
    ) -> Result<Report> {
        if added.iter().chain(deleted).any(|it| it.starts_with("SCRAM-")) {
            return self.alter_credentials(connection, added, deleted).await;
        }
        if !added.iter().all(|it| it.split_once('=').is_some_and(|it| rate::parse(it.1).is_ok())) {
            return Err(invalid());
        }
        let (action, quotas) = match (added, deleted) {
            (quotas, []) => ("set", quotas),
            ([], quotas) => ("delete", quotas),
            _ => return Err(Error::Usage("add and delete quotas in separate calls".to_owned())),
        };
        let options: Vec<String> = quotas.iter().map(|it| format!("--quota={it}")).collect();
        let cluster = connection.connect().await?;
        delegate(&cluster, &["quota", action], &options, &[self.argument()]).await
    }

    async fn alter_credentials(
        &self,
        connection: &Connection,
        added: &[String],
        deleted: &[String],
    ) -> Result<Report> {
        let name = self.name.filter(|_| self.kind == "user");
        let added: Option<Vec<_>> = added.iter().map(|it| credential(it)).collect();
        let deleted: Option<Vec<_>> = deleted.iter().map(|it| mechanism(it)).collect();
        let (Some(name), Some(added), Some(deleted)) = (name, added, deleted) else {
            return Err(invalid());
        };
        if added.iter().any(|it| deleted.contains(&it.0)) {
            return Err(Error::Usage("a mechanism is both added and deleted: choose one".into()));
        }
        let cluster = connection.connect().await?;
        let mut changes = Changes::new("changed", false);
        for (scram, password, iterations) in added {
            // Stop on failure, so that no credential is deleted without its replacement.
            credentials::set_credential(&cluster, name, scram, &password, iterations).await?;
            changes.record(&format!("{name} {}", scram.name()), Ok(()));
        }
        for scram in deleted {
            let outcome = credentials::delete_credential(&cluster, name, scram.id()).await;
            changes.record(&format!("{name} {}", scram.name()), outcome);
        }
        Ok(changes.report())
    }

    fn argument(&self) -> String {
        let kind = self.kind;
        self.name.map_or_else(|| format!("default-{kind}"), |name| format!("{kind}:{name}"))
    }
}

/// Formats a quota as Java does, with an exponent from ten million on.
fn java_double(value: f64) -> String {
    if (1e-3..1e7).contains(&value) {
        return format!("{value:?}");
    }
    let text = format!("{value:E}");
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

fn invalid() -> Error {
    Error::Usage(format!(
        "expected either quotas as NAME=NUMBER, or credentials of a named user as \
         SCRAM-SHA-512=[iterations=N,password=TEXT], with {ITERATIONS_MIN} to {ITERATIONS_MAX} \
         iterations"
    ))
}

fn mechanism(name: &str) -> Option<ScramMechanism> {
    let Mechanism::Scram(scram) = Mechanism::from_name(name)? else { return None };
    Some(scram)
}

/// Parses `MECHANISM=iterations=N,password=TEXT`. The iterations are optional.
fn credential(config: &str) -> Option<(ScramMechanism, Secret, u32)> {
    let (name, value) = config.split_once('=')?;
    let (iterations, rest) =
        match value.strip_prefix("iterations=").and_then(|it| it.split_once(',')) {
            Some((count, rest)) => (count.parse::<u32>().ok()?, rest),
            None => (ITERATIONS_MIN, value),
        };
    let password = rest.strip_prefix("password=").filter(|it| !it.is_empty())?;
    let scram = mechanism(name)?;
    (ITERATIONS_MIN..=ITERATIONS_MAX)
        .contains(&iterations)
        .then(|| (scram, Secret::new(password), iterations))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_numbers_as_java() {
        let found = [1024.0, 12.5, 2e7, 10_485_760.0].map(java_double);
        assert_eq!(found, ["1024.0", "12.5", "2.0E7", "1.048576E7"]);
    }

    #[test]
    fn parses_credentials() {
        let (_, password, count) =
            credential("SCRAM-SHA-256=iterations=8192,password=a,=").unwrap();
        assert!(password.is("a,=") && count == 8192);
        for value in ["a", "password=", "iterations=1,password=a"] {
            assert!(credential(&format!("SCRAM-SHA-512={value}")).is_none(), "{value}");
        }
    }
}
