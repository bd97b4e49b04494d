//! Checks that the Schema Registry keeps acknowledged schemas and never reuses an id.

use super::{History, ViolationKind};

/// An acknowledged registration.
#[derive(Clone, Debug)]
pub struct Registration {
    /// The id in the response.
    pub id: i64,
    /// The subject that got a new version.
    pub subject: String,
    /// The canonical text, which no other registration has.
    pub schema: String,
    /// Whether the client deletes the schema again. Its id must remain unused.
    pub is_temporary: bool,
}

impl History {
    /// Records an acknowledged registration.
    pub fn schema_registered(&self, new: &Registration) {
        self.trace.event(|| format!("{new:?}"));
        self.state().counts.schemas += 1;
        let previous = self.state().schemas.insert(new.id, new.clone());
        if let Some(previous) = previous {
            let text = format!("{} and {} both got id {}", previous.schema, new.schema, new.id);
            self.violation(ViolationKind::SchemaIdReused, text);
        }
    }

    /// Checks the `schema` that a broker has for the id, and the `id` that it has for the schema.
    pub fn schema_read(&self, expected: &Registration, schema: Option<&str>, id: Option<i64>) {
        if (schema, id) != (Some(expected.schema.as_str()), Some(expected.id)) {
            let text = format!("{expected:?} was read as {schema:?} with id {id:?}");
            self.violation(ViolationKind::SchemaLost, text);
        }
    }

    /// The acknowledged schemas that no client deletes.
    #[must_use]
    pub fn kept_schemas(&self) -> Vec<Registration> {
        self.state().schemas.values().filter(|it| !it.is_temporary).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    #[test]
    fn detects_lost_schemas_and_reused_ids() {
        use ViolationKind::{SchemaIdReused, SchemaLost};
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        let first =
            Registration { id: 1, subject: "s".into(), schema: "a".into(), is_temporary: true };
        history.schema_registered(&first);
        history.schema_read(&first, Some("a"), Some(1));
        assert_eq!(history.violations(), []);
        history.schema_read(&first, Some("b"), Some(1));
        history.schema_read(&first, Some("a"), None);
        history.schema_registered(&Registration { schema: "b".into(), ..first });
        let kinds: Vec<_> = history.violations().iter().map(|it| it.kind).collect();
        assert_eq!(kinds, [SchemaLost, SchemaLost, SchemaIdReused]);
    }
}
