//! Decodes records with a local `.proto` file.

use std::path::{Path, PathBuf};

use barnabas_schema::limits::DEPENDENCIES_MAX;
use barnabas_schema::{DataErrorKind, Dependency, Format, Json, Schema, framing};

use crate::error::{Error, Result};
use crate::input;

/// Parses a file. Imports are sought in `roots`, then in the directories that contain the file.
pub(super) fn load(file: &Path, roots: &[PathBuf]) -> Result<Schema> {
    let read = |path: &Path| input::read(path, |text| Ok(text.to_owned()));
    let text = read(file)?;
    let mut dependencies: Vec<Dependency> = Vec::new();
    let mut names = imports(&text);
    while let Some(name) = names.pop().filter(|_| dependencies.len() <= DEPENDENCIES_MAX) {
        let roots = roots.iter().map(PathBuf::as_path).chain(file.ancestors().skip(1));
        // The parser has the standard imports built in, and reports other missing ones.
        let found = roots.map(|root| root.join(&name)).find(|path| path.is_file());
        if let Some(path) = found.filter(|_| dependencies.iter().all(|it| it.name != name)) {
            let text = read(&path)?;
            names.extend(imports(&text));
            dependencies.push(Dependency { name, text });
        }
    }
    Schema::parse(Format::Protobuf, &text, &dependencies).map_err(|error| {
        let file = file.display();
        Error::Usage(format!("{file}: {error}\nTo locate imports, use --proto-path."))
    })
}

/// Rejects an unknown message, for which `--on-error skip` would skip every record.
pub(super) fn check_message(schema: &Schema, message: Option<&str>) -> Result<()> {
    match schema.decode_message(&[], message) {
        // Other errors concern the empty record, which may lack required fields.
        Err(error) if error.kind == DataErrorKind::UnknownMessage => {
            Err(Error::Usage(format!("{error}: check --proto, --message and --key-message")))
        }
        _ => Ok(()),
    }
}

/// Decodes a plain message, or one from a registry serializer, which selects its own type. The two
/// cannot be confused: no field starts with a zero byte.
pub(super) fn decode(
    schema: &Schema,
    message: Option<&str>,
    header: Option<&[u8]>,
    data: &[u8],
) -> std::result::Result<Json, String> {
    let header = header.filter(|_| framing::split(data).is_err());
    let Ok((_, payload)) = framing::locate(header, data) else {
        return schema.decode_message(data, message).map_err(|error| error.to_string());
    };
    if let Some((wanted, found)) = message.zip(schema.record_name_of(&payload))
        && !format!(".{found}").ends_with(&format!(".{wanted}"))
    {
        return Err(format!("its message index selects {found}, not {wanted}"));
    }
    schema.decode(&payload).map_err(|error| error.to_string())
}

/// The quoted file names outside line comments.
fn imports(text: &str) -> Vec<String> {
    let code = text.lines().filter_map(|line| line.split("//").next());
    let quoted = code.flat_map(|line| line.split(['"', '\'']).skip(1).step_by(2));
    quoted.filter(|it| it.ends_with(".proto")).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn rejects_only_unknown_messages() {
        let text = r#"syntax = "proto2"; package shop; message Id { required int32 n = 1; }"#;
        let schema = Schema::parse(Format::Protobuf, text, &[]).unwrap();
        for message in [None, Some("Id"), Some("shop.Id")] {
            check_message(&schema, message).unwrap();
        }
        assert_eq!(check_message(&schema, Some("ID")).unwrap_err().exit_code(), 2);
    }

    #[test]
    fn decodes_plain_and_framed_messages_with_imports() {
        let root = tempfile::tempdir().unwrap();
        let shop = root.path().join("shop");
        fs::create_dir(&shop).unwrap();
        let file = shop.join("order.proto");
        let text = r#"syntax = "proto3"; import "shop/id.proto";
            message Order { Id id = 1; } message Refund { int32 cents = 1; }"#;
        fs::write(&file, text).unwrap();
        assert!(load(&file, &[]).unwrap_err().to_string().contains("--proto-path"));
        let text = r#"syntax = "proto3"; message Id { int32 n = 1; }"#;
        fs::write(shop.join("id.proto"), text).unwrap();
        let schema = load(&file, &[]).unwrap();
        let shown = |message: Option<&str>, data: &[u8]| {
            decode(&schema, message, None, data).map(|it| it.to_string())
        };
        assert_eq!(shown(None, &[10, 2, 8, 7]).unwrap(), r#"{"id":{"n":7}}"#);
        assert_eq!(shown(Some("Refund"), &[8, 7]).unwrap(), r#"{"cents":7}"#);
        let framed = framing::frame(1, &[2, 2, 8, 7]);
        assert_eq!(shown(None, &framed).unwrap(), r#"{"cents":7}"#);
        assert!(shown(Some("Order"), &framed).unwrap_err().contains("selects Refund"));
    }
}
