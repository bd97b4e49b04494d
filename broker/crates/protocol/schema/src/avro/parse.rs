//! Builds a [`Model`] from schema text.
//!
//! Accepts invalid defaults and namespaces, which older registries have stored.

use std::collections::{BTreeSet, HashMap, HashSet};

use indexmap::IndexSet;

use super::model::{Field, Fields, Kind, Model, Named, Type, TypeId};
use super::name::{Name, check_identifier, check_length};
use crate::error::{SchemaError, excerpt};
use crate::format::Dependency;
use crate::limits::Budget;
use crate::tree::{Json, Object};

const TYPE_KEYWORDS: &[&str] = &[
    "aliases",
    "doc",
    "fields",
    "items",
    "name",
    "namespace",
    "size",
    "symbols",
    "type",
    "values",
];
const FIELD_KEYWORDS: &[&str] = &["aliases", "default", "doc", "name", "order", "type"];
/// Qualifying a name copies its namespace, so names count against the budget.
const NAME_BYTES_PER_STEP: usize = 16;

type Result<T> = std::result::Result<T, SchemaError>;

pub(super) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Model> {
    let mut parser = Parser::default();
    for Dependency { name, text } in dependencies {
        let root = parser.document(text).map_err(|error| within(error, "reference", name))?;
        parser.model.referenced.push(root);
    }
    parser.model.first_own = parser.model.types.len();
    parser.model.root = parser.document(text)?;
    parser.model.types.shrink_to_fit();
    Ok(parser.model)
}

#[derive(Default)]
struct Parser {
    model: Model,
    names: HashMap<Name, TypeId>,
    primitives: HashMap<&'static str, TypeId>,
    /// Placeholders for names that were used before their definition.
    undefined: BTreeSet<TypeId>,
    budget: Budget,
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<TypeId> {
        let root = self.schema(&Json::parse_with_comments(text)?, "")?;
        let Some(id) = self.undefined.first() else { return Ok(root) };
        let name = excerpt(self.model[*id].label());
        invalid(format!("unknown type {name}: define it, or add its schema as a reference"))
    }

    fn schema(&mut self, json: &Json, namespace: &str) -> Result<TypeId> {
        let object = match json {
            Json::String(name) => return self.reference(name, namespace),
            Json::Array(branches) => return self.union(branches, namespace),
            Json::Object(object) => object,
            _ => return invalid(format!("expected a type, found a JSON {}", json.type_name())),
        };
        let kind = match required_text(object, "type")? {
            "record" | "error" | "enum" | "fixed" => return self.definition(object, namespace),
            "array" => Kind::Array(self.schema(required(object, "items")?, namespace)?),
            "map" => Kind::Map(self.schema(required(object, "values")?, namespace)?),
            name => match Kind::primitive(name) {
                Some(kind) => kind,
                // Java accepted `{"type": NAME}` before 1.12, and other libraries still do.
                None => return self.reference(name, namespace),
            },
        };
        Ok(self.add(kind, properties(object, TYPE_KEYWORDS)))
    }

    fn add(&mut self, kind: Kind, properties: Object) -> TypeId {
        self.model.types.push(Type { kind, named: None, properties });
        self.model.types.len() - 1
    }

    fn reference(&mut self, text: &str, namespace: &str) -> Result<TypeId> {
        if let Some(id) = self.primitives.get(text) {
            return Ok(*id);
        }
        if let Some(kind) = Kind::primitive(text) {
            self.primitives.insert(kind.name(), self.model.types.len());
            return Ok(self.add(kind, Object::new()));
        }
        let name = self.qualify(text, namespace)?;
        let defined =
            |name: &Name| self.names.get(name).copied().filter(|id| !self.undefined.contains(id));
        let found = defined(&name).or_else(|| defined(&Name::new(text, "")));
        Ok(found.unwrap_or_else(|| self.declare(name)))
    }

    /// Returns the id of `name`, adding a placeholder if the name is new.
    fn declare(&mut self, name: Name) -> TypeId {
        if let Some(id) = self.names.get(&name) {
            return *id;
        }
        let id = self.add(Kind::Null, Object::new());
        self.names.insert(name.clone(), id);
        self.undefined.insert(id);
        let named = Named { name, doc: None, aliases: IndexSet::new(), is_error: false };
        self.model.types[id].named = Some(Box::new(named));
        id
    }

    fn qualify(&mut self, name: &str, namespace: &str) -> Result<Name> {
        let name = Name::new(name, namespace);
        check_length(name.full())?;
        self.budget.spend(name.full().len() / NAME_BYTES_PER_STEP)?;
        Ok(name)
    }

    fn union(&mut self, branches: &[Json], namespace: &str) -> Result<TypeId> {
        if branches.iter().any(|branch| branch.as_array().is_some()) {
            return invalid("a union contains another union: merge their branches");
        }
        let ids = branches.iter().map(|branch| self.schema(branch, namespace));
        let ids = ids.collect::<Result<Vec<_>>>()?;
        let mut seen = HashSet::new();
        if let Some(label) =
            ids.iter().map(|id| self.model[*id].label()).find(|it| !seen.insert(*it))
        {
            return invalid(format!("a union contains {} twice: remove one", excerpt(label)));
        }
        Ok(self.add(Kind::Union(ids), Object::new()))
    }

    fn definition(&mut self, object: &Object, namespace: &str) -> Result<TypeId> {
        let named = self.named(object, namespace)?;
        let id = self.declare(named.name.clone());
        let is_new = self.undefined.remove(&id);
        let mut properties = properties(object, TYPE_KEYWORDS);
        let kind = match text(object, "type") {
            Some("enum") => {
                properties.shift_remove("default");
                enumeration(object)?
            }
            Some("fixed") => fixed(object)?,
            _ => Kind::Record(self.fields(object, named.name.namespace())?),
        };
        if is_new {
            self.model.types[id] = Type { kind, named: Some(Box::new(named)), properties };
        } else if !self.has_same_layout(&self.model[id].kind, &kind) {
            // Equal definitions are valid: canonical text repeats the nested types of references.
            let name = excerpt(named.name.full());
            return invalid(format!("{name} has two different definitions: rename one"));
        }
        Ok(id)
    }

    fn named(&mut self, object: &Object, namespace: &str) -> Result<Named> {
        let namespace = text(object, "namespace").unwrap_or(namespace);
        let name = self.qualify(required_text(object, "name")?, namespace)?;
        check_identifier(name.simple())?;
        if Kind::primitive(name.full()).is_some() {
            return invalid(format!("'{}' is a primitive type: use another name", name.full()));
        }
        // The canonical text of `.Old` is `Old`, so a stored alias always inherits the namespace.
        let qualify = |alias: &str| self.qualify(Name::new(alias, "").full(), name.namespace());
        let aliases = aliases(object)?.into_iter().map(qualify).collect::<Result<_>>()?;
        let is_error = text(object, "type") == Some("error");
        Ok(Named { name, doc: text(object, "doc").map(str::to_owned), aliases, is_error })
    }

    fn fields(&mut self, record: &Object, namespace: &str) -> Result<Fields> {
        let mut fields = Fields::new();
        for field in array(record, "fields")? {
            let Json::Object(object) = field else { return invalid("a field must be an object") };
            let name = required_text(object, "name")?;
            check_identifier(name)?;
            let field =
                self.field(object, namespace).map_err(|error| within(error, "field", name))?;
            if fields.insert(name.to_owned(), field).is_some() {
                return invalid(format!("two fields are named '{name}': rename one"));
            }
        }
        fields.shrink_to_fit();
        Ok(fields)
    }

    fn field(&mut self, object: &Object, namespace: &str) -> Result<Field> {
        let type_id = self.schema(required(object, "type")?, namespace)?;
        let default = match (object.get("default"), &self.model[type_id].kind) {
            (Some(Json::String(text)), Kind::Float | Kind::Double) => {
                let Ok(number) = text.trim().parse::<f64>() else {
                    return invalid(format!("the default {} is not a number", excerpt(text)));
                };
                Some(number.into())
            }
            (default, _) => default.cloned(),
        };
        let order = object.get("order").map(|it| it.as_str().unwrap_or("").to_ascii_lowercase());
        let order = match order.as_deref() {
            None | Some("ascending") => None,
            Some("descending") => Some("descending"),
            Some("ignore") => Some("ignore"),
            Some(_) => return invalid("'order' must be ascending, descending or ignore"),
        };
        Ok(Field {
            type_id,
            doc: text(object, "doc").map(str::to_owned),
            default,
            order,
            aliases: aliases(object)?.into_iter().map(str::to_owned).collect(),
            properties: properties(object, FIELD_KEYWORDS),
        })
    }

    fn has_same_layout(&self, a: &Kind, b: &Kind) -> bool {
        let same = |a: &TypeId, b: &TypeId| {
            let (first, second) = (&self.model[*a], &self.model[*b]);
            let are_unnamed = first.named.is_none() && second.named.is_none();
            a == b || (are_unnamed && self.has_same_layout(&first.kind, &second.kind))
        };
        match (a, b) {
            (Kind::Array(a), Kind::Array(b)) | (Kind::Map(a), Kind::Map(b)) => same(a, b),
            (Kind::Union(a), Kind::Union(b)) => {
                a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b))
            }
            (Kind::Record(a), Kind::Record(b)) => {
                a.keys().eq(b.keys())
                    && a.values().zip(b.values()).all(|(a, b)| same(&a.type_id, &b.type_id))
            }
            (Kind::Enum { symbols: a, .. }, Kind::Enum { symbols: b, .. }) => a.iter().eq(b),
            (Kind::Fixed(a), Kind::Fixed(b)) => a == b,
            _ => a.name() == b.name(),
        }
    }
}

fn enumeration(object: &Object) -> Result<Kind> {
    let mut symbols = IndexSet::new();
    for symbol in strings(object, "symbols")? {
        check_identifier(symbol)?;
        if !symbols.insert(symbol.to_owned()) {
            return invalid(format!("an enum contains '{symbol}' twice: remove one"));
        }
    }
    match text(object, "default") {
        Some(default) if !symbols.contains(default) => {
            invalid(format!("the enum default {} must be one of the symbols", excerpt(default)))
        }
        default => Ok(Kind::Enum { symbols, default: default.map(str::to_owned) }),
    }
}

fn fixed(object: &Object) -> Result<Kind> {
    match required(object, "size")?.as_i64().map(i32::try_from) {
        Some(Ok(size @ 0..)) => Ok(Kind::Fixed(size as usize)),
        _ => invalid("'size' must be a non-negative 32-bit integer"),
    }
}

fn aliases(object: &Object) -> Result<IndexSet<&str>> {
    if !object.contains_key("aliases") {
        return Ok(IndexSet::new());
    }
    strings(object, "aliases")?.into_iter().map(|it| check_length(it).map(|()| it)).collect()
}

fn properties(object: &Object, keywords: &[&str]) -> Object {
    let custom = object.iter().filter(|(key, _)| !keywords.contains(&key.as_str()));
    custom.map(|(key, value)| (key.clone(), value.clone())).collect()
}

fn text<'a>(object: &'a Object, key: &str) -> Option<&'a str> {
    object.get(key)?.as_str()
}

fn required<'a>(object: &'a Object, key: &str) -> Result<&'a Json> {
    object.get(key).map_or_else(|| invalid(format!("the attribute '{key}' is missing")), Ok)
}

fn required_text<'a>(object: &'a Object, key: &str) -> Result<&'a str> {
    required(object, key)?.as_str().map_or_else(|| invalid(format!("'{key}' must be a string")), Ok)
}

fn array<'a>(object: &'a Object, key: &str) -> Result<&'a [Json]> {
    let items = required(object, key)?.as_array();
    items.map_or_else(|| invalid(format!("'{key}' must be an array")), Ok)
}

fn strings<'a>(object: &'a Object, key: &str) -> Result<Vec<&'a str>> {
    let items: Option<_> = array(object, key)?.iter().map(Json::as_str).collect();
    items.map_or_else(|| invalid(format!("'{key}' must contain only strings")), Ok)
}

fn invalid<T>(message: impl Into<String>) -> Result<T> {
    Err(SchemaError::Invalid(message.into()))
}

fn within(error: SchemaError, what: &str, name: &str) -> SchemaError {
    match error {
        SchemaError::Invalid(message) => {
            SchemaError::Invalid(format!("{what} {}: {message}", excerpt(name)))
        }
        other => other,
    }
}
