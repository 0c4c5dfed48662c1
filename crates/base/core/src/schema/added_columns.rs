//! Columns that loads and streams add to a table with `add_columns: true`, and the columns for
//! unparsed values, which SDK events can add to any table.
//!
//! Owns the rules for which columns may be added, and keeps them when a document omits them.

use std::collections::BTreeSet;

use super::{CLEAR_COLUMN, Column, ColumnType, DELETED_COLUMN, HIDDEN_COLUMNS, Name, TableSchema};
use crate::{limits::ADDED_COLUMNS_MAX, segment::Warning};

/// The display name of an added column is cut off after this many characters.
const DISPLAY_NAME_CHARS_MAX: usize = 128;

/// The column that numbers the rows of a journal entry.
const ROW_COLUMN: &str = "_row";

/// The suffix of a column for unparsed values: `price__unparsed` holds the values of SDK events
/// that do not fit the type of `price`.
const UNPARSED_SUFFIX: &str = "__unparsed";

/// A column to add.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewColumn {
    /// Its name.
    pub name: Name,
    /// Its type.
    pub column_type: ColumnType,
    /// The header or key in the source, if it differs from the name.
    pub display_name: Option<String>,
    /// Whether one of its values [looks sensitive](super::looks_sensitive).
    pub is_personal: bool,
}

impl NewColumn {
    /// The column for the values that do not fit `column`. `None` if its name would be too long.
    pub fn unparsed(column: &Name) -> Option<Self> {
        Some(Self {
            name: Name::new(&format!("{column}{UNPARSED_SUFFIX}")).ok()?,
            column_type: ColumnType::Text,
            display_name: None,
            is_personal: false,
        })
    }
}

/// Why columns cannot be added to a table.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddColumnError {
    /// The table does not have `add_columns: true`.
    #[error(
        "table `{0}` does not add columns automatically: set `add_columns: true` in its \
         definition, or declare the new columns there, and run `tagma apply`"
    )]
    NotAllowed(Name),
    /// The name has a built-in meaning.
    #[error("cannot add the column `{0}`: the name is reserved, so rename it in the source")]
    Reserved(Name),
    /// The table would have too many columns.
    #[error(
        "cannot add the column `{0}`: columns are added automatically only until a table has \
         {ADDED_COLUMNS_MAX}; declare further columns with `tagma apply`"
    )]
    TooMany(Name),
}

impl TableSchema {
    /// Whether `name` has a built-in meaning in this table, so that it cannot be added.
    pub fn is_reserved(&self, name: &Name) -> bool {
        match name.as_str() {
            "ts" => self.time.is_some(),
            "event" => self.event.is_some(),
            CLEAR_COLUMN | ROW_COLUMN => true,
            DELETED_COLUMN => self.accepts_deletions(),
            other => HIDDEN_COLUMNS.contains(&other) || self.is_internal_column(other),
        }
    }

    /// Whether a load may add columns. Without `add_columns`, it does so only on request.
    pub fn allows_new_columns(&self) -> bool {
        self.add_columns || self.next_file.is_some()
    }

    /// Whether `name` is a stored column or an identifier column.
    pub fn accepts(&self, name: &Name) -> bool {
        let mut identifiers = self.identifiers.iter();
        self.column(name.as_str()).is_some() || identifiers.any(|(_, column)| column == name)
    }

    /// The column whose unparsed values `name` holds, if it is such a column.
    pub fn source_of_unparsed(&self, name: &Name) -> Option<&Name> {
        let source = self.column(name.as_str().strip_suffix(UNPARSED_SUFFIX)?)?;
        Some(&source.name)
    }

    /// A warning for each column that a query reads without its `__unparsed` column.
    pub fn unparsed_warnings(&self, is_read: &dyn Fn(&Name) -> bool) -> Vec<Warning> {
        let warnings = self.columns.iter().filter_map(|unparsed| {
            let column = self.source_of_unparsed(&unparsed.name)?;
            (is_read(column) && !is_read(&unparsed.name)).then(|| Warning::UnparsedValues {
                table: self.name.clone(),
                column: column.clone(),
            })
        });
        warnings.collect()
    }

    /// As [`TableSchema::with_columns`], but columns for unparsed values need no `add_columns`.
    ///
    /// # Errors
    /// [`AddColumnError`] for the first column that cannot be added.
    pub fn with_event_columns(&self, columns: &[NewColumn]) -> Result<Self, AddColumnError> {
        let is_unparsed = |new: &NewColumn| self.source_of_unparsed(&new.name).is_some();
        let mut open = self.clone();
        open.add_columns |= columns.iter().all(is_unparsed);
        let mut extended = open.with_columns(columns)?;
        extended.add_columns = self.add_columns;
        Ok(extended)
    }

    /// This table with those of `columns` that it does not have yet. A source that clears values
    /// can add `_clear` to any attributes table.
    ///
    /// # Errors
    /// [`AddColumnError`] for the first column that cannot be added.
    pub fn with_columns(&self, columns: &[NewColumn]) -> Result<Self, AddColumnError> {
        let is_clear = |new: &NewColumn| {
            self.kind == super::TableKind::Attributes
                && new.name.as_str() == CLEAR_COLUMN
                && new.column_type == ColumnType::Text
        };
        if !self.allows_new_columns() && !matches!(columns, [only] if is_clear(only)) {
            return Err(AddColumnError::NotAllowed(self.name.clone()));
        }
        let mut table = self.clone();
        for new in columns {
            let name = new.name.clone();
            if table.accepts(&name) {
                continue;
            }
            if table.is_reserved(&name) && !is_clear(new) {
                return Err(AddColumnError::Reserved(name));
            }
            if table.columns.len() >= ADDED_COLUMNS_MAX {
                return Err(AddColumnError::TooMany(name));
            }
            let display = new.display_name.as_deref().unwrap_or_default().trim();
            if !display.is_empty() {
                let display = display.chars().take(DISPLAY_NAME_CHARS_MAX).collect();
                table.display_names.insert(name.clone(), display);
            }
            let column_type = new.column_type;
            table.columns.push(Column { name, column_type });
        }
        table.keep_internal_columns_last();
        Ok(table)
    }

    /// Appends the columns of `current` that this definition omits, with their settings. Without
    /// `add_columns`, it appends only those for unparsed values. The decimal places and nested
    /// types that loads have added are kept too.
    pub fn keep_columns_of(&mut self, current: &Self) {
        self.keep_scales_of(current);
        for (name, stored) in &current.nested_types {
            let own = self
                .nested_types
                .entry(name.clone())
                .or_insert(stored.clone());
            if let Some(merged) = own.merged(stored) {
                *own = merged;
            }
        }
        let listed: BTreeSet<Name> = self.columns.iter().map(|c| c.name.clone()).collect();
        for column in current
            .declared_columns()
            .filter(|c| !listed.contains(&c.name))
        {
            let name = &column.name;
            if !self.add_columns && current.source_of_unparsed(name).is_none() {
                continue;
            }
            self.columns.push(column.clone());
            self.widen.extend(current.widen.get(name).cloned());
            if let Some(display) = current.display_names.get(name) {
                self.display_names.insert(name.clone(), display.clone());
            }
            if let Some(display) = current.labels.columns.get(name) {
                self.labels.columns.insert(name.clone(), display.clone());
            }
            if let Some(pattern) = current.pattern(name.as_str()) {
                self.patterns.push((name.clone(), pattern.to_owned()));
            }
            if let Some(level) = current.declared_sensitivity(name) {
                self.sensitivity.push((name.clone(), level));
            }
        }
        self.keep_internal_columns_last();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Document, parse_documents};

    fn table(rest: &str) -> TableSchema {
        let text = format!("table: t\nkind: events\ntime: at\nidentifiers: {{id: uid}}\n{rest}");
        match parse_documents(&text, "t.yaml").expect("valid").remove(0) {
            Document::Table(table) => table,
            other => panic!("{other:?} is not a table"),
        }
    }

    fn column(name: &str) -> NewColumn {
        NewColumn {
            name: Name::new(name).expect("a name"),
            column_type: ColumnType::Int,
            display_name: Some(format!("${name}")),
            is_personal: false,
        }
    }

    #[test]
    fn only_new_columns_of_personal_data_become_sensitive() {
        let open = table("add_columns: true\ncolumns: {at: timestamp, address: text}");
        let mut added = ["income", "f7", "f8", "has_phone", "points"].map(column);
        added[1].display_name = Some("Home phone".to_owned());
        added[2].is_personal = true;
        added[3].column_type = ColumnType::Bool;
        let mut extended = open.with_columns(&added).expect("allowed");
        extended.protect_new_columns(Some(&open), &added);
        let protected = extended.sensitivity.iter().map(|(name, _)| name.as_str());
        assert_eq!(Vec::from_iter(protected), ["income", "f7", "f8"]);
    }

    #[test]
    fn only_new_unreserved_columns_are_added_up_to_the_limit() {
        let open = table("add_columns: true");
        let added = open.with_columns(&["os", "at", "uid", "os"].map(column));
        let expected = "add_columns: true\ncolumns: {at: timestamp, os: int}\n\
                        display_names: {os: $os}";
        assert_eq!(added, Ok(table(expected)));
        for name in ["oneid", "_seq", "_row", "_clear", "ts"] {
            let reserved = AddColumnError::Reserved(column(name).name);
            assert_eq!(open.with_columns(&[column(name)]), Err(reserved));
        }
        let names = (1..=ADDED_COLUMNS_MAX).map(|number| column(&format!("c{number}")));
        let many: Vec<NewColumn> = names.collect();
        let (last, fitting) = many.split_last().expect("not empty");
        assert!(open.with_columns(fitting).is_ok());
        let too_many = AddColumnError::TooMany(last.name.clone());
        assert_eq!(open.with_columns(&many), Err(too_many));
        let closed = table("").with_columns(&[column("os")]);
        assert_eq!(closed, Err(AddColumnError::NotAllowed(open.name)));
    }

    #[test]
    fn a_table_without_add_columns_gets_and_keeps_only_columns_for_unparsed_values() {
        let declared = table("columns: {at: timestamp, price: float}");
        let unparsed = |name| NewColumn::unparsed(&column(name).name).expect("a short name");
        let extended = declared.with_event_columns(&[unparsed("price")]);
        let expected = table("columns: {at: timestamp, price: float, price__unparsed: text}");
        assert_eq!(extended.as_ref(), Ok(&expected));
        assert!(declared.with_columns(&[unparsed("price")]).is_err());
        for other in [column("os"), unparsed("os")] {
            assert!(declared.with_event_columns(&[other]).is_err());
        }
        let mut again = declared;
        again.keep_columns_of(&expected);
        assert_eq!(again, expected);
    }

    #[test]
    fn a_document_keeps_what_loads_have_added_to_a_nested_type() {
        let with = |own: &str| table(&format!("columns: {{c: '{own}'}}"));
        let stored = "array<struct<n:double,m:map<bigint,decimal(9,2)>>>";
        for (written, expected) in [
            ("text", stored),
            ("ARRAY<STRUCT<n: INT>>", stored),
            ("array<struct<n:string>>", "array<struct<n:string>>"),
        ] {
            let mut applied = with(written);
            applied.keep_columns_of(&with(stored));
            let column = applied.column("c").expect("declared");
            assert_eq!(applied.type_name(column), expected);
        }
    }

    #[test]
    fn a_document_with_add_columns_keeps_the_columns_that_it_omits() {
        let current = table(
            "add_columns: true\ncolumns: {at: timestamp, os: text}\ndisplay_names: {os: $os}\n\
             patterns: {os: '[a-z]+'}\nsensitivity: {os: restricted}",
        );
        let mut again = table("add_columns: true");
        again.keep_columns_of(&current);
        assert_eq!(again, current);
        let mut closed = table("");
        closed.keep_columns_of(&current);
        assert!(current.check_successor(&closed).is_err());
    }
}
