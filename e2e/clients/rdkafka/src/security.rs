//! The rdkafka client against listeners that require authentication.

use std::error::Error;
use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use rdkafka::client::{ClientContext, OAuthToken};
use rdkafka::consumer::{Consumer, ConsumerContext, StreamConsumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{ClientConfig, Message};

use crate::{Outcome, Steps, TIMEOUT, expect};

/// Reads tokens from a file and collects client-level errors.
#[derive(Clone, Default)]
struct Context {
    errors: Arc<Mutex<Vec<KafkaError>>>,
}

impl ClientContext for Context {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn error(&self, error: KafkaError, _reason: &str) {
        if let Ok(mut errors) = self.errors.lock() {
            errors.push(error);
        }
    }

    fn generate_oauth_token(&self, path: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        let token = fs::read_to_string(path.unwrap_or_default())?;
        let expires = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)? + TIMEOUT * 5;
        let lifetime_ms = i64::try_from(expires.as_millis())?;
        Ok(OAuthToken { token, principal_name: "token".to_owned(), lifetime_ms })
    }
}

impl ConsumerContext for Context {}

/// Runs one step per settings file. Settings named `*.wrong` must be rejected.
pub async fn run(steps: &mut Steps, files: impl Iterator<Item = String>) {
    for file in files {
        let name = Path::new(&file).file_stem().unwrap_or_default().to_string_lossy();
        if name.ends_with(".wrong") {
            steps.report(&format!("{name} is refused"), refused(&file).await);
        } else {
            steps.report(&name, works(&name, &file).await);
        }
    }
}

fn config(file: &str) -> Result<ClientConfig, Box<dyn Error>> {
    let text = fs::read_to_string(file)?;
    let mut config = ClientConfig::new();
    for (name, value) in text.lines().filter_map(|line| line.split_once('=')) {
        config.set(name, value);
    }
    Ok(config)
}

/// Relies on topic auto-creation, because rdkafka's admin client never obtains a token.
async fn works(name: &str, file: &str) -> Outcome {
    let (mut config, topic) = (config(file)?, format!("{name}-rdkafka"));
    let producer: FutureProducer<Context> = config.create_with_context(Context::default())?;
    let record = FutureRecord::<(), _>::to(&topic).payload("one");
    producer.send(record, TIMEOUT).await.map_err(|(error, _)| error)?;
    config.set("group.id", &topic).set("auto.offset.reset", "earliest");
    let consumer: StreamConsumer<Context> = config.create_with_context(Context::default())?;
    consumer.subscribe(&[&topic])?;
    let message = tokio::time::timeout(TIMEOUT, consumer.recv()).await??;
    expect("payload", message.payload(), Some(&b"one"[..]))
}

async fn refused(file: &str) -> Outcome {
    let context = Context::default();
    let _producer: FutureProducer<Context> = config(file)?.create_with_context(context.clone())?;
    let expected = KafkaError::Global(RDKafkaErrorCode::Authentication);
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let errors = context.errors.lock().map(|errors| errors.clone()).unwrap_or_default();
        if errors.contains(&expected) {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(format!("no error of authentication, but {errors:?}").into());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
