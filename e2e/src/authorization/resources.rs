//! The resources that requests refer to.

use barnabas_wire::{SecretBytes, Uuid};

/// A topic that exists throughout the test.
pub(super) const TOPIC: &str = "t";
/// A nonexistent topic.
pub(super) const ABSENT: &str = "absent";
/// Topics that rows delete, by name and by id.
pub(super) const DOOMED: [&str; 2] = ["doomed", "doomed-by-id"];
/// A group with a committed offset in [`TOPIC`].
pub(super) const GROUP: &str = "g";
/// A group that a row deletes.
pub(super) const DOOMED_GROUP: &str = "doomed-group";
/// The owner of a delegation token. Sends no requests.
pub(super) const TOKEN_OWNER: &str = "owner";

/// Identifiers that each cluster generates.
pub(super) struct ResourceIds {
    /// Id of [`TOPIC`].
    pub topic: Uuid,
    /// Id of the topic that is deleted by id.
    pub doomed: Uuid,
    /// HMAC of [`TOKEN_OWNER`]'s token.
    pub token: SecretBytes,
}

impl ResourceIds {
    /// Returns the id of [`TOPIC`], or an unknown id for any other name.
    pub(super) fn id(&self, topic: &str) -> Uuid {
        const UNKNOWN: Uuid = Uuid([9; 16]);
        if topic == TOPIC { self.topic } else { UNKNOWN }
    }
}

/// [`TOPIC`] and [`ABSENT`], which an unauthorized user must be unable to tell apart.
pub(super) fn existing_and_absent() -> [String; 2] {
    [TOPIC, ABSENT].map(str::to_owned)
}
