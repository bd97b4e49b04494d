//! The users of SCRAM.

use barnabas_security::sasl::ScramMechanism::{Sha256, Sha512};
use barnabas_testkit::clients::security::{self, Way};
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

/// Makes a user for each mechanism. Asks every broker, for each answers when it knows them itself.
pub(super) fn add(bootstrap: &[String]) -> Result<()> {
    for address in bootstrap {
        let mut connection = Connection::open(address)?;
        for (way, mechanism) in [(Way::ScramSha256, Sha256), (Way::ScramSha512, Sha512)] {
            connection.add_user(mechanism, way.name(), &security::password(way))?;
        }
    }
    Ok(())
}
