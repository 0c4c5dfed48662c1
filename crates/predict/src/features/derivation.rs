//! Derives the features of a prediction from the schemas of the tables.

use std::collections::BTreeMap;

use tagma_core::{
    schema::{Column, ColumnType, Name, RowSelection, Sensitivity, TableKind, TableSchema},
    sql_text::quoted,
};

use super::{
    measure::Measure,
    plan::{ColumnRef, Feature, FeaturePlan, Omission, RewoundTable, Source, SourceKind},
    spec::{PredictionSpec, TODAY, find_table, is_activity},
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
const VALUE_PEOPLE_MIN: u32 = 50;

const WINDOWS: [u32; 5] = [7, 30, 90, 180, 365];

/// An integer whose name ends in one of these words is a code, not a quantity.
const CODE_WORDS: [&str; 7] = ["id", "no", "number", "code", "key", "sku", "zip"];
const CHINESE_CODE_ENDINGS: [&str; 3] = ["号", "码", "id"];

/// The results of the [`ValueQuery`] of each column.
pub type CommonValues = BTreeMap<ColumnRef, Vec<String>>;

/// A query for the most common values of a column before the cutoff.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValueQuery {
    /// The column.
    pub column: ColumnRef,
    /// Global SQL that returns `value` and `people`, the most common value first.
    pub sql: String,
    /// The table that the caller must provide, if any.
    pub rewound: Option<RewoundTable>,
}

pub(crate) fn is_number(column: &Column) -> bool {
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

/// `None` if rows never change, or if the table does not record when they do.
fn rewound(table: &TableSchema) -> Option<RewoundTable> {
    let dated_by = table.column(table.rank_column()?.as_str())?;
    (table.kind != TableKind::Events && is_time(dated_by)).then(|| RewoundTable {
        table: table.name.clone(),
        dated_by: dated_by.name.clone(),
    })
}

impl PredictionSpec {
    /// The queries whose results [`FeaturePlan::derive`] needs.
    pub fn value_queries(&self, tables: &[TableSchema]) -> Vec<ValueQuery> {
        let mut queries = Vec::new();
        for table in tables {
            let rewound = rewound(table);
            let from = rewound
                .as_ref()
                .map_or(table.name.to_string(), RewoundTable::sql_name);
            let before = is_activity(table).then(|| format!(" AND ts < {TODAY}"));
            let before = before.unwrap_or_default();
            for (column, _) in self.columns(table).filter(|one| one.1.is_none()) {
                let name = quoted(&column.name);
                let sql = format!(
                    "SELECT value, count(*) AS people FROM (\n  \
                     SELECT oneid, CAST({name} AS TEXT) AS value FROM \"{from}\"\n  \
                     WHERE {name} IS NOT NULL{before} GROUP BY oneid, {name})\n\
                     GROUP BY value HAVING count(*) >= {VALUE_PEOPLE_MIN}\n\
                     ORDER BY people DESC, value LIMIT {VALUES_MAX}"
                );
                queries.extend(is_category(column).then(|| ValueQuery {
                    column: column_ref(table, column),
                    sql,
                    rewound: rewound.clone(),
                }));
            }
        }
        queries
    }

    /// The columns that could describe a person, each with the reason not to use it. Those that the
    /// user included come first, then the event column, and integers last.
    fn columns<'a>(
        &self,
        table: &'a TableSchema,
    ) -> impl Iterator<Item = (&'a Column, Option<Omission>)> {
        let is_included = |column: &Column| self.included.contains(&column_ref(table, column));
        let is_event = |column: &Column| table.event.as_ref() == Some(&column.name);
        let is_dated = |column: &Column| match table.kind {
            TableKind::Events => table.time.is_some(),
            // The status of an order changes after its time, but its amount rarely does.
            _ => rewound(table).is_some() || (is_activity(table) && is_number(column)),
        };
        let mut columns = Vec::from_iter(table.columns.iter().filter(|column| {
            let identifiers = table.identifiers.iter().map(|(_, source)| source);
            let mut technical = table.structural_columns().chain(identifiers);
            let is_technical = technical.any(|name| *name == column.name) || is_code(column);
            let is_usable = can_be_feature(table, column);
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
            } else if table.declared_sensitivity(&column.name) >= Some(Sensitivity::Sensitive) {
                Some(Omission::Sensitive)
            } else {
                (!is_dated(column)).then_some(Omission::Undated)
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
            rewound: Vec::new(),
            omitted: Vec::new(),
        };
        let mut builder = PlanBuilder {
            plan,
            values,
            history_days,
        };
        let (outcome, table) = (&spec.outcome, find_table(&spec.outcome.table, tables)?);
        if *outcome != all_rows(table) {
            let usable = spec
                .columns(table)
                .filter(|(one, omission)| omission.is_none() && is_number(one));
            let amounts = Vec::from_iter(usable.map(|(column, _)| column).take(AMOUNTS_MAX));
            builder.add_activity(table, outcome.clone(), &amounts);
        }
        let mut ordered = Vec::from_iter(tables.iter().filter(|one| one.kind.is_of_people()));
        ordered.sort_by_key(|one| (one.name != outcome.table, !is_activity(one), &one.name));
        for table in ordered {
            builder.add_table(table);
        }
        let mut plan = builder.plan;
        let read = plan
            .sources
            .iter()
            .map(|source| &source.rows)
            .chain(&spec.eligible);
        for rows in read {
            let table = rewound(find_table(&rows.table, tables)?);
            let table = table.filter(|table| !plan.rewound.contains(table));
            plan.rewound.extend(table);
        }
        Ok(plan)
    }
}

fn all_rows(table: &TableSchema) -> RowSelection {
    RowSelection {
        table: table.name.clone(),
        events: Vec::new(),
        filter: None,
        days: None,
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
        } else if !self.is_full() {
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
        let latest_by = rewound(table).filter(|_| table.kind == TableKind::Keyed);
        let latest_by = latest_by.map(|table| table.dated_by);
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
