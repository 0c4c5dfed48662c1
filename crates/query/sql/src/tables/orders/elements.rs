//! The rows of an array table: one for each element of its parent's JSON arrays.
//!
//! A value that does not have its column's type is NULL. Text that is no array has no elements.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, UInt32Array};
use arrow::compute::take;
use datafusion::common::Result;
use tagma_cells::{
    CellRules, ColumnBuilder, Spelling, cells_for, check_json, elements, key_column,
};
use tagma_core::schema::{Column, ColumnType, HIDDEN_COLUMNS, Name, POSITION, TableSchema};
use tagma_core::time::Zone;

use super::columns::{named, plain};

/// Reads some columns of an array table from its parent's rows.
pub(super) struct Elements {
    array: String,
    /// The requested columns that are the parent row's.
    inherited: Vec<String>,
    has_position: bool,
    /// The columns that are read from an element, each with whether it is requested.
    members: Vec<MemberColumn>,
    zone: Zone,
}

struct MemberColumn {
    column: Column,
    is_requested: bool,
}

/// The elements of one batch.
pub(super) struct ElementRows {
    pub(super) batch: RecordBatch,
    /// For each, the row of its parent.
    pub(super) parents: UInt32Array,
}

/// Builds the requested member columns of one batch.
struct MemberBuilder<'e> {
    members: &'e [MemberColumn],
    /// By member; `None` unless it is requested.
    columns: Vec<Option<ColumnBuilder>>,
    /// The member of each path of keys that has been met.
    paths: BTreeMap<String, Option<usize>>,
}

impl Elements {
    /// `names` are distinct columns of `table`.
    pub(super) fn new(
        table: &TableSchema,
        parent: &TableSchema,
        array: &Name,
        names: &[String],
        zone: Zone,
    ) -> Self {
        let is_inherited = |name: &str| {
            let mut structural = parent.key.iter().chain(&parent.time);
            HIDDEN_COLUMNS.contains(&name) || structural.any(|own| own.as_str() == name)
        };
        let is_requested = |name: &str| names.iter().any(|own| own == name);
        let mut members = Vec::new();
        for column in &table.columns {
            let name = column.name.as_str();
            if !is_inherited(name) && name != POSITION {
                members.push(MemberColumn {
                    column: column.clone(),
                    is_requested: is_requested(name),
                });
            }
        }
        let inherited = names.iter().filter(|name| is_inherited(name));
        Self {
            array: array.to_string(),
            inherited: inherited.cloned().collect(),
            has_position: is_requested(POSITION) && !is_inherited(POSITION),
            members,
            zone,
        }
    }

    /// The columns that [`Self::of`] needs.
    pub(super) fn parent_columns(&self) -> Vec<String> {
        let mut names = self.inherited.clone();
        names.push(self.array.clone());
        names
    }

    /// The elements of those rows of `parent` that are wanted; `None` if there are none.
    pub(super) fn of(
        &self,
        parent: &RecordBatch,
        is_wanted: &dyn Fn(usize) -> bool,
    ) -> Result<Option<ElementRows>> {
        let arrays = plain(named(parent, &self.array)?)?;
        let Some(arrays) = arrays.as_string_opt::<i32>() else {
            return Ok(None);
        };
        let mut members = MemberBuilder::new(&self.members, self.zone);
        let mut parents: Vec<u32> = Vec::new();
        let mut positions: Vec<i64> = Vec::new();
        for (row, text) in arrays.iter().enumerate() {
            let Some(text) = text.filter(|text| is_wanted(row) && check_json(text).is_ok()) else {
                continue;
            };
            for (position, element) in (1_i64..).zip(elements(text)) {
                parents.push(row as u32);
                positions.push(position);
                members.append(element);
            }
        }
        if parents.is_empty() {
            return Ok(None);
        }
        let parents = UInt32Array::from(parents);
        let mut columns: Vec<(&str, ArrayRef)> = members.finish();
        for name in &self.inherited {
            let column = take(named(parent, name)?.as_ref(), &parents, None)?;
            columns.push((name.as_str(), column));
        }
        if self.has_position {
            columns.push((POSITION, Arc::new(Int64Array::from(positions))));
        }
        let batch = RecordBatch::try_from_iter(columns)?;
        Ok(Some(ElementRows { batch, parents }))
    }
}

impl<'e> MemberBuilder<'e> {
    fn new(members: &'e [MemberColumn], zone: Zone) -> Self {
        let columns = members.iter().map(|member| {
            let rules = CellRules {
                spelling: Spelling::PLAIN,
                ..CellRules::new(member.column.column_type, zone)
            };
            member.is_requested.then(|| ColumnBuilder::new(rules))
        });
        Self {
            members,
            columns: columns.collect(),
            paths: BTreeMap::new(),
        }
    }

    fn member_of(&mut self, path: &str) -> Option<usize> {
        if let Some(known) = self.paths.get(path) {
            return *known;
        }
        let name = key_column(path);
        let mut members = self.members.iter();
        let member = members.position(|own| Some(&own.column.name) == name.as_ref());
        self.paths.insert(path.to_owned(), member);
        member
    }

    /// An element that is no object has NULL in all columns.
    fn append(&mut self, element: &str) {
        if self.columns.iter().all(Option::is_none) {
            return;
        }
        let mut cells = Vec::new();
        let mut has_column = |path: &str| self.member_of(path).is_some();
        if cells_for(element, &mut has_column, &mut cells).is_err() {
            cells.clear();
        }
        let mut texts: Vec<Option<Cow<'_, str>>> = vec![None; self.members.len()];
        for (path, cell) in cells {
            if let Some(member) = self.member_of(&path) {
                let is_text = self.members[member].column.column_type == ColumnType::Text;
                texts[member] = cell.into_text(is_text).ok().flatten();
            }
        }
        for (column, text) in self.columns.iter_mut().zip(texts) {
            match (column, text) {
                // A text that is no value of the column is appended as NULL.
                (Some(column), Some(text)) => drop(column.append(&text)),
                (Some(column), None) => column.append_null(),
                (None, _) => {}
            }
        }
    }

    fn finish(self) -> Vec<(&'e str, ArrayRef)> {
        let mut columns = Vec::new();
        for (member, column) in self.members.iter().zip(self.columns) {
            if let Some(mut column) = column {
                columns.push((member.column.name.as_str(), column.finish()));
            }
        }
        columns
    }
}
