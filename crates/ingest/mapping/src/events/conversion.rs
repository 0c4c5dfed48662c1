//! Rewrites tags, segments and views over a source's table so that they read the business event.
//!
//! A definition is offered only if it is about purchases, and the event has all that it reads. One
//! about cancelled orders or page views, or one in SQL, stays as it is.

use tagma_core::{
    business_event::{BusinessEvent, EventSource, Refunds, StatusClass, column, columns},
    catalog::{Catalog, DefinitionKind, DefinitionRef},
    document::{Node, ToDocument},
    insight::{EventMeasure, EventQuery},
    schema::{
        AggregateFunction, Computation, EventValue, ModelMethod, Name, RowSelection, TableSchema,
        TagDefinition, TagForm, ViewDefinition, ViewQuery, WrittenExpr,
    },
    segment::{
        Aggregate, ColumnRef, CompareOp, Expr, FunnelStep, Literal, Rows, Scalar, print,
        print_scalar,
    },
};

/// The step of a funnel that has no condition.
const EVERY_ROW: Scalar = Scalar::Literal(Literal::Bool(true));

/// The current tags, segments and views that can read `event`, each with its rewritten document.
pub fn conversions(catalog: &Catalog, event: &BusinessEvent) -> Vec<(DefinitionRef, Node)> {
    // With `lines`, the event repeats the values of an order's row on each of its lines.
    let sources = event.sources.iter().filter(|one| one.lines.is_none());
    let converters = Vec::from_iter(sources.filter_map(|source| {
        let table = catalog.table_at(source.table.as_str(), catalog.applied)?;
        Some(Converter {
            event,
            source,
            table,
        })
    }));
    let mut found = Vec::new();
    for old in catalog.segments.values().filter_map(|one| one.current()) {
        let mut segment = old.clone();
        let is_converted = converters
            .iter()
            .all(|one| one.expr(&mut segment.expr).is_some());
        if is_converted && segment != *old {
            segment.text = print(&segment.expr);
            let definition = DefinitionRef::new(DefinitionKind::Segment, &old.name);
            found.push((definition, segment.to_document()));
        }
    }
    for old in catalog
        .tags
        .values()
        .filter_map(|one| one.definitions.current())
    {
        let mut tag = old.clone();
        if converters.iter().all(|one| one.tag(&mut tag).is_some()) && tag != *old {
            found.push((
                DefinitionRef::new(DefinitionKind::Tag, &old.name),
                tag.to_document(),
            ));
        }
    }
    for old in catalog.views.values() {
        let mut view = old.clone();
        if converters.iter().all(|one| one.view(&mut view).is_some()) && view != *old {
            found.push((
                DefinitionRef::new(DefinitionKind::View, &old.name),
                view.to_document(),
            ));
        }
    }
    found
}

/// Rewrites what reads one source. Its methods return `None` if that is not possible.
pub(super) struct Converter<'a> {
    pub(super) event: &'a BusinessEvent,
    pub(super) source: &'a EventSource,
    pub(super) table: &'a TableSchema,
}

/// A condition that a column has, or does not have, one of some strings.
struct ValueTest<'s> {
    column: &'s Name,
    values: Vec<&'s str>,
    is_negated: bool,
}

impl<'s> ValueTest<'s> {
    fn of(condition: &'s Scalar) -> Option<Self> {
        let (value, list, is_negated) = match condition {
            Scalar::In {
                value,
                list,
                negated,
            } => (value, list.as_slice(), *negated),
            Scalar::Compare {
                op: op @ (CompareOp::Eq | CompareOp::NotEq),
                left,
                right,
            } => {
                let Scalar::Literal(literal) = &**right else {
                    return None;
                };
                (left, std::slice::from_ref(literal), *op == CompareOp::NotEq)
            }
            // `status NOT IN (…) OR status IS NULL`, as the console writes it.
            Scalar::Or(both) if both.len() == 2 => {
                let test = both.iter().find_map(Self::of)?;
                let value = Box::new(column(test.column));
                let is_null = Scalar::IsNull {
                    value,
                    negated: false,
                };
                return both.contains(&is_null).then_some(test);
            }
            _ => return None,
        };
        let Scalar::Column(tested) = &**value else {
            return None;
        };
        let values = list.iter().map(|literal| match literal {
            Literal::Text(text) => Some(text.as_str()),
            _ => None,
        });
        Some(Self {
            column: &tested.name,
            values: values.collect::<Option<_>>()?,
            is_negated,
        })
    }

    fn accepts(&self, value: &str) -> bool {
        self.values.contains(&value) != self.is_negated
    }
}

fn conjuncts(filter: Option<&Scalar>) -> &[Scalar] {
    match filter {
        Some(Scalar::And(all)) => all,
        Some(only) => std::slice::from_ref(only),
        None => &[],
    }
}

fn name(text: &str) -> Name {
    Name::new(text).expect("built-in names are valid")
}

impl Converter<'_> {
    /// Resolves the aliases `ts` and `event`.
    fn stored(&self, name: &Name) -> Name {
        let aliased = match name.as_str() {
            columns::TS => self.table.time.as_ref(),
            columns::EVENT => self.table.event.as_ref(),
            _ => None,
        };
        aliased.unwrap_or(name).clone()
    }

    /// The event's column for one of the table.
    fn column(&self, old: &Name) -> Option<Name> {
        let source = self.source;
        let stored = self.stored(old);
        let value = column(&stored);
        let roles = [
            (
                columns::TS,
                source.time.as_ref().or(self.table.time.as_ref()) == Some(&stored),
            ),
            (
                columns::AMOUNT,
                source.amount.as_ref().or(source.total.as_ref()) == Some(&value),
            ),
            (
                columns::STATUS,
                source.status.as_ref().is_some_and(|one| one.value == value),
            ),
            (columns::OCCURRENCE, source.occurrence == [stored]),
        ];
        let role = roles.iter().find(|(_, is_it)| *is_it);
        role.map(|(role, _)| name(role)).or_else(|| {
            let property = source.properties.iter().find(|(_, own)| *own == value);
            property.map(|(name, _)| name.clone())
        })
    }

    /// The same for a column that is added up. A sum that included refunds becomes a net one.
    fn summed(&self, old: &Name, had_refunds: bool) -> Option<Name> {
        let new = self.column(old)?;
        let is_signed = matches!(&self.source.refunds,
            Some(Refunds::Where(test)) if test.columns().iter().any(|one| one.name == *old));
        let is_net = new.as_str() == columns::AMOUNT && (had_refunds || is_signed);
        Some(if is_net {
            name(columns::NET_AMOUNT)
        } else {
            new
        })
    }

    fn renamed(&self, value: &Scalar) -> Option<Scalar> {
        let is_complete = value
            .columns()
            .iter()
            .all(|old| self.column(&old.name).is_some());
        let rename = |old: &ColumnRef| column(self.column(&old.name).as_ref().unwrap_or(&old.name));
        is_complete.then(|| value.map_columns(&rename))
    }

    /// Whether a condition on the status holds for all counted lines. `None` if it selects others.
    fn is_implied_status(&self, test: &ValueTest<'_>) -> Option<bool> {
        let classes = self.source.status.as_ref()?.classes.iter();
        let counted = classes.filter(|(_, class)| **class == StatusClass::Counted);
        let counted = Vec::from_iter(counted.filter_map(|(value, _)| value.as_deref()));
        if counted.iter().all(|value| test.accepts(value)) {
            return Some(true);
        }
        let is_subset = test.values.iter().all(|value| counted.contains(value));
        (is_subset && !test.is_negated).then_some(false)
    }

    fn rows(&self, rows: &mut Rows) -> Option<()> {
        let mut conditions = Vec::from_iter(conjuncts(rows.filter.as_ref()));
        let refunds = match &self.source.refunds {
            Some(Refunds::Where(condition)) => ValueTest::of(condition),
            _ => None,
        };
        // In a log, the definition must select the same events as the source.
        for own in conjuncts(self.source.filter.as_ref())
            .iter()
            .filter_map(ValueTest::of)
        {
            let is_same = |test: ValueTest<'_>| {
                let is_refund =
                    |value: &str| refunds.as_ref().is_some_and(|one| one.accepts(value));
                let mut values = own.values.iter().chain(&test.values);
                self.stored(test.column) == self.stored(own.column)
                    && test.is_negated == own.is_negated
                    && values.all(|one| is_refund(one) || test.accepts(one) == own.accepts(one))
            };
            let same = conditions
                .iter()
                .position(|one| ValueTest::of(one).is_some_and(is_same));
            if same.map(|position| conditions.remove(position)).is_none() && !own.is_negated {
                return None;
            }
        }
        let mut kept = Vec::new();
        for condition in conditions {
            if matches!(&self.source.refunds, Some(Refunds::Where(own)) if own == condition) {
                return None;
            }
            let new = self.renamed(condition)?;
            let is_of_status = new
                .columns()
                .iter()
                .any(|one| one.name.as_str() == columns::STATUS);
            if !is_of_status || !self.is_implied_status(&ValueTest::of(&new)?)? {
                kept.push(new);
            }
        }
        if self.event.sources.len() > 1 {
            kept.push(Scalar::Compare {
                op: CompareOp::Eq,
                left: Box::new(column(&name(columns::SOURCE))),
                right: Box::new(Scalar::Literal(Literal::Text(self.source.name.to_string()))),
            });
        }
        rows.table = self.event.name.clone();
        rows.filter = (!kept.is_empty()).then(|| Scalar::And(kept).normalize());
        rows.join.is_none().then_some(())
    }

    fn scalar(&self, value: &mut Scalar) -> Option<()> {
        match value {
            Scalar::Exists(rows) if rows.table == self.table.name => self.rows(rows),
            Scalar::Subquery(query) if query.rows.table == self.table.name => {
                query.argument = Some(match (query.aggregate, query.argument.take()) {
                    (Aggregate::Sum, Some(Scalar::Column(old))) => {
                        column(&self.summed(&old.name, false)?)
                    }
                    (_, Some(argument)) => self.renamed(&argument)?,
                    (_, None) => {
                        query.aggregate = Aggregate::Metric;
                        Scalar::Column(ColumnRef {
                            table: Some(self.event.name.clone()),
                            name: name("count"),
                        })
                    }
                });
                self.rows(&mut query.rows)
            }
            Scalar::FunnelStep(funnel) => self.funnel(funnel),
            Scalar::Compare { left, right, .. }
            | Scalar::Arithmetic { left, right, .. }
            | Scalar::DaysBetween {
                from: left,
                to: right,
            } => self.scalar(left).and(self.scalar(right)),
            Scalar::Between { value, .. }
            | Scalar::In { value, .. }
            | Scalar::IsNull { value, .. } => self.scalar(value),
            _ => Some(()),
        }
    }

    /// Converts the steps that are purchases.
    fn funnel(&self, funnel: &mut FunnelStep) -> Option<()> {
        let old = funnel.clone();
        let mut steps = Vec::new();
        for step in &old.steps {
            let rows = match step {
                Scalar::Exists(rows) => Rows::clone(rows),
                own => Rows {
                    table: old.table.clone(),
                    join: None,
                    filter: Some(own.clone()).filter(|own| *own != EVERY_ROW),
                },
            };
            let mut new = rows.clone();
            let is_purchase = rows.table == self.table.name && self.rows(&mut new).is_some();
            steps.push(if is_purchase { new } else { rows });
        }
        if steps.iter().all(|rows| rows.table != self.event.name) {
            return Some(());
        }
        if old.exclusion.is_none() && steps.iter().all(|rows| rows.table != old.table) {
            funnel.table = self.event.name.clone();
        }
        if let Some(filter) = &old.filter {
            // It applies to every table, and only `ts` means the same in all of them.
            let new = self.renamed(filter)?;
            let is_period = new
                .columns()
                .iter()
                .all(|one| one.name.as_str() == columns::TS);
            funnel.filter = Some(is_period.then_some(new)?);
        }
        funnel.steps = Vec::from_iter(steps.into_iter().map(|rows| {
            if rows.table == funnel.table {
                rows.filter.unwrap_or(EVERY_ROW)
            } else {
                Scalar::Exists(Box::new(rows))
            }
        }));
        Some(())
    }

    fn written(&self, written: &mut WrittenExpr) -> Option<()> {
        let old = written.expr.clone();
        self.expr(&mut written.expr)?;
        if written.expr != old {
            written.text = print(&written.expr);
        }
        Some(())
    }

    fn analysis(&self, query: &mut EventQuery) -> Option<()> {
        let rows = query.rows.as_mut();
        let Some(rows) = rows.filter(|rows| rows.expr.tables().contains(&&self.table.name)) else {
            return Some(());
        };
        self.written(rows)?;
        for (read, is_sum) in [
            (&mut query.column, query.measure == EventMeasure::Sum),
            (&mut query.split_column, false),
        ] {
            if let Some(read) = read {
                read.table = None;
                read.name = if is_sum {
                    self.summed(&read.name, false)
                } else {
                    self.column(&read.name)
                }?;
            }
        }
        let time = query.time.take();
        time.is_none_or(|time| self.column(&time.name) == Some(name(columns::TS)))
            .then_some(())
    }

    fn view(&self, view: &mut ViewDefinition) -> Option<()> {
        match &mut view.query {
            ViewQuery::Funnel(funnel) => {
                // The console's split names a column, which must keep its name.
                if let Some(split) = view.options.get("split_column")
                    && let Some(own) = self.table.column(split)
                {
                    self.column(&own.name).filter(|new| *new == own.name)?;
                }
                self.written(funnel)?;
            }
            ViewQuery::Retention { first, again, .. } => {
                self.written(first)?;
                again.iter_mut().try_for_each(|one| self.written(one))?;
            }
            ViewQuery::Events(query) => self.analysis(query)?,
            ViewQuery::Paths { .. } | ViewQuery::Sql(_) | ViewQuery::Dashboard(_) => {}
        }
        view.audience
            .iter_mut()
            .try_for_each(|one| self.written(one))
    }

    pub(super) fn expr(&self, expr: &mut Expr) -> Option<()> {
        match expr {
            Expr::And(all) | Expr::Or(all) => all.iter_mut().try_for_each(|one| self.expr(one))?,
            Expr::Not(inner) | Expr::Sample { within: inner, .. } => self.expr(inner)?,
            Expr::Top { metric, within, .. } => self.scalar(metric).and(self.expr(within))?,
            Expr::Leaf(value) => self.scalar(value)?,
            _ => {}
        }
        // A funnel keeps its steps about other rows of a log.
        let mut is_done = !expr.tables().contains(&&self.table.name);
        is_done |= matches!(expr, Expr::Leaf(Scalar::FunnelStep(_)));
        is_done.then_some(())
    }

    fn selection(&self, selection: &mut RowSelection) -> Option<()> {
        let mut rows = selection.filtered().ok()?;
        if !selection.events.is_empty() {
            let mut all = conjuncts(rows.filter.as_ref()).to_vec();
            all.push(Scalar::In {
                value: Box::new(column(&name(columns::EVENT))),
                list: selection.events.drain(..).map(Literal::Text).collect(),
                negated: false,
            });
            rows.filter = Some(Scalar::And(all));
        }
        self.rows(&mut rows)?;
        selection.table = rows.table;
        selection.filter = rows.filter.as_ref().map(print_scalar);
        Some(())
    }

    fn computation(&self, computation: &mut Computation) -> Option<()> {
        match computation {
            Computation::Aggregate(form) => {
                let had_refunds = std::mem::take(&mut form.lines).refunds.is_some();
                match &mut form.column {
                    Some(old) if form.function == AggregateFunction::Sum => {
                        *old = self.summed(old, had_refunds)?;
                    }
                    Some(old) => *old = self.column(old)?,
                    None => {}
                }
            }
            Computation::Rfm(form) => {
                let had_refunds = std::mem::take(&mut form.lines).refunds.is_some();
                form.amount = self.summed(&form.amount, had_refunds)?;
            }
            Computation::Preference(form) => {
                for old in form.amount.iter_mut().chain([&mut form.column]) {
                    *old = self.column(old)?;
                }
            }
            Computation::Recommend(form) => form.column = self.column(&form.column)?,
            Computation::First(value) | Computation::Last(value) => {
                if let EventValue::Column(column) | EventValue::RowColumn(column, _) = value {
                    *column = self.column(column)?;
                }
            }
        }
        Some(())
    }

    fn tag(&self, tag: &mut TagDefinition) -> Option<()> {
        for rule in &mut tag.rules {
            if rule.expr.tables().contains(&&self.table.name) {
                self.expr(&mut rule.expr)?;
                rule.when = print(&rule.expr);
            }
        }
        match tag.form.as_deref_mut() {
            Some(TagForm::Rows(form)) if form.rows.table == self.table.name => {
                self.computation(&mut form.computation)?;
                self.selection(&mut form.rows)
            }
            Some(TagForm::Model(form)) if form.rows.table == self.table.name => {
                if let ModelMethod::LifetimeValue {
                    amount: Some(old), ..
                } = &mut form.method
                {
                    *old = self.summed(old, true)?;
                }
                self.selection(&mut form.rows)
            }
            _ => Some(()),
        }
    }
}
