//! Admits, lists and cancels the ad hoc SQL queries of this coordinator.

use std::fmt;

use tagma_core::{
    ErrorKind,
    access::{Label, Permission, redact_literals},
    message,
};

use crate::{
    error::{Error, Result},
    service::Context,
    sql_queue::{QueryEntry, QueryTicket},
};

/// The maximum number of characters of a statement in the list.
const SQL_CHARS_MAX: usize = 2_000;

/// Waits until the caller's query is admitted. All tokens of a user share one queue.
///
/// # Errors
/// Exhausted if the queue is full, or the query is canceled.
pub(in crate::service) async fn admit(context: &Context, sql: &str) -> Result<QueryTicket> {
    let principal = context.caller.principal();
    let user = principal.map_or("", |known| known.user.as_deref().unwrap_or(&known.actor));
    context.gates.sql.enter(user, sql).await
}

/// Identifies a query in the cluster.
#[derive(Clone, Copy)]
pub(crate) struct QueryId {
    pub(crate) node: u64,
    number: u32,
}

impl QueryId {
    /// Parses an ID in its displayed form, `NODE-NUMBER`.
    ///
    /// # Errors
    /// NotFound, since no query has a malformed ID.
    pub(crate) fn parse(id: &str) -> Result<Self> {
        let parsed = id.split_once('-').and_then(|(node, number)| {
            Some(Self {
                node: node.parse().ok()?,
                number: number.parse().ok()?,
            })
        });
        parsed.ok_or_else(not_found)
    }
}

impl fmt::Display for QueryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.node, self.number)
    }
}

fn not_found() -> Error {
    let message = message!(
        "sql_query_not_found",
        "no query in progress has this ID: see `tagma cluster queries`"
    );
    Error::new(ErrorKind::NotFound, message)
}

/// Lets an admin list and cancel the SQL queries of all users.
pub(crate) struct ActiveQueries(pub(crate) Context);

impl ActiveQueries {
    /// This coordinator's queries, with their SQL stripped of literals, or empty if the caller may
    /// not see it.
    pub(crate) fn list(&self) -> Vec<(QueryId, QueryEntry)> {
        let context = &self.0;
        let caller = &context.caller;
        let shows_text = caller.allows(Permission::Sql) && caller.label_limit() == Label::HIGHEST;
        let listed = context.gates.sql.list().into_iter().map(|mut entry| {
            let text = redact_literals(if shows_text { &entry.sql } else { "" });
            entry.sql = String::from_iter(text.chars().take(SQL_CHARS_MAX)).into();
            let id = QueryId {
                node: context.node,
                number: entry.number,
            };
            (id, entry)
        });
        listed.collect()
    }

    /// The node IDs of all coordinators.
    pub(crate) fn coordinators(&self) -> Vec<u64> {
        Vec::from_iter(self.0.raft.members().iter().map(|member| member.node))
    }

    /// Cancels a query of this coordinator.
    ///
    /// # Errors
    /// NotFound if it has ended.
    pub(crate) fn cancel(&self, id: QueryId) -> Result<()> {
        let existed = id.node == self.0.node && self.0.gates.sql.cancel(id.number);
        existed.then_some(()).ok_or_else(not_found)
    }
}
