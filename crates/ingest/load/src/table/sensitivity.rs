//! The sensitivity of columns that files create.

use tagma_core::schema::{Name, Sensitivity, TableSchema, looks_sensitive};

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

/// Whether a column looks sensitive in any of the files.
pub(super) fn is_personal(name: &Name, scans: &[Scan]) -> bool {
    let mut scanned = scans.iter().flat_map(|scan| &scan.columns);
    scanned.any(|column| column.name == *name && column.looks_sensitive())
}

/// Makes the columns of a new table `sensitive` that look so and have no level. Returns a note.
pub(super) fn protect(table: &mut TableSchema, scans: &[Scan]) -> Option<String> {
    let mut names = Vec::from_iter(table.columns.iter().map(|column| column.name.clone()));
    names.retain(|name| table.lacks_sensitivity(name) && is_personal(name, scans));
    let levels = names
        .iter()
        .map(|name| (name.clone(), Sensitivity::Sensitive));
    table.sensitivity.extend(levels);
    let names = Vec::from_iter(names.iter().map(Name::as_str));
    (!names.is_empty()).then(|| {
        format!(
            "sensitive, and so hidden from marketers and staff: `{}` (--sensitivity)",
            names.join("`, `")
        )
    })
}
