//! Atomically applies a set of documents, and deletes segments and profile templates.

use super::super::{
    command::ApplyDocuments,
    history::History,
    level::{BUSINESS_EVENTS_LEVEL, ROW_CHANGES_LEVEL},
    outcome::{Change, ChangeKind, Outcome, Refusal},
    readers::DefinitionKind,
    state::{Catalog, Due},
};
use crate::{
    Message, ToMessage,
    error::ErrorKind,
    id::LogIndex,
    journal::BUILT_IN,
    message,
    schema::{
        ColumnType, IdentifierType, Name, Normalizer, TableSchema, TagDefinition, TagKind,
        TemplateDefinition,
    },
    segment::{Expr, SegmentDefinition, lists, references},
};

type Defined = Result<Change, Refusal>;

/// The name of the built-in SQL table of people, which no declared table may use.
const PEOPLE: &str = "people";

impl Catalog {
    pub(in crate::catalog) fn define(
        &mut self,
        index: LogIndex,
        documents: &ApplyDocuments,
    ) -> Outcome {
        let mut staged = self.clone();
        match staged.define_all(index, documents) {
            Ok(changes) => {
                staged.chain = documents.chain;
                staged.move_cutoffs(index, documents);
                if let Some(mut object) = documents.row_changes.clone() {
                    object.stamp = staged.stamp;
                    staged.journal.insert(index, object);
                }
                if changes.iter().any(|c| c.change != ChangeKind::Unchanged) {
                    staged.defined = index;
                }
                *self = staged;
                Outcome::Applied(changes)
            }
            Err(refusal) => Outcome::Refused(refusal),
        }
    }

    pub(super) fn delete_segment(&mut self, index: LogIndex, name: &Name) -> Outcome {
        if self.segments.get(name).and_then(History::current).is_none() {
            let message = Message::unknown("segment", &name);
            return Outcome::refused(ErrorKind::NotFound, message);
        }
        let mut users = self.users(|expr| references(expr).contains(&name));
        users.extend(self.purposes_reading(name));
        for template in self.current_templates() {
            let user = format!("template {}", template.name);
            if template.segments().contains(&name) && !users.contains(&user) {
                users.push(user);
            }
        }
        if !users.is_empty() {
            return Outcome::in_use("segment", name, &users);
        }
        if let Some(history) = self.segments.get_mut(name) {
            history.set(index, None);
        }
        self.drop_last_change(DefinitionKind::Segment, name);
        self.defined = index;
        Outcome::Done
    }

    pub(super) fn delete_template(&mut self, index: LogIndex, name: &Name) -> Outcome {
        let known = self.templates.get_mut(name);
        let Some(history) = known.filter(|history| history.current().is_some()) else {
            let message = Message::unknown("template", &name);
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        history.set(index, None);
        self.drop_last_change(DefinitionKind::Template, name);
        self.defined = index;
        Outcome::Done
    }

    /// The segments, tags and templates that have an expression for which `stands_in` is true.
    pub(super) fn users(&self, stands_in: impl Fn(&Expr) -> bool) -> Vec<String> {
        let segments = self
            .current_segments()
            .filter(|segment| stands_in(&segment.expr))
            .map(|segment| segment.name.to_string());
        let tags = self.tags.values().filter_map(|t| t.definitions.current());
        let tags = tags.filter(|tag| tag.conditions().any(&stands_in));
        let tags = tags.map(|tag| format!("tag {}", tag.name));
        let templates = self.current_templates();
        let templates = templates.filter(|template| stands_in(&template.expr));
        let templates = templates.map(|template| format!("template {}", template.name));
        segments.chain(tags).chain(templates).collect()
    }

    fn define_all(
        &mut self,
        index: LogIndex,
        documents: &ApplyDocuments,
    ) -> Result<Vec<Change>, Refusal> {
        self.next_link(documents.chain)?;
        if let Some(planned) = documents.planned.filter(|planned| *planned != self.defined) {
            let message = message!(
                "definitions_changed",
                "definitions have changed since the plan was made (last change at index {changed}, \
                 plan based on index {planned}): run the plan again",
                changed = self.defined,
                planned
            );
            return Err(Refusal::new(ErrorKind::Conflict, message));
        }
        self.refuse_policy_changed_since(documents.checked)?;
        self.check_revisions(documents)?;
        self.refuse_deleted_since(documents)?;
        self.refuse_table_deleted_since(documents)?;
        self.refuse_events_changed_since(documents.checked)?;
        let mut changes = self.declare_identifiers(index, documents)?;
        let tables = self.with_inheritance(&documents.tables);
        let (defined, children) = tables.split_at(documents.tables.len());
        for table in defined {
            changes.push(self.define_table(index, table)?);
        }
        // These child tables are not reported as changes, because the caller may not see them.
        for child in children {
            replace(&mut self.tables, index, &child.name, child);
        }
        for table in &tables {
            self.check_child(index, &table.name)?;
        }
        for event in &documents.business_events {
            let change = match self.store_matched_orders(index, event) {
                false => replace(&mut self.business_events, index, &event.name, event),
                true if documents.rederived_tags.is_empty() => ChangeKind::Unchanged,
                // A concurrent apply must not store a tag with the earlier matches.
                true => ChangeKind::Changed,
            };
            changes.push(changed("business_event", &event.name, change));
        }
        for metric in &documents.metrics {
            let change = replace(&mut self.metrics, index, &metric.name, metric);
            changes.push(changed("metric", &metric.name, change));
        }
        for tag in &documents.tags {
            self.define_manual_table(index, tag)?;
            changes.push(self.define_tag(index, tag)?);
        }
        for tag in &documents.rederived_tags {
            self.define_tag(index, tag)?;
        }
        for segment in &documents.segments {
            changes.push(self.define_segment(index, segment));
        }
        for template in &documents.templates {
            changes.push(self.define_template(index, template));
        }
        for view in &documents.views {
            let known = self.views.insert(view.name.clone(), view.clone());
            changes.push(changed("view", &view.name, change_of(known.as_ref(), view)));
        }
        self.record_author(index, documents, &mut changes);
        changes.extend(self.define_records(index, &documents.records)?);
        changes.extend(self.remove(index, &documents.removed));
        if let Some((name, version)) = &documents.rollback {
            if let Outcome::Refused(refusal) = self.roll_back(index, name, *version) {
                return Err(refusal);
            }
            changes.push(changed("tag", name, ChangeKind::Changed));
        }
        self.check_event_tables(index)?;
        self.check_derived_names(index, documents)?;
        self.refuse_cycles(documents)?;
        self.refuse_unknown_lists(documents)?;
        Ok(changes)
    }

    /// Adds or updates an identifier type. With `keep_existing`, which a load sets when it creates
    /// its table, an existing type stays unchanged.
    pub(super) fn declare_identifier(
        &mut self,
        new: &IdentifierType,
        keep_existing: bool,
    ) -> Defined {
        let name = &new.name;
        let change = match self.replace_identifier(new, keep_existing) {
            Some(change) => {
                self.check_rules_rest(name.as_str())?;
                change
            }
            None if keep_existing && self.identifiers.contains_key(name) => ChangeKind::Unchanged,
            None => self.define_identifier(new)?.change,
        };
        if !keep_existing {
            self.implicit_identifiers.remove(name);
        } else if change == ChangeKind::Added {
            self.implicit_identifiers.insert(name.clone());
        }
        Ok(changed("identifier", name, change))
    }

    fn define_identifier(&mut self, new: &IdentifierType) -> Defined {
        let known = self.identifiers.get(&new.name);
        let number = known.map_or(self.identifiers.len() as u16 + 1, |k| k.number);
        let mut numbered = IdentifierType {
            number,
            ..new.clone()
        };
        if let Some(known) = known.filter(|_| new.hash_of.is_some()) {
            // A hashed form's document has no priority or limits: they come from the plain type.
            numbered = numbered.with_rules_of(known);
        }
        if known.is_some_and(|known| !keeps_values(known, new)) {
            let message = format!(
                "the normalisation of identifier type `{}` cannot be changed: its stored values \
                 are hashed with the old rule and cannot be re-resolved; declare a new identifier \
                 type and reload the rows that use this one",
                new.name
            );
            return Err(Refusal::new(ErrorKind::Conflict, message));
        }
        let change = change_of(known, &numbered);
        if change == ChangeKind::Changed {
            self.check_rules_rest(new.name.as_str())?;
        }
        self.identifiers.insert(new.name.clone(), numbered);
        Ok(changed("identifier", &new.name, change))
    }

    fn define_table(&mut self, index: LogIndex, new: &TableSchema) -> Defined {
        let name = new.name.as_str();
        if name == PEOPLE || BUILT_IN.contains(&name) {
            let message = message!(
                "built_in_table",
                "`{name}` is the name of a built-in table: use another name",
                name = new.name
            );
            return Err(Refusal::new(ErrorKind::Invalid, message));
        }
        self.check_user_table(&new.name)?;
        self.check_name_is_free(&new.name)?;
        self.check_cutoff_column(new)?;
        for (identifier, column) in &new.identifiers {
            let is_deleted = self.deleted_identifiers.contains(identifier);
            if is_deleted || !self.identifiers.contains_key(identifier) {
                let message = format!(
                    "table `{}` maps column `{column}` to identifier type `{identifier}`, which \
                     is not declared: add an `identifier:` document",
                    new.name
                );
                return Err(Refusal::new(ErrorKind::Invalid, message));
            }
        }
        let known = self.tables.get(&new.name).and_then(History::current);
        let mut complete = new.clone();
        if let Some(known) = known {
            complete.keep_columns_of(known);
        }
        let new = &complete;
        if let Some(old) = known {
            self.check_placement_is_kept(index, old, new)?;
        }
        if let Some(Err(unfit)) = known.map(|known| known.check_successor(new)) {
            return Err(Refusal::new(ErrorKind::Conflict, unfit.to_message()));
        }
        if self.level < ROW_CHANGES_LEVEL && known.is_some_and(|old| old.is_reinterpreted_by(new)) {
            let message = message!(
                "upgrade_required",
                "converting table `{table}` or widening a column to text requires feature level \
                 {needed}, and the cluster is at level {level}: upgrade all nodes first",
                table = new.name,
                needed = ROW_CHANGES_LEVEL,
                level = self.level
            );
            return Err(Refusal::new(ErrorKind::Conflict, message));
        }
        if known.is_some_and(|old| old.is_converted_by(new)) {
            self.check_convertible(&new.name)?;
        }
        if let Some(old) = known {
            self.check_added_identifiers(old, new)?;
        }
        let change = replace(&mut self.tables, index, &new.name, new);
        Ok(changed("table", &new.name, change))
    }

    fn check_added_identifiers(&self, old: &TableSchema, new: &TableSchema) -> Result<(), Refusal> {
        let added = old.identifiers_added_by(new);
        if added.is_empty() {
            return Ok(());
        }
        let mut stored = added
            .iter()
            .filter_map(|(_, column)| new.column(column.as_str()));
        let message = if self.level < BUSINESS_EVENTS_LEVEL {
            message!(
                "upgrade_required",
                "adding an identifier to table `{table}` requires feature level {needed}, and the \
                 cluster is at level {level}: finalize the upgrade first",
                table = new.name,
                needed = BUSINESS_EVENTS_LEVEL,
                level = self.level
            )
        } else if self.running_reresolution().is_some() {
            message!(
                "identifier_added_during_reresolution",
                "table `{table}` cannot gain an identifier during a re-resolution: retry after it",
                table = new.name
            )
        } else if let Some(column) = stored.find(|own| own.column_type != ColumnType::Text) {
            message!(
                "identifier_not_text",
                "the identifier column `{column}` must be text",
                column = column.name
            )
        } else {
            return Ok(());
        };
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    fn define_tag(&mut self, index: LogIndex, new: &TagDefinition) -> Defined {
        let known = self
            .tags
            .get(&new.name)
            .and_then(|t| t.definitions.current());
        if let Some(known) = known.filter(|known| known.kind != new.kind) {
            if matches!(
                (known.kind, new.kind),
                (
                    TagKind::Int | TagKind::Decimal { .. },
                    TagKind::Decimal { .. }
                )
            ) {
                let message = message!(
                    "tag_scale_changed",
                    "the kind of tag `{name}` cannot be changed from {from} to {to}, even if its \
                     column was widened: set `kind: {from}` to round, or delete the tag first",
                    name = new.name,
                    from = known.kind,
                    to = new.kind
                );
                return Err(Refusal::new(ErrorKind::Conflict, message));
            }
            let message = message!(
                "tag_kind_changed",
                "the kind of tag `{name}` cannot be changed from {from} to {to}: use a new tag \
                 name",
                name = new.name,
                from = known.kind,
                to = new.kind
            );
            return Err(Refusal::new(ErrorKind::Conflict, message));
        }
        let change = change_of(known, new);
        let calendar = |tag: &TagDefinition| (tag.schedule.clone(), tag.timezone.clone());
        let is_other = known.map(calendar) != Some(calendar(new));
        if change != ChangeKind::Unchanged {
            let stamp = self.stamp;
            let tag = self.tags.entry(new.name.clone()).or_default();
            if is_other {
                // A new schedule starts now, so its earlier times do not count as missed.
                tag.due = new.schedule.as_ref().map(|_| Due {
                    last: stamp,
                    missed: 0,
                    owed: None,
                });
            }
            tag.definitions.set(index, Some(new.clone()));
        }
        Ok(changed("tag", &new.name, change))
    }

    fn define_segment(&mut self, index: LogIndex, new: &SegmentDefinition) -> Change {
        let change = replace(&mut self.segments, index, &new.name, new);
        changed("segment", &new.name, change)
    }

    fn current_segments(&self) -> impl Iterator<Item = &SegmentDefinition> {
        self.segments.values().filter_map(History::current)
    }

    fn define_template(&mut self, index: LogIndex, new: &TemplateDefinition) -> Change {
        let change = replace(&mut self.templates, index, &new.name, new);
        changed("template", &new.name, change)
    }

    pub(super) fn current_templates(&self) -> impl Iterator<Item = &TemplateDefinition> {
        self.templates.values().filter_map(History::current)
    }

    fn refuse_cycles(&self, documents: &ApplyDocuments) -> Result<(), Refusal> {
        for segment in &documents.segments {
            let mut path = vec![&segment.name];
            if self.finds_cycle(&segment.expr, &mut path) {
                let names: Vec<&str> = path.iter().map(|n| n.as_str()).collect();
                let message = message!(
                    "segment_cycle",
                    "segments form a cycle: {path}",
                    path = names.join(" → ")
                );
                return Err(Refusal::new(ErrorKind::Invalid, message));
            }
        }
        Ok(())
    }

    /// Rejects references to unknown static lists: one may have been deleted since validation.
    fn refuse_unknown_lists(&self, documents: &ApplyDocuments) -> Result<(), Refusal> {
        let segments = documents.segments.iter().map(|segment| &segment.expr);
        let rules = documents.tags.iter().flat_map(|tag| tag.conditions());
        let is_unknown = |name: &&Name| self.lists.get(*name).and_then(History::current).is_none();
        let templates = documents.templates.iter().map(|template| &template.expr);
        let exprs = segments.chain(rules);
        let mut named = exprs.chain(templates).flat_map(lists);
        match named.find(is_unknown) {
            None => Ok(()),
            Some(name) => Err(Refusal::new(
                ErrorKind::Invalid,
                Message::unknown("list", &name),
            )),
        }
    }

    /// Searches depth-first for a cycle of segment references, from `expr` of the last segment in
    /// `path`. If it finds one, `path` ends with the cycle.
    fn finds_cycle<'a>(&'a self, expr: &'a Expr, path: &mut Vec<&'a Name>) -> bool {
        for name in references(expr) {
            let closed = path.contains(&name);
            path.push(name);
            let below = self.segments.get(name).and_then(History::current);
            if closed || below.is_some_and(|s| self.finds_cycle(&s.expr, path)) {
                return true;
            }
            path.pop();
        }
        false
    }
}

/// Whether the stored values of an identifier type are still normalized under its new declaration.
fn keeps_values(known: &IdentifierType, new: &IdentifierType) -> bool {
    let becomes_digest = known.normalize == Normalizer::Lower && new.hash_of.is_some();
    becomes_digest || (known.normalize == new.normalize && known.region == new.region)
}

fn change_of<T: PartialEq>(known: Option<&T>, new: &T) -> ChangeKind {
    match known {
        None => ChangeKind::Added,
        Some(known) if known == new => ChangeKind::Unchanged,
        Some(_) => ChangeKind::Changed,
    }
}

fn changed(document: &str, name: &Name, change: ChangeKind) -> Change {
    Change {
        document: document.to_owned(),
        name: name.clone(),
        change,
    }
}

/// Adds a version to a definition's history, unless it equals the current one.
fn replace<T: Clone + PartialEq>(
    map: &mut imbl::OrdMap<Name, History<T>>,
    index: LogIndex,
    name: &Name,
    value: &T,
) -> ChangeKind {
    let change = change_of(map.get(name).and_then(History::current), value);
    if change != ChangeKind::Unchanged {
        map.entry(name.clone())
            .or_default()
            .set(index, Some(value.clone()));
    }
    change
}
