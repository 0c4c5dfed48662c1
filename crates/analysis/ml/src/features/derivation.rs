//! Derives the features of a prediction from the schemas of the tables.

use std::collections::BTreeMap;

use tagma_core::schema::{
    Column, ColumnType, Name, RowSelection, Sensitivity, TableKind, TableSchema,
};

use super::{
    measure::Measure,
    plan::{ColumnRef, Feature, FeaturePlan, Omission, Source, SourceKind},
    spec::{PredictionSpec, all_rows, find_table, is_activity},
};
use crate::Result;

/// No further table or attribute is added to a plan with this many features.
const FEATURES_MAX: usize = 200;

/// The numeric columns, and the categorical columns, that an activity table contributes.
const AMOUNTS_MAX: usize = 2;
const CATEGORIES_MAX: usize = 3;

/// The values of one column that get features.
const VALUES_MAX: usize = 8;

/// A rarer value gets no feature. A plan therefore never stores a value of only a few people.
pub(crate) const VALUE_PEOPLE_MIN: u64 = 50;

const WINDOWS: [u32; 5] = [7, 30, 90, 180, 365];

/// An integer whose name ends in one of these words is a code, not a quantity.
const CODE_WORDS: [&str; 7] = ["id", "no", "number", "code", "key", "sku", "zip"];
const CHINESE_CODE_ENDINGS: [&str; 3] = ["号", "码", "id"];

/// The values of each column that many people had before the cutoff, the most common first.
pub type CommonValues = BTreeMap<ColumnRef, Vec<String>>;

pub(super) fn is_number(column: &Column) -> bool {
    let kind = column.column_type;
    matches!(
        kind,
        ColumnType::Int | ColumnType::Float | ColumnType::Decimal { .. }
    )
}

fn is_category(column: &Column) -> bool {
    matches!(column.column_type, ColumnType::Text | ColumnType::Bool)
}

fn is_time(column: &Column) -> bool {
    matches!(column.column_type, ColumnType::Date | ColumnType::Timestamp)
}

/// A further date of an event, such as its delivery, is often filled in after the cutoff.
pub(super) fn can_be_feature(table: &TableSchema, column: &Column) -> bool {
    table.kind.is_of_people() && !(is_activity(table) && is_time(column))
}

fn is_code(column: &Column) -> bool {
    let name = column.name.as_str();
    let is_english = name
        .rsplit('_')
        .next()
        .is_some_and(|last| CODE_WORDS.contains(&last));
    let is_chinese = !name.is_ascii() && CHINESE_CODE_ENDINGS.iter().any(|end| name.ends_with(end));
    column.column_type == ColumnType::Int && (is_english || is_chinese)
}

fn column_ref(table: &TableSchema, column: &Column) -> ColumnRef {
    ColumnRef {
        table: table.name.clone(),
        column: column.name.clone(),
    }
}

/// The column by which a table whose rows replace each other can be read as it was at a cutoff.
/// `None` if rows never change, or if the table does not record when they do.
pub(crate) fn dating_column(table: &TableSchema) -> Option<&Column> {
    let column = table.column(table.rank_column()?.as_str())?;
    (table.kind != TableKind::Events && is_time(column)).then_some(column)
}

fn is_sensitive(table: &TableSchema, column: &Name) -> bool {
    table.declared_sensitivity(column) >= Some(Sensitivity::Sensitive)
}

/// Whether reading any row of the table would make a prediction sensitive.
fn is_sensitive_table(table: &TableSchema) -> bool {
    let (mut required, mut all) = (table.structural_columns(), table.source_columns());
    required.any(|name| is_sensitive(table, name)) || all.all(|one| is_sensitive(table, &one.name))
}

impl PredictionSpec {
    /// The columns whose common values [`FeaturePlan::derive`] needs.
    pub fn category_columns(&self, tables: &[TableSchema]) -> Vec<ColumnRef> {
        let mut found = Vec::new();
        for table in tables {
            let columns = self.columns(table);
            let columns = columns.filter(|(one, omission)| omission.is_none() && is_category(one));
            found.extend(columns.map(|(column, _)| column_ref(table, column)));
        }
        found
    }

    /// Whether the table's rows may have features. The user opts into a sensitive table by naming
    /// it.
    fn reads(&self, table: &TableSchema) -> bool {
        let is_named = self.outcome.table == table.name
            || self.included.iter().any(|one| one.table == table.name);
        !self.excludes(&table.name, None) && (is_named || !is_sensitive_table(table))
    }

    /// The columns that could describe a person, each with the reason not to use it. Those that the
    /// user included come first, then the event column, and integers last.
    fn columns<'a>(
        &self,
        table: &'a TableSchema,
    ) -> impl Iterator<Item = (&'a Column, Option<Omission>)> {
        let is_included = |column: &Column| self.included.contains(&column_ref(table, column));
        let is_event = |column: &Column| table.event.as_ref() == Some(&column.name);
        let lacks_history = self.without_history.contains(&table.name);
        let is_dated = match table.kind {
            TableKind::Events => table.time.is_some(),
            _ => self.rewinds(table),
        };
        let mut columns = Vec::from_iter(table.source_columns().filter(|column| {
            let identifiers = table.identifiers.iter().map(|(_, source)| source);
            let links = identifiers.chain(table.parent_key().into_iter().flatten());
            let mut technical = table.structural_columns().chain(links);
            let is_technical = technical.any(|name| *name == column.name)
                || is_code(column)
                || table.source_of_unparsed(&column.name).is_some();
            let is_usable =
                can_be_feature(table, column) && !self.excludes(&table.name, Some(&column.name));
            is_usable && (is_included(column) || is_event(column) || !is_technical)
        }));
        columns.sort_by_key(|one| {
            (
                !is_included(one),
                !is_event(one),
                one.column_type == ColumnType::Int,
            )
        });
        let judged = columns.into_iter().map(|column| {
            let omission = if is_included(column) {
                None
            } else if is_sensitive(table, &column.name) || !self.reads(table) {
                Some(Omission::Sensitive)
            } else if lacks_history {
                (!is_dated).then_some(Omission::NoHistory)
            } else {
                (!is_dated).then_some(Omission::Undated)
            };
            (column, omission)
        });
        Vec::from_iter(judged).into_iter()
    }
}

impl FeaturePlan {
    /// Lists the features of `tables`, which are those that the prediction may read.
    /// `history_days` is [`super::Periods::history_days`]; no window is longer.
    ///
    /// # Errors
    /// Those of [`PredictionSpec::check`].
    pub fn derive(
        spec: &PredictionSpec,
        tables: &[TableSchema],
        values: &CommonValues,
        history_days: u32,
    ) -> Result<Self> {
        spec.check(tables)?;
        let plan = Self {
            spec: spec.clone(),
            sources: Vec::new(),
            features: Vec::new(),
            omitted: Vec::new(),
        };
        let mut builder = PlanBuilder {
            plan,
            values,
            history_days,
        };
        let (outcome, table) = (&spec.outcome, find_table(&spec.outcome.table, tables)?);
        // Without earlier versions, a condition would select by what became of each row later.
        let rows = if spec.without_history.contains(&table.name) {
            all_rows(table)
        } else {
            outcome.clone()
        };
        if rows != all_rows(table) || !spec.reads(table) {
            let usable = spec
                .columns(table)
                .filter(|(one, omission)| omission.is_none() && is_number(one));
            let amounts = Vec::from_iter(usable.map(|(column, _)| column).take(AMOUNTS_MAX));
            builder.add_activity(table, rows, &amounts);
        }
        let mut ordered = Vec::from_iter(tables.iter().filter(|one| one.kind.is_of_people()));
        ordered.sort_by_key(|one| (one.name != outcome.table, !is_activity(one), &one.name));
        for table in ordered {
            builder.add_table(table);
        }
        Ok(builder.plan)
    }
}

struct PlanBuilder<'a> {
    plan: FeaturePlan,
    values: &'a CommonValues,
    history_days: u32,
}

impl PlanBuilder<'_> {
    fn add_table(&mut self, table: &TableSchema) {
        let mut usable = Vec::new();
        for (column, omission) in Vec::from_iter(self.plan.spec.columns(table)) {
            match omission.or(self.is_full().then_some(Omission::TooManyFeatures)) {
                Some(omission) => self.omit(table, column, omission),
                None => usable.push(column),
            }
        }
        if !is_activity(table) {
            self.add_attributes(table, &usable);
        } else if !self.is_full() && self.plan.spec.reads(table) {
            self.add_activity(table, all_rows(table), &usable);
        }
    }

    fn add_activity(&mut self, table: &TableSchema, rows: RowSelection, columns: &[&Column]) {
        let windows = Vec::from_iter(
            WINDOWS
                .into_iter()
                .filter(|days| *days <= self.history_days),
        );
        let trends = [30, 90]
            .into_iter()
            .filter(|days| 2 * days <= self.history_days);
        let trends = Vec::from_iter(trends);
        let mut measures = vec![
            Measure::DaysSinceLast,
            Measure::DaysSinceFirst,
            Measure::ActiveDays { days: None },
            Measure::ActiveShare,
            Measure::MeanGap,
            Measure::GapsSinceLast,
        ];
        let recent = self.history_days.min(30);
        measures.push(Measure::Rows { days: recent });
        measures.extend(
            windows
                .iter()
                .map(|days| Measure::ActiveDays { days: Some(*days) }),
        );
        measures.extend(trends.iter().map(|&days| Measure::ActivityTrend { days }));
        let (mut amounts, mut categories) = (0, 0);
        for column in columns {
            let values = self.common_values(table, column);
            if is_number(column) && amounts < AMOUNTS_MAX {
                amounts += 1;
                measures.extend(amount_measures(&column.name, &windows, &trends));
            } else if !values.is_empty() && categories < CATEGORIES_MAX {
                categories += 1;
                let days = (table.event.as_ref() == Some(&column.name)).then_some(recent);
                measures.extend(value_measures(&column.name, values, days));
            } else if is_number(column) || !values.is_empty() {
                self.omit(table, column, Omission::TooManyFeatures);
            }
        }
        self.add_source(rows, SourceKind::Activity, measures);
    }

    fn add_attributes(&mut self, table: &TableSchema, columns: &[&Column]) {
        let mut measures = Vec::new();
        for one in columns {
            let column = one.name.clone();
            if self.plan.features.len() + measures.len() >= FEATURES_MAX {
                self.omit(table, one, Omission::TooManyFeatures);
            } else if is_number(one) {
                measures.push(Measure::Attribute { column });
            } else if is_time(one) {
                measures.push(Measure::DaysSinceAttribute { column });
            } else {
                let values = self.common_values(table, one).into_iter();
                measures.extend(values.map(|value| Measure::AttributeIs {
                    column: column.clone(),
                    value,
                }));
            }
        }
        // An `attributes` table has one row per person.
        let latest_by = dating_column(table).filter(|_| table.kind == TableKind::Keyed);
        let latest_by = latest_by.map(|column| column.name.clone());
        if !measures.is_empty() {
            self.add_source(
                all_rows(table),
                SourceKind::Attributes { latest_by },
                measures,
            );
        }
    }

    fn add_source(&mut self, rows: RowSelection, kind: SourceKind, measures: Vec<Measure>) {
        let source = self.plan.sources.len();
        self.plan.sources.push(Source { rows, kind });
        let features = measures
            .into_iter()
            .map(|measure| Feature { source, measure });
        self.plan.features.extend(features);
    }

    fn common_values(&self, table: &TableSchema, column: &Column) -> Vec<String> {
        let values = self.values.get(&column_ref(table, column)).into_iter();
        values.flatten().take(VALUES_MAX).cloned().collect()
    }

    fn is_full(&self) -> bool {
        self.plan.features.len() >= FEATURES_MAX
    }

    fn omit(&mut self, table: &TableSchema, column: &Column, omission: Omission) {
        self.plan
            .omitted
            .push((column_ref(table, column), omission));
    }
}

fn amount_measures(name: &Name, windows: &[u32], trends: &[u32]) -> Vec<Measure> {
    let column = || name.clone();
    let mut measures = vec![
        Measure::MeanAmount { column: column() },
        Measure::LastAmount { column: column() },
    ];
    let windows = windows.iter().filter(|days| [30, 90, 365].contains(*days));
    for days in windows.map(|days| Some(*days)).chain([None]) {
        measures.push(Measure::Amount {
            column: column(),
            days,
        });
    }
    measures.extend(trends.iter().map(|&days| Measure::AmountTrend {
        column: column(),
        days,
    }));
    measures
}

/// With a window, which the event column gets, each value also has its recency and frequency.
fn value_measures(name: &Name, values: Vec<String>, window: Option<u32>) -> Vec<Measure> {
    let mut measures = Vec::new();
    for text in values {
        let (column, value) = (|| name.clone(), || text.clone());
        measures.push(Measure::ValueShare {
            column: column(),
            value: value(),
        });
        if let Some(days) = window {
            measures.push(Measure::DaysSinceValue {
                column: column(),
                value: value(),
            });
            measures.push(Measure::ValueRows {
                column: column(),
                value: value(),
                days,
            });
        }
    }
    measures
}
