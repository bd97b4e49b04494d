//! Schemas and values in these tests use `'` for `"`.

mod logical;
mod records;
mod schemas;

use crate::{Format, Schema, SchemaError};

fn quoted(text: &str) -> String {
    text.replace('\'', "\"")
}

fn parse(text: &str) -> Result<Schema, SchemaError> {
    Schema::parse(Format::Avro, &quoted(text), &[])
}

fn record(name: &str, fields: &str) -> String {
    format!("{{'type':'record','name':'{name}','fields':[{fields}]}}")
}

/// A union of the records `R0` to `R{count}`. Each has two fields of the previous one.
fn doubling_records(count: usize) -> String {
    let records = (1..=count).map(|index| {
        let field = |name| format!("{{'name':'{name}','type':'R{}','default':{{}}}}", index - 1);
        record(&format!("R{index}"), &[field("a"), field("b")].join(","))
    });
    format!("[{},{}]", record("R0", ""), records.collect::<Vec<_>>().join(","))
}
