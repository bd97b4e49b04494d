//! Gauges of the tenants' usage and limits. They are written as text, which is much cheaper for
//! thousands of tenants. Tenant names need no escaping.

use std::fmt::Write;

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::TenantUsage;

/// The usage that is also exported without a limit.
const ALWAYS: [Limit; 3] = [Limit::Topics, Limit::Partitions, Limit::StoredBytes];

/// Appends the gauges. A limit is exported together with its usage.
pub fn write(text: &mut String, tenants: &[TenantUsage]) {
    let measured = || {
        tenants.iter().flat_map(|it| it.used.iter().map(move |(limit, used)| (it, *limit, *used)))
    };
    let used = measured().map(|(it, limit, used)| {
        let is_exported = ALWAYS.contains(&limit) || it.limits.contains_key(&limit);
        (it, Some(limit), is_exported.then_some(used))
    });
    family(text, "barnabas_tenant_usage", "A tenant's usage, in the unit of the limit.", used);
    let limits = measured().map(|(it, limit, _)| (it, Some(limit), it.limits.get(&limit).copied()));
    family(text, "barnabas_tenant_limit", "A tenant's limit.", limits);
    let local = tenants.iter().map(|it| (it, None, it.local_bytes));
    family(text, "barnabas_tenant_local_bytes", "A tenant's bytes on leaders' volumes.", local);
    let remote = tenants.iter().map(|it| (it, None, it.remote_bytes));
    family(text, "barnabas_tenant_remote_bytes", "A tenant's bytes in the bucket.", remote);
}

fn family<'a>(
    text: &mut String,
    name: &str,
    help: &str,
    series: impl Iterator<Item = (&'a TenantUsage, Option<Limit>, Option<u64>)>,
) {
    // Writing to a string cannot fail.
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} gauge");
    for (TenantUsage { name: tenant, .. }, limit, value) in series {
        let Some(value) = value else { continue };
        let label = limit.map_or_default(|limit| format!("limit=\"{}\",", limit.key()));
        let _ = writeln!(text, "{name}{{{label}tenant=\"{tenant}\"}} {value}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exports_limits_with_their_usage() {
        let usage = TenantUsage {
            name: "a".into(),
            limits: [(Limit::Groups, 5), (Limit::Schemas, 9)].into(),
            used: [(Limit::Topics, 1), (Limit::Connections, 2), (Limit::Groups, 3)].into(),
            local_bytes: Some(7),
            ..TenantUsage::default()
        };
        let mut text = String::new();
        write(&mut text, &[usage]);
        let expected = [
            r#"barnabas_tenant_usage{limit="topics",tenant="a"} 1"#,
            r#"barnabas_tenant_usage{limit="groups",tenant="a"} 3"#,
            r#"barnabas_tenant_limit{limit="groups",tenant="a"} 5"#,
            r#"barnabas_tenant_local_bytes{tenant="a"} 7"#,
        ];
        assert!(text.lines().filter(|line| !line.starts_with('#')).eq(expected), "{text}");
    }
}
