//! Decides whether another table of orders has sales that the event lacks.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    business_event::EventSource,
    error::ServiceResult as Result,
    message,
    schema::{ColumnType, TableSchema},
};

use super::{
    amounts::money_columns,
    prepaid::holds_top_ups,
    propose::{EventDraft, named_table},
    sample::Sample,
    source::DerivedSource,
};

/// With this percentage of its sales in a source, a table is a copy of that source.
const COPY_PERCENT_MIN: usize = 95;
/// With this percentage it may be one. It also may if the sales differ only in their time of day.
const DOUBT_PERCENT_MIN: usize = 50;

/// The sampled rows of a source.
struct SampledSales<'a> {
    table: &'a TableSchema,
    source: &'a EventSource,
    sample: &'a Sample,
}

impl<'a> SampledSales<'a> {
    fn has_time_of_day(&self) -> bool {
        let time = self.source.time.as_ref().or(self.table.time.as_ref());
        let column = time.and_then(|name| self.table.column(name.as_str()));
        column.is_some_and(|one| one.column_type == ColumnType::Timestamp)
    }

    /// The amounts in cents, of each row and in sum, by person and the first `length` bytes of the
    /// time. It omits the people that a sample with this [`Sample::step`] lacks.
    fn amounts(&self, length: usize, step: u64) -> BTreeMap<(&'a str, &'a str), BTreeSet<i64>> {
        let sample = self.sample;
        let time = self.source.time.as_ref().or(self.table.time.as_ref());
        let mut sales: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for &row in &sample.rows {
            let time = time.and_then(|name| sample.text(name, row)?.get(..length));
            let person = sample
                .person(row)
                .filter(|one| one.parse().unwrap_or(0) % step == 0_u64);
            if let Some(sale) = person.zip(time) {
                sales.entry(sale).or_default().push(row);
            }
        }
        let columns = money_columns(self.table);
        let amounts = |rows: Vec<usize>| {
            let mut found = BTreeSet::new();
            for name in &columns {
                let cents = rows
                    .iter()
                    .map(|row| (sample.number(name, *row) * 100.0).round());
                found.insert(cents.clone().sum::<f64>() as i64);
                found.extend(cents.map(|one| one as i64));
            }
            found.remove(&0);
            found
        };
        BTreeMap::from_iter(sales.into_iter().map(|(sale, rows)| (sale, amounts(rows))))
    }

    /// The percentage of its sales that `other` has too, and that of the smaller of the two. A
    /// table whose amounts are in its lines is compared without them.
    fn repeated_percents(&self, other: &Self, by_minute: bool) -> (usize, usize) {
        let is_precise = by_minute && self.has_time_of_day() && other.has_time_of_day();
        let length = if is_precise {
            "YYYY-MM-DD hh:mm"
        } else {
            "YYYY-MM-DD"
        }
        .len();
        let step = self.sample.step().max(other.sample.step());
        let own = self.amounts(length, step);
        let others = other.amounts(length, step);
        let repeated = own.iter().filter(|(sale, amounts)| {
            others.get(sale).is_some_and(|theirs| {
                amounts.is_empty() || theirs.is_empty() || !amounts.is_disjoint(theirs)
            })
        });
        let repeated = 100 * repeated.count();
        let percent_of = |sales: usize| repeated.checked_div(sales).unwrap_or(0);
        (
            percent_of(own.len()),
            percent_of(own.len().min(others.len())),
        )
    }
}

impl EventDraft<'_> {
    /// Whether `derived` becomes a source beside the event's others.
    pub(super) async fn accepts_source(
        &mut self,
        table: &TableSchema,
        derived: &DerivedSource,
    ) -> Result<bool> {
        let mut similar = self.source_with_orders_of(derived).await?;
        if similar.is_none() && holds_top_ups(table) {
            return self.accepts_top_ups(table).await;
        }
        let own = SampledSales {
            table,
            source: &derived.source,
            sample: &derived.sample,
        };
        let mut is_copy = holds_top_ups(table);
        for (position, source) in self.event.sources.iter().enumerate() {
            let table = named_table(self.saved, &source.table)?;
            let sample = &Sample::read(self.host, table).await?;
            let other = SampledSales {
                table,
                source,
                sample,
            };
            let (of_own, of_smaller) = own.repeated_percents(&other, true);
            let (_, by_day) = own.repeated_percents(&other, false);
            is_copy |= of_own >= COPY_PERCENT_MIN;
            let is_similar = of_smaller >= DOUBT_PERCENT_MIN || by_day >= COPY_PERCENT_MIN;
            similar = similar.or(is_similar.then_some(position));
        }
        let Some(other) = similar else {
            let text = message!(
                "proposal_further_sales",
                "Does `{table}` have sales that the other tables lack?",
                table = table.name
            );
            return self.decide_to_add(table, text, true, false);
        };
        let text = message!(
            "proposal_overlap",
            "`{other}` has the same order numbers, or the same sales. Are these different orders?",
            other = self.event.sources[other].table
        );
        let is_added = self.decide_to_add(table, text, false, true)?;
        if !is_copy {
            self.questionnaire.require(&table.name, "add");
        }
        Ok(is_added)
    }
}
