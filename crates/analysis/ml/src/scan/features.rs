//! Computes the features of the current person at a cutoff.

use std::{collections::BTreeSet, ops::Range};

use tagma_core::{business_event::columns, schema::Name};

use super::input::{Encoding, Input, Inputs};
use crate::{
    Result,
    features::{Feature, FeaturePlan, Measure, Purchases, SourceKind},
    lifetime::{Customer, PurchaseHistory},
};

/// A feature, with the position of its column in its source's input.
struct BoundFeature {
    position: usize,
    measure: Measure,
    column: Option<usize>,
    /// The code of the value that it looks for.
    code: f64,
    /// Whether it can depend on which rows are the event, and so ignores the days of the lag.
    is_lagged: bool,
}

struct BoundSource {
    input: usize,
    is_activity: bool,
    gives_eligibility: bool,
    /// The window in which its rows do so.
    eligible_days: Option<u32>,
    features: Vec<BoundFeature>,
}

/// The features of a plan, over inputs that are read as they were at one cutoff.
pub(super) struct FeatureReader {
    sources: Vec<BoundSource>,
    /// The input of the rows that make a person eligible, and their window in days.
    eligible: Option<(usize, Option<u32>)>,
    lag_days: u32,
}

impl FeatureReader {
    /// Adds the inputs of eligibility and of the `used` features.
    pub(super) fn new(
        plan: &FeaturePlan,
        used: &BTreeSet<usize>,
        cutoff: i32,
        inputs: &mut Inputs,
    ) -> Result<Self> {
        let (spec, mut sources) = (&plan.spec, Vec::new());
        let at = |table: &Name| (!spec.without_history.contains(table)).then_some(cutoff);
        for (number, source) in plan.sources.iter().enumerate() {
            let is_activity = source.kind == SourceKind::Activity;
            let has_visitors = spec.visitors.tables.contains(&source.rows.table);
            // The rows of the event are among all rows of its table, if those are a source too.
            let is_implied = number == 0
                && !has_visitors
                && plan.sources[1..]
                    .iter()
                    .any(|one| one.rows.table == source.rows.table);
            let gives_eligibility =
                spec.eligible.is_none() && (is_activity || spec.needs_no_activity) && !is_implied;
            let own = plan.features.iter().enumerate();
            let own = own.filter(|(position, one)| one.source == number && used.contains(position));
            let own = Vec::from_iter(own);
            if own.is_empty() && !gives_eligibility {
                continue;
            }
            let input = inputs.input(&source.rows, at(&source.rows.table))?;
            let features = own
                .into_iter()
                .map(|(position, _)| BoundFeature::new(plan, position, &mut inputs.all[input]));
            sources.push(BoundSource {
                input,
                is_activity,
                gives_eligibility,
                eligible_days: (has_visitors && number > 0).then_some(spec.visitors.days),
                features: features.collect::<Result<_>>()?,
            });
        }
        let eligible = match &spec.eligible {
            Some(rows) => Some((inputs.input(rows, at(&rows.table))?, rows.days)),
            None => None,
        };
        Ok(Self {
            sources,
            eligible,
            lag_days: spec.lag_days,
        })
    }

    pub(super) fn is_eligible(&self, inputs: &[Input], cutoff: i32) -> bool {
        if let Some((input, days)) = self.eligible {
            return !Activity::new(&inputs[input], cutoff)
                .within(days)
                .is_empty();
        }
        self.sources.iter().any(|source| {
            let input = &inputs[source.input];
            let rows = || {
                if source.is_activity {
                    Activity::new(input, cutoff).within(source.eligible_days)
                } else {
                    input.rows.clone()
                }
            };
            source.gives_eligibility && !rows().is_empty()
        })
    }

    /// Passes the position and the value of each used feature to `set`. NaN is missing.
    #[inline]
    pub(super) fn read(&self, inputs: &[Input], cutoff: i32, mut set: impl FnMut(usize, f32)) {
        for source in &self.sources {
            let input = &inputs[source.input];
            let activity = Activity::new(input, cutoff);
            let all = (&activity, activity.active_days(None));
            let earlier = (self.lag_days > 0).then(|| activity.without_last(self.lag_days));
            let lagged = earlier
                .as_ref()
                .map_or(all, |one| (one, one.active_days(None)));
            for feature in &source.features {
                let (activity, active_days) = if feature.is_lagged { lagged } else { all };
                let value = if !source.is_activity {
                    attribute(feature, input, cutoff)
                } else if active_days > 0.0 {
                    activity.measure(feature, active_days)
                } else {
                    f64::NAN
                };
                set(feature.position, value as f32);
            }
        }
    }
}

impl BoundFeature {
    fn new(plan: &FeaturePlan, position: usize, input: &mut Input) -> Result<Self> {
        let Feature { source, measure } = &plan.features[position];
        let rows = &plan.sources[*source].rows;
        let event = &plan.spec.outcome;
        let selects =
            |value: &str| event.filter.is_some() || event.events.iter().any(|one| one == value);
        let is_lagged =
            rows == event || (rows.table == event.table && measure.value().is_some_and(selects));
        let encoding = measure
            .value()
            .map_or(Encoding::Number, |_| Encoding::KnownValue);
        let column = measure.column().map(|name| input.column(name, encoding));
        let column = column.transpose()?;
        let code = column.zip(measure.value());
        Ok(Self {
            position,
            measure: measure.clone(),
            is_lagged,
            column,
            code: code.map_or(f64::NAN, |(column, value)| {
                input.columns[column].code(value)
            }),
        })
    }
}

/// Of several rows with a value, the latest ones count: their greatest number, or each of their
/// categories. Codes cannot break a tie, because they depend on which features are used.
fn attribute(feature: &BoundFeature, input: &Input, cutoff: i32) -> f64 {
    let Some(column) = feature.column.map(|column| &input.columns[column]) else {
        return f64::NAN;
    };
    let mut rows = input
        .rows
        .clone()
        .map(|row| (input.times[row], column.cells[row]));
    let present = rows.clone().filter(|(_, cell)| !cell.is_nan());
    let Some((time, cell)) = present.max_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1))) else {
        return f64::NAN;
    };
    match feature.measure {
        Measure::AttributeIs { .. } => f64::from(rows.any(|row| row == (time, feature.code))),
        Measure::DaysSinceAttribute { .. } => f64::from(cutoff) - cell,
        _ => cell / column.divisor,
    }
}

/// The current person's rows of one input before a cutoff.
struct Activity<'a> {
    input: &'a Input,
    rows: Range<usize>,
    cutoff: i32,
}

impl<'a> Activity<'a> {
    #[inline]
    fn new(input: &'a Input, cutoff: i32) -> Self {
        let rows = input.rows_before(cutoff, true);
        Self {
            input,
            rows,
            cutoff,
        }
    }

    /// The same without the rows of the last `days`.
    fn without_last(&self, days: u32) -> Self {
        Self {
            rows: self.rows.start..self.within(Some(days)).start,
            ..*self
        }
    }

    /// The days between a row and the cutoff. Yesterday is 1.
    #[inline]
    fn age(&self, row: usize) -> f64 {
        f64::from(self.cutoff - self.input.days[row])
    }

    /// The rows of the last `days`, or all.
    #[inline]
    fn within(&self, days: Option<u32>) -> Range<usize> {
        let Some(days) = days else {
            return self.rows.clone();
        };
        let (first, mut start) = (self.cutoff.saturating_sub_unsigned(days), self.rows.end);
        while start > self.rows.start && self.input.days[start - 1] >= first {
            start -= 1;
        }
        start..self.rows.end
    }

    #[inline]
    fn active_days(&self, days: Option<u32>) -> f64 {
        let days = &self.input.days[self.within(days)];
        days.chunk_by(|one, next| one == next).count() as f64
    }

    /// The feature's value. There is at least one row.
    #[inline]
    fn measure(&self, feature: &BoundFeature, active_days: f64) -> f64 {
        let (first, last) = (self.age(self.rows.start), self.age(self.rows.end - 1));
        let ratio = |a: f64, b: f64| if b == 0.0 { f64::NAN } else { a / b };
        let column = feature.column.map(|column| &self.input.columns[column]);
        let (cells, divisor) = column.map_or((&[][..], 1.0), |one| (&one.cells[..], one.divisor));
        let total = |days: Option<u32>| sum(&cells[self.within(days)]);
        let matches = |days: Option<u32>| {
            let cells = cells[self.within(days)].iter();
            cells.filter(|cell| **cell == feature.code).count() as f64
        };
        let trend = |of: &dyn Fn(Option<u32>) -> f64, days: u32| {
            2.0 * of(Some(days)) - of(Some(days.saturating_mul(2)))
        };
        match feature.measure {
            Measure::DaysSinceLast => last,
            Measure::DaysSinceFirst => first,
            Measure::ActiveDays { days: None } => active_days,
            Measure::ActiveDays { days } => self.active_days(days),
            Measure::Rows { days } => self.within(Some(days)).len() as f64,
            Measure::ActiveShare => active_days / first,
            Measure::MeanGap => ratio(first - last, active_days - 1.0),
            Measure::GapsSinceLast => ratio(last * (active_days - 1.0), first - last),
            Measure::ActivityTrend { days } => trend(&|days| self.active_days(days), days),
            Measure::Amount { days, .. } => total(days) / divisor,
            Measure::MeanAmount { .. } => total(None) / divisor / active_days,
            Measure::LastAmount { .. } => {
                let cells = &cells[self.within(Some(last as u32))];
                let has_value = cells.iter().any(|cell| !cell.is_nan());
                if has_value {
                    sum(cells) / divisor
                } else {
                    f64::NAN
                }
            }
            Measure::AmountTrend { days, .. } => trend(&total, days) / divisor,
            Measure::ValueShare { .. } => matches(None) / self.rows.len() as f64,
            Measure::ValueRows { days, .. } => matches(Some(days)),
            Measure::DaysSinceValue { .. } => {
                let found = self.rows.clone().rfind(|row| cells[*row] == feature.code);
                found.map_or(f64::NAN, |row| self.age(row))
            }
            Measure::Attribute { .. }
            | Measure::DaysSinceAttribute { .. }
            | Measure::AttributeIs { .. } => f64::NAN,
        }
    }
}

/// The number of the current person's rows in the `days` before a cutoff.
pub(super) fn recent_rows(input: &Input, cutoff: i32, days: u32) -> usize {
    Activity::new(input, cutoff).within(Some(days)).len()
}

fn sum(cells: &[f64]) -> f64 {
    let present = cells.iter().filter(|cell| !cell.is_nan());
    present.fold(0.0, |sum, cell| sum + cell)
}

/// Summarizes the purchases of the current person, as they are stored now.
pub(super) struct CustomerReader {
    input: usize,
    amount: Option<usize>,
    /// The refunds of a business event, which have the scale of its amounts.
    refund: Option<usize>,
    separates_amounts: bool,
    cutoff: i32,
}

impl CustomerReader {
    pub(super) fn new(purchases: &Purchases, cutoff: i32, inputs: &mut Inputs) -> Result<Self> {
        let input = inputs.input(&purchases.rows, None)?;
        let rows = &mut inputs.all[input];
        let mut amount = purchases.amount.clone();
        let mut refund = None;
        let is_net = amount.as_ref().map(Name::as_str) == Some(columns::NET_AMOUNT);
        if is_net && rows.is_business_event() {
            rows.include_refunds();
            amount = Name::new(columns::AMOUNT).ok();
            refund = Name::new(columns::REFUND).ok();
        }
        let amount = amount.map(|name| rows.column(&name, Encoding::Number));
        let refund = refund.map(|name| rows.column(&name, Encoding::Number));
        Ok(Self {
            input,
            amount: amount.transpose()?,
            refund: refund.transpose()?,
            separates_amounts: purchases.separates_amounts,
            cutoff,
        })
    }

    /// `None` without a purchase. Refunds before the first one are ignored.
    pub(super) fn read(&self, inputs: &[Input]) -> Option<Customer> {
        let input = &inputs[self.input];
        let rows = input.rows_before(self.cutoff, true);
        let amounts = self.amount.map(|column| &input.columns[column]);
        let mut start = rows.start;
        let days = input.days[rows]
            .chunk_by(|one, next| one == next)
            .map(|days| {
                let own = start..start + days.len();
                start = own.end;
                let cells = |column: Option<usize>| {
                    column.map_or(&[][..], |column| &input.columns[column].cells[own.clone()])
                };
                self.day(days[0], cells(self.amount), sum(cells(self.refund)))
            });
        let mut days = days.skip_while(|day| !day.is_purchase);
        let first = days.next()?;
        let mut history = PurchaseHistory {
            repeats: 0,
            last_day: 0,
            age_days: self.cutoff.abs_diff(first.date) - 1,
        };
        let mut repeat_spend = 0.0;
        let mut refunds = first.refunds;
        for day in days {
            repeat_spend += day.spend;
            refunds += day.refunds;
            if day.is_purchase {
                history.repeats += 1;
                history.last_day = day.date.abs_diff(first.date);
            }
        }
        let divisor = amounts.map_or(1.0, |column| column.divisor);
        Some(Customer {
            history,
            repeat_spend: repeat_spend / divisor,
            first_spend: self.separates_amounts.then_some(first.spend / divisor),
            refunds: refunds / divisor,
        })
    }

    /// A negative amount is a refund, and a day with only refunds is no purchase.
    fn day(&self, date: i32, amounts: &[f64], mut refunds: f64) -> CustomerDay {
        let mut spend = 0.0;
        for amount in amounts.iter().copied().filter(|amount| !amount.is_nan()) {
            if amount < 0.0 && self.separates_amounts {
                refunds -= amount;
            } else {
                spend += amount;
            }
        }
        CustomerDay {
            date,
            spend,
            refunds,
            is_purchase: spend > 0.0 || (spend == 0.0 && refunds == 0.0),
        }
    }
}

/// The unscaled amounts of a person on one day.
struct CustomerDay {
    date: i32,
    spend: f64,
    refunds: f64,
    is_purchase: bool,
}
