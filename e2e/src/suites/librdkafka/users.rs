//! SCRAM users.

use barnabas_security::sasl::ScramMechanism::{Sha256, Sha512};
use barnabas_testkit::clients::security::{self, AuthMethod};
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

/// Creates a user per mechanism through every broker, because a broker responds only once it has
/// applied the change.
pub(super) fn add(bootstrap: &[String]) -> Result<()> {
    for address in bootstrap {
        let mut connection = Connection::open(address)?;
        for (method, mechanism) in
            [(AuthMethod::ScramSha256, Sha256), (AuthMethod::ScramSha512, Sha512)]
        {
            connection.add_user(mechanism, method.name(), &security::password(method))?;
        }
    }
    Ok(())
}
