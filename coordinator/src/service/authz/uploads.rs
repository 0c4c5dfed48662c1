//! The tables to which the `upload` permission may add rows.

use tagma_core::{ErrorKind, Message, message, schema::Name};

use crate::{
    error::{Error, Result},
    service::Context,
};

impl Context {
    /// Checks that a table exists and that the caller's clearance covers all its columns. A new row
    /// can replace an earlier one, and would otherwise change values that are hidden from the
    /// caller.
    ///
    /// # Errors
    /// Invalid for a bad name; NotFound for a missing or hidden table; PermissionDenied for one
    /// with columns above the caller's clearance.
    pub(crate) async fn authorize_upload(&self, table: &str) -> Result<()> {
        let name = Name::new(table).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        let view = self.view().await;
        let visible = view.visible();
        if visible.table_at(name.as_str(), visible.applied).is_none() {
            return Err(Error::new(
                ErrorKind::NotFound,
                Message::unknown("table", &table),
            ));
        }
        // Only the clearance counts: identifier columns are hidden without `reveal`, but every
        // uploaded file has them.
        let clearance = self.caller.label_limit().sensitivity;
        let whole = view.whole().table_at(name.as_str(), visible.applied);
        let whole = whole.map(|schema| view.whole().with_raised_levels(schema));
        let mut levels = whole.iter().flat_map(|schema| &schema.sensitivity);
        if levels.any(|(_, level)| *level > clearance) {
            let message = message!(
                "upload_above_clearance",
                "table `{table}` has columns above your clearance, which an upload could \
                 overwrite: ask an admin to raise your clearance or to load the file",
                table
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        Ok(())
    }
}
