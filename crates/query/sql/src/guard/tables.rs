//! How many tables a query reads, those of a WITH counted wherever its name stands: a chain of a
//! few, each reading the one before twice, is millions of tables to the planner.

use std::collections::BTreeMap;

use sqlparser::ast::{ObjectNamePart, Query, TableFactor};

use super::error::{Error, place_of};
use super::walk::{Node, Step, walk_query};

/// Each join has the columns of all tables before it.
pub(super) const TABLES_MAX: usize = 100;

/// Refuses a query that reads more.
pub(super) fn check(query: &mut Query) -> Result<(), Error> {
    let mut count = Count::default();
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(query)) => count.enter_query(query),
            Step::Enter(Node::Table(table)) => count.add_table(table),
            Step::Leave(Node::Query(query)) => count.leave_query(query)?,
            _ => {}
        }
        Ok(())
    })
}

#[derive(Default)]
struct Count {
    /// The queries around the place at hand.
    open: Vec<Reading>,
    /// Tables behind each name; scopes do not matter to a bound.
    named: BTreeMap<String, usize>,
}

struct Reading {
    tables: usize,
    /// Its WITHs: the address of each in the tree, and its name.
    with: Vec<(usize, String)>,
}

fn address(query: &Query) -> usize {
    std::ptr::from_ref(query).addr()
}

impl Count {
    fn enter_query(&mut self, query: &Query) {
        let with = query.with.iter().flat_map(|with| &with.cte_tables);
        let with = with.map(|cte| (address(&cte.query), cte.alias.name.value.to_lowercase()));
        let with = with.collect();
        self.open.push(Reading { tables: 0, with });
    }

    fn add_table(&mut self, table: &TableFactor) {
        if let TableFactor::Table { name, .. } = table
            && let Some(reading) = self.open.last_mut()
        {
            // Its quotes say nothing: there are two kinds of them.
            let parts = name.0.iter().filter_map(ObjectNamePart::as_ident);
            let parts: Vec<String> = parts.map(|part| part.value.to_lowercase()).collect();
            let behind = self.named.get(&parts.join("."));
            reading.tables += behind.copied().unwrap_or(1);
        }
    }

    fn leave_query(&mut self, query: &Query) -> Result<(), Error> {
        let Some(Reading { tables, .. }) = self.open.pop() else {
            return Ok(());
        };
        if tables > TABLES_MAX {
            return Err(Error::TooManyTables {
                max: TABLES_MAX,
                place: place_of(query),
            });
        }
        if let Some(outer) = self.open.last_mut() {
            let own = address(query);
            match outer.with.iter().find(|(at, _)| *at == own) {
                Some((_, name)) => {
                    let behind = self.named.entry(name.clone()).or_default();
                    // One that reads no table is planned as often as others.
                    *behind = tables.max(*behind).max(1);
                }
                None => outer.tables += tables,
            }
        }
        Ok(())
    }
}
