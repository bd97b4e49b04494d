//! The operator and the brokers are upgraded, rolled back and upgraded again, under load.

use barnabas_testkit::deployment::OPERATOR_NAMESPACE;
use barnabas_testkit::error::Result;
use serde_json::json;

use super::{
    CLUSTER, IMAGE, ROLLOUT_TIMEOUT, create_user_and_produce, install_earlier, install_next,
    verify_record,
};
use crate::scenario::brokers::{Brokers, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::steady_load::SteadyLoad;

const DURABLE_ACKS: &str = "barnabas.log.durable.acks";

/// Default Java and librdkafka producers, which run through changes of the brokers' image.
struct Rollouts<'a> {
    fixture: &'a Fixture<'a>,
    loads: [SteadyLoad<'a>; 2],
}

/// Follows the upgrade guide for a cluster without `spec.image`.
pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    install_earlier(fixture, json!({}))?;
    let user = create_user_and_produce(fixture)?;
    let mut rollouts = Rollouts::start(fixture)?;
    rollouts.upgrade()?;
    rollouts.roll_back(IMAGE)?;
    verify_record(&user)?;
    rollouts.upgrade_and_opt_out()?;
    rollouts.verify()?;
    verify_record(&user)
}

impl<'a> Rollouts<'a> {
    fn start(fixture: &'a Fixture<'a>) -> Result<Self> {
        let java = Brokers::new(fixture, CLUSTER).java_load()?;
        Ok(Self { fixture, loads: [java, SteadyLoad::librdkafka(fixture, CLUSTER, TOPIC)?] })
    }

    fn upgrade(&mut self) -> Result<()> {
        self.await_image(&install_next(self.fixture)?)
    }

    /// The operator sets the default only once no broker is left that would not start with it.
    fn upgrade_and_opt_out(&mut self) -> Result<()> {
        let (fixture, brokers) = (self.fixture, Brokers::new(self.fixture, CLUSTER));
        let image = install_next(fixture)?;
        let spec = json!({"config": {DURABLE_ACKS: "false"}, "anonymousAccess": "Full"});
        fixture.patch_spec(CLUSTER, &spec)?;
        self.await_image(&image)?;
        fixture.kubernetes.until("the brokers have opted out", READY_TIMEOUT, || {
            Ok(brokers.query(|it| it.cluster_config(DURABLE_ACKS))?.as_deref() == Some("false"))
        })?;
        Ok(())
    }

    /// Returns to the previous revision of the chart, whose brokers run `image`.
    fn roll_back(&mut self, image: &str) -> Result<()> {
        let options = ["--namespace", OPERATOR_NAMESPACE, "--wait", "--timeout=120s"];
        self.fixture
            .kubernetes
            .helm(&[&["rollback", "barnabas-operator"], &options[..]].concat())?;
        self.await_image(image)
    }

    /// Fails on a failed send or a lost record.
    fn verify(self) -> Result<()> {
        self.loads.into_iter().try_for_each(SteadyLoad::verify)
    }

    fn await_image(&mut self, image: &str) -> Result<()> {
        let (fixture, brokers) = (self.fixture, Brokers::new(self.fixture, CLUSTER));
        let (label, path) = (brokers.label(), "jsonpath={.items[*].spec.containers[0].image}");
        fixture.kubernetes.until(&format!("the brokers run {image}"), ROLLOUT_TIMEOUT, || {
            let images = fixture.kubectl(&["get", "pods", "-l", &label, "-o", path])?;
            Ok(images.split_whitespace().eq([image; 3]))
        })?;
        fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
        brokers.await_healthy(3)?;
        let [java, librdkafka] = &mut self.loads;
        fixture.log(&format!("{image}: Java {}; librdkafka {}", java.mark()?, librdkafka.mark()?));
        Ok(())
    }
}
