//! Resolves a schema's references for parsing.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_schema::limits::{DEPENDENCIES_MAX, DEPENDENCY_BYTES_MAX};
use barnabas_schema::{Dependency, Schema};

use crate::content::{Content, Entry, Reference};
use crate::error::{Code, Error};
use crate::image::Image;
use crate::limits::REFERENCE_DEPTH;
use crate::subject;

/// Parses stored schemas, usually through a cache.
pub trait Parser {
    /// Returns the result of [`Dependencies::parse`] for `entry`.
    ///
    /// # Errors
    ///
    /// Fails if a reference is missing or the text is invalid.
    fn parse(&self, image: &Image, entry: &Entry) -> Result<Arc<Schema>, Error>;
}

/// The direct and indirect references of a schema, dependencies first.
#[derive(Debug, Default)]
pub struct Dependencies<'a> {
    entries: Vec<(&'a str, &'a Entry)>,
    names: BTreeSet<&'a str>,
    bytes: usize,
}

impl<'a> Dependencies<'a> {
    /// Follows the references of a schema in `subject`. The first use of a name wins.
    ///
    /// # Errors
    ///
    /// Fails if a reference is missing or a limit is exceeded.
    pub fn resolve(
        image: &'a Image,
        subject: &str,
        references: &'a [Reference],
    ) -> Result<Self, Error> {
        let mut dependencies = Self::default();
        dependencies.visit(image, subject, references, 1)?;
        Ok(dependencies)
    }

    /// The referenced subjects.
    pub fn subjects(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().map(|(_, entry)| &*entry.subject)
    }

    /// Parses the schema that has these references.
    ///
    /// # Errors
    ///
    /// Fails if the schema is invalid.
    pub fn parse(&self, content: &Content) -> Result<Schema, Error> {
        let dependencies = self.entries.iter().map(|(name, entry)| Dependency {
            name: (*name).to_owned(),
            text: entry.content.text.clone(),
        });
        Ok(Schema::parse(content.format()?, &content.text, &dependencies.collect::<Vec<_>>())?)
    }

    fn visit(
        &mut self,
        image: &'a Image,
        subject: &str,
        references: &'a [Reference],
        depth: usize,
    ) -> Result<(), Error> {
        for reference in references {
            if !self.names.insert(&reference.name) {
                continue;
            }
            let entry = target(image, subject, reference, true)?;
            self.bytes += entry.content.text.len();
            for (size, limit, unit) in [
                (depth, REFERENCE_DEPTH, "levels"),
                (self.names.len(), DEPENDENCIES_MAX, "schemas"),
                (self.bytes, DEPENDENCY_BYTES_MAX, "bytes"),
            ] {
                if size > limit {
                    let message = format!("Invalid schema: its references exceed {limit} {unit}");
                    return Err(Code::TooLarge.with(message));
                }
            }
            self.visit(image, &entry.subject, &entry.content.references, depth + 1)?;
            self.entries.push((&reference.name, entry));
        }
        Ok(())
    }
}

/// The version that a reference in `subject` names. Version -1 is never a soft-deleted one.
pub(crate) fn target<'a>(
    image: &'a Image,
    subject: &str,
    reference: &Reference,
    deleted: bool,
) -> Result<&'a Arc<Entry>, Error> {
    let target = subject::qualify(subject::context(subject), &reference.subject);
    let version = reference.version;
    image.version(&target, version.into(), deleted && version != -1).map_err(|_| {
        Code::InvalidSchema.with(format!(
            "Invalid schema: it references version {version} of subject '{target:.200}', which \
             does not exist; register that schema first"
        ))
    })
}
