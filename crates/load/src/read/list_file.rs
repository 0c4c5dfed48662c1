//! The identifiers of a file, for lists: there is no table, and nothing of the rest is kept.

use std::{fs::File, path::PathBuf};

use arrow::array::AsArray;
use tagma_cells::{CellRules, Spelling};
use tagma_client::Progress;
use tagma_core::schema::ColumnType;

use super::{
    detect::scan_file,
    scan::{Scan, ScanRules},
    sheet::write_sheet,
    source::Source,
};
use crate::{
    Format, IdColumn, LoadError, TextOptions,
    read::source::Copies,
    send::one_file::open_chunks,
    table::plan::{FilePlan, PlannedColumn, require},
};

/// A file, and which of its columns hold identifiers.
#[derive(Debug, Clone)]
pub struct IdentifierFile {
    /// The file.
    pub path: PathBuf,
    /// The identifier columns.
    pub ids: Vec<IdColumn>,
    /// Its format; `None`: detected.
    pub format: Option<Format>,
    /// The sheet of a workbook; `None`: its first one.
    pub sheet: Option<String>,
    /// How delimited text is read.
    pub text: TextOptions,
}

/// Texts of one type, some of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identifiers {
    /// The identifier type.
    pub kind: String,
    /// The values as they appear in the file.
    pub values: Vec<String>,
}

/// What stands in a file.
#[derive(Debug)]
pub struct FoundIdentifiers {
    /// The identifiers, in batches of one type.
    pub identifiers: Vec<Identifiers>,
    /// What people should know about the file, though it was read.
    pub note: Option<String>,
}

impl IdentifierFile {
    /// Everything in the columns, chunk by chunk; empty fields are left out.
    ///
    /// # Errors
    /// What makes the file unfit; rows that cannot be read.
    pub fn read(&self, progress: &Progress) -> Result<FoundIdentifiers, LoadError> {
        self.text.check()?;
        // Gone with what is in it once everything is read.
        let mut copies = Copies::default();
        let (source, note) = self.open(&mut copies)?;
        let scanned = scan_file(&source, &self.text, &ScanRules::default(), progress)?;
        let plan = self.plan(&scanned)?;
        let mut chunks = open_chunks(&source, &scanned, &plan)?;
        let mut identifiers = Vec::new();
        while let Some(read) = chunks.next()? {
            if let Some(wrong) = read.rejected.first() {
                return Err(LoadError::WrongRow {
                    file: self.path.clone(),
                    row: wrong.source_row,
                    reason: wrong.reason.clone(),
                });
            }
            for id in &self.ids {
                let planned = plan.columns.iter();
                let place = planned
                    .take_while(|column| column.name != id.column)
                    .count();
                let texts = read.columns[place].as_string::<i32>();
                let values = texts.iter().flatten().map(str::to_owned).collect();
                identifiers.push(Identifiers {
                    kind: id.identifier.to_string(),
                    values,
                });
            }
        }
        let file = self.path.display();
        let decisions = scanned.decisions.iter().map(|d| format!("`{file}`: {d}"));
        let notes: Vec<String> = note.into_iter().chain(decisions).collect();
        let note = Some(notes.join("\n")).filter(|note| !note.is_empty());
        Ok(FoundIdentifiers { identifiers, note })
    }

    /// Looks at the file; a workbook becomes text first, which is one of `copies`.
    fn open(&self, copies: &mut Copies) -> Result<(Source, Option<String>), LoadError> {
        if !Source::is_workbook(&self.path, self.format) {
            return Ok((Source::look_at(&self.path, self.format)?, None));
        }
        let file = || self.path.clone();
        let unreadable = |reason| LoadError::Read {
            file: file(),
            reason,
        };
        let book = File::open(&self.path).map_err(unreadable)?;
        let unwritable = |reason| LoadError::Copy {
            file: file(),
            reason,
        };
        let (copy, output) = copies.create().map_err(unwritable)?;
        let sheet = self.sheet.as_deref();
        let chosen = write_sheet(&self.path, book, sheet, &self.text, output)?;
        let source = chosen.source(&self.path, &copy)?;
        Ok((source, chosen.note(&self.path)))
    }

    /// Identifiers are text; the rest is read as whatever it is.
    fn plan(&self, scanned: &Scan) -> Result<FilePlan, LoadError> {
        for id in &self.ids {
            let role = format!("is required by --id {}", id.identifier);
            require(&scanned.file, &scanned.headings(), &id.column, &role)?;
        }
        let columns = scanned.columns.iter().map(|column| {
            let is_wanted = self.ids.iter().any(|id| id.column == column.name);
            let known = column.guess;
            let known = known.filter(|_| !is_wanted && scanned.format == Format::Parquet);
            PlannedColumn {
                name: column.name.clone(),
                path: column.path.clone(),
                rules: CellRules {
                    column_type: known.map_or(ColumnType::Text, |guess| guess.column_type),
                    zone: tagma_core::time::Zone::UTC,
                    has_compact_dates: false,
                    is_identifier: is_wanted,
                    spelling: Spelling::default(),
                },
            }
        });
        Ok(FilePlan {
            columns: columns.collect(),
            excluded: scanned.excluded.clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    fn file(folder: &TempDir, content: impl AsRef<[u8]>, ids: &[&str]) -> IdentifierFile {
        let path = folder.path().join("staff.csv");
        std::fs::write(&path, content).expect("written");
        let id = |text: &&str| text.parse().expect("a column");
        IdentifierFile {
            path,
            ids: ids.iter().map(id).collect(),
            format: None,
            sheet: None,
            text: TextOptions::default(),
        }
    }

    #[test]
    fn columns_of_identifiers_are_read_and_others_are_not_minded() {
        let folder = TempDir::new().expect("a folder");
        let text = "name,mobile,no\nLi,00138,7\n,139,\nWang,,9\n";
        let file = file(&folder, text, &["phone=mobile", "crm=no"]);
        let found = file.read(&Progress::hidden()).expect("it is fit");
        let found: Vec<_> = found
            .identifiers
            .iter()
            .map(|f| (&f.kind[..], f.values.join(" ")))
            .collect();
        assert_eq!(
            found,
            [("phone", "00138 139".into()), ("crm", "7 9".into())]
        );
    }

    #[test]
    fn a_sheet_of_a_workbook_is_read_like_any_file() {
        let folder = TempDir::new().expect("a folder");
        let book = include_bytes!("sheet/fixtures/orders.xlsx");
        let file = file(&folder, book, &["phone"]);
        let found = file.read(&Progress::hidden()).expect("it is fit");
        let phones = &found.identifiers[0].values;
        assert_eq!(phones.join(" "), "13800138000 13800138001 13800138002");
        let note = found.note.expect("there are others");
        assert!(
            note.contains("use --sheet to select another: `notes`"),
            "{note}"
        );
        let other = IdentifierFile {
            sheet: Some("notes".to_owned()),
            ..file
        };
        let refused = other.read(&Progress::hidden()).expect_err("no phones");
        assert!(
            refused
                .to_string()
                .contains("has a header row but no data rows"),
            "{refused}"
        );
    }

    #[test]
    fn a_missing_column_and_a_broken_row_are_told() {
        let folder = TempDir::new().expect("a folder");
        let missing = file(&folder, "name\nLi\n", &["phone=mobile"]);
        let error = missing
            .read(&Progress::hidden())
            .expect_err("no such column");
        assert!(error.to_string().contains("mobile"), "{error}");
        let broken = file(&folder, "phone,x\n1,2\n3\n", &["phone"]);
        let error = broken.read(&Progress::hidden()).expect_err("a short row");
        assert!(error.to_string().contains('2'), "{error}");
    }
}
