//! Applies the identity links that SDK messages declare, after their rows are committed.
//!
//! An identity is attached to an account by a row, under the ordinary identity rules. Everything
//! else is a merge like an operator's, which needs a trusted sender. Each step follows from the
//! current identity map, so a retried request completes whatever is left.

use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{Catalog, RequestId},
    limits::PEOPLE_PER_MERGE_MAX,
    schema::{Name, TableSchema},
};
use tagma_identity::{IdentityMap, operate};
use tagma_load::events::{EventTable, Link, LinkKind, LinkedIdentifier, Records};

use super::tables::EventSource;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    sequencer::{NamedPerson, PeopleChange},
    service::{Context, identity::lookup::IdentityService},
};

const UNTRUSTED_ALIAS: &str = "merging two accounts needs a trusted write key: send the alias \
                               from a server, with a key from `tagma token create --trusted`";
const UNTRUSTED_BIND: &str = "a bind without a login ID needs a trusted write key, or an \
                              identifier column for the identity";
const NO_COLUMN: &str = "the identity needs an identifier column of its own, or the same \
                         `user_id` and `anonymous_id` identifiers in both tables of the source";
const KEPT_APART: &str = "they belong to different accounts, or an identity rule keeps them apart";
const SEPARATED: &str = "an operator has separated these people: see `tagma identity lift`";
const TOO_MANY: &str = "too many people would be merged into one, so the ID is probably shared";

/// The next step in applying an identity link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Done,
    /// Write a row to the users table.
    Write,
    Merge(OneId, OneId),
    Reject(&'static str),
}

/// Applies the identity links of one source of SDK events.
#[derive(Clone)]
pub(super) struct Linker {
    pub(super) context: Context,
    pub(super) source: EventSource,
}

/// The outcome of [`Linker::merge`].
pub(super) struct MergedLinks {
    /// The index of the last merge; zero if there was none.
    pub(super) index: LogIndex,
    /// The rejected links, as dead letters of each table.
    pub(super) rejected: Vec<Records>,
}

impl Linker {
    /// The links that are not in effect at `index`, and the rows that they need.
    pub(super) async fn open(
        &self,
        links: Vec<Link>,
        index: LogIndex,
    ) -> Result<(Vec<Link>, Records)> {
        self.context.directory.reached_soon(index).await?;
        let linker = self.clone();
        let find = move || {
            let (mut open, mut rows) = (Vec::new(), Records::new(EventTable::Users, now_micros()));
            for link in links {
                let step = linker.next_step(&link, false)?;
                if step == Step::Write {
                    let pushed = link.push_row(&mut rows);
                    pushed.map_err(|why| Error::new(ErrorKind::Internal, why))?;
                }
                // An implied link needs at most its row, and is not reported.
                if step != Step::Done && link.kind != LinkKind::Implied {
                    open.push(link);
                }
            }
            Ok((open, rows))
        };
        let found = tokio::task::spawn_blocking(find).await;
        found.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
    }

    /// Commits the merges for links whose rows are committed at `index`, or rejects the links. The
    /// merged people's earlier rows move in the background.
    pub(super) async fn merge(&self, links: &[Link], index: LogIndex) -> Result<MergedLinks> {
        let mut index_of_merge = LogIndex::ZERO;
        let tables = [EventTable::Events, EventTable::Users];
        let [mut events, mut users] = tables.map(|table| Records::new(table, now_micros()));
        for link in links {
            let directory = &self.context.directory;
            directory.reached_soon(index.max(index_of_merge)).await?;
            match self.next_step(link, true)? {
                Step::Done | Step::Write => {}
                Step::Merge(a, b) => {
                    let change = PeopleChange::Merge(NamedPerson::OneId(a), NamedPerson::OneId(b));
                    let request = RequestId(format!("link-{}", tagma_store::Nonce::random()));
                    index_of_merge = self.context.sequencer.change(change, request).await?.index;
                }
                Step::Reject(reason) => match link.table {
                    EventTable::Events => link.reject(reason, &mut events),
                    EventTable::Users => link.reject(reason, &mut users),
                },
            }
            tokio::task::yield_now().await;
        }
        let mut rejected = vec![events, users];
        rejected.retain(|records| !records.is_empty());
        Ok(MergedLinks {
            index: index_of_merge,
            rejected,
        })
    }

    fn next_step(&self, link: &Link, has_row: bool) -> Result<Step> {
        let (catalog, map) = (self.context.catalog(), self.context.directory.snapshot());
        let Some(table) = self.table(&catalog, link.table) else {
            return Ok(Step::Done);
        };
        let Some([first, second]) = link.identifiers(table) else {
            let is_alias = link.kind == LinkKind::Alias;
            return Ok(if is_alias {
                Step::Done
            } else {
                Step::Reject(NO_COLUMN)
            });
        };
        let (a, b) = (self.person(&map, &first)?, self.person(&map, &second)?);
        if link.kind == LinkKind::Alias || link.is_declared(table) {
            return Ok(match (a, b) {
                // The previous ID is no account, or the identity is invalid.
                (_, None) => Step::Done,
                _ if a == b => Step::Done,
                (Some(a), Some(b)) if link.kind == LinkKind::Alias => {
                    self.merge_step(&map, (a, b), UNTRUSTED_ALIAS)
                }
                _ => Step::Reject(KEPT_APART),
            });
        }
        // The prefix of the anonymous ID must not make a placeholder such as `null` usable.
        let is_usable = self.service().identifier(second.0.as_str(), link.value());
        let Some(a) = a.filter(|a| is_usable.is_ok() && b != Some(*a)) else {
            return Ok(Step::Done);
        };
        if !link.has_login() && !self.source.is_trusted {
            return Ok(Step::Reject(UNTRUSTED_BIND));
        }
        if link.has_login() || b.is_none() {
            let users = self.table(&catalog, EventTable::Users);
            return Ok(match (Link::has_same_types(table, users), has_row) {
                (false, _) => Step::Reject(NO_COLUMN),
                (true, false) => Step::Write,
                (true, true) => Step::Reject(KEPT_APART),
            });
        }
        let account = Link::account_type(table);
        let has_account = |person| has_type(&catalog, &map, person, account);
        Ok(match b {
            // A phone number can pass to another person, so it never merges two accounts.
            Some(b) if !(has_account(a)? && has_account(b)?) => {
                self.merge_step(&map, (a, b), UNTRUSTED_BIND)
            }
            _ => Step::Reject(KEPT_APART),
        })
    }

    fn merge_step(&self, map: &IdentityMap, people: (OneId, OneId), rule: &'static str) -> Step {
        let (a, b) = people;
        let origins = map.forest().subtree(a).len() + map.forest().subtree(b).len();
        match operate::merge(map, a, b) {
            _ if !self.source.is_trusted => Step::Reject(rule),
            Err(operate::Error::Separated(..)) => Step::Reject(SEPARATED),
            _ if origins > PEOPLE_PER_MERGE_MAX => Step::Reject(TOO_MANY),
            _ => Step::Merge(a, b),
        }
    }

    /// The person who has an identifier; `None` if it is unknown, invalid, blocked or quarantined.
    fn person(&self, map: &IdentityMap, identifier: &LinkedIdentifier) -> Result<Option<OneId>> {
        let (identifier_type, value) = identifier;
        let named = self.service().identifier(identifier_type.as_str(), value);
        let hash = named.ok().map(|named| named.hash);
        let Some(hash) = hash.filter(|hash| !map.forest().is_quarantined(*hash)) else {
            return Ok(None);
        };
        let origin = map.lookup(hash);
        let origin = origin.map_err(|error| Error::wrap(error.kind(), &error))?;
        Ok(origin.map(|origin| map.forest().root(origin.oneid)))
    }

    fn table<'c>(&self, catalog: &'c Catalog, table: EventTable) -> Option<&'c TableSchema> {
        let name = format!("{}{}", self.source.name, table.suffix());
        catalog.table_at(&name, catalog.applied)
    }

    fn service(&self) -> IdentityService {
        IdentityService::new(self.context.clone())
    }
}

fn has_type(
    catalog: &Catalog,
    map: &IdentityMap,
    person: OneId,
    identifier_type: Option<&Name>,
) -> Result<bool> {
    let Some(declared) = identifier_type.and_then(|name| catalog.identifiers.get(name)) else {
        return Ok(false);
    };
    let all = map.identifiers_of(person);
    let all = all.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(all.iter().any(|one| one.type_number == declared.number))
}
