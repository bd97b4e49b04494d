//! Finds the target of a `$ref` in a schema and its registered references. Nothing is fetched.

use std::collections::HashMap;
use std::ptr;
use std::rc::Rc;

use percent_encoding::percent_decode_str;
use url::Url;

use crate::error::SchemaError;
use crate::tree::Json;

/// The base URI of a schema without `$id`, as in Confluent Schema Registry.
const DEFAULT_BASE: &str = "mem://input/";
const URI_BYTES_MAX: usize = 2048;
const RESOURCES_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Draft {
    V4,
    V6,
    V7,
    /// 2019-09 and 2020-12. The keywords of both are accepted in either.
    Modern,
}

impl Draft {
    pub(super) fn from_uri(uri: &str) -> Option<Self> {
        let path = uri.strip_prefix("https://").or_else(|| uri.strip_prefix("http://"))?;
        match path.strip_prefix("json-schema.org/")?.trim_end_matches('#') {
            "draft-04/schema" => Some(Self::V4),
            "draft-06/schema" => Some(Self::V6),
            "draft-07/schema" => Some(Self::V7),
            "draft/2019-09/schema" | "draft/2020-12/schema" => Some(Self::Modern),
            _ => None,
        }
    }

    fn declared_by(schema: &Json) -> Option<Self> {
        Self::from_uri(schema.get("$schema")?.as_str()?)
    }
}

/// A value with the context in which its references are resolved.
#[derive(Clone)]
pub(super) struct Scoped<'a> {
    pub(super) value: &'a Json,
    pub(super) draft: Draft,
    base: Rc<Url>,
    /// The nearest enclosing schema with an `$id`, or the document.
    resource: &'a Json,
    document: &'a Json,
}

impl<'a> Scoped<'a> {
    fn document(value: &'a Json, base: Url, default_draft: Draft) -> Self {
        let draft = Draft::declared_by(value).unwrap_or(default_draft);
        Self { value, draft, base: Rc::new(base), resource: value, document: value }.enter(value)
    }

    /// The scope of `value`, which is nested in this one.
    pub(super) fn enter(&self, value: &'a Json) -> Self {
        let mut inner = Self { value, ..self.clone() };
        let uri = inner.id().map(|id| split_fragment(id).0).filter(|uri| !uri.is_empty());
        if let Some(base) = uri.and_then(|uri| join(&self.base, uri)) {
            inner.base = Rc::new(base);
            inner.resource = value;
            inner.draft = Draft::declared_by(value).unwrap_or(self.draft);
        }
        inner
    }

    /// Before draft 2019-09, the keywords next to a `$ref` are ignored.
    pub(super) fn is_only_reference(&self) -> bool {
        self.draft < Draft::Modern && self.value.get("$ref").is_some()
    }

    fn id(&self) -> Option<&'a str> {
        if self.is_only_reference() && !ptr::eq(self.value, self.document) {
            return None;
        }
        self.value.get(if self.draft == Draft::V4 { "id" } else { "$id" })?.as_str()
    }

    fn follow(&self, pointer: &str) -> Option<Self> {
        pointer.split('/').skip(1).try_fold(self.clone(), |scope, token| {
            Some(scope.enter(match scope.value {
                Json::Array(items) => items.get(token.parse::<usize>().ok()?)?,
                other => other.get(&token.replace("~1", "/").replace("~0", "~"))?,
            }))
        })
    }
}

pub(super) struct Resolver<'a> {
    pub(super) root: Scoped<'a>,
    by_name: HashMap<&'a str, &'a Json>,
    by_uri: HashMap<Rc<Url>, &'a Json>,
    /// By the address of the resource. The empty anchor is the resource itself.
    anchors: HashMap<*const Json, HashMap<&'a str, Scoped<'a>>>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(root: &'a Json, others: &'a [(&'a str, Json)]) -> Result<Self, SchemaError> {
        let default = Url::parse(DEFAULT_BASE).map_err(|e| SchemaError::Invalid(e.to_string()))?;
        let root = Scoped::document(root, default.clone(), Draft::V7);
        let mut resolver = Self {
            root: root.clone(),
            by_name: HashMap::new(),
            by_uri: HashMap::new(),
            anchors: HashMap::new(),
        };
        resolver.index(&root)?;
        for (name, document) in others {
            let name = split_fragment(name).0;
            let uri = join(&root.base, name).or_else(|| join(&default, name));
            let uri = uri.unwrap_or_else(|| default.clone());
            resolver.by_name.insert(name.trim_start_matches("./"), document);
            resolver.by_uri.entry(Rc::new(uri.clone())).or_insert(document);
            resolver.index(&Scoped::document(document, uri, root.draft))?;
        }
        Ok(resolver)
    }

    pub(super) fn resolve(&self, from: &Scoped<'a>, reference: &str) -> Option<Scoped<'a>> {
        let (uri, fragment) = split_fragment(reference);
        let fragment = percent_decode_str(fragment).decode_utf8().ok()?;
        let candidates = if uri.is_empty() {
            // Some generators give each subschema an `$id`, but still point into the document.
            [Some(from.resource), Some(from.document)]
        } else {
            let by_uri = join(&from.base, uri).and_then(|uri| self.by_uri.get(&uri).copied());
            let is_other = |found: &&Json| !ptr::eq(*found, from.document);
            let by_name = self.by_name.get(uri.trim_start_matches("./")).copied();
            [by_uri.filter(is_other).or(by_name), by_uri]
        };
        candidates.into_iter().flatten().find_map(|resource| self.find(resource, &fragment))
    }

    /// Resolves `$dynamicRef` and `$recursiveRef`. Only the root schema can override the target.
    pub(super) fn resolve_dynamic(&self, from: &Scoped<'a>, reference: &str) -> Option<Scoped<'a>> {
        let anchor = split_fragment(reference).1;
        let is_dynamic = |scope: &Scoped<'_>| match anchor {
            "" => scope.value.get("$recursiveAnchor") == Some(&Json::Bool(true)),
            _ => scope.value.get("$dynamicAnchor").and_then(Json::as_str) == Some(anchor),
        };
        let target = self.resolve(from, reference)?;
        let outermost = self.find(self.root.value, anchor);
        outermost.filter(|it| is_dynamic(it) && is_dynamic(&target)).or(Some(target))
    }

    fn find(&self, resource: &Json, fragment: &str) -> Option<Scoped<'a>> {
        let anchors = self.anchors.get(&ptr::from_ref(resource))?;
        if !fragment.starts_with('/') {
            return anchors.get(fragment).cloned();
        }
        let start = anchors.get("")?;
        // Confluent also finds `$defs` under their earlier name.
        start.follow(fragment).or_else(|| {
            start.follow(&format!("/definitions/{}", fragment.strip_prefix("/$defs/")?))
        })
    }

    /// Records the resources and anchors in `scope`. Of two with the same name, the first counts.
    fn index(&mut self, scope: &Scoped<'a>) -> Result<(), SchemaError> {
        if self.anchors.len() > RESOURCES_MAX {
            let message = format!("more than {RESOURCES_MAX} subschemas have an $id: remove some");
            return Err(SchemaError::TooLarge(message));
        }
        let anchors = self.anchors.entry(ptr::from_ref(scope.resource)).or_default();
        if ptr::eq(scope.value, scope.resource) {
            anchors.insert("", scope.clone());
            self.by_uri.entry(scope.base.clone()).or_insert(scope.value);
        }
        let names = ["$anchor", "$dynamicAnchor"].map(|it| scope.value.get(it)?.as_str());
        for name in names.into_iter().flatten().chain(scope.id().map(|id| split_fragment(id).1)) {
            anchors.entry(name).or_insert_with(|| scope.clone());
        }
        for (keyword, value) in scope.value.as_object().into_iter().flatten() {
            let mut visit = |child| self.index(&scope.enter(child));
            match (keyword.as_str(), value) {
                ("const" | "default" | "enum" | "examples", _) => {}
                ("properties" | "definitions" | "$defs", Json::Object(members)) => {
                    members.values().try_for_each(visit)?;
                }
                (_, Json::Array(items)) => items.iter().try_for_each(visit)?,
                _ => visit(value)?,
            }
        }
        Ok(())
    }
}

pub(super) fn split_fragment(uri: &str) -> (&str, &str) {
    uri.split_once('#').unwrap_or((uri, ""))
}

fn join(base: &Url, uri: &str) -> Option<Url> {
    if uri.len() > URI_BYTES_MAX {
        return None;
    }
    base.join(uri).ok().filter(|joined| joined.as_str().len() <= URI_BYTES_MAX)
}
