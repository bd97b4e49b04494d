//! Soft and permanent deletion.

use std::sync::Arc;

use serde_json::json;

use crate::content::{Entry, Version};
use crate::error::{Code, Error};
use crate::image::Image;
use crate::plan::Plan;
use crate::record::Key;
use crate::subject::{self, DEFAULT_CONTEXT};

/// How to delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deletion {
    /// Hides versions that no undeleted version references.
    Soft,
    /// Hides versions even if they are referenced. Existing references still resolve.
    Forced,
    /// Removes soft-deleted versions that no version references.
    Permanent,
}

impl Deletion {
    fn is_blocked_by(self, referrer: &Entry) -> bool {
        self == Self::Permanent || (self == Self::Soft && !referrer.is_deleted)
    }
}

/// Deletes a version and returns its number.
///
/// # Errors
///
/// Fails if the version is missing, referenced or read-only, or not yet soft-deleted.
pub fn delete_version(
    image: &Image,
    subject: &str,
    version: Version,
    deletion: Deletion,
) -> Result<Plan<i32>, Error> {
    let permanent = deletion == Deletion::Permanent;
    let found = image.version(subject, version, permanent);
    let entry = found.or_else(|_| image.version(subject, version, true))?;
    image.check_writable(subject)?;
    let what = format!("Subject '{subject}' version {}", entry.version);
    check_order(
        &what,
        entry.is_deleted,
        permanent,
        Code::VersionSoftDeleted,
        Code::VersionNotSoftDeleted,
    )?;
    check_unreferenced(image, &[entry], |referrer| deletion.is_blocked_by(referrer))?;
    let mut plan = Plan::new(entry.version);
    if permanent {
        plan.remove_entries(image, &[entry]);
        if image.versions(subject).len() == 1 {
            remove_subject_records(&mut plan, image, subject);
        }
    } else {
        plan.put_entry(&Entry { is_deleted: true, ..Entry::clone(entry) });
    }
    Ok(plan)
}

/// Deletes a subject and returns the deleted versions. Permanent deletion includes its settings.
///
/// # Errors
///
/// Fails if the subject is missing, referenced or read-only, or not yet soft-deleted.
pub fn delete_subject(
    image: &Image,
    subject: &str,
    deletion: Deletion,
) -> Result<Plan<Vec<i32>>, Error> {
    let permanent = deletion == Deletion::Permanent;
    let last = image.version(subject, Version::Latest, true)?.version;
    image.check_writable(subject)?;
    let is_deleted = image.versions(subject).all(|entry| entry.is_deleted);
    check_order(
        &format!("Subject '{subject}'"),
        is_deleted,
        permanent,
        Code::SubjectSoftDeleted,
        Code::SubjectNotSoftDeleted,
    )?;
    let counts = |entry: &Entry| permanent || !entry.is_deleted;
    let entries: Vec<_> = image.versions(subject).filter(|entry| counts(entry)).collect();
    check_unreferenced(image, &entries, |it| {
        deletion.is_blocked_by(it) && &*it.subject != subject
    })?;
    let mut plan = Plan::new(entries.iter().map(|entry| entry.version).collect());
    if permanent {
        plan.remove_entries(image, &entries);
        remove_subject_records(&mut plan, image, subject);
    } else {
        // Covers soft-deleted versions too: compaction drops the record that deleted them.
        let value = json!({ "subject": subject, "version": last });
        plan.put(&Key::DeleteSubject(subject.to_owned()), &value);
    }
    Ok(plan)
}

/// Deletes a context, such as `.sales`, if it exists.
///
/// # Errors
///
/// Fails if the context has subjects.
pub fn delete_context(image: &Image, context: &str) -> Result<Plan<()>, Error> {
    if !image.entries_within(&subject::join(context, "")).is_empty() {
        let message = format!("Context '{context}' is not empty; permanently delete its subjects");
        return Err(Code::ContextNotEmpty.with(message));
    }
    let mut plan = Plan::new(());
    if context != DEFAULT_CONTEXT && image.has_context(context) {
        plan.remove(image, &Key::Context(context.to_owned()));
    }
    Ok(plan)
}

/// The error does not name the referrer, which the caller may not be allowed to see.
pub(crate) fn check_unreferenced(
    image: &Image,
    entries: &[&Arc<Entry>],
    counts: impl Fn(&Entry) -> bool,
) -> Result<(), Error> {
    let referenced = entries.iter().find(|entry| image.referrers(entry).any(|it| counts(it)));
    let Some(entry) = referenced else { return Ok(()) };
    Err(Code::ReferenceExists.with(format!(
        "Other schemas reference version {} of subject '{}'; delete them first (see \
         referencedby). If you cannot see or delete them, soft delete with force=true, or ask a \
         cluster administrator.",
        entry.version, entry.subject
    )))
}

fn check_order(
    what: &str,
    is_deleted: bool,
    permanent: bool,
    already: Code,
    not_yet: Code,
) -> Result<(), Error> {
    match (is_deleted, permanent) {
        (true, false) => {
            Err(already.with(format!("{what} was soft deleted; set permanent=true to remove it")))
        }
        (false, true) => Err(not_yet.with(format!("{what} must be soft deleted first"))),
        _ => Ok(()),
    }
}

fn remove_subject_records<T>(plan: &mut Plan<T>, image: &Image, subject: &str) {
    plan.remove(image, &Key::DeleteSubject(subject.to_owned()));
    // Another registry may have stored a subject with an empty name, whose scope is its context.
    if subject::is_context(subject) {
        return;
    }
    if image.own_mode(subject).is_some() {
        plan.remove(image, &Key::Mode(subject.to_owned()));
    }
    if image.own_config(subject).is_some() {
        plan.remove(image, &Key::Config(subject.to_owned()));
    }
}
