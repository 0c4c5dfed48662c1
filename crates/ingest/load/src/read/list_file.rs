//! The identifiers of a file, for lists: there is no table, and nothing of the rest is kept.

use std::path::{Path, PathBuf};

use arrow::array::AsArray;
use tagma_cells::CellRules;
use tagma_client::Progress;
use tagma_core::{message, schema::ColumnType};
use tagma_proto::pb::segment::v1::{
    ListEnd, ListEntries, ListHeader, WriteListRequest, write_list_request::Message,
};

use super::{
    detect::scan_file,
    header::NameRules,
    open::OpenFile,
    scan::{Scan, ScanRules},
};
use crate::{
    Format, IdColumn, LoadError, TextOptions,
    send::one_file::open_chunks,
    table::plan::{FilePlan, PlannedColumn, require},
};

/// Values of one message.
const VALUES_PER_MESSAGE: usize = 16_384;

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
        self.read_copy(&self.path, usize::MAX, progress)
    }

    /// As [`Self::read`], but a file with rounded numbers is returned as it is written, for a
    /// caller that judges each value.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_with_rounded(&self, progress: &Progress) -> Result<FoundIdentifiers, LoadError> {
        match self.read(progress) {
            Err(LoadError::WrongRow { .. }) => {
                self.read_cells(&self.path, usize::MAX, false, progress)
            }
            read => read,
        }
    }

    /// As [`Self::read`], with the file's bytes in `content`, using about `memory_max` bytes at
    /// most.
    pub(crate) fn read_copy(
        &self,
        content: &Path,
        memory_max: usize,
        progress: &Progress,
    ) -> Result<FoundIdentifiers, LoadError> {
        self.read_cells(content, memory_max, true, progress)
    }

    fn read_cells(
        &self,
        content: &Path,
        memory_max: usize,
        rejects_rounded: bool,
        progress: &Progress,
    ) -> Result<FoundIdentifiers, LoadError> {
        let sheet = self.sheet.as_deref();
        let file = OpenFile::open(&self.path, content, self.format, sheet, &self.text)?;
        let rules = ScanRules {
            names: NameRules::accepting_oneid(),
            ..ScanRules::default()
        };
        let scanned = scan_file(&file.source, &self.text, &rules, progress)?;
        for id in &self.ids {
            let role = format!("is required by --id {}", id.identifier);
            require(&scanned.file, &scanned.headings(), &id.column, &role)?;
        }
        let mut plan = text_plan(&scanned, &self.ids);
        for column in &mut plan.columns {
            column.rules.is_identifier &= rejects_rounded;
        }
        let mut chunks = open_chunks(&file.source, &scanned, &plan)?;
        let (mut identifiers, mut memory) = (Vec::new(), 0);
        while let Some(read) = chunks.next()? {
            if let Some(wrong) = read.rejected.first() {
                return Err(LoadError::WrongRow {
                    file: self.path.clone(),
                    row: wrong.source_row,
                    reason: super::chunk::message_of(&wrong.reason, wrong.reason_detail.as_ref()),
                });
            }
            for id in &self.ids {
                let planned = plan.columns.iter();
                let place = planned
                    .take_while(|column| column.name != id.column)
                    .count();
                let texts = read.columns[place].as_string::<i32>();
                memory += texts.value_data().len() + read.rows * size_of::<String>();
                let values = texts.iter().flatten().map(str::to_owned).collect();
                identifiers.push(Identifiers {
                    kind: id.identifier.to_string(),
                    values,
                });
            }
            if memory > memory_max {
                return Err(LoadError::Options(message!(
                    "too_many_identifiers",
                    "`{file}` has too many identifiers for an upload: use `tagma list create`",
                    file = self.path.display()
                )));
            }
        }
        let note = file.sheet.as_ref().and_then(|sheet| sheet.note(&self.path));
        let file = self.path.display();
        let decisions = scanned.decisions.iter().map(|d| format!("`{file}`: {d}"));
        let notes: Vec<String> = note.into_iter().chain(decisions).collect();
        let note = Some(notes.join("\n")).filter(|note| !note.is_empty());
        Ok(FoundIdentifiers { identifiers, note })
    }
}

/// Reads every column as text, except Parquet columns other than `ids`, which keep their types.
pub(crate) fn text_plan(scanned: &Scan, ids: &[IdColumn]) -> FilePlan {
    let columns = scanned.columns.iter().map(|column| {
        let is_wanted = ids.iter().any(|id| id.column == column.name);
        let known = column.guess;
        let known = known.filter(|_| !is_wanted && scanned.format == Format::Parquet);
        PlannedColumn {
            name: column.name.clone(),
            path: column.path.clone(),
            rules: CellRules {
                is_identifier: is_wanted,
                ..CellRules::new(
                    known.map_or(ColumnType::Text, |guess| guess.column_type),
                    tagma_core::time::Zone::UTC,
                )
            },
        }
    });
    FilePlan {
        columns: columns.collect(),
        excluded: scanned.excluded.clone(),
        ..FilePlan::default()
    }
}

/// The messages of a `WriteList` call that writes `entries`.
pub fn list_messages(header: ListHeader, entries: Vec<Identifiers>) -> Vec<WriteListRequest> {
    let message = |message| WriteListRequest {
        message: Some(message),
    };
    let mut messages = vec![message(Message::Header(header))];
    for Identifiers { kind, values } in entries {
        let parts = values.chunks(VALUES_PER_MESSAGE).map(|values| ListEntries {
            r#type: kind.clone(),
            values: values.to_vec(),
        });
        messages.extend(parts.map(Message::Entries).map(message));
    }
    messages.push(message(Message::End(ListEnd {})));
    messages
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
