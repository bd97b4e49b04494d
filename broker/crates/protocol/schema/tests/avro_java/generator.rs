//! Generates random Avro schemas. The variants of one seed differ in a few choices.

use std::ops::Range;

use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

/// A schema that the generated ones may reference.
pub(crate) const REFERENCE: &str = r#"{"type":"record","name":"a.Money","fields":[
    {"name":"unit","type":{"type":"enum","name":"Unit","symbols":["EUR"]}}]}"#;

/// Each type with a valid default.
const PRIMITIVES: [(&str, &str); 8] = [
    ("null", "null"),
    ("boolean", "true"),
    ("int", "-0"),
    ("long", "9007199254740993"),
    ("float", "1.50"),
    ("double", "1e-5"),
    ("bytes", "'\\u00ff\\u001f'"),
    ("string", "'\\/ é 😀\\t'"),
];
const ATTRIBUTES: [&str; 8] = [
    "'doc':'a \\' \\\\ \\u2028'",
    "'doc':null",
    "'z':{'b':[1e7,0.001,-2.50],'a':null}",
    "'connect.version':1",
    "'logicalType':'date'",
    "'scale':0,'logicalType':'decimal','precision':2",
    "'order':'DESCENDING'",
    "/* comment */ 'order':'ascending'",
];

pub(crate) fn schema(seed: u64, variant: u64) -> String {
    let mut generator = Generator {
        shared: SmallRng::seed_from_u64(seed),
        own: SmallRng::seed_from_u64(seed ^ (variant << 32)),
        complete: vec!["a.Money".to_owned(), "a.Unit".to_owned()],
        enclosing: Vec::new(),
    };
    let kinds = if seed.is_multiple_of(4) { 5..14 } else { 10..11 };
    generator.schema(kinds, "", 0).0.replace('\'', "\"")
}

/// A type, and usually a valid default for it.
type Generated = (String, Option<&'static str>);

struct Generator {
    /// Choices that all variants share.
    shared: SmallRng,
    /// Deviations of this variant.
    own: SmallRng,
    complete: Vec<String>,
    enclosing: Vec<String>,
}

impl Generator {
    fn choose(&mut self, range: Range<usize>) -> usize {
        let shared = self.shared.random_range(range.clone());
        if self.own.random_ratio(1, 14) { self.own.random_range(range) } else { shared }
    }

    /// Each type has its own seed, so that a deviation does not change its siblings.
    fn schema(&mut self, kinds: Range<usize>, namespace: &str, depth: usize) -> Generated {
        let child = SmallRng::from_rng(&mut self.shared);
        let parent = std::mem::replace(&mut self.shared, child);
        let generated = match self.choose(if depth < 4 { kinds } else { 0..7 }) {
            0..4 => {
                let (name, default) = PRIMITIVES[self.choose(0..8)];
                let forms = [format!("'{name}'"), self.object(vec![format!("'type':'{name}'")])];
                (forms[self.choose(0..2)].clone(), Some(default))
            }
            4 => {
                let index = self.choose(0..self.complete.len());
                (format!("'{}'", self.complete[index]), None)
            }
            5 => (self.named("enum", namespace, depth), Some("'A'")),
            6 => (self.named("fixed", namespace, depth), Some("'ab'")),
            7 => (self.container("'array','items'", namespace, depth), Some("[]")),
            8 => (self.container("'map','values'", namespace, depth), Some("{}")),
            9 | 10 => (self.named("record", namespace, depth), None),
            11 if !self.enclosing.is_empty() => {
                let index = self.choose(0..self.enclosing.len());
                (format!("['null','{}']", self.enclosing[index]), Some("null"))
            }
            _ => {
                let (branches, defaults): (Vec<_>, Vec<_>) = (0..self.choose(1..4))
                    .map(|_| self.schema(0..11, namespace, depth + 1))
                    .unzip();
                (format!("[{}]", branches.join(", ")), defaults.into_iter().flatten().last())
            }
        };
        self.shared = parent;
        generated
    }

    fn container(&mut self, prefix: &str, namespace: &str, depth: usize) -> String {
        let (inner, _) = self.schema(0..14, namespace, depth + 1);
        self.object(vec![format!("'type':{prefix}:{inner}")])
    }

    fn named(&mut self, kind: &str, inherited: &str, depth: usize) -> String {
        let stem = format!("T{}_", self.shared.random::<u32>());
        let name = format!("{stem}{}", self.choose(0..2));
        let (namespace, declaration) = match self.choose(0..6) {
            0 | 1 => ("a", format!("'namespace':'a','name':'{name}'")),
            2 => ("b.c", format!("'name':'b.c.{name}','namespace':'ignored'")),
            3 => ("", format!("'name':'{name}','namespace':''")),
            _ => (inherited, format!("'name':'{name}'")),
        };
        let full_name = format!("{namespace}.{name}").trim_start_matches('.').to_owned();
        let mut members = vec![format!("'type':'{kind}'"), declaration];
        if self.choose(0..2) == 0 {
            members.push(format!("'aliases':['{stem}1','a.{stem}0','{stem}0']"));
        }
        members.push(match kind {
            "fixed" => format!("'size':{}", self.choose(0..3)),
            "enum" => {
                let symbols = ["'A'", "'B'", "'C'"][..self.choose(1..4)].join(",");
                format!("'symbols':[{symbols}]{}", ["", ",'default':'A'"][self.choose(0..2)])
            }
            _ => {
                // Java cannot resolve a recursive name of the null namespace from another one.
                let outer = self.enclosing.len();
                self.enclosing.extend((!namespace.is_empty()).then(|| full_name.clone()));
                let fields =
                    (0..self.choose(1..5)).map(|index| self.field(index, namespace, depth));
                let fields = fields.collect::<Vec<_>>().join(",\n");
                self.enclosing.truncate(outer);
                format!("'fields':[{fields}]")
            }
        });
        self.complete.push(full_name);
        self.object(members)
    }

    fn field(&mut self, index: usize, namespace: &str, depth: usize) -> String {
        let (schema, default) = self.schema(0..14, namespace, depth + 1);
        let (name, alias) = [("f", "g"), ("g", "f")][self.choose(0..2)];
        let mut members = vec![format!("'name':'{name}{index}'"), format!("'type':{schema}")];
        if self.choose(0..2) == 0 {
            members.push(format!("'aliases':['old','{alias}{index}','old']"));
        }
        let default = match self.choose(0..100) {
            0 => Some("'2'"),
            1 => Some("3000000000"),
            2..60 => default,
            _ => None,
        };
        members.extend(default.map(|default| format!("'default':{default}")));
        self.object(members)
    }

    fn object(&mut self, mut members: Vec<String>) -> String {
        let extra = ATTRIBUTES.into_iter().filter(|_| self.own.random_ratio(1, 12));
        members.extend(extra.map(str::to_owned));
        members.shuffle(&mut self.own);
        format!("{{ {} }}", members.join(", "))
    }
}
