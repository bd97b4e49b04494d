//! Decides whether a reader's schema accepts the records of a writer's schema.
//!
//! The verdicts are those of Confluent Schema Registry, which compares structure. Like Confluent,
//! this ignores changes within `if`, `then`, `else`, `contains`, `propertyNames`,
//! `patternProperties` and `format`.

mod assertions;
mod changes;
mod combined;
mod containers;
mod view;

use std::collections::{HashMap, HashSet};

use self::changes::{Change, Finding, Step};
use self::view::{Pair, PairId, Shape, View};
use super::graph::{Graph, Type};
use super::pattern::Pattern;
use crate::compatibility::{Incompatibility, Policy};
use crate::error::SchemaError;
use crate::limits::{Budget, INCOMPATIBILITIES_MAX};

/// Pairs of subschemas that are being compared at the same time.
const DEPTH_MAX: usize = 160;
/// Also pays for the memory of the pair's verdict.
const STEPS_PER_PAIR: usize = 4;

type Checked<T = ()> = Result<T, SchemaError>;

pub(super) fn check(
    reader: &Graph,
    writer: &Graph,
    policy: Policy,
) -> Checked<Vec<Incompatibility>> {
    reader.check_resolved()?;
    writer.check_resolved()?;
    if reader == writer {
        return Ok(Vec::new());
    }
    let mut comparison = Comparison { policy, ..Comparison::default() };
    let root = Pair { reader: View::root(reader), writer: View::root(writer) };
    comparison.accepts(root)?;
    Ok(comparison.report(root.id()))
}

enum Verdict<'a> {
    /// Being compared. A recursive schema that returns to the pair assumes that it is compatible.
    Pending {
        is_assumed: bool,
    },
    Compatible,
    Incompatible(Box<[(Step<'a>, Finding)]>),
}

#[derive(Default)]
struct Comparison<'a> {
    policy: Policy,
    budget: Budget,
    depth: usize,
    verdicts: HashMap<PairId, Verdict<'a>>,
    /// Compatible pairs in the order of their verdicts, to revoke those after a wrong assumption.
    accepted: Vec<PairId>,
    /// The findings for all pending pairs, innermost last.
    findings: Vec<(Step<'a>, Finding)>,
    patterns: HashMap<&'a str, Option<Pattern>>,
}

impl<'a> Comparison<'a> {
    /// Compares `pair` without reporting its findings for the enclosing pair.
    fn accepts(&mut self, pair: Pair<'a>) -> Checked<bool> {
        self.budget.spend(1)?;
        match self.verdicts.get_mut(&pair.id()) {
            Some(Verdict::Pending { is_assumed }) => {
                *is_assumed = true;
                return Ok(true);
            }
            Some(verdict) => return Ok(matches!(verdict, Verdict::Compatible)),
            None if self.depth == DEPTH_MAX => {
                return Err(SchemaError::TooComplex(format!(
                    "the schema nests more than {DEPTH_MAX} subschemas: simplify or split it"
                )));
            }
            None => {}
        }
        self.budget.spend(STEPS_PER_PAIR)?;
        self.verdicts.insert(pair.id(), Verdict::Pending { is_assumed: false });
        let (first_finding, first_accepted) = (self.findings.len(), self.accepted.len());
        self.depth += 1;
        self.compare(pair)?;
        self.depth -= 1;
        if self.findings.len() == first_finding {
            self.verdicts.insert(pair.id(), Verdict::Compatible);
            self.accepted.push(pair.id());
            return Ok(true);
        }
        self.budget.spend(self.findings.len() - first_finding)?;
        let verdict = Verdict::Incompatible(self.findings.drain(first_finding..).collect());
        let previous = self.verdicts.insert(pair.id(), verdict);
        if matches!(previous, Some(Verdict::Pending { is_assumed: true })) {
            for id in self.accepted.drain(first_accepted..) {
                self.verdicts.remove(&id);
            }
        }
        Ok(false)
    }

    /// Compares `pair` and reports its findings under `step`.
    fn descend(&mut self, step: Step<'a>, pair: Pair<'a>) -> Checked {
        if !self.accepts(pair)? {
            self.findings.push((step, Finding::Nested(pair.id())));
        }
        Ok(())
    }

    fn compare(&mut self, pair: Pair<'a>) -> Checked {
        let Pair { reader, writer } = pair;
        if reader.shape == Shape::Any || writer.shape == Shape::Never {
            return Ok(());
        }
        if !reader.resembles(writer) {
            return self.compare_unlike(pair);
        }
        self.budget.spend((reader.node().weight + writer.node().weight) / 2)?;
        match reader.shape {
            Shape::Typed(Type::Object) => self.compare_objects(pair)?,
            Shape::Typed(Type::Array) => self.compare_arrays(pair)?,
            Shape::Not => self.compare_negations(pair)?,
            _ if reader.combinator().is_some() => self.compare_combined(pair)?,
            _ => {}
        }
        self.compare_assertions(pair);
        Ok(())
    }

    fn add(&mut self, step: Step<'a>, change: &'static Change) {
        if self.policy == Policy::Strict || !change.is_lenient {
            self.findings.push((step, Finding::Change(change, String::new())));
        }
    }

    /// Lists the findings with their paths. A shared definition is reported at its first use.
    fn report(&self, root: PairId) -> Vec<Incompatibility> {
        let (mut found, mut reported) = (Vec::new(), HashSet::new());
        let root = Finding::Nested(root);
        let mut pending = vec![("#".to_owned(), &root)];
        while found.len() < INCOMPATIBILITIES_MAX
            && let Some((path, finding)) = pending.pop()
        {
            match finding {
                Finding::Change(change, detail) => found.push(change.at(path, detail)),
                Finding::Nested(id) => {
                    if let Some(Verdict::Incompatible(nested)) = self.verdicts.get(id)
                        && reported.insert(id)
                    {
                        let nested = nested.iter().take(INCOMPATIBILITIES_MAX).rev();
                        pending.extend(nested.map(|(step, it)| (step.extend(&path), it)));
                    }
                }
            }
        }
        found
    }
}
