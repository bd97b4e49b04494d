//! Reads Kubernetes resources from YAML or JSON.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use barnabas_properties::{UNDECODED, check_decoded, decode};
use serde_json::Value;

use crate::error::Error;
use crate::text::print_note;
use crate::yaml;

/// File name for standard input.
const STDIN: &str = "-";

/// Returns the resources in files and directories. Accepts UTF-16, which PowerShell's `>` writes.
pub(crate) fn read_files(paths: &[PathBuf]) -> Result<Vec<Value>, Error> {
    let unreadable =
        |path: &Path, error| Error::Usage(format!("failed to read {}: {error}", path.display()));
    let mut all = Vec::new();
    for path in paths {
        for file in files(path).map_err(|error| unreadable(path, error))? {
            let bytes = read_bytes(&file).map_err(|error| unreadable(&file, error))?;
            let (found, name) = (parse(&decode(&bytes)), file.display());
            all.extend(found.map_err(|reason| Error::Usage(format!("{name}: {reason}")))?);
        }
    }
    Ok(all)
}

/// Expands a directory to its manifests. Like kubectl, skips subdirectories.
fn files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if path == Path::new(STDIN) || !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = Vec::new();
    for entry in path.read_dir()? {
        let file = entry?.path();
        if file.is_dir() {
            print_note(&format!("skipping the directory {}: add it with -f", file.display()));
        } else if file.extension().is_some_and(|it| it == "yaml" || it == "yml" || it == "json") {
            files.push(file);
        }
    }
    if files.is_empty() {
        return Err(io::Error::other("the directory has no .yaml, .yml or .json file"));
    }
    files.sort();
    Ok(files)
}

/// Like [`read`], for a result of [`decode`].
fn parse(text: &str) -> Result<Vec<Value>, String> {
    let found = read(text);
    let is_intact = |it: &Value| !it.to_string().contains(UNDECODED);
    if !found.as_ref().is_ok_and(|all| all.iter().all(is_intact)) {
        let lines = text.lines().map(|it| if it.trim_start().starts_with('#') { "" } else { it });
        check_decoded(&Vec::from_iter(lines).join("\n")).map_err(|error| error.to_string())?;
    }
    found
}

fn read_bytes(file: &Path) -> io::Result<Vec<u8>> {
    if file != Path::new(STDIN) {
        return std::fs::read(file);
    }
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns the resources of all documents in `text`, with each `List` replaced by its items.
pub(crate) fn read(text: &str) -> Result<Vec<Value>, String> {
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
    fn reads_utf16_files() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let units = "\u{feff}kind: A\r\n".encode_utf16();
        std::fs::write(&file, units.flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
        assert_eq!(read_files(&[file.path().to_owned()]).unwrap(), [json!({"kind": "A"})]);
    }

    #[test]
    fn reads_the_manifests_of_a_directory() {
        let dir = tempfile::tempdir().unwrap();
        let read = || read_files(&[dir.path().to_owned()]);
        assert!(read().unwrap_err().to_string().contains("has no .yaml"));
        for name in ["c.json", "a.yml", "README.md", "b.yaml"] {
            std::fs::write(dir.path().join(name), json!({"kind": name}).to_string()).unwrap();
        }
        assert_eq!(read().unwrap(), ["a.yml", "b.yaml", "c.json"].map(|it| json!({"kind": it})));
    }

    #[test]
    fn rejects_other_encodings_except_in_comments() {
        assert_eq!(parse(&decode(b"kind: A # Gr\xf6\xdfe")).unwrap(), [json!({"kind": "A"})]);
        let error = parse(&decode(b"# Gr\xf6\xdfe\nkind: Z\xfcrich")).unwrap_err();
        assert!(error.starts_with("line 2 is not UTF-8"), "{error}");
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
