//! [`Inputs`]: resolves what one document reads, and collects what is missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::{replace, take},
};

use tagma_core::schema::{Sensitivity, TableSchema};

use crate::{
    MissingInput, MissingKind, Template,
    result::DisplayNames,
    template::{column_display, is_event_column, is_time_column},
};

/// The counterpart of each key of a `MappedField` that has one.
pub(crate) type Targets = BTreeMap<String, String>;

/// The documents that are left out, by type key and name, with the causes.
pub(crate) type LeftOut = BTreeMap<(&'static str, String), BTreeSet<MissingInput>>;

/// The type key in [`LeftOut`] of the purchase, its columns and its sources.
pub(crate) const PURCHASE_PART: &str = "purchase";

/// A lookup that fails returns a placeholder, so that one pass finds all causes.
pub(crate) struct Inputs<'a> {
    pub(crate) template: &'a Template,
    existing: &'a [TableSchema],
    targets: &'a Targets,
    left_out: &'a LeftOut,
    /// The keys that were looked up, with or without success.
    pub(crate) used: BTreeSet<String>,
    /// What the document cannot do without.
    pub(crate) missing: BTreeSet<MissingInput>,
    /// What only optional parts needed.
    pub(crate) omitted: BTreeSet<MissingInput>,
    /// The highest sensitivity that the template declares for a column that was read.
    pub(crate) sensitivity: Option<Sensitivity>,
}

impl<'a> Inputs<'a> {
    pub(crate) fn new(
        template: &'a Template,
        existing: &'a [TableSchema],
        targets: &'a Targets,
        left_out: &'a LeftOut,
    ) -> Self {
        Self {
            template,
            existing,
            targets,
            left_out,
            used: BTreeSet::new(),
            missing: BTreeSet::new(),
            omitted: BTreeSet::new(),
            sensitivity: None,
        }
    }

    /// Requires another document of the template.
    pub(crate) fn document(&mut self, kind: &'static str, name: &str) {
        let causes = self.left_out.get(&(kind, name.to_owned()));
        self.missing.extend(causes.into_iter().flatten().cloned());
    }

    /// Requires a table, and returns its counterpart.
    pub(crate) fn table(&mut self, table: &TableSchema) -> Option<&'a TableSchema> {
        let key = table.name.to_string();
        let name = self.look_up(MissingKind::Table, key, table.labels.display.clone())?;
        self.existing.iter().find(|one| one.name.as_str() == name)
    }

    /// Requires a table, and returns the name of its counterpart.
    pub(crate) fn table_name(&mut self, table: &TableSchema) -> String {
        self.table(table).unwrap_or(table).name.to_string()
    }

    /// Requires a column, and returns the name of its counterpart.
    pub(crate) fn column(&mut self, table: &TableSchema, column: &str) -> String {
        let (target, key) = (self.table(table), format!("{}.{column}", table.name));
        let display = column_display(table, column);
        let role = if is_time_column(table, column) {
            Some(("ts", target.is_none_or(|own| own.time.is_some())))
        } else if is_event_column(table, column) {
            Some(("event", target.is_none_or(|own| own.event.is_some())))
        } else {
            None
        };
        if let Some((alias, exists)) = role {
            if !exists {
                let kind = MissingKind::Column;
                self.missing.insert(MissingInput { kind, key, display });
            }
            return alias.to_owned();
        }
        let declared = table.column(column);
        let level = declared.and_then(|own| table.declared_sensitivity(&own.name));
        self.sensitivity = self.sensitivity.max(level);
        self.used.insert(key.clone());
        let found = target.and_then(|_| self.look_up(MissingKind::Column, key, display));
        found.unwrap_or(column).to_owned()
    }

    /// Requires the first of some alternative events, and returns the counterparts of all.
    pub(crate) fn events(&mut self, table: &TableSchema, events: &[String]) -> Vec<&'a str> {
        let Some((first, others)) = events.split_first() else {
            return Vec::new();
        };
        let mut found = Vec::from_iter(self.event(table, first));
        for event in others {
            found.extend(self.optional(|inputs| inputs.event(table, event)).flatten());
        }
        found
    }

    /// Requires an event, and returns its counterpart.
    pub(crate) fn event(&mut self, table: &TableSchema, event: &str) -> Option<&'a str> {
        let key = format!("{}:{event}", table.name);
        self.used.insert(key.clone());
        self.table(table)?;
        let display = table.labels.events.get(event).cloned();
        self.look_up(MissingKind::Event, key, display.unwrap_or_default())
    }

    /// The result of `read`, unless it needs something that is missing.
    pub(crate) fn optional<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> Option<T> {
        let (value, missing) = self.attempt(read);
        let is_complete = missing.is_empty();
        self.omitted.extend(missing);
        is_complete.then_some(value)
    }

    /// The items that `rewrite` can map. At least one is required.
    pub(crate) fn at_least_one<T>(
        &mut self,
        items: Vec<T>,
        rewrite: &mut dyn FnMut(&mut Self, &mut T),
    ) -> Vec<T> {
        let (mut kept, mut causes) = (Vec::new(), BTreeSet::new());
        for mut item in items {
            let ((), missing) = self.attempt(|inputs| rewrite(inputs, &mut item));
            if missing.is_empty() {
                kept.push(item);
            }
            causes.extend(missing);
        }
        if kept.is_empty() {
            self.missing.extend(causes);
        } else {
            self.omitted.extend(causes);
        }
        kept
    }

    /// The result of `read`, and what it lacks.
    pub(crate) fn attempt<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> T,
    ) -> (T, BTreeSet<MissingInput>) {
        let outer = take(&mut self.missing);
        let value = read(self);
        (value, replace(&mut self.missing, outer))
    }

    fn look_up(
        &mut self,
        kind: MissingKind,
        key: String,
        display: DisplayNames,
    ) -> Option<&'a str> {
        let target = self.targets.get(&key);
        self.used.insert(key.clone());
        if let Some(causes) = self.left_out.get(&(PURCHASE_PART, key.clone())) {
            self.missing.extend(causes.iter().cloned());
        } else if target.is_none() {
            self.missing.insert(MissingInput { kind, key, display });
        }
        target.map(String::as_str)
    }
}
