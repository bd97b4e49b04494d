//! What there is to ask for.

use barnabas_wire::{SecretBytes, Uuid};

/// A topic that exists from the beginning to the end.
pub(super) const TOPIC: &str = "t";
/// A topic that nobody has created.
pub(super) const ABSENT: &str = "absent";
/// Topics that rows delete, by name and by id.
pub(super) const DOOMED: [&str; 2] = ["doomed", "doomed-by-id"];
/// A group with a committed offset in [`TOPIC`].
pub(super) const GROUP: &str = "g";
/// A group that a row deletes.
pub(super) const DOOMED_GROUP: &str = "doomed-group";
/// Who owns a delegation token, and asks for nothing.
pub(super) const TOKEN_OWNER: &str = "owner";

/// What each cluster makes up itself.
pub(super) struct Place {
    /// That of [`TOPIC`].
    pub topic: Uuid,
    /// That of the topic to delete by id.
    pub doomed: Uuid,
    /// What proves that somebody has the token of [`TOKEN_OWNER`].
    pub token: SecretBytes,
}

impl Place {
    /// The id of a topic, which no topic has if it is not [`TOPIC`].
    pub(super) fn id(&self, topic: &str) -> Uuid {
        const UNKNOWN: Uuid = Uuid([9; 16]);
        if topic == TOPIC { self.topic } else { UNKNOWN }
    }
}

/// [`TOPIC`] and [`ABSENT`]: a user who may not see topics gets the same answer for both.
pub(super) fn both() -> [String; 2] {
    [TOPIC, ABSENT].map(str::to_owned)
}
