//! Lookups within one subject.
//!
//! After a miss, a registry searches the subjects of the same name in other contexts. Their ids
//! and compatibility history are unrelated, so such a result counts as not found.

use barnabas_registry_client::{RegistryClient, SchemaContent, SubjectVersion, Version};

use super::optional;
use crate::error::{Error, Result};

/// Reads a version. `deleted` includes soft-deleted ones.
pub(crate) async fn read_version(
    client: &RegistryClient,
    subject: &str,
    version: Version,
    deleted: bool,
) -> Result<SubjectVersion> {
    let hint = match optional(client.version(subject, version, deleted).await)? {
        Some(found) => {
            if resolves_to(client, subject, &found.subject, deleted).await? {
                return Ok(found);
            }
            format!("did you mean {}?", found.subject)
        }
        None => "see `barnabas schema list` and `barnabas schema register`".to_owned(),
    };
    Err(Error::NotFound(format!("schema {subject}@{version} not found: {hint}")))
}

/// Finds the version with this schema.
pub(crate) async fn find_version(
    client: &RegistryClient,
    subject: &str,
    content: &SchemaContent,
    normalize: bool,
) -> Result<Option<SubjectVersion>> {
    let Some(found) = client.look_up(subject, content, normalize).await? else { return Ok(None) };
    Ok(resolves_to(client, subject, &found.subject, false).await?.then_some(found))
}

/// The names also differ for an alias, or with a context in the URL. Listing versions never
/// searches other contexts.
async fn resolves_to(
    client: &RegistryClient,
    subject: &str,
    found: &str,
    deleted: bool,
) -> Result<bool> {
    Ok(found == subject
        || (optional(client.versions(subject, deleted).await)?.is_some()
            && client.version(subject, Version::Latest, deleted).await?.subject == found))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::registry::mock::Mock;

    #[tokio::test]
    async fn ignores_other_contexts() {
        let entry = |name: &str| json!({"subject": name, "version": 2, "id": 1, "schema": "1"});
        let content = SchemaContent::new("AVRO", "1".to_owned(), Vec::new());
        for (versions, latest, is_found) in [
            (json!({"error_code": 40401}), ":.x:s", false),
            (json!([1]), "s", false),
            (json!([1, 2]), ":.x:s", true),
        ] {
            let (client, _) = Mock::start(json!({
                "POST /subjects/s": entry(":.x:s"),
                "GET /subjects/s/versions/2": entry(":.x:s"),
                "GET /subjects/s/versions": versions,
                "GET /subjects/s/versions/latest": entry(latest),
            }));
            let found = find_version(&client, "s", &content, false).await.unwrap();
            assert_eq!(found.is_some(), is_found, "{versions}");
            let read = read_version(&client, "s", Version::Number(2), false).await;
            assert_eq!(read.is_ok(), is_found, "{versions}");
        }
    }
}
