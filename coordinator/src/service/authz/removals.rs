//! Which rows a caller may remove: only those of tables without a column above their clearance.
//!
//! Adding rows needs no clearance, so that a service can write what it may not read, and undo it.

use tagma_core::{ErrorKind, message, schema::Name};

use crate::{
    error::{Error, Result},
    service::Context,
};

impl Context {
    /// Checks that the caller may delete or replace rows of a table, if it exists.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(crate) fn authorize_row_removal(&self, table: &Name) -> Result<()> {
        let (catalog, clearance) = (self.catalog(), self.caller.label_limit().sensitivity);
        let Some(schema) = catalog.table_at(table.as_str(), catalog.applied) else {
            return Ok(());
        };
        let schema = catalog.with_raised_levels(schema);
        let columns = schema.columns.iter();
        let levels = columns.map(|column| schema.declared_sensitivity(&column.name));
        if levels
            .map(Option::unwrap_or_default)
            .max()
            .unwrap_or_default()
            <= clearance
        {
            return Ok(());
        }
        let message = message!(
            "table_above_clearance",
            "you may not delete or replace rows of table `{table}`, which has columns above your \
             clearance: ask an admin to do it, or to raise your clearance",
            table
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }
}
