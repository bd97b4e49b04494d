//! Newtypes for the ids and epochs of the replication protocol.

use std::fmt;

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

number! {
    /// A broker's `node.id`.
    NodeId(i32)
}
number! {
    /// A partition's leader epoch; -1 before the first leader.
    LeaderEpoch(i32)
}
number! {
    /// The version of a partition's metadata; -1 before the first record.
    PartitionEpoch(i32)
}
number! {
    /// Identifies one registration of a broker; -1 is "not known" and passes every check (KIP-903).
    BrokerEpoch(i64)
}
