use std::collections::BTreeSet;

use super::*;

static NO_PARTITIONS: Partitions = Partitions::new();

fn topic(number: u8) -> Uuid {
    Uuid([number; 16])
}

/// Members by name, each with the index of its set of topics; topic `n` is the `n`th.
fn subscriptions<'a>(
    counts: &[i32],
    sets: &[&[usize]],
    members: &[(&'a str, usize, &'a Partitions)],
) -> Subscriptions<'a> {
    let topics = counts.iter().zip(0..).map(|(count, number)| (topic(number), *count)).collect();
    let member = |(id, set, assigned): &(&'a str, usize, &'a Partitions)| Subscriber {
        id,
        instance_id: None,
        set: *set,
        assigned,
    };
    let sets = sets.iter().map(|set| set.to_vec()).collect();
    Subscriptions { topics, sets, members: members.iter().map(member).collect() }
}

fn sizes(assigned: &[Partitions]) -> Vec<usize> {
    assigned.iter().map(|partitions| partitions.values().map(BTreeSet::len).sum()).collect()
}

/// Counts the partitions that stayed with their member.
fn retained(before: &[Partitions], after: &[Partitions]) -> usize {
    let pairs = before.iter().zip(after);
    let topics = pairs.flat_map(|(before, after)| before.iter().map(move |it| (it, after)));
    let retained = topics.map(|((topic, partitions), after)| {
        after.get(topic).map_or(0, |after| after.intersection(partitions).count())
    });
    retained.sum()
}

#[test]
fn range_assigns_contiguous_partitions() {
    let members = [("a", 0, &NO_PARTITIONS), ("b", 0, &NO_PARTITIONS), ("c", 0, &NO_PARTITIONS)];
    let assigned = Assignor::Range.assign(&subscriptions(&[4, 2], &[&[0, 1]], &members));
    assert_eq!(assigned[0], Partitions::from([(topic(0), [0, 1].into()), (topic(1), [0].into())]));
    assert_eq!(assigned[1], Partitions::from([(topic(0), [2].into()), (topic(1), [1].into())]));
    assert_eq!(assigned[2], Partitions::from([(topic(0), [3].into())]));
}

#[test]
fn range_orders_static_members_first() {
    let members = [("a", 0, &NO_PARTITIONS), ("b", 0, &NO_PARTITIONS)];
    let mut subscriptions = subscriptions(&[2], &[&[0]], &members);
    subscriptions.members[1].instance_id = Some("z");
    let assigned = Assignor::Range.assign(&subscriptions);
    assert_eq!(assigned[1], Partitions::from([(topic(0), [0].into())]));
}

#[test]
fn uniform_moves_partitions_only_to_new_member() {
    let two = [("a", 0, &NO_PARTITIONS), ("b", 0, &NO_PARTITIONS)];
    let before = Assignor::Uniform.assign(&subscriptions(&[5, 4], &[&[0, 1]], &two));
    assert_eq!(sizes(&before), [5, 4]);
    let three = [("a", 0, &before[0]), ("b", 0, &before[1]), ("c", 0, &NO_PARTITIONS)];
    let after = Assignor::Uniform.assign(&subscriptions(&[5, 4], &[&[0, 1]], &three));
    assert_eq!(sizes(&after), [3, 3, 3]);
    assert_eq!(retained(&before, &after), 6);
}

#[test]
fn uniform_reassigns_partitions_of_departed_member() {
    let previous = Partitions::from([(topic(0), [0, 1].into())]);
    let members = [("a", 0, &previous), ("b", 0, &NO_PARTITIONS)];
    let assigned = Assignor::Uniform.assign(&subscriptions(&[4], &[&[0]], &members));
    assert_eq!(assigned[0], previous);
    assert_eq!(assigned[1], Partitions::from([(topic(0), [2, 3].into())]));
}

#[test]
fn uniform_gives_each_member_only_its_topics() {
    // Only `a` subscribes to the first topic, so the second topic goes to the other members.
    let members = [("a", 1, &NO_PARTITIONS), ("b", 0, &NO_PARTITIONS), ("c", 0, &NO_PARTITIONS)];
    let assigned = Assignor::Uniform.assign(&subscriptions(&[2, 4], &[&[1], &[0, 1]], &members));
    assert_eq!(assigned[0], Partitions::from([(topic(0), [0, 1].into())]));
    assert_eq!(sizes(&assigned), [2, 2, 2]);
}

#[test]
fn drops_deleted_partitions_and_topics() {
    let previous = Partitions::from([(topic(0), [0, 7].into()), (topic(9), [0].into())]);
    for assignor in Assignor::ALL {
        let assigned = assignor.assign(&subscriptions(&[1], &[&[0]], &[("a", 0, &previous)]));
        assert_eq!(assigned, [Partitions::from([(topic(0), [0].into())])], "{assignor:?}");
    }
}

#[test]
fn scales_to_large_groups() {
    let names: Vec<String> = (0..1_000).map(|number| format!("{number:04}")).collect();
    let members: Vec<_> = names.iter().map(|name| (name.as_str(), 0, &NO_PARTITIONS)).collect();
    let topics: Vec<usize> = (0..100).collect();
    for assignor in Assignor::ALL {
        let assigned = assignor.assign(&subscriptions(&[100; 100], &[&topics], &members));
        let sizes = sizes(&assigned);
        assert_eq!(sizes.iter().sum::<usize>(), 10_000, "{assignor:?}");
        if assignor == Assignor::Uniform {
            assert!(sizes.iter().all(|size| *size == 10));
        }
    }
}

/// Members of a share group, each with the index of its set of topics; topic `n` is the `n`th.
fn share_subscriptions<'a>(
    counts: &[i32],
    sets: &[&[u8]],
    members: &[(usize, &'a Partitions)],
) -> ShareSubscriptions<'a> {
    let partitions = counts.iter().zip(0..).map(|(count, number)| (topic(number), 0..*count));
    ShareSubscriptions {
        partitions: partitions.map(|(topic, numbers)| (topic, numbers.collect())).collect(),
        sets: sets.iter().map(|set| set.iter().map(|number| topic(*number)).collect()).collect(),
        members: members.to_vec(),
    }
}

#[test]
fn simple_shares_partitions_among_surplus_members() {
    for members in 1..9 {
        let all = vec![(0, &NO_PARTITIONS); members];
        let assigned = share_subscriptions(&[2, 1], &[&[0, 1]], &all).assign();
        let sizes = sizes(&assigned);
        assert!(sizes.iter().all(|size| (1..=3_usize.div_ceil(members) + 1).contains(size)));
        for (topic, number) in [(topic(0), 0), (topic(0), 1), (topic(1), 0)] {
            let has = |it: &Partitions| it.get(&topic).is_some_and(|it| it.contains(&number));
            assert!(assigned.iter().any(has), "{members} members, partition {number}");
        }
    }
}

#[test]
fn simple_is_sticky() {
    let before = share_subscriptions(&[6], &[&[0]], &[(0, &NO_PARTITIONS); 2]).assign();
    let members = [(0, &before[0]), (0, &before[1]), (0, &NO_PARTITIONS)];
    let after = share_subscriptions(&[6], &[&[0]], &members).assign();
    assert_eq!(sizes(&after), [2, 2, 2]);
    assert_eq!(retained(&before, &after), 4);
    let members = [(0, &after[0]), (0, &after[1]), (0, &after[2])];
    assert_eq!(share_subscriptions(&[6], &[&[0]], &members).assign(), after);
}

#[test]
fn simple_assigns_only_subscribed_topics() {
    let members = [(0, &NO_PARTITIONS), (1, &NO_PARTITIONS)];
    let assigned = share_subscriptions(&[2, 2], &[&[0], &[0, 1]], &members).assign();
    assert_eq!(assigned[0].keys().copied().collect::<Vec<_>>(), [topic(0)]);
    assert_eq!(assigned[1][&topic(1)], BTreeSet::from([0, 1]));
}
