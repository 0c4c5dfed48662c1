//! Prepared statements, and portals: statements with the values of their parameters. A cursor is a
//! portal too.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tagma_proto::pb::sql::v1::Parameter;

use super::result::ResultSet;
use crate::{
    error::{Error, Result, code},
    statement::Statement,
    types::{Columns, Formats, PgType},
};

const STATEMENTS_MAX: usize = 1000;
const STATEMENT_BYTES_MAX: usize = 8 * 1024 * 1024;
const PORTALS_MAX: usize = 32;

/// How long an unused portal stays open. The rows that it has read ahead stay in memory.
const UNUSED_MAX: Duration = Duration::from_secs(3_600);

pub(super) struct Prepared {
    pub(super) statement: Statement,
    /// The OIDs that the client has given for the first parameters.
    pub(super) declared: Vec<u32>,
    /// The types of all parameters, once the statement has been described.
    pub(super) inferred: Mutex<Option<Vec<PgType>>>,
    /// The columns that were last sent to the client, which decodes later results by them.
    pub(super) announced: Mutex<Option<Columns>>,
}

pub(super) struct Portal {
    pub(super) prepared: Arc<Prepared>,
    pub(super) parameters: Vec<Parameter>,
    pub(super) formats: Formats,
    /// Set once the query has started.
    pub(super) result: Option<ResultSet>,
    /// The number of rows that it has returned so far.
    pub(super) fetched: u64,
    /// Whether it outlasts its transaction.
    pub(super) is_held: bool,
    /// The depth of the transaction that opened it; 0 once that has been committed.
    pub(super) depth: usize,
    pub(super) last_used: Instant,
}

/// A session's prepared statements by name, each with its size in bytes. The unnamed one is `""`.
#[derive(Default)]
pub(super) struct Statements(pub(super) HashMap<String, (Arc<Prepared>, usize)>);

/// A session's portals by name.
#[derive(Default)]
pub(super) struct Portals(pub(super) HashMap<String, Portal>);

impl Prepared {
    pub(super) fn new(statement: Statement, declared: Vec<u32>) -> Arc<Self> {
        Arc::new(Self {
            statement,
            declared,
            inferred: Mutex::default(),
            announced: Mutex::default(),
        })
    }

    /// The type of a parameter, if it was declared or inferred.
    pub(super) fn parameter_type(&self, index: usize) -> Option<PgType> {
        match self.declared_oid(index) {
            Some(oid) => PgType::from_oid(oid),
            None => self.inferred.lock().as_ref()?.get(index).copied(),
        }
    }

    pub(super) fn declared_oid(&self, index: usize) -> Option<u32> {
        // These two leave the type to the server: none, and `unknown`.
        let oid = self.declared.get(index).copied();
        oid.filter(|oid| !matches!(oid, 0 | 705))
    }
}

impl Portal {
    pub(super) fn new(prepared: Arc<Prepared>) -> Self {
        Self {
            prepared,
            parameters: Vec::new(),
            formats: Formats::default(),
            result: None,
            fetched: 0,
            is_held: false,
            depth: 0,
            last_used: Instant::now(),
        }
    }
}

impl Statements {
    pub(super) fn get(&self, name: &str) -> Result<Arc<Prepared>> {
        let (prepared, _) = self.0.get(name).ok_or_else(|| {
            let message = format!("prepared statement \"{name}\" does not exist");
            Error::new(code::INVALID_STATEMENT_NAME, message)
        })?;
        Ok(Arc::clone(prepared))
    }

    /// The unnamed statement always has room, and replaces the one before it.
    pub(super) fn add(&mut self, name: String, prepared: Arc<Prepared>, sql: &str) -> Result<()> {
        let bytes = name.len() + sql.len() + 4 * prepared.declared.len();
        if !name.is_empty() {
            self.check_new(&name, bytes)?;
        }
        self.0.insert(name, (prepared, bytes));
        Ok(())
    }

    fn check_new(&self, name: &str, bytes: usize) -> Result<()> {
        if self.0.contains_key(name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(Error::new(code::DUPLICATE_STATEMENT, message));
        }
        let named = self.0.iter().filter(|(name, _)| !name.is_empty());
        let (count, bytes) = named.fold((1, bytes), |sum, (_, one)| (sum.0 + 1, sum.1 + one.1));
        if count > STATEMENTS_MAX || bytes > STATEMENT_BYTES_MAX {
            let message = format!(
                "a connection can have at most {STATEMENTS_MAX} prepared statements, of \
                 {STATEMENT_BYTES_MAX} bytes in all: close some"
            );
            return Err(Error::new(code::LIMIT_EXCEEDED, message));
        }
        Ok(())
    }
}

impl Portals {
    /// Removes a portal, which the caller adds again if it stays open.
    pub(super) fn take(&mut self, name: &str) -> Result<Portal> {
        let mut portal = self.0.remove(name).ok_or_else(|| no_cursor(name))?;
        portal.last_used = Instant::now();
        Ok(portal)
    }

    /// The rows of a portal whose query has started.
    pub(super) fn cursor(&mut self, name: &str) -> Result<&mut ResultSet> {
        let portal = self.0.get_mut(name).ok_or_else(|| no_cursor(name))?;
        portal.last_used = Instant::now();
        portal.result.as_mut().ok_or_else(|| no_cursor(name))
    }

    /// Closes the portals that have not been used for [`UNUSED_MAX`].
    pub(super) fn close_unused(&mut self, now: Instant) {
        self.0.retain(|_, one| now < one.last_used + UNUSED_MAX);
    }

    /// Closes the portals that were opened at this depth of the transaction, or deeper.
    pub(super) fn roll_back(&mut self, depth: usize) {
        self.0.retain(|_, portal| portal.depth < depth);
    }

    /// Passes the portals of deeper levels, which have ended successfully, to this depth.
    pub(super) fn release(&mut self, depth: usize) {
        for portal in self.0.values_mut() {
            portal.depth = portal.depth.min(depth);
        }
    }

    /// Checks that a portal of this name can be added. The unnamed one replaces its predecessor.
    pub(super) fn make_room(&mut self, name: &str) -> Result<()> {
        if name.is_empty() {
            self.0.remove(name);
        } else if self.0.contains_key(name) {
            let message = format!("cursor \"{name}\" already exists");
            return Err(Error::new(code::DUPLICATE_CURSOR, message));
        } else if self.0.keys().filter(|name| !name.is_empty()).count() >= PORTALS_MAX {
            let message =
                format!("a connection can have at most {PORTALS_MAX} open cursors: close some");
            return Err(Error::new(code::LIMIT_EXCEEDED, message));
        }
        Ok(())
    }
}

fn no_cursor(name: &str) -> Error {
    let message = format!("cursor \"{name}\" does not exist");
    Error::new(code::INVALID_CURSOR_NAME, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_portal_is_closed_once_it_has_been_unused_for_too_long() {
        let portal = Portal::new(Prepared::new(Statement::Empty, Vec::new()));
        let end = portal.last_used + UNUSED_MAX;
        let mut portals = Portals(HashMap::from([("held".to_owned(), portal)]));
        portals.close_unused(end - Duration::from_secs(1));
        assert!(portals.0.contains_key("held"));
        portals.close_unused(end);
        assert!(portals.take("held").is_err());
    }
}
