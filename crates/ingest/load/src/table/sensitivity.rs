//! Proposes the sensitivity of columns that files create.

use tagma_core::schema::{Name, TableSchema, looks_sensitive};

use crate::read::scan::{Scan, ScannedColumn};

impl ScannedColumn {
    pub(crate) fn looks_sensitive(&self) -> bool {
        let example = self.example.as_ref().map_or("", |one| one.value.as_str());
        let header = self.display_name.as_deref().unwrap_or(self.name.as_str());
        self.guess
            .is_none_or(|guess| guess.column_type.can_look_sensitive())
            && (looks_sensitive(header, example) || looks_sensitive(self.name.as_str(), ""))
    }
}

/// A note about the open columns that look sensitive, other than those that `old` had already.
pub(crate) fn proposal(
    table: &TableSchema,
    old: Option<&TableSchema>,
    scans: &[Scan],
) -> Option<String> {
    let names = table
        .columns
        .iter()
        .map(|column| &column.name)
        .filter(|name| {
            let mut scanned = scans.iter().flat_map(|scan| &scan.columns);
            old.is_none_or(|old| !old.accepts(name))
                && table.lacks_sensitivity(name)
                && scanned.any(|column| column.name == **name && column.looks_sensitive())
        });
    let names = Vec::from_iter(names.map(Name::as_str));
    let first = names.first()?;
    Some(format!(
        "these columns look sensitive, and marketers and staff can read them: `{}`; to hide one, \
         declare `sensitivity: {{{first}: sensitive}}` in the table's definition",
        names.join("`, `")
    ))
}
