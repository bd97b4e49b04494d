//! Suggestions for mistyped config names.

/// Longer names get no suggestion.
const MAX_LEN: usize = 128;

/// The candidate with the least edit distance, if at most a third of the name was mistyped.
pub fn nearest<'a>(name: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    if name.len() > MAX_LEN {
        return None;
    }
    let normal = name.to_ascii_lowercase().replace(['_', '-'], ".");
    let close = |distance: usize, candidate: &str| distance * 3 <= name.len().max(candidate.len());
    candidates
        // Skip candidates whose length alone rules them out.
        .filter(|candidate| close(candidate.len().abs_diff(name.len()), candidate))
        .map(|candidate| (strsim::osa_distance(&normal, candidate), candidate))
        .min_by_key(|(distance, candidate)| (*distance, *candidate))
        .filter(|(distance, candidate)| close(*distance, candidate))
        .map(|(_, candidate)| candidate)
}
