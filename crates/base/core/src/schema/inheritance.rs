//! Which table can be a parent, and what a child inherits from it (ADR 135).

use std::{collections::BTreeSet, sync::Arc};

use super::{Column, ColumnType, Derivation, Name, TableKind, TableLabels, TableSchema};
use crate::{Message, message};

/// The column of an array table that numbers a parent row's elements, from 1.
pub const POSITION: &str = "position";

impl TableSchema {
    /// Gives this child what it takes from its parent: the time zone, and either the internal
    /// columns and the maximum age, or an array table's columns and derivation. It is idempotent.
    pub fn inherit_from(&mut self, parent: &Self) {
        self.timezone.clone_from(&parent.timezone);
        let Some(array) = self.parent_array().cloned() else {
            self.max_age = parent.max_age;
            self.add_child_columns(parent.time_type());
            return;
        };
        let declared = Vec::from_iter(self.declared_columns().cloned());
        let position = Column {
            name: Name::new(POSITION).expect("a valid name"),
            column_type: ColumnType::Int,
        };
        let mut names = Vec::from_iter(&parent.key);
        names.retain(|name| parent.time.as_ref() != Some(*name));
        let names = parent.time.iter().chain(names);
        let inherited = names.filter_map(|name| parent.column(name.as_str()).cloned());
        self.columns = inherited.chain([position]).chain(declared).collect();
        self.time.clone_from(&parent.time);
        let parent = parent.narrowed_to_array(&array);
        self.derivation = Some(Arc::new(Derivation::Elements { parent, array }));
    }

    /// Whether a child table has this column because of its parent, and not by its document.
    pub fn is_inherited_column(&self, name: &Name) -> bool {
        match self.derivation.as_deref() {
            Some(Derivation::Elements { parent, .. }) => parent.gives_to_elements(name),
            _ => self.is_internal_column(name.as_str()),
        }
    }

    /// The table's columns without those that it has because of its parent.
    pub fn declared_columns(&self) -> impl Iterator<Item = &Column> {
        let columns = self.columns.iter();
        columns.filter(|column| !self.is_inherited_column(&column.name))
    }

    /// Checks that this child fits the table that it names as its parent.
    ///
    /// # Errors
    /// The first reason why it does not.
    pub fn check_parent(&self, parent: &Self) -> Result<(), Message> {
        self.check_parent_kind(parent)?;
        let is_array = self.parent_array().is_some();
        let is_taken = |column: &&Column| {
            (parent.time.is_some() && column.name.as_str() == "ts")
                || (is_array && parent.gives_to_elements(&column.name))
        };
        if let Some(column) = self.declared_columns().find(is_taken) {
            return Err(message!(
                "child_column_taken",
                "a child of `{parent}` already has a column `{column}`: remove or rename it",
                parent = parent.name,
                column = column.name
            ));
        }
        match self.parent_array() {
            Some(array) => parent.check_array(array),
            None => self.check_parent_key(parent),
        }
    }

    /// Checks that `parent` can have a child like this one, whatever their columns are.
    pub(crate) fn check_parent_kind(&self, parent: &Self) -> Result<(), Message> {
        if let Some(grandparent) = &parent.parent {
            return Err(message!(
                "parent_has_parent",
                "table `{parent}` cannot be a parent, because it is a child of `{grandparent}`: \
                 only one level is supported",
                parent = parent.name,
                grandparent = grandparent.table
            ));
        }
        if self.parent_array().is_some() {
            if matches!(parent.kind, TableKind::Events | TableKind::Keyed) {
                return Ok(());
            }
            return Err(message!(
                "array_parent_kind",
                "the array must be in an events or keyed table, and `{parent}` is of kind {kind}",
                parent = parent.name,
                kind = parent.kind.name()
            ));
        }
        if parent.has_table_keys() {
            return Ok(());
        }
        Err(message!(
            "parent_needs_unique_key",
            "table `{parent}` cannot be a parent without a unique key: give it `kind: keyed`, a \
             `key` and `key_scope: table`",
            parent = parent.name
        ))
    }

    /// The error for a child table whose `parent.on` does not match this table's key.
    pub(crate) fn key_mismatch(&self) -> Message {
        let key = self.key.iter().filter_map(|one| self.column(one.as_str()));
        let key = Vec::from_iter(key.map(|one| format!("{}: {}", one.name, one.column_type)));
        message!(
            "parent_key_mismatch",
            "`on` must give one column of the same type for each key column of `{parent}` ({key})",
            parent = self.name,
            key = key.join(", ")
        )
    }

    fn check_parent_key(&self, parent: &Self) -> Result<(), Message> {
        let own = self.parent_key().unwrap_or_default();
        if self.column_types(own) == parent.column_types(&parent.key) {
            return Ok(());
        }
        Err(parent.key_mismatch())
    }

    /// The type of each of these columns.
    pub(crate) fn column_types(&self, names: &[Name]) -> Vec<Option<ColumnType>> {
        let type_of = |name: &Name| Some(self.column(name.as_str())?.column_type);
        names.iter().map(type_of).collect()
    }

    fn check_array(&self, array: &Name) -> Result<(), Message> {
        let column = self.column(array.as_str());
        if column.is_none_or(|column| column.column_type != ColumnType::Text) {
            return Err(message!(
                "array_needs_text_column",
                "table `{parent}` has no text column `{column}`: `array` must name a text column \
                 with JSON",
                parent = self.name,
                column = array
            ));
        }
        let mut inherited = self.time.iter().chain(&self.key);
        if inherited.any(|name| name.as_str() == POSITION) {
            return Err(message!(
                "child_column_taken",
                "a child of `{parent}` already has a column `{column}`: remove or rename it",
                parent = self.name,
                column = POSITION
            ));
        }
        Ok(())
    }

    fn gives_to_elements(&self, name: &Name) -> bool {
        name.as_str() == POSITION || self.time.as_ref() == Some(name) || self.key.contains(name)
    }

    /// This parent table reduced to what a scan needs to read the column `array`, so that its other
    /// columns can change or be hidden.
    fn narrowed_to_array(&self, array: &Name) -> Self {
        let needed: BTreeSet<&Name> = self.structural_columns().chain([array]).collect();
        let mut narrowed = Self {
            patterns: Vec::new(),
            sensitivity: Vec::new(),
            display_names: Default::default(),
            labels: TableLabels::default(),
            widen: BTreeSet::new(),
            nested_types: Default::default(),
            next_file: None,
            ..self.clone()
        };
        narrowed.columns.retain(|one| needed.contains(&one.name));
        narrowed.identifiers.retain(|(_, source)| {
            needed.contains(source) || self.column(source.as_str()).is_none()
        });
        narrowed
    }
}
