//! `business_event:` documents, read and written.

use std::collections::BTreeMap;

use super::{
    fields::Fields,
    key_values::{Definition, Said, said_by_keys},
    node::Node,
    write::{Keys, ToDocument, list, map},
};
use crate::{
    business_event::{
        BusinessEvent, EventKind, EventSource, Refunds, SourceLines, StatusClass, Statuses,
        parse_expression,
    },
    message,
    schema::Name,
    segment::{Join, Scalar},
};

/// The maximum number of sources. It is limited because every query of the event scans each one.
const SOURCES_MAX: usize = 16;
const LOOKUPS_MAX: usize = 8;
const STATUSES_MAX: usize = 1_000;

const REFUNDS_HINT: &str =
    "for example {column: returned}, {where: paid < 0} or {table: refunds, amount: total}";

/// Reads the document, and records errors in `fields`.
pub(super) fn business_event(fields: &mut Fields<'_>) -> Option<BusinessEvent> {
    let name = fields.required_name("business_event");
    let kind = fields.choice("kind", &EventKind::ALL.map(|kind| (kind.name(), kind)));
    let confirmed = fields.flag("confirmed").is_none_or(|(flag, _)| flag);
    let display = fields.display();
    let owner = fields.words("owner");
    let description = fields.words("description");
    fields.require("sources");
    let hint = "for example [{table: orders, amount: paid}]";
    let sources = fields.records("sources", ("source", hint), source);
    at_most(fields, "sources", sources.len(), SOURCES_MAX);
    Some(BusinessEvent {
        name: name?,
        kind: kind.unwrap_or_default(),
        confirmed,
        sources,
        display,
        description,
        owner,
    })
}

fn at_most(fields: &mut Fields<'_>, key: &str, count: usize, limit: usize) {
    if count > limit {
        let problem = message!(
            "event_list_too_long",
            "`{key}` can list at most {limit} items",
            key,
            limit
        );
        fields.fault(fields.first_line(), problem, "");
    }
}

fn source(fields: &mut Fields<'_>) -> Option<EventSource> {
    let name = fields.optional_name("name");
    let has_refunds = fields.has("refunds");
    let has_total = fields.has("total");
    if has_refunds && !has_total && !fields.has("lines") {
        fields.require("amount");
    }
    let refunds = fields.record("refunds", REFUNDS_HINT, refunds);
    let total = expression(fields, "total");
    let hint = "for example {table: order_items, amount: price * quantity}";
    let lines = fields.record("lines", hint, |fields| {
        if !has_total && (has_refunds || fields.has("refund")) {
            fields.require("amount");
        }
        // Reject an empty map, which would be lost when the document is written back.
        if fields.remaining().next().is_none() {
            fields.require("amount");
        }
        Some(Box::new(source_lines(fields)))
    });
    let yields_to = fields.optional_name("yields_to").map(|(name, _)| name);
    let mut source = EventSource {
        refunds,
        total,
        lines,
        yields_to,
        ..table_lines(fields)?
    };
    source.matches_refunds = source.can_match_refunds();
    if let Some((name, _)) = name {
        source.name = name;
    }
    Some(source)
}

/// Reads the keys that a business event's source and its table of refunds have in common.
fn table_lines(fields: &mut Fields<'_>) -> Option<EventSource> {
    let table = fields.required_name("table");
    let filter = expression(fields, "where");
    let time = fields.optional_name("time").map(|(name, _)| name);
    let key = fields.one_or_more("occurrence").into_iter();
    let occurrence = Vec::from_iter(key.filter_map(|(text, line)| fields.name(&text, line)));
    let amount = expression(fields, "amount");
    let hint = "for example {value: state, counted: [paid], cancelled: [closed]}";
    let status = fields.record("status", hint, statuses);
    let lookups = lookups(fields);
    let properties = properties(fields);
    Some(EventSource {
        filter,
        time,
        occurrence,
        amount,
        status,
        lookups,
        properties,
        ..EventSource::new(table?)
    })
}

fn source_lines(fields: &mut Fields<'_>) -> SourceLines {
    SourceLines {
        table: fields.optional_name("table").map(|(name, _)| name),
        filter: expression(fields, "where"),
        amount: expression(fields, "amount"),
        refund: expression(fields, "refund"),
        lookups: lookups(fields),
        properties: properties(fields),
    }
}

fn lookups(fields: &mut Fields<'_>) -> Vec<Join> {
    let hint = "for example [{table: products, on: {sku: product_code}}]";
    let lookups = fields.records("lookups", ("lookup", hint), lookup);
    at_most(fields, "lookups", lookups.len(), LOOKUPS_MAX);
    lookups
}

fn properties(fields: &mut Fields<'_>) -> Vec<(Name, Scalar)> {
    let mut properties = Vec::new();
    for (name, text, line) in fields.map("properties").unwrap_or_default() {
        let value = parsed(fields, &name, &text, line);
        properties.extend(fields.name(&name, line).zip(value));
    }
    // JSON does not keep the order of keys, and both formats must give the same definition.
    properties.sort();
    properties
}

fn refunds(fields: &mut Fields<'_>) -> Option<Refunds> {
    if fields.has("table") {
        fields.require("amount");
        return table_lines(fields).map(Box::new).map(Refunds::Table);
    }
    if fields.has("column") == fields.has("where") {
        exactly_one(fields, "column, where, table", REFUNDS_HINT);
    }
    let column = expression(fields, "column").map(Refunds::Column);
    let condition = expression(fields, "where").map(Refunds::Where);
    column.or(condition)
}

pub(super) fn exactly_one(fields: &mut Fields<'_>, keys: &str, hint: &str) {
    let problem = message!(
        "exactly_one_key",
        "exactly one of these keys is required: {keys}",
        keys
    );
    fields.fault(fields.first_line(), problem, hint);
}

fn statuses(fields: &mut Fields<'_>) -> Option<Statuses> {
    fields.require("value");
    let value = expression(fields, "value");
    let mut classes = BTreeMap::new();
    for class in StatusClass::ALL {
        for (status, line) in fields.exact_values(class.name()) {
            let earlier = classes.insert(status.clone(), class);
            if let Some(earlier) = earlier.filter(|earlier| *earlier != class) {
                let problem = message!(
                    "status_in_two_classes",
                    "the status `{status}` is both {first} and {second}",
                    status = status.as_deref().unwrap_or("null"),
                    first = earlier.name(),
                    second = class.name()
                );
                fields.fault(line, problem, "keep it in one list");
            }
        }
    }
    at_most(fields, "status", classes.len(), STATUSES_MAX);
    Some(Statuses {
        value: value?,
        classes,
        inferred: Default::default(),
    })
}

fn lookup(fields: &mut Fields<'_>) -> Option<Join> {
    let table = fields.required_name("table");
    fields.require("on");
    let mut on: Vec<(Name, Name)> = Vec::new();
    let mut through = None;
    for (own, key, line) in fields.map_like("on", "for example {sku: product_code}")? {
        let (earlier, own) = match own.split_once('.') {
            Some((earlier, own)) => (fields.name(earlier, line), own),
            None => (None, own.as_str()),
        };
        if !on.is_empty() && earlier != through {
            let problem = message!(
                "event_lookup_through",
                "the columns of a lookup must all be of the source's table, or all of one earlier \
                 lookup"
            );
            fields.fault(line, problem, "for example {products.category_id: id}");
        }
        through = earlier;
        on.extend(fields.name(own, line).zip(fields.name(&key, line)));
    }
    on.sort();
    Some(Join {
        table: table?,
        on,
        through,
    })
}

/// Reads the row expression under an optional key.
pub(super) fn expression(fields: &mut Fields<'_>, key: &'static str) -> Option<Scalar> {
    let (text, line) = fields.text(key)?;
    parsed(fields, key, &text, line)
}

fn parsed(fields: &mut Fields<'_>, key: &str, text: &str, line: u32) -> Option<Scalar> {
    match parse_expression(text) {
        Ok(value) => Some(value),
        Err(error) => {
            fields.fault(line, format!("`{key}`: {error}"), "");
            fields.diagnose(*error.diagnostic);
            None
        }
    }
}

impl ToDocument for BusinessEvent {
    fn to_document(&self) -> Node {
        let Self {
            name,
            kind,
            confirmed,
            sources,
            display,
            description,
            owner,
        } = self;
        let sources = sources.iter().map(|source| {
            let name = (source.name != source.table).then_some(&source.name);
            write_source(Keys::default().optional("name", name), source)
        });
        Keys::default()
            .text("business_event", name)
            .optional("kind", (*kind != EventKind::Other).then_some(kind.name()))
            .unless_true("confirmed", *confirmed)
            .described(display, owner.as_ref(), description.as_ref())
            .with("sources", Node::List(sources.collect()))
            .done()
    }
}

fn write_source(keys: Keys, source: &EventSource) -> Node {
    let EventSource {
        name: _,
        table,
        filter,
        time,
        occurrence,
        amount,
        status,
        refunds,
        lookups,
        properties,
        total,
        lines,
        yields_to,
        matches_refunds: _,
        matched: _,
    } = source;
    let occurrence = match occurrence.as_slice() {
        [only] => Node::Text(only.to_string()),
        several => list(several),
    };
    let refunds = refunds.as_ref().map(|refunds| match refunds {
        Refunds::Column(value) => map([("column", value)]),
        Refunds::Where(condition) => map([("where", condition)]),
        Refunds::Table(table) => write_source(Keys::default(), table),
    });
    keys.text("table", table)
        .optional("where", filter.as_ref())
        .optional("time", time.as_ref())
        .with("occurrence", occurrence)
        .optional("amount", amount.as_ref())
        .optional("total", total.as_ref())
        .optional("yields_to", yields_to.as_ref())
        .maybe("status", status.as_ref().map(write_statuses))
        .maybe("refunds", refunds)
        .with("lookups", write_lookups(lookups))
        .with("properties", map(properties.clone()))
        .maybe("lines", lines.as_deref().map(write_lines))
        .done()
}

fn write_lines(lines: &SourceLines) -> Node {
    let SourceLines {
        table,
        filter,
        amount,
        refund,
        lookups,
        properties,
    } = lines;
    Keys::default()
        .optional("table", table.as_ref())
        .optional("where", filter.as_ref())
        .optional("amount", amount.as_ref())
        .optional("refund", refund.as_ref())
        .with("lookups", write_lookups(lookups))
        .with("properties", map(properties.clone()))
        .done()
}

fn write_lookups(lookups: &[Join]) -> Node {
    let lookups = lookups.iter().map(|Join { table, on, through }| {
        let prefix = through
            .as_ref()
            .map_or(String::new(), |earlier| format!("{earlier}."));
        let on = on.iter().map(|(own, key)| (format!("{prefix}{own}"), key));
        let keys = Keys::default().text("table", table);
        keys.with("on", map(on)).done()
    });
    Node::List(lookups.collect())
}

fn write_statuses(statuses: &Statuses) -> Node {
    let mut keys = Keys::default().text("value", &statuses.value);
    for class in StatusClass::ALL {
        let listed = statuses.of(&[class]).into_iter();
        let listed = listed.map(|one| one.map_or(Node::Null, |text| Node::Text(text.to_owned())));
        keys = keys.with(class.name(), Node::List(listed.collect()));
    }
    keys.done()
}

impl Definition for BusinessEvent {
    fn said(&self) -> Said {
        said_by_keys(
            self,
            &[
                "kind",
                "confirmed",
                "display",
                "owner",
                "description",
                "sources",
            ],
        )
    }
}
