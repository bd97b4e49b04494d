//! The rows of the matrix in execution order. Some modify resources that later rows use.

mod cluster;
mod configs;
mod data;
mod groups;
mod members;
mod quorum;
mod security;
mod shares;
mod topics;
mod transactions;

use super::case::Row;

pub(super) fn all() -> Vec<Row> {
    let rows = [
        data::rows(),
        transactions::rows(),
        groups::rows(),
        members::rows(),
        shares::rows(),
        configs::rows(),
        security::rows(),
        cluster::rows(),
        quorum::rows(),
        topics::rows(),
    ];
    rows.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Request;

    #[test]
    fn every_api_has_a_row() {
        let rows = super::all();
        macro_rules! visit {
            ($($request:ident)*) => {$(
                let api = <barnabas_wire::api::$request as Request>::KEY;
                let row = rows.iter().find(|row| row.api == api);
                assert!(row.is_some(), "{api} has no row: add one in e2e/src/authorization/cases");
            )*};
        }
        barnabas_wire::for_each_request!(visit);
    }
}
