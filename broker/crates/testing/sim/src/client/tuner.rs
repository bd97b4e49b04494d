//! Admin client that changes the number of replica fetchers at runtime.

use barnabas_metadata::image::ConfigResource;
use tokio::sync::watch;

use super::Router;
use super::admin::alter_configs;

/// The config that changes.
pub const FETCHERS: &str = "num.replica.fetchers";
/// `None` deletes the config, so that the static value applies again.
const VALUES: [Option<&str>; 5] = [None, Some("1"), Some("2"), Some("3"), Some("4")];

/// Changes the cluster-wide default until stopped. Each change moves partitions to other fetchers
/// while Fetch requests are in flight. Any value may stay, so the responses do not matter.
pub async fn tune_fetchers(mut router: Router, stop: watch::Receiver<bool>) {
    let resource = ConfigResource::default_broker();
    while !*stop.borrow() {
        let pause = router.random().millis(200..3_000);
        tokio::time::sleep(pause).await;
        let broker = router.random().pick(router.bootstrap());
        let configs = [(FETCHERS, router.random().pick(&VALUES))];
        let _ = alter_configs(&mut router, broker, &resource, &configs).await;
    }
}
