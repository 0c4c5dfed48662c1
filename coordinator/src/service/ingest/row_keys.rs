//! Guards the secret of `_row_key`, with which a reader could find a row's hidden values by trying
//! all possible ones against its key.

use std::sync::Arc;

use tagma_cells::{ROW_KEYS_PER_REQUEST_MAX, row_key};
use tagma_core::{
    ErrorKind,
    access::Label,
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{ROW_KEY_COLUMN, TableSchema},
    sql_text::quoted,
};

use super::{loads::IngestService, quality::QualityService};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            internal_sql::select_with_guests,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The number of keys that one request can look up.
const STORED_KEYS_MAX: usize = 1_000;

/// Derives the secret of `_row_key`. Stored keys depend on it, so the derivation must not change.
fn secret(context: &Context) -> String {
    let secret = context.directory.key().derive("tagma computed row keys v1");
    blake3::Hash::from_bytes(secret).to_string()
}

/// The secret, unless some values are hidden from the caller.
pub(in crate::service) fn visible_secret(context: &Context) -> Option<String> {
    // Below this level the secret is always given, since the coordinator may be too old to compute
    // keys for a loader.
    let is_visible = context.caller.label_limit() == Label::HIGHEST
        || context.catalog().level < SAFE_DEFAULTS_LEVEL;
    is_visible.then(|| secret(context))
}

impl IngestService {
    /// Stops a loader that would compute the keys of `table` without the secret. They would differ
    /// from the stored keys, and every reader could test guesses against them.
    ///
    /// # Errors
    /// Invalid.
    pub(crate) fn require_key_secret(&self, table: &str) -> Result<()> {
        let catalog = self.context().catalog();
        let schema = catalog.table_at(table, catalog.applied);
        let needs_secret = schema.is_some_and(TableSchema::has_computed_key);
        if !needs_secret || visible_secret(self.context()).is_some() {
            return Ok(());
        }
        let message = format!(
            "this client cannot compute the `_row_key` of table `{table}` with your permissions: \
             upgrade it, or set `has_valid_row_keys` if the rows have their own keys"
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }
}

impl QualityService {
    /// Computes the `_row_key` of each [`tagma_cells::RowKeyInput`] in `rows`, and notes the number
    /// of rows for the audit log.
    ///
    /// # Errors
    /// Invalid for a partial row, or too many.
    pub(crate) fn row_keys(&self, rows: &[u8]) -> Result<Vec<String>> {
        let (rows, rest) = rows.as_chunks();
        if !rest.is_empty() || rows.len() > ROW_KEYS_PER_REQUEST_MAX {
            let message = format!(
                "`rows` must have 24 bytes for each of at most {ROW_KEYS_PER_REQUEST_MAX} rows"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.context.caller.note("rows", rows.len());
        let secret = secret(&self.context);
        Ok(rows.iter().map(|row| row_key(&secret, row)).collect())
    }

    /// Those of `keys` that rows of `table` have, whoever owns them. Without a table, none.
    ///
    /// # Errors
    /// Invalid for too many keys; NotFound for the table; those of the workers.
    pub(crate) async fn stored_keys(&self, table: &str, keys: &[String]) -> Result<Vec<String>> {
        if table.is_empty() || keys.is_empty() {
            return Ok(Vec::new());
        }
        if keys.len() > STORED_KEYS_MAX {
            let message = format!("with `table`, `rows` can have at most {STORED_KEYS_MAX} rows");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.context.caller.note("table", table);
        let system = self.context.acting_for(Arc::default());
        let read = ReadRequest::at_least(system.catalog().applied);
        let point = ReadPoint::resolve(&system, &read).await?;
        // A suggestion could name a table that is hidden from the caller.
        let schema = point
            .table(table)
            .ok_or_else(|| Error::unknown("table", table, None))?;
        let sql = format!(
            "SELECT {ROW_KEY_COLUMN} FROM {} WHERE {ROW_KEY_COLUMN} IN ('{}')",
            quoted(&schema.name),
            keys.join("', '")
        );
        let rows = select_with_guests(&system, &point, &sql).await?;
        self.context.caller.note("stored", rows.len());
        Ok(rows.iter().map(|row| row[0].to_text()).collect())
    }
}
