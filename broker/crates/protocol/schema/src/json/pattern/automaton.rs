//! A Thompson NFA over characters, whose matcher counts its work.
//!
//! The `regex` crate expands a Unicode class into UTF-8 states once per repetition, so that
//! `\p{L}{1,40}` takes 2 MiB, plus a cache per thread. Here repetitions share the class.

use std::collections::HashMap;

use regex_syntax::hir::{Class, ClassUnicodeRange, Hir, HirKind, Look, Repetition};

use crate::memory;

const STATES_MAX: usize = 1 << 16;
/// Expressions visited while building. Empty groups add no state.
const EXPRESSIONS_MAX: usize = 4 * STATES_MAX;
const VISITS_PER_STEP: usize = 64;

type StateId = u32;

pub(in crate::json) struct Pattern {
    states: Vec<State>,
    classes: Vec<CharClass>,
    start: StateId,
    is_anchored: bool,
}

#[derive(Clone, Copy)]
enum State {
    Match,
    Char(char, StateId),
    Class(u32, StateId),
    Look(Look, StateId),
    Split(StateId, StateId),
}

struct CharClass {
    ascii: u128,
    ranges: Vec<ClassUnicodeRange>,
}

/// Buffers that consecutive matches reuse.
#[derive(Default)]
pub(in crate::json) struct Scratch {
    /// The last position at which each state was visited.
    visited: Vec<u64>,
    /// Counts characters across matches, so that `visited` needs no reset.
    position: u64,
    current: Vec<StateId>,
    next: Vec<StateId>,
}

impl Pattern {
    /// The automaton, unless it is too large, and the number of expressions visited.
    pub(super) fn build(syntax: &Hir) -> (Option<Self>, usize) {
        let mut builder = Builder { states: vec![State::Match], ..Builder::default() };
        let start = builder.expression(syntax, 0);
        let Builder { mut states, classes, expressions, .. } = builder;
        states.shrink_to_fit();
        let is_anchored = syntax.properties().look_set_prefix().contains(Look::Start);
        (start.map(|start| Self { states, classes, start, is_anchored }), expressions)
    }

    pub(in crate::json) fn retained_bytes(&self) -> usize {
        memory::list(&self.states, |_| 0)
            + memory::list(&self.classes, |it| memory::list(&it.ranges, |_| 0))
    }

    /// Whether `text` contains a match, and the steps taken. Gives up beyond `steps_max`.
    pub(in crate::json) fn search(
        &self,
        text: &str,
        scratch: &mut Scratch,
        steps_max: usize,
    ) -> (bool, usize) {
        let Scratch { visited, position, current, next } = scratch;
        let mut visits = self.states.len().saturating_sub(visited.len()) / 16;
        visited.resize(visited.len().max(self.states.len()), 0);
        current.clear();
        next.clear();
        let (mut rest, mut before) = (text.chars(), None);
        loop {
            let after = rest.next();
            *position += 1;
            if before.is_none() || !self.is_anchored {
                current.push(self.start);
            }
            while let Some(id) = current.pop() {
                if std::mem::replace(&mut visited[id as usize], *position) == *position {
                    continue;
                }
                visits += 1;
                match (self.states[id as usize], after) {
                    (State::Match, _) => return (true, 1 + visits / VISITS_PER_STEP),
                    (State::Char(wanted, to), Some(it)) if wanted == it => next.push(to),
                    (State::Class(class, to), Some(it)) if self.classes[class as usize].has(it) => {
                        next.push(to);
                    }
                    (State::Look(look, to), _) if holds(look, before, after) => current.push(to),
                    (State::Split(first, second), _) => current.extend([first, second]),
                    _ => {}
                }
            }
            let steps = 1 + visits / VISITS_PER_STEP;
            if after.is_none() || self.is_anchored && next.is_empty() || steps > steps_max {
                return (false, steps);
            }
            std::mem::swap(current, next);
            before = after;
        }
    }
}

impl CharClass {
    fn new(class: &Class) -> Option<Self> {
        let ranges = match class {
            Class::Unicode(class) => class.ranges().to_vec(),
            Class::Bytes(class) => class.to_unicode_class()?.ranges().to_vec(),
        };
        let members = ranges.iter().flat_map(|it| it.start()..=it.end()).take_while(char::is_ascii);
        Some(Self { ascii: members.fold(0, |bits, it| bits | 1 << u32::from(it)), ranges })
    }

    fn has(&self, character: char) -> bool {
        if character.is_ascii() {
            return self.ascii >> u32::from(character) & 1 == 1;
        }
        let index = self.ranges.partition_point(|it| it.end() < character);
        self.ranges.get(index).is_some_and(|it| it.start() <= character)
    }
}

fn holds(look: Look, before: Option<char>, after: Option<char>) -> bool {
    let is_boundary =
        |is_word: fn(char) -> bool| before.is_some_and(is_word) != after.is_some_and(is_word);
    match look {
        Look::Start => before.is_none(),
        Look::End => after.is_none(),
        Look::WordAscii => is_boundary(|it| it.is_ascii_alphanumeric() || it == '_'),
        // Translation leaves no other assertion than `\B`.
        _ => !is_boundary(regex_syntax::is_word_character),
    }
}

#[derive(Default)]
struct Builder {
    states: Vec<State>,
    classes: Vec<CharClass>,
    class_ids: HashMap<*const Class, u32>,
    expressions: usize,
}

impl Builder {
    /// Adds states that match `syntax` and continue at `next`. Returns the first of them.
    fn expression(&mut self, syntax: &Hir, next: StateId) -> Option<StateId> {
        self.expressions += 1;
        match syntax.kind() {
            _ if self.expressions > EXPRESSIONS_MAX => None,
            HirKind::Empty => Some(next),
            HirKind::Literal(literal) => {
                let mut characters = str::from_utf8(&literal.0).ok()?.chars();
                characters.try_rfold(next, |next, it| self.add(State::Char(it, next)))
            }
            HirKind::Class(class) => {
                let unused = self.classes.len() as u32;
                let id = *self.class_ids.entry(class).or_insert(unused);
                if id == unused {
                    self.classes.push(CharClass::new(class)?);
                }
                self.add(State::Class(id, next))
            }
            HirKind::Look(look) => self.add(State::Look(*look, next)),
            HirKind::Repetition(repetition) => self.repetition(repetition, next),
            HirKind::Capture(group) => self.expression(&group.sub, next),
            HirKind::Concat(all) => {
                all.iter().try_rfold(next, |next, it| self.expression(it, next))
            }
            HirKind::Alternation(branches) => {
                let first = self.expression(branches.first()?, next)?;
                branches[1..].iter().try_fold(first, |others, branch| {
                    let start = self.expression(branch, next)?;
                    self.add(State::Split(start, others))
                })
            }
        }
    }

    fn repetition(&mut self, repetition: &Repetition, next: StateId) -> Option<StateId> {
        let Repetition { min, max, sub, .. } = repetition;
        let (tail, copies) = if let Some(max) = max {
            // Each optional copy skips all later ones, which keeps few states active.
            let tail = (*min..*max).try_fold(next, |later, _| {
                let start = self.expression(sub, later)?;
                self.add(State::Split(start, next))
            });
            (tail?, *min)
        } else {
            let split = self.add(State::Match)?;
            let start = self.expression(sub, split)?;
            self.states[split as usize] = State::Split(start, next);
            min.checked_sub(1).map_or((split, 0), |copies| (start, copies))
        };
        (0..copies).try_fold(tail, |next, _| self.expression(sub, next))
    }

    fn add(&mut self, state: State) -> Option<StateId> {
        self.expressions += 1;
        let id = Some(self.states.len()).filter(|id| *id < STATES_MAX)?;
        self.states.push(state);
        Some(id as StateId)
    }
}
