//! The start offsets of share groups, which can trail their acknowledgements.

use barnabas_metadata::link::{LinkState, LinkWarning};

use super::observation::Survey;
use super::progress::ProgressByTopic;
use super::round::{Copies, Round};

/// In a promotion, moves the groups without lag to the end of their partitions.
///
/// `earlier` must predate the survey: a later end could include records that arrived after the lag
/// was computed. A promotion only completes if the ends have not moved since.
pub(super) fn advance_drained(
    round: &Round<'_>,
    copies: &Copies<'_>,
    earlier: &ProgressByTopic,
    survey: &mut Survey,
) {
    if round.link.state() != LinkState::Promoting {
        return;
    }
    let end = |(topic, index): &(String, i32)| {
        let progress = earlier.get(&copies.get(topic.as_str())?.linked.topic_id)?;
        progress.observed_end(usize::try_from(*index).ok()?)
    };
    for group in survey.groups.values_mut() {
        for (partition, (offset, _)) in &mut group.offsets {
            if group.lags.get(partition) == Some(&0)
                && let Some(end) = end(partition)
            {
                *offset = end.max(*offset);
            }
        }
    }
}

/// Names the first partition of each share group whose lag is not 0.
pub(super) fn warnings(survey: &Survey) -> Vec<LinkWarning> {
    let findings = survey.groups.iter().filter_map(|(id, group)| {
        let ((topic, index), lag) = group.lags.iter().find(|(_, lag)| **lag != 0)?;
        let lag = if *lag > 0 { format!("a lag of {lag}") } else { "an unknown lag".to_owned() };
        let message = format!(
            "Share group {id} has {lag} in {topic}-{index}. After a cut-over, it gets the records \
             again that it acknowledged above its start offset. Let it reach a lag of 0 first."
        );
        Some((id.as_str(), message))
    });
    LinkWarning::list(LinkWarning::SHARE_GROUP_LAG, findings)
}
