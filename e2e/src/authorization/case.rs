//! A row of the matrix: a request, and the rights that it needs.

use std::fmt::Debug;

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_wire::{ApiKey, Listeners, Request};

use super::permission::Right;
use super::resources::Place;
use super::response::said;
use super::server::{Server, Side};

type Ask = Box<dyn Fn(&mut Connection, &Place, i16) -> Result<String>>;
type Prepare = fn(&Server) -> Result<()>;

/// One request.
pub(super) struct Row {
    pub api: ApiKey,
    pub version: i16,
    /// Enough to get another answer than somebody without any; none for what everybody may ask.
    pub rights: &'static [Right],
    /// What sets it apart from other rows of the API.
    pub what: &'static str,
    prepare: Option<Prepare>,
    ask: Ask,
}

/// A request in the newest version of its API.
pub(super) fn row<R>(rights: &'static [Right], request: impl Fn(&Place) -> R + 'static) -> Row
where
    R: Request,
    R::Response: Debug,
{
    let ask = move |connection: &mut Connection, place: &Place, version| {
        let frame = kafka::frame(&request(place), version)?;
        let answer = connection.send(&frame).and_then(|()| connection.receive::<R>(version));
        Ok(answer.map_or_else(|_| "no answer".to_owned(), |response| said(&response)))
    };
    let version = R::KEY.latest_stable_version();
    Row { api: R::KEY, version, rights, what: "", prepare: None, ask: Box::new(ask) }
}

impl Row {
    /// The same in another version.
    pub(super) fn at(self, version: i16) -> Self {
        Self { version, ..self }
    }

    /// The same with a name for its difference to other rows.
    pub(super) fn called(self, what: &'static str) -> Self {
        Self { what, ..self }
    }

    /// The same after a change that earlier rows must not see.
    pub(super) fn after(self, prepare: Prepare) -> Self {
        Self { prepare: Some(prepare), ..self }
    }

    /// Changes what has to be changed before anybody asks.
    pub(super) fn prepare(&self, server: &Server) -> Result<()> {
        self.prepare.map_or(Ok(()), |prepare| prepare(server))
    }

    /// The listeners that serve the API.
    pub(super) fn sides(&self) -> &'static [Side] {
        match self.api.listeners() {
            Listeners::Broker => &[Side::Broker],
            Listeners::Controller => &[Side::Controller],
            Listeners::Both => &[Side::Broker, Side::Controller],
        }
    }

    /// Sends the request and returns what the answer says about rights.
    pub(super) fn ask(&self, connection: &mut Connection, place: &Place) -> Result<String> {
        (self.ask)(connection, place, self.version)
    }
}
