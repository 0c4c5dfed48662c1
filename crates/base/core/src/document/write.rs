//! Writes definitions as documents. Parsing the result gives the same definition.
//!
//! Each definition is destructured in full, so that a key that is added later cannot be forgotten.

use std::collections::BTreeMap;

use super::{dashboard, event_query, node::Node, related, view::PERIODS};
use crate::{
    limits::TAG_HISTORY_DEFAULT,
    schema::{
        Computation, EventValue, Millionths, OnMissing, RFM_CLASSES, RecommendForm,
        RecommendOptions, RfmForm, RowForm, RowSelection, Sensitivity, TableLabels, TableSchema,
        TagDefinition, TagForm, TagLevel, TagRule, TagTest, TemplateDefinition, TemplateSection,
        ViewDefinition, ViewQuery,
    },
    segment::SegmentDefinition,
    sql_text::SqlDialect,
    value::Value,
};

/// A definition that can be written as a document.
pub trait ToDocument {
    /// The definition as a document. Most keys that have their default value are omitted.
    fn to_document(&self) -> Node;
}

/// Builds a map. Absent values, false flags and empty collections are omitted.
#[derive(Default)]
pub(super) struct Keys(Vec<(String, Node)>);

impl Keys {
    pub(super) fn with(mut self, key: &str, node: Node) -> Self {
        let is_empty = match &node {
            Node::List(items) => items.is_empty(),
            Node::Map(entries) => entries.is_empty(),
            Node::Flag(flag) => !flag,
            Node::Text(_) | Node::Number(_) | Node::Null => false,
        };
        if !is_empty {
            self.0.push((key.to_owned(), node));
        }
        self
    }

    pub(super) fn maybe(self, key: &str, node: Option<Node>) -> Self {
        match node {
            Some(node) => self.with(key, node),
            None => self,
        }
    }

    pub(super) fn text(self, key: &str, value: impl ToString) -> Self {
        self.with(key, text(value))
    }

    pub(super) fn optional(self, key: &str, value: Option<impl ToString>) -> Self {
        self.maybe(key, value.map(text))
    }

    /// Adds a flag whose default is `true`, so only if it is `false`.
    pub(super) fn unless_true(mut self, key: &str, flag: bool) -> Self {
        if !flag {
            self.0.push((key.to_owned(), Node::Flag(false)));
        }
        self
    }

    pub(super) fn described(
        self,
        display: &BTreeMap<String, String>,
        owner: Option<&String>,
        description: Option<&String>,
    ) -> Self {
        self.with("display", map(display))
            .optional("owner", owner)
            .optional("description", description)
    }

    pub(super) fn done(self) -> Node {
        Node::Map(self.0)
    }
}

fn text(value: impl ToString) -> Node {
    Node::Text(value.to_string())
}

pub(super) fn list(items: impl IntoIterator<Item = impl ToString>) -> Node {
    Node::List(items.into_iter().map(text).collect())
}

pub(super) fn map(entries: impl IntoIterator<Item = (impl ToString, impl ToString)>) -> Node {
    let entries = entries.into_iter();
    Node::Map(
        entries
            .map(|(key, one)| (key.to_string(), text(one)))
            .collect(),
    )
}

/// Display names by key and language.
pub(super) fn displays(names: &BTreeMap<impl ToString, BTreeMap<String, String>>) -> Node {
    let names = names.iter();
    Node::Map(
        names
            .map(|(key, one)| (key.to_string(), map(one)))
            .collect(),
    )
}

fn unless_default<T: PartialEq + Copy>(value: T, default: T) -> Option<T> {
    (value != default).then_some(value)
}

impl ToDocument for TagDefinition {
    fn to_document(&self) -> Node {
        let Self {
            name,
            kind,
            sql,
            level,
            category,
            owner,
            display,
            description,
            timezone,
            on_missing,
            history,
            sensitivity,
            source,
            rules,
            form,
            schedule,
            tests,
            live,
            status,
            replaced_by,
            refresh,
            text: unique_text,
            values: labels,
            concept,
            expanded_sql: _,
            events: _,
        } = self;
        let (dialect, sql) = SqlDialect::split(sql);
        let values = match (form, source) {
            (Some(form), _) => form.to_document(),
            (None, Some(source)) => text(source),
            (None, None) if rules.is_empty() => text(sql),
            (None, None) => Node::List(rules.iter().map(rule).collect()),
        };
        let level = unless_default(*level, TagLevel::Derived);
        let sensitivity = unless_default(*sensitivity, Sensitivity::default());
        let on_missing = unless_default(*on_missing, OnMissing::Empty);
        let history = unless_default(*history, TAG_HISTORY_DEFAULT);
        Keys::default()
            .text("tag", name)
            .text("kind", kind)
            .described(display, owner.as_ref(), description.as_ref())
            .optional("category", category.as_ref())
            .optional("concept", concept.map(|concept| concept.name()))
            .optional("level", level.map(TagLevel::name))
            .optional("sensitivity", sensitivity.map(Sensitivity::name))
            .optional("status", (!status.is_published()).then_some(status.name()))
            .optional("replaced_by", replaced_by.as_ref())
            .optional("dialect", dialect.map(SqlDialect::name))
            .with(self.method(), values)
            .optional("text", unique_text.map(|text| text.name()))
            .with("values", super::tag::values_node(labels))
            .with("live", Node::Flag(*live))
            .optional("refresh", refresh.map(|refresh| refresh.name()))
            .optional("timezone", timezone.as_ref())
            .optional("schedule", schedule.as_ref())
            .optional("on_missing", on_missing.map(OnMissing::name))
            .maybe("history", history.map(Node::Number))
            .with("tests", Node::List(tests.iter().map(test).collect()))
            .done()
    }
}

fn rule(rule: &TagRule) -> Node {
    let value = match &rule.value {
        Value::Set(elements) => list(elements),
        value => text(value.to_text()),
    };
    let keys = Keys::default().text("when", &rule.when);
    keys.with("value", value).done()
}

fn test(test: &TagTest) -> Node {
    let ends = |min: Option<String>, max: Option<String>| {
        let keys = Keys::default().optional("min", min);
        keys.optional("max", max).done()
    };
    let (key, node) = match test {
        TagTest::Range { min, max } => {
            let [min, max] = [min, max].map(|end| end.as_ref().map(Value::to_text));
            ("range", ends(min, max))
        }
        TagTest::Coverage { min, max } => {
            let max = unless_default(*max, Millionths::ALL).map(|max| max.to_string());
            ("coverage", ends(Some(min.to_string()), max))
        }
        TagTest::Rows { min, max } => {
            let max = max.map(|max| max.to_string());
            ("rows", ends(Some(min.to_string()), max))
        }
        TagTest::Drift { psi_max } => ("drift", map([("psi_max", psi_max)])),
        TagTest::Accepted(values) => ("accepted", list(values.iter().map(Value::to_text))),
    };
    Keys::default().with(key, node).done()
}

impl ToDocument for TagForm {
    fn to_document(&self) -> Node {
        match self {
            Self::Rows(form) => form.to_document(),
            Self::Lookalike(form) => form.to_document(),
            Self::Manual(form) => form.to_document(),
            Self::Model(form) => form.to_document(),
        }
    }
}

pub(super) fn selection(rows: &RowSelection) -> Keys {
    let RowSelection {
        table,
        events,
        filter,
        days,
        business_event: _,
    } = rows;
    Keys::default()
        .text("table", table)
        .with("event", list(events))
        .optional("where", filter.as_ref())
        .maybe("days", days.map(Node::Number))
}

impl ToDocument for RowForm {
    fn to_document(&self) -> Node {
        let keys = selection(&self.rows);
        let keys = match &self.computation {
            Computation::Aggregate(form) => {
                let bins = form.bins.iter().map(|bin| {
                    let keys = Keys::default().optional("below", bin.below.as_ref());
                    keys.text("value", &bin.value).done()
                });
                keys.text("function", form.function.name())
                    .optional("column", form.column.as_ref())
                    .optional("order", form.lines.order.as_ref())
                    .optional("refunds", form.lines.refunds.as_ref())
                    .with("include_zero", Node::Flag(form.include_zero))
                    .unless_true("include_zero", !form.omits_zero)
                    .with("bins", Node::List(bins.collect()))
            }
            Computation::First(value) | Computation::Last(value) => match value {
                EventValue::Time => keys.text("value", "time"),
                EventValue::Date => keys.text("value", "date"),
                EventValue::DaysSince => keys.text("value", "days_since"),
                EventValue::Column(column) => keys
                    .text("column", column)
                    .with("skip_blanks", Node::Flag(true)),
                EventValue::RowColumn(column, explicit) => keys
                    .text("column", column)
                    .unless_true("skip_blanks", !explicit),
            },
            Computation::Preference(form) => keys
                .text("column", &form.column)
                .with("top", Node::Number(form.top))
                .optional("amount", form.amount.as_ref()),
            Computation::Rfm(form) => rfm(keys, form),
            Computation::Recommend(form) => recommend(keys, form),
        };
        keys.done()
    }
}

fn recommend(keys: Keys, form: &RecommendForm) -> Keys {
    let RecommendOptions {
        top,
        tags,
        only,
        include_bought,
        reasons,
    } = &form.options;
    let reasons = reasons.as_ref().map(|texts| {
        Keys::default()
            .text("purchase", &texts.purchase)
            .optional("tag", texts.tag.as_ref())
            .text("default", &texts.default)
            .done()
    });
    keys.text("column", &form.column)
        .with("top", Node::Number(*top))
        .with("tags", list(tags))
        .with("only", list(only))
        .with("include_bought", Node::Flag(*include_bought))
        .optional("separator", form.separator.as_ref())
        .maybe("reasons", reasons)
}

fn rfm(keys: Keys, form: &RfmForm) -> Keys {
    let RfmForm {
        amount,
        counts_days,
        thresholds: [recency, frequency, monetary],
        classes,
        non_buyers,
        lines,
    } = form;
    keys.text("amount", amount)
        .optional("order", lines.order.as_ref())
        .optional("refunds", lines.refunds.as_ref())
        .text("recency", recency)
        .text("frequency", frequency)
        .text("monetary", monetary)
        .optional("count", counts_days.then_some("days"))
        .maybe("classes", (*classes != RFM_CLASSES).then(|| list(classes)))
        .optional("non_buyers", non_buyers.as_ref())
}

impl ToDocument for SegmentDefinition {
    fn to_document(&self) -> Node {
        let Self {
            name,
            text,
            expr: _,
            display,
            owner,
            description,
            timezone,
            standing,
        } = self;
        Keys::default()
            .text("segment", name)
            .described(display, owner.as_ref(), description.as_ref())
            .optional("timezone", timezone.as_ref())
            .with("standing", Node::Flag(*standing))
            .text("expr", text)
            .done()
    }
}

impl ToDocument for TemplateDefinition {
    fn to_document(&self) -> Node {
        let Self {
            name,
            priority,
            when,
            expr: _,
            display,
            owner,
            description,
            sections,
        } = self;
        let sections = sections.iter().map(|section| {
            let TemplateSection {
                heading,
                tags,
                tables,
                segments,
            } = section;
            Keys::default()
                .text("heading", heading)
                .with("tags", list(tags))
                .with("tables", list(tables))
                .with("segments", list(segments))
                .done()
        });
        Keys::default()
            .text("template", name)
            .described(display, owner.as_ref(), description.as_ref())
            .with("priority", Node::Number(*priority))
            .optional("when", when.as_ref())
            .with("sections", Node::List(sections.collect()))
            .done()
    }
}

impl ToDocument for ViewDefinition {
    fn to_document(&self) -> Node {
        let Self {
            name,
            display,
            owner,
            description,
            query,
            audience,
            breakdown,
            options,
        } = self;
        let keys = Keys::default().text("view", name);
        let keys = keys.described(display, owner.as_ref(), description.as_ref());
        let keys = match query {
            ViewQuery::Funnel(funnel) => keys.text("funnel", &funnel.text),
            ViewQuery::Sql(sql) => keys.text("sql", sql),
            ViewQuery::Events(query) => keys.with("events", event_query::write(query)),
            ViewQuery::Paths { path, branches } => {
                let paths = Keys::default()
                    .text("path", &path.text)
                    .maybe("branches", branches.map(Node::Number));
                keys.with("paths", paths.done())
            }
            // Even an empty list is written, because it makes the view a dashboard.
            ViewQuery::Dashboard(tiles) => {
                Keys([keys.0, vec![("tiles".to_owned(), dashboard::write(tiles))]].concat())
            }
            ViewQuery::Retention {
                first,
                again,
                period,
                periods,
                week_start,
            } => {
                let week_start = (!week_start.is_default()).then_some(week_start.name());
                let period = PERIODS.iter().find(|(_, unit)| unit == period);
                let retention = Keys::default()
                    .text("first", &first.text)
                    .optional("again", again.as_ref().map(|again| &again.text))
                    .optional("period", period.map(|(name, _)| name))
                    .optional("week_start", week_start)
                    .with("periods", Node::Number(*periods));
                keys.with("retention", retention.done())
            }
        };
        keys.optional("audience", audience.as_ref().map(|one| &one.text))
            .with("breakdown", list(breakdown))
            .with("options", map(options))
            .done()
    }
}

impl ToDocument for TableSchema {
    fn to_document(&self) -> Node {
        let Self {
            name,
            kind,
            columns: _,
            time,
            event,
            timezone,
            identifiers,
            keep_ids,
            key,
            version,
            patterns,
            sensitivity,
            display_names,
            labels,
            add_columns,
            key_scope,
            decimal_mark,
            date_order,
            max_age,
            widen,
            outcome_filter: _,
            rows_until: _,
            parent,
            guests,
            derivation: _,
            next_file,
            required,
            row_key_omits: _,
            nested_types: _,
        } = self;
        let TableLabels {
            display,
            columns: column_display,
            events,
        } = labels;
        let identifiers = identifiers.iter().map(|(name, column)| (name, column));
        let columns = self.declared_columns();
        let columns = columns.map(|one| (&one.name, self.type_name(one)));
        // A child inherits its time, time zone and maximum age, so its document omits them.
        let is_own = parent.is_none();
        let kind = self.parent_array().is_none().then_some(kind.name());
        let patterns = patterns.iter().map(|(column, pattern)| (column, pattern));
        let levels = sensitivity.iter().map(|(name, level)| (name, level.name()));
        Keys::default()
            .text("table", name)
            .optional("kind", kind)
            .maybe("parent", parent.as_ref().map(related::parent_node))
            .with("display", map(display))
            .with("key", list(key))
            .optional("key_scope", key_scope.map(|scope| scope.name()))
            .optional("version", version.as_ref())
            .optional("time", time.as_ref().filter(|_| is_own))
            .optional("event", event.as_ref())
            .optional("timezone", timezone.as_ref().filter(|_| is_own))
            .optional("decimal_mark", decimal_mark.map(|mark| mark.name()))
            .optional("date_order", date_order.map(|order| order.name()))
            .optional("next_file", next_file.as_ref().map(|next| next.name()))
            .with("range_scope", list(self.range_scope()))
            .optional("max_age", max_age.as_ref().filter(|_| is_own))
            .with("identifiers", map(identifiers))
            .maybe("guests", guests.as_ref().map(related::guests_node))
            .with("keep_ids", Node::Flag(*keep_ids))
            .with("add_columns", Node::Flag(*add_columns))
            .with("columns", map(columns))
            .with("required", list(required))
            .with("widen", list(widen))
            .with("patterns", map(patterns))
            .with("sensitivity", map(levels))
            .with("display_names", map(display_names))
            .with("column_display", displays(column_display))
            .with("event_display", displays(events))
            .done()
    }
}
