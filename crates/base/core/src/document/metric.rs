//! `metric:` documents, read and written.

use super::{
    business_event::{exactly_one, expression},
    fields::Fields,
    key_values::{Definition, Said, said_by_keys},
    node::Node,
    write::{Keys, ToDocument},
};
use crate::business_event::{
    BuyerType, EventAggregate, EventMeasure, Metric, MetricDefinition, MetricFormat,
};

/// The keys that say what a metric computes.
const METHODS: [&str; 4] = ["count", "sum", "distinct", "formula"];

/// Reads the document, and records errors in `fields`.
pub(super) fn metric(fields: &mut Fields<'_>) -> Option<Metric> {
    let name = fields.required_name("metric");
    let format = fields.choice("format", &MetricFormat::ALL.map(|one| (one.name(), one)));
    let display = fields.display();
    let owner = fields.words("owner");
    let description = fields.words("description");
    if METHODS.iter().filter(|key| fields.has(key)).count() != 1 {
        exactly_one(fields, &METHODS.join(", "), "");
    }
    let definition = if fields.has("formula") {
        MetricDefinition::Formula(expression(fields, "formula")?)
    } else {
        MetricDefinition::Measure(measure(fields)?)
    };
    Some(Metric {
        name: name?,
        definition,
        format,
        display,
        description,
        owner,
    })
}

fn measure(fields: &mut Fields<'_>) -> Option<EventMeasure> {
    let event = fields.required_name("of");
    let filter = expression(fields, "where");
    let sum = fields.optional_name("sum");
    let distinct = fields.optional_name("distinct");
    let buyers = fields.choice("buyers", &BuyerType::ALL.map(|one| (one.name(), one)));
    let counts_people = fields.choice("count", &[("occurrences", false), ("people", true)]);
    let aggregate = match (counts_people, sum) {
        (Some(true), _) => EventAggregate::People {
            at_least: fields.count("at_least", 1, u32::MAX).unwrap_or(1),
        },
        (Some(false), _) => EventAggregate::Occurrences,
        (None, Some((column, _))) => EventAggregate::Sum(column),
        (None, None) => EventAggregate::Distinct(distinct?.0),
    };
    Some(EventMeasure {
        event: event?,
        aggregate,
        filter,
        buyers,
    })
}

impl ToDocument for Metric {
    fn to_document(&self) -> Node {
        let Self {
            name,
            definition,
            format,
            display,
            description,
            owner,
        } = self;
        let keys = Keys::default().text("metric", name);
        let keys = keys.described(display, owner.as_ref(), description.as_ref());
        let keys = match definition {
            MetricDefinition::Formula(formula) => keys.text("formula", formula),
            MetricDefinition::Measure(measure) => write_measure(keys, measure),
        };
        keys.optional("format", format.map(MetricFormat::name))
            .done()
    }
}

fn write_measure(keys: Keys, measure: &EventMeasure) -> Keys {
    let keys = keys.text("of", &measure.event);
    let keys = match &measure.aggregate {
        EventAggregate::Occurrences => keys.text("count", "occurrences"),
        EventAggregate::People { at_least: 1 } => keys.text("count", "people"),
        EventAggregate::People { at_least } => keys
            .text("count", "people")
            .with("at_least", Node::Number(*at_least)),
        EventAggregate::Sum(column) => keys.text("sum", column),
        EventAggregate::Distinct(column) => keys.text("distinct", column),
    };
    keys.optional("where", measure.filter.as_ref())
        .optional("buyers", measure.buyers.map(BuyerType::name))
}

impl Definition for Metric {
    fn said(&self) -> Said {
        let described = ["display", "owner", "description", "format"];
        let measured = ["of", "at_least", "where", "buyers"];
        said_by_keys(self, &[&described[..], &measured, &METHODS].concat())
    }
}
