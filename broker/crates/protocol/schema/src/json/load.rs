//! Builds the [`Graph`] of a schema and checks the values of its keywords.
//!
//! The meta-schemas would reject schemas that Confluent Schema Registry stores, such as those with
//! an empty `required` in draft 4. Annotations and unused definitions are therefore not checked.

use std::collections::{HashMap, HashSet, VecDeque};
use std::{iter, ptr, slice};

use indexmap::{IndexMap, IndexSet};

use super::graph::{Children, Graph, Keyword, Node, NodeId, Type, extend_pointer};
use super::resolve::Draft::{self, Modern, V4, V6, V7};
use super::resolve::{Resolver, Scoped, split_fragment};
use crate::error::{SchemaError, excerpt};
use crate::limits::Budget;
use crate::tree::{Json, Object};

const NODES_MAX: usize = 50_000;
/// Consecutive subschemas that only hold a reference.
const ALIASES_MAX: usize = 32;

/// The value that a keyword takes.
#[derive(Clone, Copy)]
enum Syntax {
    Any,
    Array,
    Flag,
    Text,
    Names,
    Count,
    Number,
    Divisor,
    ExclusiveBound,
    Schema,
    SchemaList,
    SchemaMap,
}

/// Keywords that need no translation, with the draft that introduced them.
const KEYWORDS: &[(Draft, Syntax, &[Keyword])] = &[
    (V4, Syntax::Array, &["enum"]),
    (V4, Syntax::Flag, &["uniqueItems"]),
    (V4, Syntax::Text, &["pattern"]),
    (V4, Syntax::Names, &["required"]),
    (V4, Syntax::Count, &["minLength", "maxLength", "minItems", "maxItems"]),
    (V4, Syntax::Count, &["minProperties", "maxProperties"]),
    (V4, Syntax::Number, &["minimum", "maximum"]),
    (V4, Syntax::Divisor, &["multipleOf"]),
    (V4, Syntax::ExclusiveBound, &["exclusiveMinimum", "exclusiveMaximum"]),
    (V4, Syntax::Schema, &["not", "additionalProperties"]),
    (V4, Syntax::SchemaList, &["allOf", "anyOf", "oneOf"]),
    (V4, Syntax::SchemaMap, &["properties", "patternProperties"]),
    (V6, Syntax::Any, &["const"]),
    (V6, Syntax::Schema, &["contains", "propertyNames"]),
    (V7, Syntax::Schema, &["if", "then", "else"]),
    (Modern, Syntax::Count, &["minContains", "maxContains"]),
    (Modern, Syntax::Schema, &["unevaluatedProperties", "unevaluatedItems"]),
];

pub(super) fn load(root: &Json, others: &[(&str, Json)]) -> Result<Graph, SchemaError> {
    let resolver = Resolver::new(root, others)?;
    let mut loader = Loader {
        scope: resolver.root.clone(),
        location: String::new(),
        node: Node::default(),
        resolver,
        graph: Graph::default(),
        ids: HashMap::new(),
        pending: VecDeque::new(),
        repeated: Vec::new(),
    };
    loader.enqueue(loader.scope.clone(), "#".to_owned())?;
    let mut budget = Budget::default();
    while let Some(next) = loader.pending.pop_front() {
        (loader.scope, loader.location) = next;
        loader.read_node()?;
        budget.spend(loader.node.weight)?;
        loader.node.assertions.shrink_to_fit();
        loader.node.applicators.shrink_to_fit();
        loader.graph.nodes.push(std::mem::take(&mut loader.node));
    }
    let Loader { mut graph, repeated, .. } = loader;
    graph.nodes.shrink_to_fit();
    for id in repeated {
        graph.nodes[id].is_repeated = true;
    }
    let aliases = |node: &Node| iter::successors(node.alias(), |id| graph[*id].alias());
    if graph.nodes.iter().any(|node| aliases(node).nth(ALIASES_MAX).is_some()) {
        return Err(SchemaError::Invalid(format!(
            "a $ref leads to itself or through more than {ALIASES_MAX} others: point it at a schema"
        )));
    }
    Ok(graph)
}

struct Loader<'a> {
    resolver: Resolver<'a>,
    graph: Graph,
    ids: HashMap<*const Json, NodeId>,
    /// Unread subschemas with their locations, in the order of their ids.
    pending: VecDeque<(Scoped<'a>, String)>,
    repeated: Vec<NodeId>,
    /// The subschema that is being read into `node`.
    scope: Scoped<'a>,
    location: String,
    node: Node,
}

impl<'a> Loader<'a> {
    fn read_node(&mut self) -> Result<(), SchemaError> {
        let schema = self.scope.value;
        self.node.literal = schema.as_bool();
        self.node.has_default = schema.get("default").is_some();
        self.node.is_connect_bytes =
            schema.get("connect.type").and_then(Json::as_str) == Some("bytes");
        self.read_reference()?;
        if self.scope.is_only_reference() {
            return Ok(());
        }
        self.read_types()?;
        for (since, syntax, keywords) in KEYWORDS {
            if self.scope.draft >= *since {
                keywords.iter().try_for_each(|keyword| self.read(keyword, keyword, *syntax))?;
            }
        }
        // `format` is an annotation since draft 2019-09.
        if self.scope.draft < Modern {
            self.read("format", "format", Syntax::Text)?;
        }
        let lacks_minimum = self.scope.draft == Modern && schema.get("minContains").is_none();
        if lacks_minimum && self.node.child("contains").is_some() {
            self.node.assertions.push(("minContains", 1.into()));
        }
        self.read_items()?;
        self.read_dependencies()?;
        self.node.weight += self.node.assertions.iter().map(|it| weight(&it.1)).sum::<usize>();
        Ok(())
    }

    /// Stores the value of the keyword `source`, if present, under the name `keyword`.
    fn read(&mut self, source: &str, keyword: Keyword, syntax: Syntax) -> Result<(), SchemaError> {
        let Some(value) = self.scope.value.get(source) else { return Ok(()) };
        let children = match (syntax, value) {
            (Syntax::Schema, _) => Children::One(self.child(value, &[source])?),
            (Syntax::SchemaList, Json::Array(items)) => Children::List(self.list(source, items)?),
            (Syntax::SchemaMap, Json::Object(members)) => {
                let mut ids = IndexMap::with_capacity(members.len());
                for (name, member) in members {
                    ids.insert(name.clone(), self.child(member, &[source, name])?);
                }
                Children::Map(ids)
            }
            _ => {
                let value = assertion(syntax, value).map_err(|it| self.invalid(source, it))?;
                self.node.assertions.push((keyword, value));
                return Ok(());
            }
        };
        self.node.applicators.push((keyword, children));
        Ok(())
    }

    fn read_reference(&mut self) -> Result<(), SchemaError> {
        let keywords = self.known(&["$ref"], &["$dynamicRef", "$recursiveRef"]);
        let Some(&(keyword, value)) = keywords.first() else { return Ok(()) };
        if let Some((second, _)) = keywords.get(1) {
            return Err(self.invalid(second, "one reference per subschema: use allOf"));
        }
        let reference = value.as_str().ok_or_else(|| self.invalid(keyword, "a string"))?;
        let target = match keyword {
            "$ref" => self.resolver.resolve(&self.scope, reference),
            _ => self.resolver.resolve_dynamic(&self.scope, reference),
        };
        let (uri, fragment) = split_fragment(reference);
        if let Some(target) = target {
            let location = reference.escape_debug().take(200).collect();
            let id = self.enqueue(target, location)?;
            self.node.applicators.push(("$ref", Children::One(id)));
        } else if Draft::from_uri(uri).is_some() {
            if fragment.is_empty() {
                self.node.types = vec![Type::Object, Type::Boolean];
            }
        } else if self.graph.unresolved.is_none() {
            let advice = match uri {
                "" => "add the definition or correct the pointer",
                _ => "URLs and files are never loaded, so register it and list it in 'references'",
            };
            let (location, reference) = (&self.location, excerpt(reference));
            let message = format!("{location}: {keyword} {reference} was not found: {advice}");
            self.graph.unresolved = Some(SchemaError::Invalid(message));
        }
        Ok(())
    }

    fn read_types(&mut self) -> Result<(), SchemaError> {
        const EXPECTED: &str = "object, array, string, number, integer, boolean or null";
        let Some(value) = self.scope.value.get("type") else { return Ok(()) };
        let names = value.as_array().unwrap_or(slice::from_ref(value));
        let types: Option<IndexSet<_>> =
            names.iter().map(|name| Type::from_name(name.as_str()?)).collect();
        let types = types.filter(|it| !it.is_empty());
        self.node.types = Vec::from_iter(types.ok_or_else(|| self.invalid("type", EXPECTED))?);
        Ok(())
    }

    fn read_items(&mut self) -> Result<(), SchemaError> {
        let is_modern = self.scope.draft == Modern;
        match self.scope.value.get("items") {
            Some(Json::Array(_)) => self.read("items", "prefixItems", Syntax::SchemaList)?,
            _ if is_modern && self.scope.value.get("prefixItems").is_some() => {
                self.read("prefixItems", "prefixItems", Syntax::SchemaList)?;
                return self.read("items", "additionalItems", Syntax::Schema);
            }
            Some(Json::Bool(_)) if is_modern => {
                self.node.applicators.push(("prefixItems", Children::List(Vec::new())));
                return self.read("items", "additionalItems", Syntax::Schema);
            }
            _ => self.read("items", "items", Syntax::Schema)?,
        }
        self.read("additionalItems", "additionalItems", Syntax::Schema)
    }

    fn read_dependencies(&mut self) -> Result<(), SchemaError> {
        let (mut required, mut schemas) = (Object::new(), IndexMap::new());
        let keywords = self.known(&["dependencies"], &["dependentRequired", "dependentSchemas"]);
        for (keyword, value) in keywords {
            let members = value.as_object().ok_or_else(|| self.invalid(keyword, "an object"))?;
            for (name, member) in members {
                if let Some(names) = distinct_names(member) {
                    required.insert(name.clone(), names);
                } else {
                    schemas.insert(name.clone(), self.child(member, &[keyword, name])?);
                }
            }
        }
        if !required.is_empty() {
            self.node.assertions.push(("dependentRequired", Json::Object(required)));
        }
        if !schemas.is_empty() {
            self.node.applicators.push(("dependentSchemas", Children::Map(schemas)));
        }
        Ok(())
    }

    /// The values of those keywords that the subschema has and that its draft defines.
    fn known(&self, always: &[Keyword], modern: &[Keyword]) -> Vec<(Keyword, &'a Json)> {
        let keywords = always.iter().chain(modern.iter().filter(|_| self.scope.draft == Modern));
        keywords.filter_map(|keyword| Some((*keyword, self.scope.value.get(keyword)?))).collect()
    }

    fn list(&mut self, keyword: &str, items: &'a [Json]) -> Result<Vec<NodeId>, SchemaError> {
        let (mut ids, mut texts) = (Vec::new(), HashSet::new());
        for (index, item) in items.iter().enumerate() {
            let id = self.child(item, &[keyword, &index.to_string()])?;
            if !texts.insert(item.to_string()) {
                self.repeated.push(id);
            }
            ids.push(id);
        }
        Ok(ids)
    }

    fn child(&mut self, value: &'a Json, path: &[&str]) -> Result<NodeId, SchemaError> {
        self.node.weight += 1 + path.last().map_or(0, |name| name.len() / 64);
        let location = path.iter().fold(self.location.clone(), |at, it| extend_pointer(&at, it));
        self.enqueue(self.scope.enter(value), location)
    }

    fn enqueue(&mut self, scope: Scoped<'a>, location: String) -> Result<NodeId, SchemaError> {
        if !matches!(scope.value, Json::Object(_) | Json::Bool(_)) {
            return Err(SchemaError::Invalid(format!(
                "{location}: expected a schema (an object or a boolean), found {}",
                scope.value.type_name()
            )));
        }
        let next = self.ids.len();
        let id = *self.ids.entry(ptr::from_ref(scope.value)).or_insert(next);
        if id == NODES_MAX {
            let message = format!("the schema has more than {NODES_MAX} subschemas: simplify it");
            return Err(SchemaError::TooLarge(message));
        }
        if id == next {
            self.pending.push_back((scope, location));
        }
        Ok(id)
    }

    fn invalid(&self, keyword: &str, expected: &str) -> SchemaError {
        SchemaError::Invalid(format!("{}/{keyword}: expected {expected}", self.location))
    }
}

/// The value to store, or what was expected instead.
fn assertion(syntax: Syntax, value: &Json) -> Result<Json, &'static str> {
    let number = value.as_number().map(crate::tree::Number::as_f64);
    let (is_valid, expected) = match syntax {
        Syntax::Any | Syntax::Schema => return Ok(value.clone()),
        Syntax::Names => return distinct_names(value).ok_or("an array of property names"),
        Syntax::Array | Syntax::SchemaList => (value.as_array().is_some(), "an array"),
        Syntax::SchemaMap => (value.as_object().is_some(), "an object"),
        Syntax::Flag => (value.as_bool().is_some(), "true or false"),
        Syntax::Text => (value.as_str().is_some(), "a string"),
        Syntax::Count => {
            (number.is_some_and(|it| it >= 0.0 && it.fract() == 0.0), "a non-negative integer")
        }
        Syntax::Number => (number.is_some(), "a number"),
        Syntax::Divisor => (number.is_some_and(|it| it >= 0.0), "a positive number"),
        Syntax::ExclusiveBound => (number.is_some() || value.as_bool().is_some(), "a number"),
    };
    if is_valid { Ok(value.clone()) } else { Err(expected) }
}

fn distinct_names(value: &Json) -> Option<Json> {
    let names: Option<IndexSet<_>> = value.as_array()?.iter().map(Json::as_str).collect();
    Some(Json::Array(names?.into_iter().map(Json::from).collect()))
}

fn weight(value: &Json) -> usize {
    1 + match value {
        Json::Null | Json::Bool(_) => 0,
        Json::Number(number) => number.as_str().len() / 64,
        Json::String(text) | Json::Escaped(text) => text.len() / 64,
        Json::Array(items) => items.iter().map(weight).sum(),
        Json::Object(members) => members.iter().map(|(key, it)| key.len() / 64 + weight(it)).sum(),
    }
}
