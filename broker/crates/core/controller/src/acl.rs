//! Access control entries (`AclControlManager`).

mod create;
mod delete;

#[cfg(test)]
mod tests;

pub use delete::{acl_filter, matching_acl};
