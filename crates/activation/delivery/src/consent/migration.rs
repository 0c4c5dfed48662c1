//! Reads the consent that releases up to 0.5.0 stored for each channel and column.
//!
//! | Record | Content, by the key of an address or account |
//! | --- | --- |
//! | `consent/CHANNEL` | The current [`State`], which decides |
//! | `consent-record/CHANNEL`, `consent-record/TABLE.COLUMN` | A [`PlaceHistory`], since 0.5.0 |
//! | `account-opt-outs/all` | The time of an opt-out that a vendor's account has reported |

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use super::{Choice, Record, Source, Statement};
use crate::{Consent, Engine, Result, storage::KeyLog};

pub(super) const STATES_PREFIX: &str = "consent/";
pub(super) const HISTORIES_PREFIX: &str = "consent-record/";
pub(super) const ACCOUNTS_KEY: &str = "account-opt-outs/all";
pub(super) const PREFIXES: [&str; 3] = [STATES_PREFIX, HISTORIES_PREFIX, ACCOUNTS_KEY];

/// The consent, and who opted out if that is known.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct State(pub(super) Consent, pub(super) Option<OneId>);

/// The statements of one place, in the order of arrival.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct PlaceHistory {
    /// The OneID that the account or address last belonged to.
    pub(super) person: Option<OneId>,
    pub(super) changed: i64,
    pub(super) statements: Vec<Statement>,
}

/// The opt-outs of one address and channel that no later opt-in of their person has ended.
pub(super) fn holding(statements: &[Statement]) -> impl Iterator<Item = usize> {
    (0..statements.len()).filter(|index| {
        let refusal = &statements[*index];
        let ends = |one: &Statement| {
            one.choice == Choice::Agreed && refusal.person.is_none_or(|it| one.person == Some(it))
        };
        refusal.is_opt_out() && !refusal.is_lifted && !statements[*index..].iter().any(ends)
    })
}

impl PlaceHistory {
    /// Makes the history of an address end in its state, and gives its statements distinct times.
    fn end_in(&mut self, state: Option<State>) {
        let refusals = Vec::from_iter(holding(&self.statements));
        let has_agreed = self
            .statements
            .iter()
            .any(|one| one.choice == Choice::Agreed);
        let missing = match state.map(|state| state.0) {
            Some(Consent::OptedOut) if refusals.is_empty() => Some(Choice::Refused),
            Some(Consent::OptedIn) if !refusals.is_empty() || !has_agreed => Some(Choice::Agreed),
            _ => None,
        };
        self.statements.extend(missing.map(|choice| Statement {
            choice,
            source: Source::Unknown,
            ..Statement::default()
        }));
        let mut previous = 0;
        let mut is_refused = false;
        for one in &mut self.statements {
            if is_refused && one.choice == Choice::Agreed && one.source == Source::Import {
                // A list was recorded after a refusal only as a user's override.
                one.source = Source::Staff;
            }
            is_refused = match one.choice {
                Choice::Refused => is_refused || !one.is_lifted,
                Choice::Agreed => false,
                Choice::Lifted => is_refused,
            };
            one.recorded = one.recorded.max(previous + 1);
            previous = one.recorded;
        }
    }
}

/// Adds the stored statements to the record, which may have them already. Returns the names of the
/// records that it has read.
pub(super) async fn import(engine: &Engine, record: &Record) -> Result<BTreeSet<String>> {
    let host = &*engine.host;
    let stored = PREFIXES.into_iter().flat_map(|prefix| host.records(prefix));
    let names = BTreeSet::from_iter(stored.map(|one| one.0));
    let places = names.iter().filter(|name| *name != ACCOUNTS_KEY);
    let places = BTreeSet::from_iter(places.filter_map(|name| Some(name.split_once('/')?.1)));
    for place in places {
        let histories = format!("{HISTORIES_PREFIX}{place}");
        let histories: KeyLog<PlaceHistory> = KeyLog::load(host, histories).await?;
        let states: KeyLog<State> = KeyLog::load(host, format!("{STATES_PREFIX}{place}")).await?;
        let medium = engine.medium_of(place);
        let histories = histories.values();
        let states = states.values();
        for key in BTreeSet::from_iter(histories.keys().chain(states.keys())) {
            let mut old = histories.get(key).cloned().unwrap_or_default();
            let state = states.get(key).copied();
            let is_channel = !place.contains('.');
            if is_channel {
                old.end_in(state);
            }
            let refuser = state.and_then(|state| state.1);
            record.change(*key, |history| {
                for statement in old.statements {
                    history.merge(&Statement {
                        place: place.into(),
                        medium: statement.medium.or(medium),
                        person: refuser.or(old.person),
                        is_inferred: is_channel && old.person.is_some() && refuser.is_none(),
                        ..statement
                    });
                }
            });
        }
    }
    let accounts: KeyLog<i64> = KeyLog::load(host, ACCOUNTS_KEY.to_owned()).await?;
    for (key, time) in accounts.values().iter() {
        let opt_out = Statement {
            source: Source::Reply,
            recorded: *time,
            ..Statement::default()
        };
        record.change(*key, |history| history.merge(&opt_out));
    }
    Ok(names)
}
