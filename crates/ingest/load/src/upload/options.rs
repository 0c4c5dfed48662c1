//! The options in upload requests, as the options of a load.

use std::{fmt::Display, path::Path};

use tagma_cells::{DateOrder, Spelling};
use tagma_client::{Failure, Progress};
use tagma_core::schema::{KeyScope, Name, NextFile, Sensitivity, TableKind};
use tagma_proto::pb::ingest::v1::{FileOptions, IdentifierMapping, UploadTarget};
use tokio_util::sync::CancellationToken;

use super::StagedFile;
use crate::{
    Delimiter, Format, IdColumn, LinkColumn, LoadError, LoadMode, LoadOptions, Normalization,
    RenamedColumn, TextOptions, TypedColumn, parse_column, parse_encoding,
    read::{detect::scan_file, open::OpenFile, scan::ScanRules},
};

const FORMATS: [(&str, Format); 4] = [
    ("csv", Format::Text),
    ("ndjson", Format::Json),
    ("parquet", Format::Parquet),
    ("xlsx", Format::Workbook),
];

/// How a staged file is read.
#[derive(Debug, Clone)]
pub(super) struct ReadOptions {
    pub(super) format: Option<Format>,
    pub(super) sheet: Option<String>,
    pub(super) text: TextOptions,
}

impl ReadOptions {
    /// Checks the options. Blocks if the columns of a file without a header must be counted.
    pub(super) fn resolve(
        file: &StagedFile,
        given: &FileOptions,
        stop: &CancellationToken,
    ) -> Result<Self, Failure> {
        let mut options = Self::parse(given)?;
        options.text.limits = file.limits(stop);
        if given.no_header {
            options.number_columns(file.name(), file.content())?;
        }
        Ok(options)
    }

    pub(super) fn parse(given: &FileOptions) -> Result<Self, Failure> {
        let format = optional("format", &given.format, |text| {
            let found = FORMATS.iter().find(|(name, _)| *name == text);
            let found = found.map(|(_, format)| *format);
            found.ok_or("expected csv, ndjson, parquet or xlsx")
        })?;
        let date_order = optional("date_order", &given.date_order, |text| match text {
            "dmy" => Ok(DateOrder::DayFirst),
            "mdy" => Ok(DateOrder::MonthFirst),
            _ => Err("expected dmy or mdy"),
        })?;
        let skip_footer = given.skip_footer.map(u16::try_from).transpose();
        let skip_footer =
            skip_footer.map_err(|_| invalid("skip_footer", "the maximum is 65535"))?;
        let mut text = TextOptions {
            encoding: optional("encoding", &given.encoding, parse_encoding)?,
            delimiter: optional("delimiter", &given.delimiter, str::parse::<Delimiter>)?,
            skip_rows: given.skip_rows,
            skip_footer: skip_footer.map(usize::from),
            spelling: Spelling {
                decimal_comma: given.decimal_comma,
                date_order,
                ..Spelling::PLAIN
            },
            ..TextOptions::default()
        };
        if !given.null_values.is_empty() {
            text.nulls.clone_from(&given.null_values);
        }
        let sheet = Some(given.sheet.clone()).filter(|sheet| !sheet.is_empty());
        Ok(Self {
            format,
            sheet,
            text,
        })
    }

    pub(super) fn open(&self, name: &Path, content: &Path) -> Result<OpenFile, LoadError> {
        let sheet = self.sheet.as_deref();
        OpenFile::open(name, content, self.format, sheet, &self.text)
    }

    /// Treats the first row as data. Reading it as a header gives the delimiter and the width.
    fn number_columns(&mut self, name: &Path, content: &Path) -> Result<(), LoadError> {
        let file = self.open(name, content)?;
        if !matches!(file.source.format, Format::Text | Format::Workbook) {
            return Ok(());
        }
        let rules = ScanRules::default();
        let width = match scan_file(&file.source, &self.text, &rules, &Progress::hidden()) {
            Ok(scan) => {
                self.text.delimiter = Some(scan.rules.text.dialect.delimiter);
                scan.columns.len()
            }
            Err(LoadError::NoRows { .. }) => 1,
            Err(error) => return Err(error),
        };
        let column = |number| Name::new(&format!("column_{number}")).expect("it is a name");
        self.text.columns = (1..=width).map(column).collect();
        self.text.has_heading = false;
        Ok(())
    }

    /// `target`, reading its file with these options.
    pub(super) fn for_load(&self, target: LoadOptions) -> LoadOptions {
        LoadOptions {
            format: self.format,
            sheet: self.sheet.clone(),
            text: self.text.clone(),
            ..target
        }
    }
}

pub(super) fn format_name(format: Format) -> &'static str {
    let found = FORMATS.iter().find(|(_, known)| *known == format);
    found.map_or("", |(name, _)| name)
}

/// The options that load a file into `target`. `sheet` is that of the file's sample.
///
/// # Errors
/// Invalid, naming the field of `target`.
pub fn import_options(target: &UploadTarget, sheet: &str) -> Result<LoadOptions, Failure> {
    let mut options = target_options(target)?;
    options.sheet = (!sheet.is_empty()).then(|| sheet.to_owned());
    Ok(options)
}

/// The table and the column mapping of a load.
pub(super) fn target_options(target: &UploadTarget) -> Result<LoadOptions, Failure> {
    let column = |field: &str, text: &str| parse_column(text).map_err(|why| invalid(field, why));
    let table = Name::new(&target.table).map_err(|why| invalid("table", why))?;
    let mut options = LoadOptions {
        create: target.create,
        kind: optional("kind", &target.kind, |text| {
            let found = TableKind::ALL.into_iter().find(|kind| kind.name() == text);
            found.ok_or("expected events, attributes, keyed or reference")
        })?,
        ids: id_columns(&target.identifiers)?,
        version: optional("version", &target.version, parse_column)?,
        time: optional("time", &target.time, parse_column)?,
        event: optional("event", &target.event, parse_column)?,
        exclude: target.exclude.clone(),
        key_scope: optional("key_scope", &target.key_scope, |text| {
            KeyScope::named(text).ok_or("expected table or person")
        })?,
        parent: optional("parent", &target.parent, Name::new)?,
        mode: mode(target)?,
        next_file: next_file(target)?,
        appends: target.append,
        add_columns: target.add_columns,
        allow_deletions: target.allow_deletions,
        rejects_deletions: target.reject_deletions,
        finds_duplicates: true,
        ..LoadOptions::new(table)
    };
    for id in target
        .identifiers
        .iter()
        .filter(|id| !id.normalize.is_empty())
    {
        let rule = format!("{}={}", id.r#type, id.normalize).parse::<Normalization>();
        options
            .comparisons
            .push(rule.map_err(|why| invalid("normalize", why))?);
    }
    for key in &target.key {
        options.key.push(column("key", key)?);
    }
    // A table stores its key, even if that includes an identifier.
    options.keep_ids = options
        .ids
        .iter()
        .any(|id| options.key.contains(&id.column));
    for link in &target.parent_columns {
        let link = link.parse::<LinkColumn>();
        options
            .on
            .push(link.map_err(|why| invalid("parent_columns", why))?);
    }
    for name in &target.required {
        options.required.push(column("required", name)?);
    }
    for name in &target.guests_by {
        options.guests_by.push(column("guests_by", name)?);
    }
    for (name, column_type) in &target.types {
        let typed = format!("{name}={column_type}").parse::<TypedColumn>();
        options
            .types
            .push(typed.map_err(|why| invalid("types", why))?);
    }
    for (name, level) in &target.sensitivity {
        let expected = "expected public, internal, sensitive or restricted";
        let level =
            Sensitivity::from_name(level).ok_or_else(|| invalid("sensitivity", expected))?;
        options
            .sensitivity
            .push((column("sensitivity", name)?, level));
    }
    options.sensitivity.sort();
    for (from, to) in &target.rename {
        let (from, to) = (from.clone(), column("rename", to)?);
        options.rename.push(RenamedColumn { from, to });
    }
    // Maps have no order, and the first matching rule wins.
    options.rename.sort_by(|a, b| a.from.cmp(&b.from));
    Ok(options)
}

fn next_file(target: &UploadTarget) -> Result<Option<NextFile>, Failure> {
    if !target.range_scope.is_empty() && target.next_file != "range" {
        return Err(invalid("range_scope", "it requires `next_file: range`"));
    }
    let scope = target.range_scope.iter().map(|name| parse_column(name));
    let scope = scope.collect::<Result<Vec<Name>, String>>();
    let scope = scope.map_err(|why| invalid("range_scope", why))?;
    optional("next_file", &target.next_file, |text| {
        NextFile::named(text, scope).ok_or("expected complete, range or changes")
    })
}

fn mode(target: &UploadTarget) -> Result<LoadMode, Failure> {
    if target.append && (target.delete || target.replace || target.allow_deletions) {
        let why = "it cannot be combined with `delete`, `replace` or `allow_deletions`";
        return Err(invalid("append", why));
    }
    match (target.delete, target.replace, target.allow_deletions) {
        (true, true, _) => Err(invalid("delete", "it cannot be combined with `replace`")),
        (true, false, true) => Err(invalid(
            "delete",
            "it cannot be combined with `allow_deletions`",
        )),
        (false, true, allow_deletions) => Ok(LoadMode::Replace { allow_deletions }),
        (true, false, false) => Ok(LoadMode::Delete),
        (false, false, _) => Ok(LoadMode::Add),
    }
}

pub(super) fn id_columns(mappings: &[IdentifierMapping]) -> Result<Vec<IdColumn>, Failure> {
    let id_column = |mapping: &IdentifierMapping| {
        Ok(IdColumn {
            identifier: Name::new(&mapping.r#type).map_err(|why| invalid("identifiers", why))?,
            column: parse_column(&mapping.column).map_err(|why| invalid("identifiers", why))?,
        })
    };
    mappings.iter().map(id_column).collect()
}

/// Parses a field for which the empty string means that it is not set.
fn optional<'t, T, E: Display>(
    field: &str,
    text: &'t str,
    parse: impl FnOnce(&'t str) -> Result<T, E>,
) -> Result<Option<T>, Failure> {
    let parsed = (!text.is_empty()).then(|| parse(text)).transpose();
    parsed.map_err(|why| invalid(field, why))
}

fn invalid(field: &str, why: impl Display) -> Failure {
    Failure::invalid(format!("invalid `{field}`: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_are_stored_only_if_the_key_includes_one() {
        let keeps_ids = |key: &[&str]| {
            let target = UploadTarget {
                table: "coupons".to_owned(),
                identifiers: vec![IdentifierMapping {
                    r#type: "member".to_owned(),
                    column: "member_id".to_owned(),
                    ..IdentifierMapping::default()
                }],
                key: key.iter().map(|column| (*column).to_owned()).collect(),
                ..UploadTarget::default()
            };
            target_options(&target).expect("a valid target").keep_ids
        };
        assert!(keeps_ids(&["member_id", "coupon"]));
        assert!(!keeps_ids(&["coupon"]));
    }
}
