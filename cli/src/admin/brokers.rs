//! Results that each broker reports for itself.

use std::collections::BTreeMap;

use barnabas_client::cluster::{ClientError, PerBroker};

use crate::error::{Error, Result};

/// Separates the brokers' results from a message about each broker that has none. Fails if no
/// broker has a result.
pub(crate) fn partition<T>(results: PerBroker<T>) -> Result<(BTreeMap<i32, T>, Vec<String>)> {
    let (mut found, mut missing, mut first) = (BTreeMap::new(), Vec::new(), None);
    for (id, result) in results {
        match result {
            Ok(value) => drop(found.insert(id, value)),
            Err(error) => {
                missing.push(format!("the clients of broker {id} are missing: {error}"));
                first.get_or_insert(error);
            }
        }
    }
    if found.is_empty() {
        return Err(Error::from(first.unwrap_or(ClientError::NoBrokers)));
    }
    Ok((found, missing))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn names_missing_brokers_and_fails_without_any_result() {
        let down = || Err(ClientError::TimedOut(Duration::from_secs(3)));
        let (found, missing) = partition([(1, Ok('a')), (2, down())].into()).unwrap();
        assert_eq!(found, [(1, 'a')].into());
        assert!(matches!(&missing[..], [it] if it.contains("broker 2")), "{missing:?}");
        assert!(partition([(2, down())].into()).is_err());
        assert!(partition::<char>(PerBroker::new()).is_err());
    }
}
