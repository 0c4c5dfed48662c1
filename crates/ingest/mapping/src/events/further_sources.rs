//! Compares another table with the sources of an event: whose orders it names, and whether it has
//! sales that they lack.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    business_event::EventSource,
    error::ServiceResult as Result,
    message,
    schema::{ColumnType, Name, TableSchema},
};

use super::{
    amounts::{money_columns, refund_columns},
    lookups::MATCH_PERCENT_MIN,
    prepaid::holds_top_ups,
    propose::{EventDraft, named_table},
    sample::Sample,
    source::{DerivedSource, order_columns},
    words::{data_columns, is_code},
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
    /// The column of a table of refunds whose values are the order numbers of a source. Few refunds
    /// share their order, unlike a quantity that is some order's number by chance.
    pub(super) async fn column_with_orders<'t>(
        &self,
        table: &'t TableSchema,
    ) -> Result<Option<&'t Name>> {
        let sample = Sample::read(self.host, table).await?;
        let codes = data_columns(table).filter(|one| is_code(one.column_type));
        let mut names = Vec::from_iter(codes.map(|one| &one.name));
        names.retain(|name| 4 * sample.distinct(name, &sample.rows).len() > 3 * sample.rows.len());
        names.retain(|name| !refund_columns(table).contains(name));
        let mut found = Vec::new();
        for source in &self.event.sources {
            let [number] = source.occurrence.as_slice() else {
                continue;
            };
            for &name in &names {
                let percent = sample.match_percent(self.host, name, &source.table, number);
                let matches = percent.await? >= MATCH_PERCENT_MIN;
                found.extend(matches.then_some((name, name == number)));
            }
        }
        // Refunds that are numbered from 1 are among the orders too.
        let only = match found[..] {
            [(name, _)] if !table.key.contains(name) => Some(name),
            _ => None,
        };
        let named = found.iter().find(|(_, has_same_name)| *has_same_name);
        Ok(named.map(|(name, _)| *name).or(only))
    }

    /// The position of the source that has most of the order numbers of `derived`.
    pub(super) async fn source_with_orders_of(
        &self,
        derived: &DerivedSource,
    ) -> Result<Option<usize>> {
        for (position, source) in self.event.sources.iter().enumerate() {
            let Some(other) = source.occurrence.first() else {
                continue;
            };
            // A table with numbers of its own may also name the receipt that paid for each row.
            let table = named_table(self.saved, &derived.source.table)?;
            let same = order_columns(table).into_iter().filter(|own| *own == other);
            let numbers = Vec::from_iter(derived.source.occurrence.iter().take(1).chain(same));
            for own in numbers {
                let sample = &derived.sample;
                let percent = sample.match_percent(self.host, own, &source.table, other);
                if percent.await? >= MATCH_PERCENT_MIN {
                    return Ok(Some(position));
                }
            }
        }
        Ok(None)
    }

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
