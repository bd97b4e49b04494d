//! Encodes JSON text while it is parsed, if the members of its records are in the schema's order.
//!
//! Only unions, maps and logical types are parsed into trees. `None` leaves the text to the encoder
//! of whole trees, which also reports all errors.

use super::{Encoder, VALUE_COST_BYTES};
use crate::avro::binary::{check_depth, put_long};
use crate::avro::model::{Fields, Kind, Model, TypeId};
use crate::decoded::DecimalBytes;
use crate::tree::{Parser, Token};

pub(in crate::avro) fn encode_text(
    model: &Model,
    text: &[u8],
    decimals: DecimalBytes,
) -> Option<Vec<u8>> {
    let (mut parser, mut encoder) = (Parser::of_input(text).ok()?, Encoder::new(model, decimals));
    encoder.out.reserve(text.len() / 2);
    encoder.next_value(model.root, &mut parser, 0)?;
    parser.finish().ok()?;
    encoder.finish().ok()
}

impl Encoder<'_> {
    fn next_value(&mut self, id: TypeId, parser: &mut Parser<'_>, depth: usize) -> Option<()> {
        check_depth(depth).ok()?;
        let schema = &self.model.types[id];
        let is_plain = || schema.logical_type().is_none();
        match (&schema.kind, parser.token(depth).ok()?) {
            (Kind::Record(fields), Token::Object) => self.next_fields(fields, parser, depth)?,
            (Kind::Array(id), Token::Array) => self.next_items(*id, parser, depth)?,
            (Kind::Int | Kind::Long | Kind::Float | Kind::Double, Token::Number(text))
                if is_plain() =>
            {
                self.scalar(&schema.kind, text, false).ok()?;
            }
            (Kind::String | Kind::Enum { .. }, Token::String(text)) if is_plain() => {
                self.scalar(&schema.kind, &text, true).ok()?;
            }
            (_, token) => return self.value(id, &parser.tree(token, depth).ok()?, depth).ok(),
        }
        self.size.add(VALUE_COST_BYTES).ok()
    }

    /// A member that is out of order, repeated or unknown is never consumed.
    fn next_fields(
        &mut self,
        fields: &Fields,
        parser: &mut Parser<'_>,
        depth: usize,
    ) -> Option<()> {
        let mut is_first = true;
        let mut next = parser.next_name(&mut is_first).ok()?;
        for (name, field) in fields {
            if next.as_deref() == Some(name.as_str()) {
                self.size.add(2 * name.len()).ok()?;
                self.next_value(field.type_id, parser, depth + 1)?;
                next = parser.next_name(&mut is_first).ok()?;
            } else {
                self.field(name, field, None, depth).ok()?;
            }
        }
        next.is_none().then_some(())
    }

    fn next_items(&mut self, id: TypeId, parser: &mut Parser<'_>, depth: usize) -> Option<()> {
        let (start, mut count, mut is_first) = (self.out.len(), 0, true);
        while parser.has_next(b']', &mut is_first).ok()? {
            self.next_value(id, parser, depth + 1)?;
            count += 1;
        }
        if count > 0 {
            let items = self.out.len() - start;
            put_long(&mut self.out, count);
            self.out[start..].rotate_left(items);
        }
        self.out.push(0);
        Some(())
    }
}
