//! The steps of a prediction over a table `purchases`, in the order that a tag run takes them.

use std::{collections::BTreeMap, fmt::Debug, str::FromStr};

use chrono::{Days, NaiveDate};
use serde_json::json;
use tagma_core::schema::{Name, RowSelection, TableSchema};
use tagma_predict::{
    features::{CommonValues, FeaturePlan, PERSON_KEYS_TABLE, Periods, PredictionSpec, Sampling},
    model::{Examples, FeatureMatrix},
    propensity::{PropensityModel, TrainingData},
};

use crate::peer::Peer;

/// A server with one of the public data sets.
pub(crate) struct Shop<'a> {
    pub(crate) peer: &'a mut Peer,
    pub(crate) tables: Vec<TableSchema>,
    today: NaiveDate,
}

pub(crate) fn parse<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().expect("a cell of the expected type")
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).expect("a valid name")
}

pub(crate) fn rows_of(table: &str) -> RowSelection {
    RowSelection {
        table: name(table),
        events: Vec::new(),
        filter: None,
        days: None,
    }
}

/// The cells from column `first` on.
pub(crate) fn matrix(rows: &[Vec<String>], first: usize) -> FeatureMatrix {
    let value = |cell: &str| {
        if cell.is_empty() {
            f32::NAN
        } else {
            parse::<f64>(cell) as f32
        }
    };
    let columns = (first..rows[0].len()).map(|at| rows.iter().map(|row| value(&row[at])).collect());
    FeatureMatrix::new(columns.collect()).expect("equal columns")
}

impl<'a> Shop<'a> {
    /// `later_rows` says whether the rows from `today` on are `kept`, `dropped` or `changed`.
    pub(crate) fn open(
        peer: &'a mut Peer,
        data: &str,
        today: &str,
        shards: u32,
        later_rows: &str,
    ) -> Self {
        let columns = match data {
            "journey" => "department: text, brand: text",
            _ => "at: date, items: int",
        };
        let table = format!(
            "table: purchases\nkind: events\ntime: at\nidentifiers: {{customer: customer}}\n\
             keep_ids: true\ncolumns: {{customer: text, amount: 'decimal(12,2)', {columns}}}\n"
        );
        let tables = peer.serve(
            shards,
            "UTC",
            &format!("identifier: customer\n---\n{table}"),
        );
        peer.call::<()>(json!(["load_purchases", data, today, later_rows]));
        let today = parse(today);
        Self {
            peer,
            tables,
            today,
        }
    }

    pub(crate) fn query(&mut self, sql: &str, days_ago: u32) -> Vec<Vec<String>> {
        let day = self.today - Days::new(days_ago.into());
        let keys = "SELECT oneid, xxhash64(min(customer)) AS key FROM purchases GROUP BY oneid";
        let sql = format!("WITH \"{PERSON_KEYS_TABLE}\" AS ({keys})\n{sql}");
        self.peer.sql(&sql, &format!("{day}T05:00:00Z"))
    }

    /// The customer numbers by OneID.
    pub(crate) fn customers(&mut self) -> BTreeMap<String, String> {
        let rows = self.query(
            "SELECT oneid, min(customer) FROM purchases GROUP BY oneid",
            0,
        );
        rows.iter()
            .map(|row| (row[0].clone(), row[1].clone()))
            .collect()
    }

    pub(crate) fn plan(&mut self, spec: &PredictionSpec) -> (Periods, FeaturePlan) {
        let history = &self.query(&spec.history_sql().expect("SQL"), 0)[0];
        let history = Some((parse(&history[0]), parse(&history[1])));
        let periods = Periods::choose(history, spec.horizon_days).expect("enough history");
        let mut values = CommonValues::new();
        for query in spec.value_queries(&self.tables) {
            let rows = self.query(&query.sql, periods.training[0]);
            values.insert(
                query.column,
                rows.iter().map(|row| row[0].clone()).collect(),
            );
        }
        let plan = FeaturePlan::derive(spec, &self.tables, &values, periods.history_days);
        (periods, plan.expect("a plan"))
    }

    pub(crate) fn training_data(&mut self, periods: &Periods, plan: &FeaturePlan) -> TrainingData {
        let counts = &self.query(&plan.counts_sql().expect("SQL"), periods.validation)[0];
        let sampling = Sampling::for_counts(parse(&counts[0]), parse(&counts[1]));
        let sql = plan.examples_sql(sampling).expect("SQL");
        let mut examples = |days_ago: &u32| {
            let rows = self.query(&sql, *days_ago);
            let keys = rows.iter().map(|row| parse::<i64>(&row[0]).cast_unsigned());
            let labels = rows.iter().map(|row| parse(&row[1]));
            Examples::new(keys.collect(), matrix(&rows, 2), labels.collect()).expect("examples")
        };
        TrainingData {
            validation: examples(&periods.validation),
            training: periods.training.iter().map(examples).collect(),
            sampling,
            is_negated: plan.spec.is_negated,
        }
    }

    /// Today's probabilities by OneID. Each shard's people are a batch of their own.
    pub(crate) fn score(
        &mut self,
        plan: &FeaturePlan,
        model: &PropensityModel,
    ) -> BTreeMap<String, f64> {
        let mut rows = self.query(
            &plan.scoring_sql(&model.trees.used_features()).expect("SQL"),
            0,
        );
        let shard = |row: &Vec<String>| parse::<i64>(&row[0]) >> 32;
        rows.sort_by_key(shard);
        let mut scores = BTreeMap::new();
        for batch in rows.chunk_by(|a, b| shard(a) == shard(b)) {
            let probabilities = model.probabilities(&matrix(batch, 1)).expect("scores");
            scores.extend(batch.iter().map(|row| row[0].clone()).zip(probabilities));
        }
        scores
    }
}
