//! Resources in a text, as YAML or JSON. Pure.

use kube::config::{Kubeconfig, KubeconfigError};
use serde_json::{Map, Value};

/// The resources in all documents of a text. A list is what it lists.
pub(super) fn read(text: &str) -> Result<Vec<Value>, String> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if text.trim_start().starts_with('{')
        && let Ok(document) = serde_json::from_str(text)
    {
        return Ok(listed(document));
    }
    let mut found = Vec::new();
    let mut document = String::new();
    for line in text.lines().chain(["---"]) {
        // In YAML, no other line begins so.
        let rest = line.strip_prefix("---").filter(|it| it.is_empty() || it.starts_with(' '));
        if rest.is_some() {
            found.extend(parse(&document)?.into_iter().flat_map(listed));
            document.clear();
        }
        document.push_str(rest.unwrap_or(line));
        document.push('\n');
    }
    Ok(found)
}

/// One document, if there is something in it.
///
/// The client of Kubernetes reads YAML for its own configuration, and keeps fields that it does not
/// know. So the program needs no second parser.
fn parse(document: &str) -> Result<Option<Value>, String> {
    let config = Kubeconfig::from_yaml(document).map_err(|error| {
        // Its own message speaks of a kubeconfig.
        if let KubeconfigError::Parse(error) = &error {
            return error.to_string();
        }
        error.to_string()
    })?;
    let mut fields: Map<String, Value> = config.other.into_iter().collect();
    for (name, text) in [("apiVersion", config.api_version), ("kind", config.kind)] {
        fields.extend(text.map(|text| (name.to_owned(), Value::from(text))));
    }
    Ok((!fields.is_empty()).then_some(Value::Object(fields)))
}

fn listed(mut document: Value) -> Vec<Value> {
    match document.get_mut("items").map(Value::take) {
        Some(Value::Array(items)) => items,
        _ => vec![document],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_text_has_any_number_of_documents() {
        let text = "# nothing\n---\nkind: A\napiVersion: v1\nspec: {a: [1, \"2\", 0.5, true]}\n\
                    --- # next\nkind: B\ntext: |\n  ---\n  b\n---\n---\n";
        let first = json!({"kind": "A", "apiVersion": "v1", "spec": {"a": [1, "2", 0.5, true]}});
        assert_eq!(read(text).unwrap(), [first, json!({"kind": "B", "text": "---\nb\n"})]);
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(read(&windows).unwrap(), read(text).unwrap());
        assert_eq!(read("").unwrap(), Vec::<Value>::new());
    }

    #[test]
    fn what_kubectl_lists_are_several_resources() {
        let expected = [json!({"kind": "A"}), json!({"kind": "B"})];
        let yaml = "apiVersion: v1\nitems:\n- kind: A\n- kind: B\nkind: List\n";
        assert_eq!(read(yaml).unwrap(), expected);
        let json = json!({"apiVersion": "v1", "kind": "List", "items": expected});
        assert_eq!(read(&format!("{json:#}")).unwrap(), expected);
    }

    #[test]
    fn what_is_no_resource_is_refused() {
        for text in ["a: b: c\n", "kind: [\n", "- a\n", "kind: A\n---\n{"] {
            let error = read(text).unwrap_err();
            assert!(!error.contains("kubeconfig"), "{error}");
        }
    }
}
