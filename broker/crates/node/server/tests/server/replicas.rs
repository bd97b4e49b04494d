//! Several brokers that replicate one partition over loopback.

mod cluster;
mod compaction;
mod consumers;
mod damage;
mod failover;
mod followers;
mod idle;
mod librdkafka;
mod transactions;
