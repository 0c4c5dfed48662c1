//! Statements as the profile, the person's export and the table of consent show them.

use std::collections::BTreeSet;

use tagma_core::OneId;

use super::{
    Choice, ConsentColumn, History, Medium, Record, Source, history::choice, statement::Rank,
};
use crate::{Engine, Result, spec::ChannelDocument, storage::AddressHash};

/// One statement of an account or an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatementView {
    /// An opaque ID of the account or address in its column or channel.
    pub account: u64,
    /// Its place among the statements of that account, from 0.
    pub position: usize,
    /// What it says.
    pub choice: Choice,
    /// Whether it is a refusal that is in effect.
    pub refuses: bool,
    /// Where it comes from.
    pub source: Source,
    /// When it arrived, if that is known.
    pub recorded: Option<i64>,
    /// The time that its row states.
    pub stated: Option<i64>,
    /// What it covers.
    pub medium: Medium,
    /// The channel's name, or empty.
    pub channel: String,
    /// `TABLE.COLUMN`, or empty.
    pub column: String,
    /// The user who recorded it, or empty.
    pub author: String,
    /// The reason of a lift, or empty.
    pub reason: String,
    /// Whether its load was undone.
    pub is_undone: bool,
    /// Whether it is an agreement that ends no refusal, because their order is unknown.
    pub is_unordered: bool,
}

impl StatementView {
    /// What it covers: `marketing`, or `all` messages.
    pub fn purpose(&self) -> &'static str {
        if self.source.blocks_service() {
            "all"
        } else {
            "marketing"
        }
    }
}

/// A channel or a column, with what is needed to judge its record.
pub(crate) struct Scope {
    pub(super) name: String,
    medium: Medium,
    pub(super) is_channel: bool,
    /// `None` for a channel, and for a column whose binding is unknown.
    binding: Option<ConsentColumn>,
}

impl Scope {
    pub(crate) fn of_channel(document: &ChannelDocument) -> Self {
        Self {
            name: document.name.to_string(),
            medium: document.medium(),
            is_channel: true,
            binding: None,
        }
    }

    pub(super) fn of_column(column: &ConsentColumn) -> Self {
        Self {
            name: column.scope(),
            medium: column.medium,
            is_channel: false,
            binding: Some(column.clone()),
        }
    }

    pub(super) fn views(&self, key: AddressHash, history: &History) -> Vec<StatementView> {
        let binding = self.binding.as_ref();
        let is_enforced = self.is_channel || binding.is_some();
        let name_if = |is_wanted: bool| if is_wanted { self.name.as_str() } else { "" };
        // One identifier has the same key in every column.
        let salt = blake3::hash(self.name.as_bytes());
        let salt = salt.as_bytes().first_chunk().copied().unwrap_or_default();
        let statements = history.statements.iter().enumerate();
        let views = statements.map(|(position, one)| StatementView {
            account: u64::from(key) ^ u64::from_be_bytes(salt),
            position,
            choice: choice(one, binding),
            refuses: is_enforced && history.holds(position, binding),
            source: one.source,
            recorded: Some(one.recorded).filter(|time| *time > 0),
            stated: match one.rank {
                Rank::Time(time) => Some(time),
                _ => None,
            },
            medium: self.medium,
            channel: name_if(self.is_channel).to_owned(),
            column: name_if(!self.is_channel).to_owned(),
            author: one.author.to_string(),
            reason: one.reason.to_string(),
            is_undone: one.is_undone,
            is_unordered: binding.is_some() && history.is_unordered(position, binding),
        });
        views.collect()
    }

    /// The statements of some keys, oldest first.
    pub(crate) fn history(&self, record: &Record, keys: Vec<AddressHash>) -> Vec<StatementView> {
        let mut all = Vec::new();
        for key in BTreeSet::from_iter(keys) {
            let views = record.read(key, |history| self.views(key, history));
            all.extend(views.unwrap_or_default());
        }
        all.sort_by_key(|one| one.recorded);
        if self.is_channel {
            // One opt-out is stored under each address of the person, and each spelling.
            all.dedup_by_key(|one| (one.recorded, one.choice, one.source, one.refuses));
        }
        all
    }
}

impl Engine {
    /// The columns that are bound, or still have a record.
    pub(super) fn column_scopes(&self) -> Result<Vec<Scope>> {
        let enforced = ConsentColumn::enforced(&self.host.node().catalog())?;
        let mut scopes = Vec::from_iter(enforced.iter().map(Scope::of_column));
        for name in self.consent_scopes() {
            if name.contains('.') && scopes.iter().all(|scope| scope.name != name) {
                scopes.push(Scope {
                    name,
                    medium: Medium::All,
                    is_channel: false,
                    binding: None,
                });
            }
        }
        Ok(scopes)
    }

    /// Everything that the record has about a person, oldest first.
    #[tagma_macros::boxed]
    pub async fn consent_history(&self, person: OneId) -> Result<Vec<StatementView>> {
        let mut all = Vec::new();
        for scope in self.column_scopes()? {
            if let Some(column) = &scope.binding {
                // Records the person's newest rows. A deleted column still has its history.
                let _standing = self.standings(column, &[person]).await.ok();
            }
            all.extend(self.column_history(&scope, person).await?);
        }
        for channel in self.list_channels()? {
            match self
                .channel_history("", channel.document.name.as_str(), person)
                .await
            {
                Err(error) if error.is_permanent() => {}
                history => all.extend(history?),
            }
        }
        all.sort_by_key(|one| one.recorded);
        Ok(all)
    }
}
