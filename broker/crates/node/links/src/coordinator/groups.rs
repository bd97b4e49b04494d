//! Finds the groups of the source.
//!
//! Each broker is asked for the groups that it lists. FindCoordinator is avoided, because it
//! creates `__consumer_offsets` on a source that has none.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Rejection};
use barnabas_link_core::coordinator::{
    GroupProtocol, Relation, SourceGroup, Survey, UnselectedGroups, problem,
};
use barnabas_metadata::link::{DesiredState, LinkDefinition, Problem, Reason, glob_matches};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{DescribeClusterRequest, ListGroupsRequest};
use futures::future::{join_all, try_join_all};

use super::commits::{self, Commits};
use super::failure::{check, failure};
use super::inspection::Inspector;
use super::subscriptions::protocol;

const WHAT: &str = "groups";
const OFFSETS_TOPIC: &str = "__consumer_offsets";
const MAX_GROUPS: usize = 100_000;
/// Twice the default, for a source that hides the partitions of its offsets topic.
const ASSUMED_PARTITIONS: usize = 100;
/// The expirable groups that one survey looks up.
const LOOKUPS_MAX: usize = 1_000;
/// The ACL operation `Describe` in a set of authorized operations.
const DESCRIBE: i32 = 1 << 8;

type Groups = BTreeMap<String, SourceGroup>;

/// The groups that each broker lists.
type Listings<'a> = Vec<(&'a PeerAddress, Groups)>;

/// Remembers the groups, because no broker lists a group while its coordinator moves.
#[derive(Debug, Default)]
pub(super) struct GroupFinder {
    /// Whether each selected group is a share group.
    known: BTreeMap<String, bool>,
    unselected: UnselectedGroups,
    /// Whether the link's user is known to get unfiltered listings.
    sees_all: bool,
    /// Groups with copied offsets that are yet to be looked up in the source.
    pub expirable: Vec<String>,
}

impl GroupFinder {
    /// Reads the groups and their offsets.
    pub(super) async fn read(&mut self, inspector: Inspector<'_>) -> Survey {
        let Inspector { client, metadata, definition } = inspector;
        let mut survey = Survey::default();
        if let Some(topic) = metadata.topics.get(OFFSETS_TOPIC)
            && topic.partitions.iter().any(|it| !metadata.brokers.contains_key(&it.leader_id))
        {
            survey.problems.extend(unavailable());
        }
        let mut calls = Vec::new();
        for broker in metadata.brokers.values() {
            calls.push(list(client, broker));
        }
        let (mut selected, mut others) = (Listings::new(), Listings::new());
        for (broker, groups) in successes(join_all(calls).await, &mut survey) {
            let (matching, rest) =
                groups.into_iter().partition(|it| definition.selects_group(&it.0));
            selected.push((broker, matching));
            others.push((broker, rest));
        }
        let is_complete = survey.problems.is_empty();
        Box::pin(self.read_unselected(inspector, others, is_complete)).await;
        self.unselected.report(self.sees_all, &mut survey);
        if definition.groups.exclude.iter().any(|pattern| pattern == "*") {
            // The link copies no offsets, so it does not depend on the coordinators.
            survey.problems.clear();
            self.expirable.clear();
            return survey;
        }
        if is_complete && definition.state == DesiredState::Mirroring {
            survey.gone = Box::pin(self.find_gone(inspector, &selected)).await;
        }
        Box::pin(self.read_selected(inspector, selected, survey)).await
    }

    async fn read_unselected(
        &mut self,
        inspector: Inspector<'_>,
        listings: Listings<'_>,
        is_complete: bool,
    ) {
        if let Some((broker, _)) = listings.first()
            && let Ok(is_allowed) = may_describe_cluster(inspector.client, broker).await
        {
            self.sees_all = is_allowed;
        }
        let listed = listings.iter().flat_map(|it| it.1.keys()).map(String::as_str).collect();
        let due = self.unselected.next(inspector.definition, &listed, is_complete);
        let mut calls = Vec::new();
        for (broker, mut groups) in listings {
            groups.retain(|id, _| due.contains(id));
            calls.push(inspector.inspect(broker, groups));
        }
        let responses = join_all(calls).await;
        let mut relations = BTreeMap::new();
        for (id, (group, code)) in responses.into_iter().flatten().flatten() {
            if code.is_none() {
                relations.insert(id, group.relation());
            }
        }
        for id in &due {
            self.unselected.record(id, relations.get(id).copied().unwrap_or(Relation::Unknown));
        }
    }

    /// Asks every broker for some of the expirable groups that none of them lists.
    async fn find_gone(
        &mut self,
        inspector: Inspector<'_>,
        listings: &Listings<'_>,
    ) -> Vec<String> {
        let Inspector { client, definition, .. } = inspector;
        self.expirable.retain(|id| {
            definition.selects_group(id) && listings.iter().all(|it| !it.1.contains_key(id))
        });
        let ids = self.expirable.split_off(self.expirable.len().saturating_sub(LOOKUPS_MAX));
        let mut calls = Vec::new();
        for (broker, _) in listings {
            let groups = ids.iter().map(|id| (id.clone(), SourceGroup::default())).collect();
            calls.push(commits::read(client, broker, definition, groups));
        }
        let Ok(responses) = try_join_all(calls).await else { return Vec::new() };
        ids.into_iter().filter(|id| is_gone(id, &responses)).collect()
    }

    async fn read_selected(
        &mut self,
        inspector: Inspector<'_>,
        listings: Listings<'_>,
        mut survey: Survey,
    ) -> Survey {
        let Inspector { client, metadata, definition } = inspector;
        let offsets_topic = metadata.topics.get(OFFSETS_TOPIC);
        let listed: BTreeSet<String> =
            listings.iter().flat_map(|it| it.1.keys()).cloned().collect();
        let unlisted = self.unlisted(&listed, definition);
        if listed.len() + unlisted.len() > MAX_GROUPS {
            let message = format!("The link selects more than {MAX_GROUPS} groups. Select fewer.");
            survey.problems.push(problem(Reason::GroupSyncFailed, "", message));
            self.known.clear();
            return survey;
        }
        let partitions = offsets_topic.map_or(ASSUMED_PARTITIONS, |it| it.partitions.len());
        let mut probes = probes(definition, &listed, partitions);
        probes.retain(|id, _| !listed.contains(id) && !unlisted.contains_key(id));
        let mut calls = Vec::new();
        for (broker, mut groups) in listings {
            self.known.extend(groups.iter().map(|(id, group)| (id.clone(), group.is_share)));
            groups.extend(unlisted.clone());
            groups.extend(probes.clone());
            calls.push(inspector.inspect(broker, groups));
        }
        let mut responses = successes(join_all(calls).await, &mut survey);
        if lacks_coordinator(&responses, offsets_topic.is_some()) {
            survey.problems.extend(unavailable());
        } else if offsets_topic.is_none() && !probes.is_empty() && !lacks_topic(client).await {
            survey.problems.extend(unverified(definition, &probes, &responses));
        }
        for response in &mut responses {
            response.retain(|id, _| !probes.contains_key(id));
        }
        self.merge(responses, &listed, &mut survey);
        survey
    }

    /// The groups to request from every broker: those that have vanished, and the patterns without
    /// a match. ListGroups omits denied groups, whereas OffsetFetch reports the denial.
    fn unlisted(&mut self, listed: &BTreeSet<String>, definition: &LinkDefinition) -> Groups {
        self.known.retain(|id, _| definition.selects_group(id));
        let unmatched = definition.groups.include.iter().filter(|pattern| {
            definition.selects_group(pattern) && !listed.iter().any(|id| glob_matches(pattern, id))
        });
        let vanished = self.known.iter().filter(|(id, _)| !listed.contains(*id));
        let ids = unmatched.map(|pattern| (pattern, &false)).chain(vanished);
        ids.map(|(id, &is_share)| (id.clone(), SourceGroup { is_share, ..Default::default() }))
            .collect()
    }

    fn merge(
        &mut self,
        responses: Vec<BTreeMap<String, Commits>>,
        listed: &BTreeSet<String>,
        survey: &mut Survey,
    ) {
        let mut by_group: BTreeMap<String, Vec<Commits>> = BTreeMap::new();
        for (id, commits) in responses.into_iter().flatten() {
            if commits.1 != ErrorCode::NOT_COORDINATOR {
                by_group.entry(id).or_default().push(commits);
            }
        }
        for id in self.known.keys() {
            by_group.entry(id.clone()).or_default();
        }
        for (id, mut responses) in by_group {
            responses.dedup();
            // If two brokers disagree, one of them is a stale coordinator.
            let (group, code) = responses
                .pop()
                .filter(|_| responses.is_empty())
                .unwrap_or_else(|| (SourceGroup::default(), ErrorCode::COORDINATOR_NOT_AVAILABLE));
            if let Err(cause) = check("group offsets", &id, code) {
                if self.known.contains_key(&id) || cause.reason == Reason::SourceAccessDenied {
                    survey.problems.push(cause);
                }
            } else if listed.contains(&id) || group.is_unstable || !group.offsets.is_empty() {
                survey.groups.insert(id, group);
            } else {
                self.known.remove(&id);
            }
        }
    }
}

async fn list<'a>(
    client: &Client,
    broker: &'a PeerAddress,
) -> Result<(&'a PeerAddress, Groups), ClientError> {
    // Version 4 adds the state.
    let response = client.send_in(broker, 4, 5, ListGroupsRequest::default()).await?;
    Rejection::check(format!("broker {}", broker.id), response.error_code, None)?;
    let groups = response.groups.into_iter().map(|it| {
        let protocol = Some(protocol(&it));
        let is_share = protocol == Some(GroupProtocol::Share);
        let is_empty = matches!(it.group_state.to_ascii_lowercase().as_str(), "empty" | "dead");
        (it.group_id, SourceGroup { is_share, protocol, is_empty, ..SourceGroup::default() })
    });
    Ok((broker, groups.collect()))
}

/// Without this permission, ListGroups omits the groups that the user may not describe.
async fn may_describe_cluster(client: &Client, broker: &PeerAddress) -> Result<bool, ClientError> {
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    };
    Ok(client.send(broker, request).await?.cluster_authorized_operations & DESCRIBE != 0)
}

/// Whether a broker coordinates an unlisted group, and none has an offset or an error for it.
fn is_gone(id: &str, responses: &[BTreeMap<String, Commits>]) -> bool {
    let responses = responses.iter().filter_map(|it| it.get(id));
    let mut served = responses.filter(|it| it.1 != ErrorCode::NOT_COORDINATOR).peekable();
    served.peek().is_some()
        && served.all(|(group, code)| code.is_none() && *group == SourceGroup::default())
}

/// Group ids with consecutive hash codes, one for each partition of the offsets topic. A promotion
/// reads their offsets, because ListGroups omits the groups of an offline partition silently.
fn probes(definition: &LinkDefinition, listed: &BTreeSet<String>, partitions: usize) -> Groups {
    if definition.state != DesiredState::Promoted {
        return Groups::new();
    }
    // A prefixed ACL that allows an id also allows longer ones. Patterns are likelier to have one.
    let include = &definition.groups.include;
    let matched = listed.iter().filter(|id| !include.contains(*id)).min_by_key(|id| id.len());
    let id = matched.or_else(|| include.iter().min_by_key(|it| (!it.contains('*'), it.len())));
    let prefix = id.and_then(|id| id.split('*').next()).unwrap_or_default();
    // Java hashes strings in base 31, and these ranges have 31 characters.
    let suffixes = ('A'..='_').flat_map(|high| ('A'..='_').map(move |low| (high, low)));
    let ids = suffixes.take(partitions).map(|(high, low)| format!("{prefix}-probe-{high}{low}"));
    ids.map(|id| (id, SourceGroup::default())).collect()
}

/// Whether no broker serves some requested group. A source without an offsets topic serves none.
fn lacks_coordinator(responses: &[BTreeMap<String, Commits>], mut has_topic: bool) -> bool {
    let mut is_served: BTreeMap<&str, bool> = BTreeMap::new();
    for (id, (_, code)) in responses.iter().flatten() {
        let is_loading = *code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
        let is_elsewhere =
            [ErrorCode::NOT_COORDINATOR, ErrorCode::COORDINATOR_NOT_AVAILABLE].contains(code);
        has_topic |= code.is_none() || is_loading;
        *is_served.entry(id.as_str()).or_default() |= !is_loading && !is_elsewhere;
    }
    has_topic && is_served.into_values().any(|it| !it)
}

/// Whether the source confirms that it has no offsets topic, and so no groups.
async fn lacks_topic(client: &Client) -> bool {
    let metadata = client.metadata(Some(&[OFFSETS_TOPIC.to_owned()])).await;
    let code = metadata.ok().and_then(|it| Some(it.topics.get(OFFSETS_TOPIC)?.error_code));
    code == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

/// Blocks a promotion from a source that hides its offsets topic, unless coordinators have
/// responded for all probes, or for all groups if these are selected by name.
fn unverified(
    definition: &LinkDefinition,
    probes: &Groups,
    responses: &[BTreeMap<String, Commits>],
) -> Option<Problem> {
    let is_denied = responses.iter().flatten().any(|(id, (_, code))| {
        *code == ErrorCode::GROUP_AUTHORIZATION_FAILED && probes.contains_key(id)
    });
    if is_denied && definition.groups.include.iter().any(|it| it.contains('*')) {
        let message = format!(
            "Cannot check that the source lists all selected groups. Grant the link's user \
             Describe on topic {OFFSETS_TOPIC}, or select the groups by name, without `*`."
        );
        return Some(problem(Reason::SourceAccessDenied, OFFSETS_TOPIC, message));
    }
    let message = "No broker of the source coordinates the selected groups. Check its brokers. If \
                   it has never had a group, grant the link's user Describe on __consumer_offsets.";
    lacks_coordinator(responses, true)
        .then(|| problem(Reason::SourceUnreachable, OFFSETS_TOPIC, message))
}

fn unavailable() -> Option<Problem> {
    check(WHAT, OFFSETS_TOPIC, ErrorCode::COORDINATOR_NOT_AVAILABLE).err()
}

fn successes<T>(results: Vec<Result<T, ClientError>>, survey: &mut Survey) -> Vec<T> {
    let errors = results.iter().filter_map(|result| result.as_ref().err());
    survey.problems.extend(errors.map(|error| failure(WHAT, "", error)));
    results.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Merges the brokers' responses for a group without offsets that none of them lists.
    fn reasons(finder: &mut GroupFinder, codes: &[ErrorCode]) -> Vec<Reason> {
        let response = |code| BTreeMap::from([("g".to_owned(), (SourceGroup::default(), code))]);
        let mut survey = Survey::default();
        finder.merge(codes.iter().copied().map(response).collect(), &BTreeSet::new(), &mut survey);
        survey.problems.iter().map(|it| it.reason).collect()
    }

    #[test]
    fn reports_vanished_group_until_its_coordinator_responds() {
        let known = BTreeMap::from([("g".to_owned(), false)]);
        let mut finder = GroupFinder { known, ..GroupFinder::default() };
        let other = ErrorCode::NOT_COORDINATOR;
        assert_eq!(reasons(&mut finder, &[other, other]), [Reason::SourceUnreachable]);
        assert!(reasons(&mut finder, &[other, ErrorCode::NONE]).is_empty());
        assert!(reasons(&mut finder, &[other, other]).is_empty());
    }

    #[test]
    fn only_coordinator_confirms_that_group_is_gone() {
        let (other, none) = (ErrorCode::NOT_COORDINATOR, ErrorCode::NONE);
        for (codes, has_other_offsets, expected) in [
            ([other, none], false, true),
            ([other, none], true, false),
            ([other, other], false, false),
            ([none, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS], false, false),
            ([other, ErrorCode::GROUP_AUTHORIZATION_FAILED], false, false),
        ] {
            let group = SourceGroup { has_other_offsets, ..SourceGroup::default() };
            let responses = codes.map(|it| BTreeMap::from([("g".to_owned(), (group.clone(), it))]));
            assert_eq!(is_gone("g", &responses), expected, "{codes:?}");
        }
    }

    #[test]
    fn probes_cover_every_partition() {
        let definition = LinkDefinition { state: DesiredState::Promoted, ..Default::default() };
        let ids = probes(&definition, &BTreeSet::from(["shop.a".to_owned()]), 50).into_keys();
        let step = |hash: i32, byte: u8| hash.wrapping_mul(31).wrapping_add(i32::from(byte));
        let partitions: BTreeSet<i32> = ids.map(|id| id.bytes().fold(0, step).abs() % 50).collect();
        assert_eq!(partitions.len(), 50);
    }

    #[test]
    fn detects_missing_coordinator_of_unlisted_group() {
        let (other, none) = (ErrorCode::NOT_COORDINATOR, ErrorCode::NONE);
        let response = |a: ErrorCode, b: ErrorCode| {
            let entry = |id: &str, code| (id.to_owned(), (SourceGroup::default(), code));
            BTreeMap::from([entry("a", a), entry("b", b)])
        };
        for (a, b, is_lacking) in [
            (none, none, false),
            (none, other, true),
            (other, other, false),
            (other, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, true),
            (none, ErrorCode::GROUP_AUTHORIZATION_FAILED, false),
        ] {
            let responses = [response(a, other), response(other, b)];
            assert_eq!(lacks_coordinator(&responses, false), is_lacking, "{a} {b}");
        }
    }

    #[test]
    fn denied_probes_block_unless_groups_are_named_and_served() {
        let (other, none) = (ErrorCode::NOT_COORDINATOR, ErrorCode::NONE);
        let denied = ErrorCode::GROUP_AUTHORIZATION_FAILED;
        let mut definition = LinkDefinition { state: DesiredState::Promoted, ..Default::default() };
        for (pattern, group, probe, expected) in [
            ("g*", none, denied, Some(Reason::SourceAccessDenied)),
            ("g", other, denied, Some(Reason::SourceUnreachable)),
            ("g", none, denied, None),
            ("g*", none, none, None),
            ("g*", other, other, Some(Reason::SourceUnreachable)),
        ] {
            definition.groups.include = vec![pattern.to_owned()];
            let ids = probes(&definition, &BTreeSet::new(), 2);
            let mut response = BTreeMap::from([("g".to_owned(), (SourceGroup::default(), group))]);
            response.extend(ids.keys().map(|id| (id.clone(), (SourceGroup::default(), probe))));
            let reason = unverified(&definition, &ids, &[response]).map(|it| it.reason);
            assert_eq!(reason, expected, "{pattern} {group} {probe}");
        }
    }

    #[test]
    fn probes_prefer_patterns_to_names() {
        let mut definition = LinkDefinition { state: DesiredState::Promoted, ..Default::default() };
        definition.groups.include = vec!["g".to_owned(), "shop.*".to_owned()];
        let ids = probes(&definition, &BTreeSet::from(["g".to_owned()]), 1);
        assert!(ids.contains_key("shop.-probe-AA"), "{ids:?}");
    }

    #[test]
    fn reports_denied_pattern() {
        let codes = [ErrorCode::GROUP_AUTHORIZATION_FAILED; 2];
        assert_eq!(reasons(&mut GroupFinder::default(), &codes), [Reason::SourceAccessDenied]);
    }
}
