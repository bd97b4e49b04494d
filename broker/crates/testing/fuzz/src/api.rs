//! The messages of all APIs, by key.

use std::fmt::Debug;

use barnabas_wire::{ApiKey, Arbitrary, Decoder, Encoder, Message, Request, Source, api};

use crate::memory::within_budget;

/// An operation that is generic over a request type and its response type.
pub trait Visitor {
    /// Called with the request type of the selected API.
    fn visit<R>(&mut self)
    where
        R: Request + Arbitrary + PartialEq + Debug,
        R::Response: Arbitrary + PartialEq + Debug;
}

macro_rules! dispatch {
    ($($request:ident)*) => {
        /// The APIs that have messages.
        pub const KEYS: &[ApiKey] = &[$(<api::$request as Request>::KEY),*];

        /// Calls `visitor` with the request type of `key`, if it has one.
        pub fn visit(key: ApiKey, visitor: &mut impl Visitor) {
            $(if key == <api::$request as Request>::KEY {
                visitor.visit::<api::$request>();
            })*
        }
    };
}

barnabas_wire::for_each_request!(dispatch);

/// Decodes a message within the memory limit.
///
/// # Panics
///
/// Panics if the limit is exceeded or an accepted message does not round-trip.
pub fn check<M: Message + PartialEq + Debug>(decoder: &mut Decoder, version: i16) {
    let Ok(message) = within_budget(decoder.remaining(), || M::decode(decoder, version)) else {
        return;
    };
    let mut encoder = Encoder::new();
    let encoded = message.encode(&mut encoder, version);
    assert_eq!(encoded, Ok(()), "{} {version}: {message:?}", M::NAME);
    // The second decode may exceed its budget: unknown tags were dropped, so the frame is shorter.
    let mut second_decoder = Decoder::new(encoder.into_bytes());
    match M::decode(&mut second_decoder, version) {
        Ok(same) => assert_eq!(same, message, "{} {version}", M::NAME),
        Err(error) => assert!(
            matches!(error, barnabas_wire::DecodeError::OverBudget { .. }),
            "{} {version}: {error}",
            M::NAME
        ),
    }
}

/// Picks a random API and version.
pub fn pick(source: &mut Source) -> (ApiKey, i16) {
    let key = KEYS[source.below(KEYS.len() as u64) as usize];
    let versions = key.versions();
    let count = (versions.max - versions.min) as u64 + 1;
    (key, versions.min + source.below(count) as i16)
}
