//! Parses Kubernetes resources from YAML or JSON. No I/O.

use serde_json::Value;

use crate::yaml;

/// Returns the resources of all documents in `text`, with each `List` replaced by its items.
pub(super) fn read(text: &str) -> Result<Vec<Value>, String> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if text.trim_start().starts_with('{')
        && let Ok(document) = serde_json::from_str(text)
    {
        return Ok(flatten_list(document));
    }
    let mut resources = Vec::new();
    for document in yaml::documents(text).map_err(|error| error.to_string())? {
        match &document {
            Value::Null => {}
            Value::Object(fields) if fields.is_empty() => {}
            Value::Object(_) => resources.extend(flatten_list(document)),
            _ => return Err("each document must be a Kubernetes resource or a List".to_owned()),
        }
    }
    Ok(resources)
}

fn flatten_list(mut document: Value) -> Vec<Value> {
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
    fn reads_multiple_documents() {
        let text = "# nothing\n---\nkind: A\napiVersion: v1\nspec: {a: [1, \"2\", 0.5, true]}\n\
                    --- # next\nkind: B\ntext: |\n  ---\n  b\n---\n---\n";
        let first = json!({"kind": "A", "apiVersion": "v1", "spec": {"a": [1, "2", 0.5, true]}});
        assert_eq!(read(text).unwrap(), [first, json!({"kind": "B", "text": "---\nb\n"})]);
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(read(&windows).unwrap(), read(text).unwrap());
        assert_eq!(read("").unwrap(), Vec::<Value>::new());
    }

    #[test]
    fn flattens_lists() {
        let expected = [json!({"kind": "A"}), json!({"kind": "B"})];
        let yaml = "apiVersion: v1\nitems:\n- kind: A\n- kind: B\nkind: List\n";
        assert_eq!(read(yaml).unwrap(), expected);
        let json = json!({"apiVersion": "v1", "kind": "List", "items": expected});
        assert_eq!(read(&format!("{json:#}")).unwrap(), expected);
    }

    #[test]
    fn rejects_invalid_documents() {
        for text in ["a: b: c\n", "kind: [\n", "- a\n", "kind: A\n---\n{"] {
            let error = read(text).unwrap_err();
            assert!(!error.contains("kubeconfig"), "{error}");
        }
    }
}
