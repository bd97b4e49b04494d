//! Carries out the steps of many topics.

use std::collections::BTreeMap;

use super::plan::Requests;
use crate::kafka::{Admin, Answers, Error, NewTopic, Refusal};

/// Most topics in one request that changes something.
const CHANGES_MAX: usize = 200;
/// Most records that the controllers make of one request. They refuse what is more.
const RECORDS_MAX: usize = 10_000;
/// What a topic without a number of partitions counts for: the default of the brokers is not known.
const DEFAULT_PARTITIONS: usize = 100;

/// Sends the requests. Answers with the topics that Kafka refused something for.
///
/// # Errors
/// The cluster did not answer; some requests may have been carried out.
pub(super) async fn apply(
    admin: &Admin,
    requests: Requests,
) -> Result<BTreeMap<String, Refusal>, Error> {
    let mut refusals = BTreeMap::new();
    let count = |partitions: i32| usize::try_from(partitions).unwrap_or(DEFAULT_PARTITIONS);
    let created = |topic: &NewTopic| 1 + topic.configs.len() + count(topic.partitions);
    for topics in in_parts::<_, Vec<_>>(requests.create, created) {
        collect(&mut refusals, admin.create_topics(&topics).await?);
    }
    // Only the new total is known here: it is never less than what is added.
    for totals in in_parts::<_, BTreeMap<_, _>>(requests.partitions, |(_, total)| count(*total)) {
        collect(&mut refusals, admin.create_partitions(&totals, &requests.placed).await?);
    }
    for changes in in_parts::<_, BTreeMap<_, _>>(requests.configs, |(_, change)| change.len()) {
        collect(&mut refusals, admin.alter_configs(&changes).await?);
    }
    for topics in in_parts::<_, BTreeMap<_, _>>(requests.replicas, |(_, moved)| moved.len()) {
        collect(&mut refusals, admin.reassign(&topics).await?);
    }
    for topics in in_parts::<_, Vec<_>>(requests.delete, |_| 1) {
        collect(&mut refusals, admin.delete_topics(&topics).await?);
    }
    Ok(refusals)
}

fn collect<T>(refusals: &mut BTreeMap<String, Refusal>, answers: Answers<T>) {
    refusals.extend(answers.into_iter().filter_map(|(name, answer)| Some((name, answer.err()?))));
}

/// Splits changes into those of one request each. `records` says how many records the controllers
/// make of a change at most.
fn in_parts<T, Part: Default + Extend<T>>(
    changes: impl IntoIterator<Item = T>,
    records: impl Fn(&T) -> usize,
) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
    let (mut topics, mut sum) = (0, 0);
    for change in changes {
        let more = records(&change);
        if parts.is_empty() || topics == CHANGES_MAX || sum + more > RECORDS_MAX {
            parts.push(Part::default());
            (topics, sum) = (0, 0);
        }
        (topics, sum) = (topics + 1, sum + more);
        if let Some(part) = parts.last_mut() {
            part.extend([change]);
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_no_larger_than_the_controllers_take() {
        let topics = |records: &[usize]| -> Vec<usize> {
            let parts: Vec<Vec<usize>> = in_parts(records.to_vec(), |count| *count);
            parts.iter().map(Vec::len).collect()
        };
        assert_eq!(topics(&[9_901, 9_901, 99, 1]), [1, 2, 1]);
        assert_eq!(topics(&[30_000, 1]), [1, 1], "a topic that has most partitions already");
        assert_eq!(topics(&[1; 201]), [200, 1]);
        assert!(topics(&[]).is_empty());
    }
}
