//! Names the entities of client quotas.

use barnabas_client::cluster::QuotaEntity as Entity;

pub(crate) fn name(entity: &Entity) -> String {
    arguments(entity).join(" ")
}

/// Formats an entity as the arguments that select it.
pub(crate) fn arguments(entity: &Entity) -> Vec<String> {
    let components = entity.iter().rev().map(|(kind, name)| match name {
        Some(name) => format!("{kind}:{name}"),
        None => format!("default-{kind}"),
    });
    components.collect()
}
