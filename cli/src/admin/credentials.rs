//! Lists, stores and deletes SCRAM credentials.

use std::num::NonZeroU32;

use barnabas_runtime::machine;
use barnabas_security::sasl::{ScramMechanism, Secret, random_text};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use serde_json::json;

use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::{Report, Table};

/// Lists all users.
pub(crate) async fn list(cluster: &Cluster) -> Result<Report> {
    let users =
        cluster.scram_credentials(&[]).await.map_err(|it| it.about("failed to list users"))?;
    let mut table = Table::new(&["name", "mechanisms"]);
    for (user, credentials) in &users {
        let mechanisms = credentials.iter();
        let mechanisms = mechanisms.filter_map(|info| ScramMechanism::from_id(info.mechanism));
        let mechanisms: Vec<&str> = mechanisms.map(ScramMechanism::name).collect();
        table.push([json!(user), json!(mechanisms)]);
    }
    Ok(Report::from_table("users", table))
}

/// Stores a salted and hashed password. The plaintext is never sent to the brokers.
pub(crate) async fn set_credential(
    cluster: &Cluster,
    user: &str,
    mechanism: ScramMechanism,
    password: &Secret,
    iterations: u32,
) -> Result<()> {
    let salt = random_text(&machine::random::<[u8; 26]>()).into_bytes();
    let rounds = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
    let salted = mechanism.salted_password(password.reveal(), &salt, rounds);
    let upsertions = vec![ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism: mechanism.id(),
        iterations: i32::try_from(iterations).unwrap_or(i32::MAX),
        salt: SecretBytes(salt.into()),
        salted_password: SecretBytes(salted.into()),
    }];
    let outcomes = cluster.alter_scram_credentials(upsertions, Vec::new()).await?;
    Ok(outcomes.into_iter().try_for_each(|(_, result)| result)?)
}

/// Deletes one credential.
pub(crate) async fn delete_credential(cluster: &Cluster, user: &str, mechanism: i8) -> Result<()> {
    let deletions = vec![ScramCredentialDeletion { name: user.to_owned(), mechanism }];
    let outcomes = cluster.alter_scram_credentials(Vec::new(), deletions).await?;
    Ok(outcomes.into_iter().try_for_each(|(_, result)| result)?)
}
