//! The keys `parent` and `guests` of `table:` documents.

use super::{
    fields::Fields,
    node::Node,
    table::{check_column, imply},
    write::{Keys, list},
    yaml::Content,
};
use crate::{
    message,
    schema::{
        ARRIVAL, Column, ColumnType, Guests, KeyScope, Name, PARENT_TIME, Parent, ParentLink,
        TableKind, TableSchema,
    },
};

/// The keys that a child table may not have, because it inherits them from its parent.
const PARENT_KEYS: [&str; 6] = [
    "identifiers",
    "keep_ids",
    "time",
    "timezone",
    "max_age",
    "guests",
];

/// The keys that an array table does not have either, because it stores nothing.
const STORAGE_KEYS: [&str; 7] = [
    "kind",
    "key",
    "key_scope",
    "version",
    "add_columns",
    "widen",
    "required",
];

const PARENT_HINT: &str = "for example {table: orders, on: {order_id: order_id}}";

/// A `parent` as it is written.
pub(super) struct ParentClause<'t> {
    line: u32,
    /// The parent, with the columns of `on` in written order; `None` if the clause is malformed.
    parent: Option<Parent>,
    /// If `on` is a map, the parent's column for each of the child's columns in it.
    targets: Vec<Name>,
    /// The tables that the document can refer to.
    tables: &'t [TableSchema],
}

impl<'t> ParentClause<'t> {
    /// Reads `parent` if the document has it, and then rejects the keys that a child cannot have.
    pub(super) fn read(fields: &mut Fields<'_>, tables: &'t [TableSchema]) -> Option<Self> {
        let is_child = fields.has("parent");
        let line = fields.line_of("parent");
        let mut targets = Vec::new();
        let parent = fields.record("parent", PARENT_HINT, |fields| {
            let table = fields.required_name("table");
            let link = link(fields, &mut targets)?;
            table.map(|table| Parent { table, link })
        });
        if !is_child {
            return None;
        }
        let clause = Self {
            line,
            parent,
            targets,
            tables,
        };
        reject_keys(fields, &PARENT_KEYS, "its parent decides that");
        if clause.is_array() {
            reject_keys(fields, &STORAGE_KEYS, "an array table stores no rows");
        }
        Some(clause)
    }

    fn is_array(&self) -> bool {
        let mut parents = self.parent.iter();
        parents.any(|parent| matches!(parent.link, ParentLink::Array(_)))
    }

    fn table(&self, name: &Name) -> Option<&'t TableSchema> {
        self.tables.iter().find(|table| table.name == *name)
    }

    /// The child's kind: `events` for an array table, and otherwise `keyed`, which a document may
    /// state.
    pub(super) fn kind(&self, fields: &mut Fields<'_>) -> TableKind {
        if self.is_array() {
            return TableKind::Events;
        }
        let kind = fields.choice("kind", &[(TableKind::Keyed.name(), TableKind::Keyed)]);
        kind.unwrap_or(TableKind::Keyed)
    }

    /// The child's key scope: `table`, which a document may state, except for an array table.
    pub(super) fn key_scope(&self, fields: &mut Fields<'_>) -> Option<KeyScope> {
        let scope = fields.choice("key_scope", &[(KeyScope::Table.name(), KeyScope::Table)]);
        scope.or((!self.is_array()).then_some(KeyScope::Table))
    }

    /// Rejects internal column names, and adds the columns of `on` that are not listed.
    pub(super) fn check_columns(&self, fields: &mut Fields<'_>, columns: &mut Vec<(Column, u32)>) {
        for (column, line) in columns.iter() {
            if [PARENT_TIME, ARRIVAL].contains(&column.name.as_str()) {
                let problem = message!(
                    "reserved_column",
                    "the column name `{column}` is reserved",
                    column = column.name
                );
                fields.fault(*line, problem, "rename it");
            }
        }
        let Some(Parent {
            table,
            link: ParentLink::Key(own),
        }) = &self.parent
        else {
            return;
        };
        let listed = Vec::from_iter(columns.iter().map(|(column, _)| column.name.clone()));
        for (position, name) in own.iter().enumerate() {
            let target = self.table(table).and_then(|parent| {
                let target = self.targets.get(position).or(parent.key.get(position))?;
                parent.column(target.as_str())
            });
            let column_type = target.map_or(ColumnType::Text, |column| column.column_type);
            imply(columns, &listed, (name, self.line), column_type);
            check_column(fields, columns, (name, self.line), "", |_| true);
        }
    }

    /// Links `child` to its parent. If the parent is not in `tables`, the catalog checks it later.
    pub(super) fn attach(&self, fields: &mut Fields<'_>, child: &mut TableSchema) -> Option<()> {
        let written = self.parent.as_ref()?;
        child.parent = Some(written.clone());
        if self.is_ancestor(&child.name, &written.table) {
            let problem = message!(
                "parent_cycle",
                "the parents of table `{table}` form a cycle: a table cannot be its own ancestor",
                table = child.name
            );
            fields.fault(self.line, problem, "remove one `parent`");
            return None;
        }
        let Some(parent) = self.table(&written.table) else {
            return Some(());
        };
        let checked = child.check_parent_kind(parent).and_then(|()| {
            let link = self.in_key_order(&written.link, parent);
            child.parent = Some(Parent {
                table: written.table.clone(),
                link: link.ok_or_else(|| parent.key_mismatch())?,
            });
            child.check_parent(parent)
        });
        if let Err(problem) = checked {
            fields.fault(self.line, problem, "");
            return None;
        }
        child.inherit_from(parent);
        Some(())
    }

    /// Whether `name` is `start`, or one of its ancestors.
    fn is_ancestor(&self, name: &Name, start: &Name) -> bool {
        let mut ancestor = start;
        // The loop is bounded because the ancestors may form a cycle without `name`.
        for _ in 0..=self.tables.len() {
            if ancestor == name {
                return true;
            }
            match self.table(ancestor).and_then(|table| table.parent.as_ref()) {
                Some(parent) => ancestor = &parent.table,
                None => break,
            }
        }
        false
    }

    /// The link in the order of the parent's key; `None` if an `on` map does not match that key.
    fn in_key_order(&self, link: &ParentLink, parent: &TableSchema) -> Option<ParentLink> {
        let own = match link {
            ParentLink::Key(own) if !self.targets.is_empty() => own,
            _ => return Some(link.clone()),
        };
        let own_of = |key: &Name| own.get(self.targets.iter().position(|target| target == key)?);
        let ordered: Option<Vec<Name>> = parent.key.iter().map(|k| own_of(k).cloned()).collect();
        let ordered = ordered.filter(|ordered| ordered.len() == own.len());
        ordered.map(ParentLink::Key)
    }
}

fn link(fields: &mut Fields<'_>, targets: &mut Vec<Name>) -> Option<ParentLink> {
    let line = fields.line_of("on");
    let has_array = fields.has("array");
    let array = fields.optional_name("array");
    let is_map = (fields.remaining())
        .any(|entry| entry.key == "on" && matches!(entry.value.content, Content::Map(_)));
    let mut own = Vec::new();
    if is_map {
        for (column, target, line) in fields.map("on").unwrap_or_default() {
            own.push(fields.name(&column, line)?);
            targets.push(fields.name(&target, line)?);
        }
    } else {
        for (column, line) in fields.one_or_more("on") {
            own.push(fields.name(&column, line)?);
        }
    }
    match (has_array, own.is_empty()) {
        (true, true) => array.map(|(name, _)| ParentLink::Array(name)),
        (false, false) => Some(ParentLink::Key(own)),
        _ => {
            fields.fault(line, "give either `on` or `array`", PARENT_HINT);
            None
        }
    }
}

fn reject_keys(fields: &mut Fields<'_>, keys: &[&'static str], reason: &str) {
    for key in keys {
        if let Some(line) = fields.discard(key) {
            let problem = message!(
                "child_key_not_allowed",
                "a child table cannot have `{key}`",
                key
            );
            fields.fault(line, problem, &format!("remove it: {reason}"));
        }
    }
}

/// Reads `guests`. `is_allowed` says whether the table's kind and key scope permit it.
pub(super) fn guests(
    fields: &mut Fields<'_>,
    columns: &[(Column, u32)],
    is_allowed: bool,
) -> Option<Guests> {
    let line = fields.line_of("guests");
    let by = fields.record("guests", "for example {by: order_id}", |fields| {
        let mut by = Vec::new();
        for (text, line) in fields.one_or_more("by") {
            let name = fields.name(&text, line)?;
            let hint = "`by` cannot be a float: use decimal or text";
            check_column(fields, columns, (&name, line), hint, ColumnType::fits_key);
            by.push(name);
        }
        if by.is_empty() {
            let problem = message!("missing_key", "the key `{key}` is missing", key = "by");
            fields.fault(line, problem, "name the column with the order number");
        }
        Some(by)
    })?;
    if !is_allowed {
        let problem = message!(
            "guests_need_table_keys",
            "only an events table, or a keyed table with `key_scope: table`, can have `guests`"
        );
        fields.fault(line, problem, "");
    }
    Some(Guests::new(by))
}

/// The value of `parent` in a document.
pub(super) fn parent_node(parent: &Parent) -> Node {
    let keys = Keys::default().text("table", &parent.table);
    match &parent.link {
        ParentLink::Key(own) => keys.with("on", list(own)).done(),
        ParentLink::Array(array) => keys.text("array", array).done(),
    }
}

/// The value of `guests` in a document.
pub(super) fn guests_node(guests: &Guests) -> Node {
    Keys::default().with("by", list(&guests.by)).done()
}

/// A parent in one line, for the differences between two documents.
pub(super) fn parent_text(parent: &Parent) -> String {
    match &parent.link {
        ParentLink::Key(own) => {
            let own = Vec::from_iter(own.iter().map(Name::as_str));
            format!("{} on {}", parent.table, own.join(", "))
        }
        ParentLink::Array(array) => format!("{}.{array}", parent.table),
    }
}
