//! Renders `docs/reference/crds/` from `manifests/crds/`, with one section per object. An object
//! that several fields share is described once.

use serde_json::{Value, json};

use crate::markdown::{check_page, escape, link, read, repository, table};
use crate::schema::{constraints, layers, list, literal, type_name};

/// Path suffixes of embedded Kubernetes types, which are named instead of expanded.
const KUBERNETES_TYPES: [(&str, &str); 7] = [
    (".imagePullSecrets", "LocalObjectReference"),
    (".resources.limits", "ResourceList"),
    (".resources.requests", "ResourceList"),
    (".template.affinity", "Affinity"),
    (".template.tolerations", "Toleration"),
    (".template.topologySpreadConstraints", "TopologySpreadConstraint"),
    ("status.conditions", "Condition"),
];

/// These pages come first, so that they describe the objects that they share with others.
const MAIN_KINDS: [&str; 3] = ["kafkatopic", "kafkauser", "kafkacluster"];

/// The objects that already have a section.
#[derive(Default)]
struct Described {
    /// The page that is being rendered.
    page: String,
    sections: Vec<Section>,
}

struct Section {
    page: String,
    path: String,
    /// The parts of the schema that the section shows.
    content: [Value; 3],
}

impl Described {
    /// Links to the section of an identical object, or records `path` as the section of `object`.
    fn earlier(&mut self, path: &str, object: &Value) -> Option<String> {
        let content =
            ["properties", "required", "x-kubernetes-validations"].map(|key| object[key].clone());
        if let Some(section) = self.sections.iter().find(|section| section.content == content) {
            let file = if section.page == self.page {
                String::new()
            } else {
                format!("{}.md", section.page)
            };
            return Some(link("object", &section.path).replace("(#", &format!("({file}#")));
        }
        self.sections.push(Section { page: self.page.clone(), path: path.to_owned(), content });
        None
    }
}

#[test]
fn crd_reference_is_up_to_date() {
    let mut crds = Vec::new();
    for file in std::fs::read_dir(repository().join("manifests/crds")).unwrap() {
        let text = read(&format!("manifests/crds/{}", file.unwrap().file_name().to_string_lossy()));
        let crd: Value = serde_yaml::from_str(&text).unwrap();
        crds.push((crd["spec"]["names"]["singular"].as_str().unwrap().to_owned(), crd));
    }
    crds.sort_by_key(|(name, _)| {
        (MAIN_KINDS.iter().position(|it| it == name).unwrap_or(usize::MAX), name.clone())
    });
    let mut described = Described::default();
    for (name, crd) in crds {
        described.page.clone_from(&name);
        check_page(&format!("docs/reference/crds/{name}.md"), &page(&crd["spec"], &mut described));
    }
}

#[test]
fn describes_shared_object_once() {
    let size = json!({"size": {"description": "Size.", "type": "integer"}});
    let volume = json!({"description": "A volume.", "properties": size});
    let spec = json!({"properties": {"data": volume, "metadata": volume}});
    let mut described = Described { page: "first".to_owned(), ..Described::default() };
    let first = sections("spec", &spec, &mut described);
    assert_eq!(first.len(), 2);
    assert!(first[0].1.contains("| `metadata` | [object](#specdata) |"), "{first:?}");
    described.page = "second".to_owned();
    let second = sections("spec", &spec, &mut described);
    assert_eq!(second.len(), 1);
    assert!(second[0].1.contains("| `data` | [object](first.md#specdata) |"), "{second:?}");
}

#[test]
#[should_panic(expected = "spec.pools[].size has no description")]
fn rejects_field_without_description() {
    let pool = json!({"properties": {"size": {"type": "integer"}}});
    let pools = json!({"description": "Pools.", "type": "array", "items": pool});
    sections("spec", &json!({"properties": {"pools": pools}}), &mut Described::default());
}

#[test]
fn omits_reject_only_fields() {
    let fields = json!({
        "ssl": {"description": "Not supported: set tls."},
        "tls": {"description": "Enables TLS.", "type": "boolean"},
    });
    let spec = json!({"properties": fields, "required": ["tls"]});
    let (_, text) = &sections("spec", &spec, &mut Described::default())[0];
    assert!(text.contains("| `tls` | boolean | yes | Enables TLS. |"), "{text}");
    assert!(!text.contains("ssl"), "{text}");
}

fn page(crd: &Value, described: &mut Described) -> String {
    assert_eq!(list(&crd["versions"]).count(), 1, "the reference supports one API version");
    let version = &crd["versions"][0];
    let root = &version["schema"]["openAPIV3Schema"];
    let names = [
        format!("`{}/{}`", crd["group"].as_str().unwrap(), version["name"].as_str().unwrap()),
        literal(&crd["names"]["kind"]),
        list(&crd["names"]["shortNames"]).map(literal).collect::<Vec<_>>().join(", "),
        crd["scope"].as_str().unwrap().to_owned(),
    ];
    let mut text = format!("{}\n\n", description(&names[1], root));
    text += &table(["API version", "Kind", "Short name", "Scope"], &[names]);
    let objects = ["spec", "status"]
        .map(|name| sections(name, &root["properties"][name], described))
        .concat();
    for (path, _) in &objects {
        let indent = "    ".repeat(path.matches('.').count());
        let name = path.rsplit('.').next().unwrap();
        text += &format!("{indent}* {}\n", link(&format!("`{name}`"), path));
    }
    text += &format!("\n{}", rule_list("the resource", &rules(root)));
    for (path, body) in &objects {
        let level = if path.contains('.') { "###" } else { "##" };
        text += &format!("{level} `{path}`\n\n{body}");
    }
    text
}

/// The path and section text of `object` and of each object below it.
fn sections(path: &str, object: &Value, described: &mut Described) -> Vec<(String, String)> {
    let (mut rows, mut children, mut messages) = (Vec::new(), Vec::new(), rules(object));
    for (name, field) in object["properties"].as_object().unwrap() {
        let path = format!("{path}.{name}");
        let mut text = description(&path, field);
        if is_reject_only(&text) {
            continue;
        }
        let inner = layers(field).last().unwrap();
        let embedded = KUBERNETES_TYPES.iter().find(|(suffix, _)| path.ends_with(suffix));
        let mut label = embedded.map(|(_, name)| format!("Kubernetes {name}"));
        if embedded.is_none() && inner["properties"].is_object() {
            let path = path + &"[]".repeat(layers(field).count() - 1);
            label = described.earlier(&path, inner);
            if label.is_none() {
                label = Some(link("object", &path));
                children.extend(sections(&path, inner, described));
            }
        }
        // A nested object lists its rules in its own section.
        let own = layers(field).filter(|it| embedded.is_some() || !it["properties"].is_object());
        messages.extend(own.flat_map(rules).map(|rule| format!("`{name}`: {rule}")));
        let limits = constraints(field);
        if !limits.is_empty() {
            text += &format!("<br>{}", limits.join(" "));
        }
        let is_required = list(&object["required"]).any(|required| required == name);
        rows.push([
            format!("`{name}`"),
            type_name(field, label.as_deref()),
            if is_required { "yes" } else { "no" }.to_owned(),
            field.get("default").map_or_default(literal),
            text,
        ]);
    }
    let text = table(["Field", "Type", "Required", "Default", "Description"], &rows)
        + &rule_list(&format!("<code>{path}</code>"), &messages);
    children.insert(0, (path.to_owned(), text));
    children
}

fn description(path: &str, schema: &Value) -> String {
    let text = escape(schema["description"].as_str().unwrap_or_default());
    assert!(!text.is_empty(), "{path} has no description: add a doc comment and run crdgen");
    text
}

/// Whether a field is declared only so that the API server rejects it instead of pruning it.
fn is_reject_only(description: &str) -> bool {
    description.starts_with("Not supported:") || description.contains("is rejected, not dropped")
}

/// The pattern and the distinct CEL validation messages of a schema.
fn rules(schema: &Value) -> Vec<String> {
    let mut found =
        Vec::from_iter(schema["pattern"].as_str().map(|it| format!("must match `{it}`")));
    for rule in list(&schema["x-kubernetes-validations"]) {
        let message = rule["message"].as_str().unwrap_or_else(|| panic!("{rule} has no message"));
        let message = escape(message);
        if !found.contains(&message) {
            found.push(message);
        }
    }
    found
}

fn rule_list(subject: &str, messages: &[String]) -> String {
    if messages.is_empty() {
        return String::new();
    }
    let items = messages.join("\n* ");
    let summary = format!("<summary>Validation errors for {subject}</summary>");
    format!("<details>{summary}\n\n* {items}\n\n</details>\n\n")
}
