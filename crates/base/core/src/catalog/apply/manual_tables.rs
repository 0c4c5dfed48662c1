//! The tables of manual tags. Each is created with its tag, and remains after the tag is deleted.

use super::super::{history::History, outcome::Refusal, state::Catalog};
use crate::{
    error::ErrorKind,
    id::LogIndex,
    message,
    schema::{Name, TableSchema, TagDefinition},
};

impl Catalog {
    /// Whether a table holds the changes of a manual tag.
    pub fn is_manual_table(&self, table: &Name) -> bool {
        let schema = self.tables.get(table).and_then(History::current);
        schema.is_some_and(TableSchema::is_manual)
    }

    /// Checks that a table is one that users may delete, once no definition reads it.
    ///
    /// # Errors
    /// Invalid for the built-in tables of outcomes and of consent.
    pub fn check_removable_table(&self, table: &Name) -> Result<(), Refusal> {
        if self.is_manual_table(table) {
            return Ok(());
        }
        self.check_user_table(table)
    }

    /// Creates or updates the table of a tag that is about to be defined, if the tag is manual.
    pub(super) fn define_manual_table(
        &mut self,
        index: LogIndex,
        tag: &TagDefinition,
    ) -> Result<(), Refusal> {
        let Some(new) = tag.manual_table() else {
            return Ok(());
        };
        self.check_name_is_free(&new.name)?;
        if let Some(known) = self.tables.get(&new.name).and_then(History::current) {
            if *known == new {
                return Ok(());
            }
            let before = self.current_tag(&tag.name);
            let is_own = before.is_ok_and(|before| before.manual().is_some());
            // A new tag must not expose the values of a deleted one to more users.
            let fits = known.columns == new.columns && known.sensitivity == new.sensitivity;
            if !(is_own || (known.is_manual() && fits)) {
                let message = message!(
                    "manual_table_in_use",
                    "manual tag `{tag}` stores its values in table `{table}`, which already exists \
                     with other columns or another sensitivity: use another name, or delete that \
                     table",
                    tag = tag.name,
                    table = new.name
                );
                return Err(Refusal::new(ErrorKind::Conflict, message));
            }
        }
        let history = self.tables.entry(new.name.clone()).or_default();
        history.set(index, Some(new));
        Ok(())
    }
}
