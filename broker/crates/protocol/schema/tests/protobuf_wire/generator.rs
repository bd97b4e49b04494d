//! Generates valid `.proto` files with members in any order and varied spelling.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// Field types, each with a valid default.
const SCALARS: &[(&str, &str)] = &[
    ("int32", "-0x10"),
    ("uint64", "18446744073709551615"),
    ("sint64", "017"),
    ("fixed32", "0"),
    ("double", "1.50e3"),
    ("float", "-inf"),
    ("bool", "true"),
    ("bytes", "'abc'"),
    ("string", r#"'it\'s' " \"é\"\x41\101\t\a\\ // text""#),
    ("Kind", "FIRST"),
];

pub(crate) fn file(seed: u64) -> String {
    let mut random = StdRng::seed_from_u64(seed);
    let is_proto3 = random.random();
    Generator { random, is_proto3, last_number: 0 }.file()
}

struct Generator {
    random: StdRng,
    is_proto3: bool,
    last_number: u32,
}

impl Generator {
    fn file(&mut self) -> String {
        let syntax: &[_] =
            if self.is_proto3 { &["syntax='proto3';"] } else { &["syntax = \"proto2\" ;", ""] };
        let header = [
            self.pick(syntax),
            self.pick(&["", "package a;", "package a.b.v1;"]),
            self.pick(&["", "import public 'google/type/date.proto';"]),
            "import 'google/protobuf/duration.proto';",
            self.pick(&["", "option go_package = 'a/b'; option optimize_for = SPEED;"]),
            "enum Kind { FIRST = 0; }",
            if self.is_proto3 {
                "message Base {}"
            } else {
                "message Base { extensions 1 to max; }"
            },
        ];
        header.join("\n")
            + &self.some(8, |it| match it.random.random_range(0..6) {
                0 => it.service(),
                _ => it.definition(0),
            })
    }

    fn definition(&mut self, depth: usize) -> String {
        let n = self.number();
        match self.random.random_range(0..7) {
            0 => self.option_statement(),
            1 if !self.is_proto3 => format!("extend Base {{ {} }}", self.field("optional")),
            3.. if depth < 3 => format!("message M{n}{{{}}}", self.some(8, |it| it.member(depth))),
            _ => format!("enum E{n} {{ Z{n} = 0; {} }}", self.some(4, Self::enum_member)),
        }
    }

    fn member(&mut self, depth: usize) -> String {
        let n = self.number();
        let label =
            self.pick(&["optional", "repeated", if self.is_proto3 { "" } else { "required" }]);
        match self.random.random_range(0..12) {
            0 | 1 => self.definition(depth + 1),
            2 => self.reserved(),
            3 => {
                let rest = self.some(3, |it| match it.random.random_range(0..4) {
                    0 => it.option_statement(),
                    _ => it.field(""),
                });
                format!("oneof o{n} {{ {} {rest} }}", self.field(""))
            }
            4 => {
                let key = self.pick(&["string", "sint32", "bool"]);
                format!("map < {key},{}> m_{n} = {n};", self.pick(&["bytes", "Base", "Kind"]))
            }
            5 if !self.is_proto3 => {
                format!("{label} group G{n} = {n} {{{}}}", self.some(2, |it| it.field("optional")))
            }
            6 if !self.is_proto3 => format!("extensions {n} to {}, {};", n + 1, n + 2),
            _ => self.field(label),
        }
    }

    fn field(&mut self, label: &str) -> String {
        let n = self.number();
        let (mut kind, default) = self.pick(SCALARS);
        let mut options = Vec::new();
        if self.random.random_ratio(1, 5) {
            options.push(format!("json_name='j{n}'"));
        }
        if self.random.random_ratio(1, 4) {
            kind = self.pick(&["Base", "google.protobuf.Duration", ".google.protobuf.Duration"]);
        } else if !self.is_proto3 && label != "repeated" && self.random.random() {
            options.push(format!("default={default}"));
        }
        let number = if self.random.random() { n.to_string() } else { format!("{n:#x}") };
        format!("{label} {kind}\tf_{n}={number}{};", self.option_list(options))
    }

    fn enum_member(&mut self) -> String {
        let n = self.number();
        match self.random.random_range(0..5) {
            0 => self.reserved(),
            1 => self.option_statement(),
            _ => format!("V{n} = {}{n}{};", self.pick(&["", "-"]), self.option_list(Vec::new())),
        }
    }

    fn reserved(&mut self) -> String {
        let n = self.number();
        if self.random.random() {
            return format!("reserved 'r{n}',\"q{n}\";");
        }
        format!("reserved {},{n} to {};", n + 2, n + self.pick(&[0, 1]))
    }

    fn service(&mut self) -> String {
        let methods = self.some(3, |it| {
            let [input, output] = [(); 2].map(|()| it.pick(&["Base", "stream Base"]));
            let block = format!("{{{}}}", it.some(2, Self::option_statement));
            format!("rpc R{}({input})returns({output}){}", it.number(), it.pick(&[";", &block]))
        });
        format!("service S{} {{{methods}{}}}", self.number(), self.some(1, Self::option_statement))
    }

    fn option_list(&mut self, mut options: Vec<String>) -> String {
        while self.random.random_ratio(1, 4) {
            options.push(self.option());
        }
        if self.random.random_ratio(1, 8) {
            options.push("deprecated=true".to_owned());
        }
        if options.is_empty() { String::new() } else { format!("[{}]", options.join(",")) }
    }

    fn option_statement(&mut self) -> String {
        format!("option {};", self.option())
    }

    fn option(&mut self) -> String {
        let path = self.pick(&["", "", ".a", ".a.b", ".(x.y).c"]);
        format!("(custom.o{}){path} = {}", self.number(), self.value(0))
    }

    fn value(&mut self, depth: usize) -> String {
        if depth == 2 || self.random.random() {
            return self
                .pick(&["1", "-2.50", "0xFF", "false", "NAME", "'é' 'b'", "\"\""])
                .to_owned();
        }
        let entries = self.some(3, |it| {
            let key = it.pick(&["a", "b", "[x.y]"]);
            let value = it.value(depth + 1);
            let (one, two) = (format!("[{value}]"), format!("[{value},{value}]"));
            let value = it.pick(&["[]", &value, &value, &one, &two]);
            format!("{key}:{value}{}", it.pick(&["", ",", ";"]))
        });
        format!("{{{entries}}}")
    }

    /// Up to `max` items, with whitespace or comments between them.
    fn some(&mut self, max: u32, item: impl Fn(&mut Self) -> String) -> String {
        let separators = [" ", "\n", "\r\n\r\n", " // trailing }\n", "\n/* leading ' */\n"];
        (0..self.random.random_range(0..=max))
            .map(|_| item(self) + self.pick(&separators))
            .collect()
    }

    /// The first of three numbers that the file has not used, in no particular order.
    fn number(&mut self) -> u32 {
        self.last_number += 3;
        self.last_number + self.pick(&[0, 100_000])
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.random.random_range(0..items.len())]
    }
}
