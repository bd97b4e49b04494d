//! Checks that each crate's modules have no dependency cycles. `budgets.rs` covers crates.
//!
//! Sibling modules are compared, each including its descendants. A dependency is a `use`, a path in
//! code, or a path in a macro. Re-exports belong to their source module. Items defined in the crate
//! root form one additional module. Tests are excluded.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{Spacing, Span, TokenStream, TokenTree};
use syn::visit::Visit;
use syn::{Attribute, UseTree, Visibility};

mod support;

/// The pseudo-module for items defined in the crate root.
const ROOT: &str = "(root)";

#[test]
fn modules_have_no_cycles() {
    let mut report = String::new();
    for (name, root) in crate_roots() {
        for (_, cycle) in Crate::read(&root).cycles() {
            writeln!(report, "{name}: {cycle}").unwrap();
        }
    }
    assert!(report.is_empty(), "modules depend on each other in cycles:\n{report}");
}

#[test]
fn cli_commands_do_not_import_each_other() {
    let (_, root) = crate_roots().into_iter().find(|(name, _)| name == "barnabas_cli").unwrap();
    let cli = Crate::read(&root);
    let commands = ["commands".to_owned()];
    assert!(cli.modules.contains_key(&commands[..]));
    assert_eq!(cli.uses().get(&commands[..]), None, "move what they share out of commands/");
}

#[test]
fn detects_cycles_in_all_reference_forms() {
    let (none, both) = ("", "a -> b -> a, because of a.rs:1, b.rs:1");
    assert_eq!(cycles("use crate::{b::B, c};", "use crate::Deep; use std::a::A;"), none);
    assert_eq!(cycles("use crate::{b::B, c};", "fn b() { crate::a::a() }"), both);
    assert_eq!(cycles("use super::b::B;", "mod inner { fn b(_: super::super::a::A) {} }"), both);
    assert_eq!(cycles("fn a() { log!(1, crate::b::B) }", "use crate::{Deep, a as c};"), both);
    assert_eq!(cycles("use crate::b;", "#[serde(with = \"crate::a\")] struct B;"), both);
    assert_eq!(
        cycles("use crate::b;", "#[cfg(test)] use crate::a; /// [`crate::a`]\nfn b() {}"),
        none
    );
    assert_eq!(
        cycles("use crate::{b, Hidden};", ""),
        "(root) -> a -> (root), because of lib.rs:3, a.rs:1"
    );
    assert_eq!(
        cycles("mod x { use super::Z; } mod z { use super::x; } use z::Z;", ""),
        "a::x -> a::z -> a::x, because of a.rs:1, a.rs:1"
    );
}

/// The cycles of a fixture crate with the given sources for modules `a` and `b`.
fn cycles(a: &str, b: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let write = |file: &str, text: &str| fs::write(dir.path().join(file), text).unwrap();
    let root = "mod a; mod b; mod c; mod d; #[cfg(test)] mod tests;\n\
                pub use d::Deep; pub struct Root;\n\
                struct Hidden(a::A);";
    write("lib.rs", root);
    write("a.rs", a);
    write("b.rs", b);
    write("c.rs", "pub struct C; #[cfg(test)] mod tests { use crate::a::A; }");
    write("d.rs", "pub struct Deep(crate::c::C);");
    let all = Crate::read(&dir.path().join("lib.rs"));
    all.cycles().into_iter().map(|(_, cycle)| cycle).collect::<Vec<_>>().join("\n")
}

/// Every library and binary of the workspace, with its root file.
fn crate_roots() -> Vec<(String, PathBuf)> {
    let packages = support::workspace_packages();
    let targets = packages.iter().flat_map(|package| package["targets"].as_array().unwrap());
    let shipped = targets.filter(|target| {
        ["lib", "bin", "proc-macro"].contains(&target["kind"][0].as_str().unwrap())
    });
    let text = |value: &serde_json::Value| value.as_str().unwrap().to_owned();
    shipped.map(|target| (text(&target["name"]), text(&target["src_path"]).into())).collect()
}

/// A module path from the crate root.
type Module = Vec<String>;

/// A referenced path and its source location.
struct Reference {
    path: Vec<String>,
    location: String,
}

/// The names in one module.
#[derive(Default)]
struct Names {
    /// Imported paths by local name.
    imports: BTreeMap<String, Vec<String>>,
    references: Vec<Reference>,
}

/// Dependencies between sibling modules, with the location of the first reference.
type Uses = BTreeMap<String, BTreeMap<String, String>>;

struct Crate {
    modules: BTreeMap<Module, Names>,
}

impl Crate {
    fn read(root: &Path) -> Self {
        let dir = root.parent().unwrap();
        let mut modules = BTreeMap::new();
        let mut files = vec![(Module::new(), root.to_owned())];
        while let Some((module, file)) = files.pop() {
            let text = fs::read_to_string(&file).unwrap();
            let syntax =
                syn::parse_file(&text).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
            let name = file.strip_prefix(dir).unwrap().display().to_string();
            let mut reader = Reader { file: name, module, modules, declared: Vec::new() };
            reader.names();
            reader.visit_file(&syntax);
            modules = reader.modules;
            for module in reader.declared {
                let path = dir.join(module.join("/"));
                let flat_file = path.with_extension("rs");
                files.push((
                    module,
                    if flat_file.exists() { flat_file } else { path.join("mod.rs") },
                ));
            }
        }
        Self { modules }
    }

    /// Resolves `path`, written in `scope`, to the module that `user` depends on. Returns `None`
    /// for other crates and for names already covered by a `use`.
    fn owner(&self, user: &Module, scope: &Module, path: &[String]) -> Option<Module> {
        let mut module = scope.clone();
        for (at, name) in path.iter().enumerate() {
            match name.as_str() {
                "crate" => module.clear(),
                "super" => drop(module.pop()),
                "self" => {}
                name => {
                    if at > 0 && !user.starts_with(&module) {
                        break;
                    }
                    let child = [module.clone(), vec![name.to_owned()]].concat();
                    let origin = self.modules[&module].imports.get(name);
                    if self.modules.contains_key(&child) {
                        module = child;
                    } else if let Some(origin) = origin.filter(|origin| origin[0] != name) {
                        return self.owner(user, &module, origin);
                    } else if at == 0 {
                        return None;
                    } else {
                        break;
                    }
                }
            }
        }
        Some(module)
    }

    /// Sibling dependencies, grouped by parent.
    fn uses(&self) -> BTreeMap<&[String], Uses> {
        let mut uses: BTreeMap<&[String], Uses> = BTreeMap::new();
        for (user, names) in &self.modules {
            for reference in &names.references {
                let Some(used) = self.owner(user, user, &reference.path) else { continue };
                let common = user.iter().zip(&used).take_while(|(a, b)| a == b).count();
                let (from, to) = match (user.get(common), used.get(common)) {
                    (Some(from), Some(to)) => (from.as_str(), to.as_str()),
                    (None, Some(to)) if common == 0 => (ROOT, to.as_str()),
                    (Some(from), None) if common == 0 => (from.as_str(), ROOT),
                    _ => continue,
                };
                let siblings = uses.entry(&user[..common]).or_default();
                let used = siblings.entry(from.to_owned()).or_default();
                used.entry(to.to_owned()).or_insert_with(|| reference.location.clone());
            }
        }
        uses
    }

    /// For each module that depends on itself: its parent, and the shortest cycle with the lines
    /// that make it.
    fn cycles(&self) -> Vec<(&[String], String)> {
        let mut cycles = Vec::new();
        for (parent, uses) in self.uses() {
            let mut seen = BTreeSet::new();
            for module in uses.keys() {
                let Some(chain) = shortest_cycle(&uses, module) else { continue };
                if !seen.insert(chain.iter().copied().collect::<BTreeSet<_>>()) {
                    continue;
                }
                let steps = chain.iter().zip(chain.iter().cycle().skip(1));
                let locations: Vec<&str> =
                    steps.map(|(&from, &to)| uses[from][to].as_str()).collect();
                let names = chain.iter().chain([&chain[0]]);
                let names: Vec<String> =
                    names.map(|name| [parent, &[(*name).to_owned()]].concat().join("::")).collect();
                let cycle = format!("{}, because of {}", names.join(" -> "), locations.join(", "));
                cycles.push((parent, cycle));
            }
        }
        cycles
    }
}

/// The shortest cycle through `module`, starting with it.
fn shortest_cycle<'a>(uses: &'a Uses, module: &'a str) -> Option<Vec<&'a str>> {
    let mut before = BTreeMap::new();
    let mut next = VecDeque::from([module]);
    while let Some(from) = next.pop_front() {
        for to in uses.get(from).into_iter().flat_map(BTreeMap::keys) {
            if to == module {
                let mut chain = vec![from];
                while let Some(&earlier) = before.get(chain[chain.len() - 1]) {
                    chain.push(earlier);
                }
                chain.reverse();
                return Some(chain);
            }
            if !before.contains_key(to.as_str()) {
                before.insert(to.as_str(), from);
                next.push_back(to);
            }
        }
    }
    None
}

/// Reads the names of one file.
struct Reader {
    file: String,
    /// The module that is being read; empty for the root.
    module: Module,
    modules: BTreeMap<Module, Names>,
    /// Modules in files of their own.
    declared: Vec<Module>,
}

impl Reader {
    fn names(&mut self) -> &mut Names {
        self.modules.entry(self.module.clone()).or_default()
    }

    fn reference(&mut self, path: Vec<String>, span: Span) {
        let location = format!("{}:{}", self.file, span.start().line);
        self.names().references.push(Reference { path, location });
    }

    fn use_tree(&mut self, tree: &UseTree, before: &[String], is_facade: bool) {
        let (ident, local) = match tree {
            UseTree::Group(group) => {
                group.items.iter().for_each(|it| self.use_tree(it, before, is_facade));
                return;
            }
            UseTree::Path(path) => {
                let path_so_far = [before, &[path.ident.to_string()]].concat();
                return self.use_tree(&path.tree, &path_so_far, is_facade);
            }
            UseTree::Glob(glob) => {
                return self.reference(before.to_vec(), glob.star_token.spans[0]);
            }
            UseTree::Name(name) => (&name.ident, &name.ident),
            UseTree::Rename(rename) => (&rename.ident, &rename.rename),
        };
        let path = [before, &[ident.to_string()]].concat();
        self.names().imports.insert(local.to_string(), path.clone());
        if !is_facade {
            self.reference(path, ident.span());
        }
    }

    /// Records the paths inside a macro or an attribute.
    fn tokens(&mut self, tokens: TokenStream) {
        let mut path: Vec<String> = Vec::new();
        let mut colons = 0;
        for token in tokens {
            match token {
                TokenTree::Ident(ident) => {
                    if colons != 2 {
                        path.clear();
                    }
                    path.push(ident.to_string());
                    if path.len() > 1 {
                        self.reference(path.clone(), ident.span());
                    }
                    colons = 0;
                }
                TokenTree::Punct(punct) if punct.as_char() == ':' => {
                    colons += 1;
                    if colons == 1 && punct.spacing() == Spacing::Alone {
                        path.clear();
                    }
                }
                TokenTree::Punct(_) => colons = 0,
                TokenTree::Group(group) => {
                    colons = 0;
                    self.tokens(group.stream());
                }
                TokenTree::Literal(literal) => {
                    colons = 0;
                    if let syn::Lit::Str(text) = syn::Lit::new(literal)
                        && let Ok(path) = text.parse::<syn::Path>()
                    {
                        self.visit_path(&path);
                    }
                }
            }
        }
    }
}

impl<'ast> Visit<'ast> for Reader {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if !is_test(attributes(item)) {
            syn::visit::visit_item(self, item);
        }
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        if !is_test(&function.attrs) {
            syn::visit::visit_impl_item_fn(self, function);
        }
    }

    fn visit_item_mod(&mut self, module: &'ast syn::ItemMod) {
        self.module.push(module.ident.to_string());
        self.names();
        match module.content {
            Some(_) => syn::visit::visit_item_mod(self, module),
            None => self.declared.push(self.module.clone()),
        }
        self.module.pop();
    }

    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        let is_facade = self.module.is_empty() && !matches!(item.vis, Visibility::Inherited);
        self.use_tree(&item.tree, &[], is_facade);
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        if path.segments.len() > 1 {
            let names = path.segments.iter().map(|it| it.ident.to_string()).collect();
            self.reference(names, path.segments[0].ident.span());
        }
        syn::visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.visit_path(&call.path);
        self.tokens(call.tokens.clone());
    }

    fn visit_meta_list(&mut self, list: &'ast syn::MetaList) {
        self.tokens(list.tokens.clone());
    }
}

fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute.parse_args::<syn::Path>().is_ok_and(|path| path.is_ident("test"))
    })
}

fn attributes(item: &syn::Item) -> &[Attribute] {
    match item {
        syn::Item::Const(item) => &item.attrs,
        syn::Item::Enum(item) => &item.attrs,
        syn::Item::Fn(item) => &item.attrs,
        syn::Item::Impl(item) => &item.attrs,
        syn::Item::Mod(item) => &item.attrs,
        syn::Item::Static(item) => &item.attrs,
        syn::Item::Struct(item) => &item.attrs,
        syn::Item::Trait(item) => &item.attrs,
        syn::Item::Type(item) => &item.attrs,
        syn::Item::Use(item) => &item.attrs,
        _ => &[],
    }
}
