//! Streams groups (KIP-1071).

use crate::config::define::def;
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "group.streams.assignment.interval.ms",
        ConfigType::Int,
        "1000",
        "Minimum time between assignments of a group, in ms.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "group.streams.heartbeat.interval.ms",
        ConfigType::Int,
        "5000",
        "Interval between heartbeats of a member, in ms.",
    )
    .at_least(1),
    def(
        "group.streams.initial.rebalance.delay.ms",
        ConfigType::Int,
        "3000",
        "How long a new group waits for more members, in ms.",
    )
    .at_least(0),
    def(
        "group.streams.max.assignment.interval.ms",
        ConfigType::Int,
        "15000",
        "Upper bound of `streams.assignment.interval.ms`.",
    )
    .at_least(0),
    def(
        "group.streams.max.heartbeat.interval.ms",
        ConfigType::Int,
        "15000",
        "Upper bound of `streams.heartbeat.interval.ms`.",
    )
    .at_least(1),
    def(
        "group.streams.max.session.timeout.ms",
        ConfigType::Int,
        "60000",
        "Upper bound of `streams.session.timeout.ms`.",
    )
    .at_least(1),
    def(
        "group.streams.max.size",
        ConfigType::Int,
        "2147483647",
        "Maximum number of members in a streams group.",
    )
    .at_least(1),
    def(
        "group.streams.max.standby.replicas",
        ConfigType::Int,
        "2",
        "Upper bound of `streams.num.standby.replicas`.",
    )
    .at_least(0),
    def(
        "group.streams.min.assignment.interval.ms",
        ConfigType::Int,
        "0",
        "Lower bound of `streams.assignment.interval.ms`.",
    )
    .at_least(0),
    def(
        "group.streams.min.heartbeat.interval.ms",
        ConfigType::Int,
        "5000",
        "Lower bound of `streams.heartbeat.interval.ms`.",
    )
    .at_least(1),
    def(
        "group.streams.min.session.timeout.ms",
        ConfigType::Int,
        "45000",
        "Lower bound of `streams.session.timeout.ms`.",
    )
    .at_least(1),
    def(
        "group.streams.num.standby.replicas",
        ConfigType::Int,
        "0",
        "Standby replicas of each task.",
    )
    .at_least(0),
    def(
        "group.streams.session.timeout.ms",
        ConfigType::Int,
        "45000",
        "Time without a heartbeat after which a member is removed, in ms.",
    )
    .at_least(1),
];
