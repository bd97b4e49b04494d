//! Compares `allOf`, `anyOf`, `oneOf` and `not`, and subschemas of different shapes.

use std::collections::VecDeque;

use super::changes::*;
use super::view::{Pair, View};
use super::{Checked, Comparison};

type Branches<'a> = [(Option<usize>, View<'a>)];

impl<'a> Comparison<'a> {
    /// One alternative of the reader may accept the writer, or the reader may accept one of the
    /// writer's conditions.
    pub(super) fn compare_unlike(&mut self, pair: Pair<'a>) -> Checked {
        let Pair { reader, writer } = pair;
        // Kafka Connect has changed the JSON type of decimals between its versions.
        if reader.node().is_connect_bytes && writer.node().is_connect_bytes {
            return Ok(());
        }
        let combined = [reader, writer].into_iter().find(|it| it.combinator().is_some());
        self.budget.spend(combined.map_or(0, |it| it.node().weight / 2))?;
        let (read, written) = (reader.branches(), writer.branches());
        let mut candidates = Vec::new();
        if read.len() == 1 || reader.combinator() != Some("allOf") {
            candidates.extend(read.iter().map(|it| Pair { reader: it.1, writer }));
        }
        if written.len() == 1 || writer.combinator() == Some("allOf") {
            candidates.extend(written.iter().map(|it| Pair { reader, writer: it.1 }));
        }
        for candidate in candidates {
            if self.accepts(candidate)? {
                return Ok(());
            }
        }
        self.add_shapes(TYPE_CHANGED, pair);
        Ok(())
    }

    pub(super) fn compare_negations(&mut self, pair: Pair<'a>) -> Checked {
        if let (Some(writer), Some(reader)) = (pair.reader.child("not"), pair.writer.child("not"))
            && !self.accepts(Pair { reader, writer })?
        {
            self.add(Step::Keyword("not"), NOT_TYPE_EXTENDED);
        }
        Ok(())
    }

    /// Each branch of the schema with fewer branches needs a compatible branch of its own.
    pub(super) fn compare_combined(&mut self, pair: Pair<'a>) -> Checked {
        let (read, written) = (pair.reader.branches(), pair.writer.branches());
        let keywords = [pair.reader, pair.writer].map(|it| it.combinator().unwrap_or_default());
        match (keywords, read.len(), written.len()) {
            (["anyOf", _], ..) | (["oneOf", _], _, 1) | ([_, "allOf"], 1, _) | (_, 1, 1) => {}
            ([reader, writer], ..) if reader == writer => {}
            _ => {
                self.add_shapes(COMBINED_TYPE_CHANGED, pair);
                return Ok(());
            }
        }
        if keywords[0] == "allOf" && read.len() > written.len() {
            self.add_shapes(PRODUCT_TYPE_EXTENDED, pair);
        } else if keywords[1] != "allOf" && read.len() < written.len() {
            self.add_shapes(SUM_TYPE_NARROWED, pair);
        }
        let (mut partners, mut unmatched) = (vec![None; read.len()], Vec::new());
        for start in 0..written.len() {
            if !self.augment(start, &read, &written, &mut partners)? {
                unmatched.push(written[start]);
            }
        }
        if unmatched.is_empty() || !partners.contains(&None) {
            return Ok(());
        }
        self.add(Step::Here, COMBINED_TYPE_SUBSCHEMAS_CHANGED);
        // The remaining branches are probably two versions of the same one.
        let free = read.iter().zip(partners).filter(|(_, partner)| partner.is_none());
        for ((&(index, reader), _), (_, writer)) in free.zip(unmatched) {
            let step = index.map_or(Step::Here, |index| Step::Item(keywords[0], index));
            self.descend(step, Pair { reader, writer })?;
        }
        Ok(())
    }

    /// Extends a bipartite matching by the writer's branch `start`, along the shortest augmenting
    /// path. `partners` maps the reader's branches to the writer's.
    fn augment(
        &mut self,
        start: usize,
        read: &Branches<'a>,
        written: &Branches<'a>,
        partners: &mut [Option<usize>],
    ) -> Checked<bool> {
        // A writer's branch that seeks a partner, and the reader's branch that it would give up.
        let mut seekers = VecDeque::from([(start, None)]);
        let mut reached_by = vec![None; read.len()];
        while let Some(seeker) = seekers.pop_front() {
            // Free branches first: unchanged lists then need one comparison per branch.
            let free = (0..read.len()).filter(|index| partners[*index].is_none());
            let taken = (0..read.len()).filter(|index| partners[*index].is_some());
            self.budget.spend(read.len() / 64)?;
            for index in free.chain(taken) {
                let pair = Pair { reader: read[index].1, writer: written[seeker.0].1 };
                if reached_by[index].is_some() || !self.accepts(pair)? {
                    continue;
                }
                reached_by[index] = Some(seeker);
                if let Some(partner) = partners[index] {
                    seekers.push_back((partner, Some(index)));
                    continue;
                }
                let mut next = Some(index);
                while let Some(index) = next
                    && let Some((partner, given_up)) = reached_by[index]
                {
                    partners[index] = Some(partner);
                    next = given_up;
                }
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn add_shapes(&mut self, change: &'static Change, pair: Pair<'a>) {
        let finding = match [pair.reader, pair.writer].map(View::describe) {
            [reader, writer] if reader == writer => Finding::Change(change, String::new()),
            [reader, writer] => Finding::between(change, &reader, &writer),
        };
        self.findings.push((Step::Here, finding));
    }
}
