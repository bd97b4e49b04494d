//! The tables of `kafka-consumer-groups.sh --describe`. Scripts select their columns by position.

use std::collections::BTreeMap;
use std::io::{self, Write};

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{GroupDescription, MemberDescription};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestGroup;
use barnabas_wire::api::{ConsumerGroupDescribeRequest, DescribeGroupsRequest, OffsetFetchRequest};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Partition};
use crate::error::Result;
use crate::output::cell;
use crate::text::printable;

/// A heading and its minimum width.
type Column = (&'static str, usize);

/// The columns that only `--verbose` shows.
const VERBOSE: [&str; 7] = [
    "LEADER-EPOCH",
    "GROUP-EPOCH",
    "TARGET-ASSIGNMENT-EPOCH",
    "CURRENT-EPOCH",
    "CURRENT-ASSIGNMENT",
    "TARGET-EPOCH",
    "TARGET-ASSIGNMENT",
];
/// The column that is shown only if the group has a static member.
const INSTANCE: &str = "GROUP-INSTANCE-ID";

/// A group, with the fields that only its protocol has. Those are `None` for other protocols.
pub(super) struct Description<'a> {
    name: &'a str,
    is_verbose: bool,
    coordinator: PeerAddress,
    group: GroupDescription,
    assignor: Option<String>,
    epoch: Option<i32>,
    target_epoch: Option<i32>,
    /// By member ID.
    details: BTreeMap<String, Details>,
}

#[derive(Default)]
struct Details {
    instance: Option<String>,
    epoch: Option<i32>,
    target: Vec<Partition>,
}

impl<'a> Description<'a> {
    /// Also reports an empty or rebalancing group on standard error.
    pub(super) async fn read(cluster: &Cluster, name: &'a str, is_verbose: bool) -> Result<Self> {
        let coordinator = cluster.coordinator(name).await?;
        let group = Box::pin(cluster.group(&coordinator, name)).await?;
        let (mut assignor, mut epoch, mut target_epoch) = (None, None, None);
        let (mut details, names) = (BTreeMap::new(), vec![name.to_owned()]);
        if group.kind == "classic" {
            let request = DescribeGroupsRequest { groups: names, ..Default::default() };
            for found in cluster.send(&coordinator, request).await?.groups {
                assignor = Some(found.protocol_data);
                for it in found.members {
                    let instance = it.group_instance_id;
                    details.insert(it.member_id, Details { instance, ..Details::default() });
                }
            }
        } else if group.kind == "consumer" {
            let request = ConsumerGroupDescribeRequest { group_ids: names, ..Default::default() };
            for found in cluster.send(&coordinator, request).await?.groups {
                assignor = Some(found.assignor_name);
                (epoch, target_epoch) = (Some(found.group_epoch), Some(found.assignment_epoch));
                for it in found.members {
                    let mut target = Vec::new();
                    for topic in it.target_assignment.topic_partitions {
                        let name = &topic.topic_name;
                        target.extend(topic.partitions.iter().map(|index| (name.clone(), *index)));
                    }
                    let (instance, epoch) = (it.instance_id, Some(it.member_epoch));
                    details.insert(it.member_id, Details { instance, epoch, target });
                }
            }
        }
        let shown = printable(name);
        let _ = match group.state.as_str() {
            "Empty" => writeln!(io::stderr(), "\nConsumer group '{shown}' has no active members."),
            "Stable" => Ok(()),
            _ => writeln!(io::stderr(), "\nWarning: Consumer group '{shown}' is rebalancing."),
        };
        Ok(Self { name, is_verbose, coordinator, group, assignor, epoch, target_epoch, details })
    }

    pub(super) fn state(&self) -> String {
        let head = [
            ("COORDINATOR (ID)", 25),
            ("ASSIGNMENT-STRATEGY", 20),
            ("STATE", 20),
            ("GROUP-EPOCH", 15),
            ("TARGET-ASSIGNMENT-EPOCH", 25),
            ("#MEMBERS", 0),
        ];
        let PeerAddress { id, host, port } = &self.coordinator;
        let row = [
            json!(format!("{host}:{port}  ({id})")),
            json!(self.assignor),
            json!(self.group.state),
            json!(self.epoch),
            json!(self.target_epoch),
            json!(self.group.members),
        ];
        self.table(head, &[row])
    }

    pub(super) fn members(&self) -> String {
        let head = [
            ("CONSUMER-ID", 15),
            (INSTANCE, 17),
            ("HOST", 15),
            ("CLIENT-ID", 15),
            ("#PARTITIONS", 15),
            ("CURRENT-EPOCH", 15),
            ("CURRENT-ASSIGNMENT", 20),
            ("TARGET-EPOCH", 15),
            ("TARGET-ASSIGNMENT", 0),
        ];
        let unknown = Details::default();
        let rows = self.assignments().map(|(it, owned)| {
            let details = self.details.get(&it.member).unwrap_or(&unknown);
            [
                json!(it.member),
                json!(details.instance),
                json!(it.host),
                json!(it.client),
                json!(owned.len()),
                json!(details.epoch),
                json!(assignment(&owned)),
                json!(self.target_epoch),
                json!(assignment(&details.target)),
            ]
        });
        self.table(head, &Vec::from_iter(rows))
    }

    pub(super) async fn offsets(&self, cluster: &Cluster) -> Result<String> {
        let head = [
            ("TOPIC", 15),
            ("PARTITION", 10),
            ("LEADER-EPOCH", 15),
            ("CURRENT-OFFSET", 15),
            ("LOG-END-OFFSET", 15),
            ("LAG", 15),
            ("CONSUMER-ID", 15),
            ("HOST", 15),
            ("CLIENT-ID", 0),
        ];
        let progress = Box::pin(cluster.group_progress(self.name)).await?;
        let epochs =
            if self.is_verbose { self.leader_epochs(cluster).await? } else { BTreeMap::new() };
        let assigned =
            progress.partitions().map(|it| (Some(it), progress.group.owners.get(&it.partition)));
        let idle = self.assignments().filter(|(_, owned)| owned.is_empty());
        let rows = assigned.chain(idle.map(|(member, _)| (None, Some(member))));
        let rows = Vec::from_iter(rows.map(|(progress, owner)| {
            [
                json!(progress.map(|it| &it.partition.0)),
                json!(progress.map(|it| it.partition.1)),
                json!(progress.and_then(|it| epochs.get(&it.partition))),
                json!(progress.and_then(|it| it.committed)),
                json!(progress.and_then(|it| it.end)),
                json!(progress.and_then(|it| it.committed.and(it.lag))),
                json!(owner.map(|it| &it.member)),
                json!(owner.map(|it| &it.host)),
                json!(owner.map(|it| &it.client)),
            ]
        }));
        Ok(if rows.is_empty() { String::new() } else { self.table(head, &rows) })
    }

    async fn leader_epochs(&self, cluster: &Cluster) -> Result<BTreeMap<Partition, i32>> {
        let group_id = self.name.to_owned();
        let groups = vec![OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() }];
        let request = OffsetFetchRequest { groups, ..OffsetFetchRequest::default() };
        // Later versions identify topics by ID.
        let response = cluster.send_in(&self.coordinator, 8, 9, request).await?;
        let mut epochs = BTreeMap::new();
        for topic in response.groups.into_iter().flat_map(|group| group.topics) {
            for it in topic.partitions.iter().filter(|it| it.committed_leader_epoch >= 0) {
                epochs.insert((topic.name.clone(), it.partition_index), it.committed_leader_epoch);
            }
        }
        Ok(epochs)
    }

    fn assignments(&self) -> impl Iterator<Item = (&MemberDescription, Vec<Partition>)> {
        let consumers = self.group.consumers.iter().map(|member| {
            let owned = self.group.owners.iter().filter(|it| it.1 == member);
            (member, owned.map(|it| it.0.clone()).collect())
        });
        consumers.chain(self.group.share_members.iter().map(|(it, owned)| (it, owned.clone())))
    }

    /// Prints the group's name and the columns that apply.
    fn table<const N: usize>(&self, head: [Column; N], rows: &[[Value; N]]) -> String {
        let is_static = self.details.values().any(|it| it.instance.is_some());
        let is_shown = |(title, _): &Column| match *title {
            INSTANCE => is_static,
            _ => self.is_verbose || !VERBOSE.contains(title),
        };
        let rows = rows.iter().map(|row| {
            let cells = head.iter().zip(row).filter(|it| is_shown(it.0)).map(|it| cell(it.1));
            [printable(self.name)].into_iter().chain(cells).collect()
        });
        let shown = Vec::from_iter([("GROUP", 15)].into_iter().chain(head).filter(is_shown));
        format!("\n{}", columns(&shown, rows.collect()))
    }
}

/// Formats partitions as `a:0,1;b:0`.
fn assignment(partitions: &[Partition]) -> String {
    let topics = partitions.chunk_by(|a, b| a.0 == b.0).map(|topic| {
        let indexes = Vec::from_iter(topic.iter().map(|it| it.1.to_string()));
        format!("{}:{}", topic[0].0, indexes.join(","))
    });
    Vec::from_iter(topics).join(";")
}

/// Aligns a table to the left, with one space between its columns.
pub(super) fn columns(head: &[Column], mut rows: Vec<Vec<String>>) -> String {
    rows.insert(0, head.iter().map(|it| it.0.to_owned()).collect());
    let mut widths: Vec<usize> = head.iter().map(|it| it.1).collect();
    for row in &rows {
        widths.iter_mut().zip(row).for_each(|(width, it)| *width = it.chars().count().max(*width));
    }
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(it, width)| format!("{it:width$}"));
        Vec::from_iter(cells).join(" ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prints_the_columns_of_apache_kafka() {
        let member =
            MemberDescription { client: "app".into(), host: "/::1".into(), member: "m".into() };
        let owned = [("a", 0), ("a", 1), ("b", 0)].map(|(topic, index)| (topic.to_owned(), index));
        let mut group = Description {
            name: "g",
            is_verbose: false,
            coordinator: PeerAddress { id: 1, host: "kafka".into(), port: 9092 },
            group: GroupDescription {
                state: "Stable".into(),
                members: 1,
                owners: owned.map(|it| (it, member.clone())).into(),
                consumers: vec![member],
                ..GroupDescription::default()
            },
            assignor: Some("range".into()),
            epoch: None,
            target_epoch: None,
            details: BTreeMap::new(),
        };
        let state = "
GROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE                #MEMBERS
g               kafka:9092  (1)           range                Stable               1
";
        assert_eq!(group.state(), state);
        let row = |text: String| {
            Vec::from_iter(text.lines().last().unwrap().split_whitespace()).join(" ")
        };
        assert_eq!(row(group.members()), "g m /::1 app 3");
        group.is_verbose = true;
        group
            .details
            .insert("m".into(), Details { instance: Some("i".into()), ..Details::default() });
        assert_eq!(row(group.members()), "g m i /::1 app 3 - a:0,1;b:0 - -");
    }
}
