//! Extracts PromQL queries from dashboards and rules.

use serde_json::Value;

/// The queries of all panels and variables. Without values for its variables, a dashboard is empty.
pub(super) fn from_dashboard(dashboard: &Value) -> Vec<String> {
    let mut found = Vec::new();
    expressions(dashboard, &mut found);
    let variables = dashboard["templating"]["list"].as_array().into_iter().flatten();
    // Some versions of Grafana write an object with the query in it.
    let texts = variables.filter_map(|variable| {
        let query = &variable["query"];
        query.as_str().or_else(|| query["query"].as_str())
    });
    found.extend(texts.filter_map(variable_query).map(str::to_owned));
    found
}

/// A query with values for its variables, which are `$name` or `${name}`.
pub(super) fn substitute_variables(query: &str, namespace: &str, cluster: &str) -> String {
    let mut filled = String::new();
    let mut rest = query;
    while let Some((before, after)) = rest.split_once('$') {
        let ends = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let end = after.find(ends).unwrap_or(after.len());
        let in_braces = after.strip_prefix('{').and_then(|after| after.split_once('}'));
        let (name, left) = in_braces.unwrap_or_else(|| after.split_at(end));
        filled.push_str(before);
        filled.push_str(match name {
            // The end of a regular expression.
            "" => "$",
            name if name.starts_with("__") => "1m",
            name if name.contains("namespace") => namespace,
            name if name.contains("cluster") => cluster,
            _ => ".+",
        });
        rest = left;
    }
    filled + rest
}

/// Every `expr` in a document.
pub(super) fn expressions(document: &Value, found: &mut Vec<String>) {
    match document {
        Value::Object(members) => {
            found.extend(members.get("expr").and_then(Value::as_str).map(str::to_owned));
            members.values().for_each(|member| expressions(member, found));
        }
        Value::Array(all) => all.iter().for_each(|one| expressions(one, found)),
        _ => {}
    }
}

/// Returns the query that populates a Grafana variable.
fn variable_query(text: &str) -> Option<&str> {
    let inside = text.trim().strip_suffix(')')?;
    if let Some(query) = inside.strip_prefix("query_result(") {
        return Some(query);
    }
    let (series, _label) = inside.strip_prefix("label_values(")?.rsplit_once(',')?;
    Some(series)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn extracts_panel_and_variable_queries() {
        let dashboard = json!({
            "panels": [{"targets": [{"expr": "sum(a)"}]}],
            "templating": {"list": [
                {"type": "datasource", "query": "prometheus"},
                {"type": "query", "query": "query_result(b{c=\"$d\"})"},
                {"type": "query", "query": {"query": "label_values(e{f=\"g\",h=\"i\"}, f)"}},
                {"type": "query", "query": "label_values(namespace)"},
            ]},
        });
        assert_eq!(from_dashboard(&dashboard), ["sum(a)", "b{c=\"$d\"}", "e{f=\"g\",h=\"i\"}"]);
    }

    #[test]
    fn substitutes_variables_and_keeps_regex_anchors() {
        let query =
            r#"rate(a{namespace="$x_namespace",pod=~"$y_cluster_name-$n",b=~"${b}$"}[$__range])"#;
        let expected = r#"rate(a{namespace="ns",pod=~"events-.+",b=~".+$"}[1m])"#;
        assert_eq!(substitute_variables(query, "ns", "events"), expected);
    }
}
