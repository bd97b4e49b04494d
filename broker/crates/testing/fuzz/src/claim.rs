//! `cluster.json`, which reserves a bucket's prefix for one cluster.

use barnabas_tiering::Claim;
use barnabas_wire::Source;

use crate::json::{self, CLUSTER};

const TOKEN: &str = "token";

/// Decodes a claim. Only one with the cluster's id and a secret that it knows may be accepted.
pub fn run(data: &[u8]) {
    let Some(claim) = json::decode::<Claim>(data) else { return };
    assert!(claim.verify(CLUSTER, |_| false).is_err());
    let is_known = claim.token == TOKEN || claim.fingerprint.contains(TOKEN);
    let is_own = claim.cluster_id == CLUSTER && is_known;
    assert_eq!(claim.verify(CLUSTER, |id| id == TOKEN).is_ok(), is_own);
}

/// The cluster's own claim.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let claim = Claim {
        cluster_id: CLUSTER.to_owned(),
        token: TOKEN.to_owned(),
        fingerprint: (0..source.below(4)).map(|number| format!("id-{number}")).collect(),
        metadata_offset: 7,
    };
    json::encode(&claim, source)
}
