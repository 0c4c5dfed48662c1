//! A metric reduced to measures of business events, and the arithmetic that combines them.

use std::collections::BTreeMap;

use super::{
    check::{Checked, Located, unknown},
    columns::AMOUNTS,
    definition::BusinessEvent,
    expression::column,
    metric::{EventAggregate, EventMeasure, Metric, MetricDefinition, MetricFormat, MetricRef},
    typed_source::SourceTables,
};
use crate::{
    Message, ToMessage, Value, message,
    number::{Decimal, NumberError},
    schema::Name,
    segment::{ArithmeticOp, BindError, Literal, Scalar, Scope},
};

/// Maximum operands and operators in a formula, including those of the metrics that it names.
const TERMS_MAX: usize = 100;

/// A metric without references to other metrics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedMetric {
    /// Its name.
    pub reference: MetricRef,
    /// How its value is displayed.
    pub format: MetricFormat,
    /// Display names by language code.
    pub display: BTreeMap<String, String>,
    /// The distinct aggregates that it needs; at least one.
    pub measures: Vec<EventMeasure>,
    /// The formula that computes its value from the measures.
    pub formula: Formula,
    /// The business events that the measures read, by name.
    pub events: BTreeMap<Name, BusinessEvent>,
}

/// Arithmetic on measures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Formula {
    /// A position in [`ResolvedMetric::measures`].
    Measure(usize),
    /// An integer or a decimal.
    Number(Literal),
    /// `left op right`.
    Arithmetic(ArithmeticOp, Box<Formula>, Box<Formula>),
}

/// Resolves a built-in or stored metric.
///
/// # Errors
/// [`BindError::Definition`] if it does not exist, or does not fit its events.
pub fn resolve_metric(
    reference: &MetricRef,
    scope: &dyn Scope,
) -> Result<ResolvedMetric, BindError> {
    let metric = find(reference, scope).map_err(BindError::Definition)?;
    resolve_definition(reference, &metric, scope)
        .map_err(|error| BindError::Definition(error.message.about("metric", reference)))
}

pub(super) fn resolve_definition(
    reference: &MetricRef,
    metric: &Metric,
    scope: &dyn Scope,
) -> Checked<ResolvedMetric> {
    let mut resolver = Resolver {
        scope,
        path: vec![reference.clone()],
        terms: 0,
        measures: Vec::new(),
        events: BTreeMap::new(),
    };
    let formula = resolver.definition(&metric.definition)?;
    if resolver.measures.is_empty() {
        return Err(invalid_formula()).under(&["formula"]);
    }
    let default_format = match (&formula, &resolver.measures[0].aggregate) {
        (Formula::Measure(_), EventAggregate::Sum(name)) if AMOUNTS.contains(&name.as_str()) => {
            MetricFormat::Money
        }
        _ => MetricFormat::Number,
    };
    Ok(ResolvedMetric {
        reference: reference.clone(),
        format: metric.format.unwrap_or(default_format),
        display: metric.display.clone(),
        measures: resolver.measures,
        formula,
        events: resolver.events,
    })
}

fn find_event(name: &Name, scope: &dyn Scope) -> Result<BusinessEvent, Message> {
    let name = name.as_str();
    let event = scope.business_event(name);
    event.ok_or_else(|| unknown("business_event", name, &scope.business_event_names()))
}

fn find(reference: &MetricRef, scope: &dyn Scope) -> Result<Metric, Message> {
    let name = reference.to_string();
    let Some(event) = &reference.event else {
        let metric = scope.metric(&name);
        return metric.ok_or_else(|| unknown("metric", &name, &scope.metric_names()));
    };
    let event = find_event(event, scope)?;
    let mut built_in = event.built_in_metrics().into_iter();
    let metric = built_in.find(|metric| metric.name == reference.name);
    metric.ok_or_else(|| {
        let known = Vec::from_iter(event.metrics().iter().map(ToString::to_string));
        unknown("metric", &name, &known)
    })
}

fn invalid_formula() -> Message {
    message!(
        "invalid_metric_formula",
        "a formula must combine one or more metrics, and numbers, with + - * /, in at most {limit} \
         terms including those of the metrics that it names",
        limit = TERMS_MAX
    )
}

struct Resolver<'a> {
    scope: &'a dyn Scope,
    /// The metrics that are being resolved, outermost first.
    path: Vec<MetricRef>,
    terms: usize,
    measures: Vec<EventMeasure>,
    events: BTreeMap<Name, BusinessEvent>,
}

impl Resolver<'_> {
    fn definition(&mut self, definition: &MetricDefinition) -> Checked<Formula> {
        match definition {
            MetricDefinition::Measure(measure) => self.measure(measure).map(Formula::Measure),
            MetricDefinition::Formula(formula) => self.formula(formula).under(&["formula"]),
        }
    }

    fn measure(&mut self, measure: &EventMeasure) -> Checked<usize> {
        let event = find_event(&measure.event, self.scope).under(&["of"])?;
        let schema = event.full_schema(self.scope);
        let view = SourceTables {
            own: schema.map_err(|error| error.to_message()).under(&["of"])?,
            lookups: Vec::new(),
            level: self.scope.level(),
        };
        if let EventAggregate::Sum(name) = &measure.aggregate {
            view.number(&column(name)).under(&["sum"])?;
        } else if let EventAggregate::Distinct(name) = &measure.aggregate {
            view.value(&column(name)).under(&["distinct"])?;
        }
        let filter = measure.filter.as_ref().map(|one| view.condition(one));
        let measure = EventMeasure {
            filter: filter.transpose().under(&["where"])?,
            ..measure.clone()
        };
        self.events.insert(event.name.clone(), event);
        let known = self.measures.iter().position(|known| *known == measure);
        Ok(known.unwrap_or_else(|| {
            self.measures.push(measure);
            self.measures.len() - 1
        }))
    }

    fn formula(&mut self, formula: &Scalar) -> Result<Formula, Message> {
        self.terms += 1;
        match formula {
            _ if self.terms > TERMS_MAX => Err(invalid_formula()),
            Scalar::Literal(number @ (Literal::Int(_) | Literal::Decimal { .. })) => {
                Ok(Formula::Number(number.clone()))
            }
            Scalar::Arithmetic { op, left, right } => {
                let left = Box::new(self.formula(left)?);
                let right = Box::new(self.formula(right)?);
                Ok(Formula::Arithmetic(*op, left, right))
            }
            Scalar::Column(name) => self.operand(&name.into()),
            _ => Err(invalid_formula()),
        }
    }

    fn operand(&mut self, reference: &MetricRef) -> Result<Formula, Message> {
        let is_cycle = self.path.contains(reference);
        self.path.push(reference.clone());
        if is_cycle {
            let path = Vec::from_iter(self.path.iter().map(ToString::to_string)).join(" → ");
            return Err(message!(
                "metric_cycle",
                "metrics form a cycle: {path}",
                path
            ));
        }
        let metric = find(reference, self.scope)?;
        let formula = self.definition(&metric.definition);
        self.path.pop();
        formula.map_err(|error| error.message)
    }
}

impl ResolvedMetric {
    /// Its value, given one value per measure. A division by zero, or by NULL, is NULL.
    ///
    /// # Errors
    /// A result with more than 38 digits.
    pub fn evaluate(&self, measures: &[Value]) -> Result<Value, NumberError> {
        Ok(match compute(&self.formula, measures)? {
            None => Value::Null,
            Some(number) if number.scale() == 0 => Value::Int(number.unscaled()),
            Some(number) => Value::Decimal {
                unscaled: number.unscaled(),
                scale: number.scale(),
            },
        })
    }
}

fn compute(formula: &Formula, measures: &[Value]) -> Result<Option<Decimal>, NumberError> {
    let number = match formula {
        Formula::Measure(position) => match measures.get(*position) {
            Some(Value::Int(number)) => Decimal::new(*number, 0),
            Some(Value::Decimal { unscaled, scale }) => Decimal::new(*unscaled, *scale),
            _ => return Ok(None),
        },
        Formula::Number(Literal::Int(number)) => Decimal::new(*number, 0),
        Formula::Number(Literal::Decimal { unscaled, scale }) => Decimal::new(*unscaled, *scale),
        Formula::Number(_) => return Ok(None),
        Formula::Arithmetic(op, left, right) => {
            let operands = compute(left, measures)?.zip(compute(right, measures)?);
            let Some((left, right)) = operands else {
                return Ok(None);
            };
            match op {
                ArithmeticOp::Add => left.add(right),
                ArithmeticOp::Sub => left.sub(right),
                ArithmeticOp::Mul => left.mul(right),
                ArithmeticOp::Div => return left.div(right),
            }
        }
    };
    number.map(Some)
}
