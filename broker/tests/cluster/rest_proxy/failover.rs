//! Brokers that fail and return.

use std::sync::atomic::{AtomicI64, Ordering};
use std::thread::scope;

use serde_json::json;

use super::fixture::{Fixture, proxy_port};
use crate::TIMEOUT;
use crate::support::eventually;

const RECORDS: i64 = 400;

#[test]
fn survives_the_loss_and_return_of_a_leader() {
    let mut fixture = Fixture::start("");
    fixture.create_topic("t", 1);
    let leader = fixture.nodes.client(0).leader("t").unwrap();
    let survivor = fixture.http.via((leader + 1) % 3);
    let subscribe = |number| survivor.subscribe(&format!("g{number}"), "t", json!({"name": "i"}));
    let instances: Vec<_> = (0..12).map(subscribe).collect();

    let next = AtomicI64::new(0);
    scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while let number @ ..RECORDS = next.fetch_add(1, Ordering::Relaxed) {
                    survivor.produce("t", number..number + 1);
                }
            });
        }
        eventually(TIMEOUT, || next.load(Ordering::Relaxed) > 20);
        fixture.nodes.kill(leader);
    });
    eventually(TIMEOUT, || survivor.get("/brokers").ok()["brokers"][2].is_null());
    let log = survivor.read_all("t", RECORDS as usize);
    let mut sorted = log.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, Vec::from_iter(0..RECORDS));

    let mut recreated = Vec::new();
    for (number, instance) in instances.iter().enumerate() {
        let response = survivor.get(&format!("{instance}/assignments"));
        if response.status == 200 {
            assert_eq!(survivor.take(instance, log.len()), log);
        } else {
            response.assert_error(40403);
            recreated.push(subscribe(number));
        }
    }
    assert!((1..instances.len()).contains(&recreated.len()));

    // The restarted broker is again the first candidate for instances that now live elsewhere.
    fixture.nodes.run(leader);
    fixture.http.ports[leader as usize] = proxy_port(&fixture.nodes, leader);
    for instance in recreated {
        let http = fixture.http.via(leader);
        http.get(&format!("{instance}/subscription")).ok();
        let group = instance.strip_suffix("/instances/i").unwrap();
        http.post(group, &json!({"name": "i"})).assert_error(40902);
    }
}
