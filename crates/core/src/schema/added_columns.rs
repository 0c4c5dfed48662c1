//! Columns that loads and streams add to a table with `add_columns: true`.
//!
//! Owns which columns may be added, and that a document without them does not remove them.

use std::collections::BTreeSet;

use super::{CLEAR_COLUMN, Column, ColumnType, HIDDEN_COLUMNS, Name, TableSchema};
use crate::limits::ADDED_COLUMNS_MAX;

/// The display name of an added column is cut off after this many characters.
const DISPLAY_NAME_CHARS_MAX: usize = 128;

/// The column that numbers the rows of a journal entry.
const ROW_COLUMN: &str = "_row";

/// A column to add.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewColumn {
    /// Its name.
    pub name: Name,
    /// Its type.
    pub column_type: ColumnType,
    /// The header or key in the source, if it differs from the name.
    pub display_name: Option<String>,
}

/// Why columns cannot be added to a table.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddColumnError {
    /// The table has not opted in.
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
            other => HIDDEN_COLUMNS.contains(&other),
        }
    }

    /// Whether `name` is a stored column or an identifier column.
    pub fn accepts(&self, name: &Name) -> bool {
        let mut identifiers = self.identifiers.iter();
        self.column(name.as_str()).is_some() || identifiers.any(|(_, column)| column == name)
    }

    /// This table with those of `columns` that it does not have yet.
    ///
    /// # Errors
    /// [`AddColumnError`] for the first column that cannot be added.
    pub fn with_columns(&self, columns: &[NewColumn]) -> Result<Self, AddColumnError> {
        if !self.add_columns {
            return Err(AddColumnError::NotAllowed(self.name.clone()));
        }
        let mut table = self.clone();
        for new in columns {
            let name = new.name.clone();
            if table.accepts(&name) {
                continue;
            }
            if table.is_reserved(&name) {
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
        Ok(table)
    }

    /// With `add_columns`, appends the columns of `current` that this definition omits, with their
    /// display names, patterns and sensitivities.
    pub fn keep_columns_of(&mut self, current: &Self) {
        if !self.add_columns {
            return;
        }
        let listed: BTreeSet<Name> = self.columns.iter().map(|c| c.name.clone()).collect();
        for column in current.columns.iter().filter(|c| !listed.contains(&c.name)) {
            let name = &column.name;
            self.columns.push(column.clone());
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
        }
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
