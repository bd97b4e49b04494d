//! The HTTP API listener: TLS, authentication, quotas and limits.
