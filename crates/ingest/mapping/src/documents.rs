//! Rewrites each kind of document, key by key.

use tagma_core::{
    business_event::columns::AMOUNT,
    document::Node,
    schema::{TableSchema, TagDefinition, TagKind},
};

use crate::{
    inputs::Inputs,
    nodes::{self, as_text, get, get_mut, remove, rewrite, rewrite_list, set},
    template::TemplateDocument,
    tokens::{TokenKind, tokenize},
};

/// The keys of a dashboard's tile, and the kinds of document that they name.
const TILES: [(&str, &str); 5] = [
    ("view", "view"),
    ("segment", "segment"),
    ("segment_trend", "segment"),
    ("tag_trend", "tag"),
    ("campaign", "campaign"),
];

impl<'a> Inputs<'a> {
    /// The document with the names of the counterparts. It is valid only if nothing is missing.
    pub(crate) fn rewritten(&mut self, document: &TemplateDocument) -> Node {
        let mut node = document.node.clone();
        // The cluster's zone applies.
        remove(&mut node, "timezone");
        match (document.kind, &document.tag) {
            (_, Some(tag)) => self.tag(&mut node, tag),
            ("segment", _) => rewrite(&mut node, "expr", |text| self.expression(text)),
            ("template", _) => self.profile(&mut node),
            ("view", _) => self.view(&mut node),
            ("campaign", _) => self.campaign(&mut node),
            _ => {}
        }
        node
    }

    fn tag(&mut self, node: &mut Node, tag: &TagDefinition) {
        // They describe the sample data, and would block the publication of other values.
        remove(node, "tests");
        let is_inferred = tag.source.is_some() || tag.form.is_some();
        if is_inferred && !matches!(tag.kind, TagKind::Text | TagKind::Category) {
            remove(node, "kind");
        }
        rewrite(node, "sql", |text| self.sql(text));
        rewrite_list(node, "rules", |mut rules| {
            for rule in &mut rules {
                rewrite(rule, "when", |text| self.expression(text));
            }
            rules
        });
        if let Some(source) = &tag.source
            && let Some(table) = self.template.table(source.table.as_str())
        {
            let column = self.column(table, source.column.as_str());
            set(
                node,
                "source",
                format!("{}.{column}", self.table_name(table)),
            );
        }
        if let Some(form) = get_mut(node, tag.method()).filter(|_| tag.form.is_some()) {
            self.form(form, tag.method());
        }
        // The user's columns may not be marked as the template's are.
        if let Some(level) = self.sensitivity.filter(|level| *level > tag.sensitivity) {
            set(node, "sensitivity", level.name());
        }
    }

    fn form(&mut self, form: &mut Node, method: &str) {
        if method == "lookalike" {
            rewrite(form, "source", |text| self.expression(text));
            return rewrite_list(form, "tags", |tags| {
                self.at_least_one(tags, &mut |inputs, tag| inputs.named("tag", tag))
            });
        }
        self.keep_available(form, "tags", "tag");
        get(form, "campaign").inspect(|name| self.named("campaign", name));
        if let Some(eligible) = get_mut(form, "eligible") {
            self.selection(eligible);
        }
        self.selection(form);
    }

    /// Rewrites the keys that select rows or name their columns.
    fn selection(&mut self, node: &mut Node) {
        let Some(table) = self.rows(node, &["column", "amount", "order"]) else {
            return;
        };
        rewrite_list(node, "event", |events| {
            let events = events.iter().filter_map(as_text).map(str::to_owned);
            let mut events = self.events(table, &Vec::from_iter(events));
            if self.is_every_row(table, &events) {
                events.clear();
            }
            Vec::from_iter(events.into_iter().map(|event| Node::Text(event.to_owned())))
        });
    }

    /// Rewrites `table`, `where` and the keys that name `columns`. Returns the template's table.
    fn rows(&mut self, node: &mut Node, columns: &[&str]) -> Option<&'a TableSchema> {
        let table = self.template.table(nodes::text(node, "table")?)?;
        set(node, "table", self.table_name(table));
        rewrite(node, "where", |text| self.row_condition(text, Some(table)));
        for key in columns {
            rewrite(node, key, |column| self.column(table, column));
        }
        Some(table)
    }

    fn named(&mut self, kind: &'static str, name: &Node) {
        self.document(kind, as_text(name).unwrap_or_default());
    }

    /// Removes from the list under `key` the names of documents that are left out.
    fn keep_available(&mut self, node: &mut Node, key: &str, kind: &'static str) {
        rewrite_list(node, key, |mut names| {
            names.retain(|name| self.optional(|inputs| inputs.named(kind, name)).is_some());
            names
        });
    }

    fn profile(&mut self, node: &mut Node) {
        rewrite(node, "when", |text| self.expression(text));
        rewrite_list(node, "sections", |sections| {
            self.at_least_one(sections, &mut Self::section)
        });
    }

    /// A section needs at least one of its tags, tables and segments.
    fn section(&mut self, section: &mut Node) {
        let mut items = Vec::new();
        for (key, kind) in [
            ("tags", "tag"),
            ("tables", "table"),
            ("segments", "segment"),
        ] {
            rewrite_list(section, key, |names| {
                items.extend(names.into_iter().map(|name| (key, kind, name)));
                Vec::new()
            });
        }
        let kept = self.at_least_one(items, &mut |inputs, (_, kind, name)| {
            let table = as_text(name).and_then(|name| inputs.template.table(name));
            match table.filter(|_| *kind == "table") {
                Some(table) => *name = Node::Text(inputs.table_name(table)),
                None => inputs.named(kind, name),
            }
        });
        if let Node::Map(entries) = section {
            for list in kept.chunk_by(|one, next| one.0 == next.0) {
                let names = list.iter().map(|(_, _, name)| name.clone());
                entries.push((list[0].0.to_owned(), Node::List(names.collect())));
            }
        }
    }

    fn view(&mut self, node: &mut Node) {
        rewrite(node, "sql", |text| self.sql(text));
        for key in ["funnel", "audience"] {
            rewrite(node, key, |text| self.expression(text));
        }
        self.keep_available(node, "breakdown", "tag");
        for (parent, key) in [
            ("retention", "first"),
            ("retention", "again"),
            ("paths", "path"),
        ] {
            if let Some(parent) = get_mut(node, parent) {
                rewrite(parent, key, |text| self.expression(text));
            }
        }
        if let Some(events) = get_mut(node, "events") {
            self.event_analysis(events);
        }
        rewrite_list(node, "tiles", |tiles| {
            self.at_least_one(tiles, &mut |inputs, tile| {
                for (key, kind) in TILES {
                    get(tile, key).inspect(|name| inputs.named(kind, name));
                }
            })
        });
    }

    fn event_analysis(&mut self, node: &mut Node) {
        let rows = tokenize(nodes::text(node, "rows").unwrap_or_default());
        let mut table = rows.iter().find_map(|token| match &token.kind {
            TokenKind::Group(subquery) => self.named_table(subquery),
            _ => None,
        });
        rewrite_list(node, "metrics", |mut metrics| {
            for metric in &mut metrics {
                if let Some((event, name)) = as_text(metric).and_then(|text| text.split_once('.'))
                    && let Some(view) = self.template.table(event)
                {
                    // Only a purchase with an amount has these metrics.
                    self.column(view, AMOUNT);
                    table = Some(view);
                    *metric = Node::Text(format!("{}.{name}", self.table_name(view)));
                }
            }
            metrics
        });
        rewrite(node, "rows", |text| self.expression(text));
        get(node, "split_tag").inspect(|tag| self.named("tag", tag));
        if let Some(table) = table {
            for key in ["column", "time", "split_column"] {
                rewrite(node, key, |column| self.column(table, column));
            }
        }
    }

    fn campaign(&mut self, node: &mut Node) {
        if let Some(goal) = get_mut(node, "goal")
            && self.optional(|own| own.rows(goal, &["value"])).is_none()
        {
            remove(node, "goal");
        }
        get(node, "layer").inspect(|tag| self.named("tag", tag));
        self.campaign_part(node);
    }

    fn campaign_part(&mut self, node: &mut Node) {
        match node {
            Node::List(items) => items.iter_mut().for_each(|item| self.campaign_part(item)),
            Node::Map(entries) => {
                for (key, value) in entries {
                    match (key.as_str(), value) {
                        ("audience" | "exit" | "if" | "condition", Node::Text(text)) => {
                            *text = self.expression(text);
                        }
                        ("enters", name) => self.named("segment", name),
                        ("assignee", name) => self.named("tag", name),
                        ("channel", name) => self.named("channel", name),
                        (_, other) => self.campaign_part(other),
                    }
                }
            }
            Node::Text(message) => {
                let placeholders = message.split("{{").skip(1);
                for placeholder in placeholders.filter_map(|rest| rest.split("}}").next()) {
                    for token in tokenize(placeholder) {
                        token.word().inspect(|tag| self.document("tag", tag));
                    }
                }
            }
            Node::Number(_) | Node::Flag(_) | Node::Null => {}
        }
    }
}
