//! Administrative operations and reports that several commands share.

pub(crate) mod acls;
pub(crate) mod brokers;
pub(crate) mod configs;
pub(crate) mod credentials;
pub(crate) mod extensions;
pub(crate) mod groups;
pub(crate) mod health;
pub(crate) mod lag;
pub(crate) mod managed;
pub(crate) mod quotas;
pub(crate) mod rates;
pub(crate) mod reassignment;
pub(crate) mod topics;
pub(crate) mod usage;
