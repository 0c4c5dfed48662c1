//! The queries of a plan: one aggregation per source, joined by `oneid`.

use std::collections::BTreeSet;

use tagma_core::{schema::RowSelection, sql_text::quoted};

use super::{
    measure::InnerColumns,
    plan::{FeaturePlan, SourceKind},
    sampling::Sampling,
    spec::{TODAY, row_conditions},
};
use crate::Result;

/// A table that the caller must provide for training, with `oneid` and `key` (BIGINT) of every
/// person who may be an example. See [`crate::model::Examples::new`] for the key.
pub const PERSON_KEYS_TABLE: &str = "people@keys";

impl FeaturePlan {
    /// Per-person SQL for `oneid` and one DOUBLE per feature, of every eligible person. Features
    /// outside `used` are not computed and are NULL.
    ///
    /// # Errors
    /// [`crate::Error::Filter`].
    pub fn scoring_sql(&self, used: &BTreeSet<usize>) -> Result<String> {
        let (columns, joins, eligible) = (self.select(used), self.joins(used)?, self.eligible());
        Ok(format!(
            "SELECT p.oneid{columns}\nFROM people p{joins}\nWHERE {eligible}"
        ))
    }

    /// Per-person SQL for `key`, `label` and one DOUBLE per feature, of the sampled people.
    ///
    /// # Errors
    /// [`crate::Error::Filter`].
    pub fn examples_sql(&self, sampling: Sampling) -> Result<String> {
        let all = BTreeSet::from_iter(0..self.features.len());
        let (columns, from, label) = (self.select(&all), self.labelled(&all)?, self.label());
        let (positive, negative) = (sampling.positive_step, sampling.negative_step);
        Ok(format!(
            "SELECT p.key, {label} AS label{columns}\n{from}\n  \
             AND p.key % CASE WHEN {label} THEN {positive} ELSE {negative} END = 0"
        ))
    }

    /// SQL for one row: `positive` and `negative`, the numbers of eligible people by label.
    ///
    /// # Errors
    /// [`crate::Error::Filter`].
    pub fn counts_sql(&self) -> Result<String> {
        let (from, label) = (self.labelled(&BTreeSet::new())?, self.label());
        Ok(format!(
            "SELECT count(*) FILTER (WHERE {label}) AS positive,\n  \
             count(*) FILTER (WHERE NOT {label}) AS negative\n{from}"
        ))
    }

    fn label(&self) -> &'static str {
        if self.spec.is_negated {
            "(o.oneid IS NULL)"
        } else {
            "(o.oneid IS NOT NULL)"
        }
    }

    fn labelled(&self, used: &BTreeSet<usize>) -> Result<String> {
        let (joins, outcome) = (self.joins(used)?, self.spec.outcome_sql()?);
        Ok(format!(
            "FROM \"{PERSON_KEYS_TABLE}\" p{joins}\n\
             LEFT JOIN ({outcome}) o ON o.oneid = p.oneid\nWHERE {}",
            self.eligible()
        ))
    }

    fn select(&self, used: &BTreeSet<usize>) -> String {
        let columns = self.features.iter().enumerate().map(|(number, feature)| {
            if used.contains(&number) {
                format!(", s{}.f{number}", feature.source)
            } else {
                format!(", CAST(NULL AS DOUBLE) AS f{number}")
            }
        });
        columns.collect()
    }

    /// Whether a row in this source makes a person eligible.
    fn gives_eligibility(&self, source: usize) -> bool {
        self.spec.eligible.is_none() && self.sources[source].kind == SourceKind::Activity
    }

    fn eligible(&self) -> String {
        if self.spec.eligible.is_some() {
            return "e.oneid IS NOT NULL".to_owned();
        }
        let sources = (0..self.sources.len()).filter(|source| self.gives_eligibility(*source));
        let tests = Vec::from_iter(sources.map(|source| format!("s{source}.oneid IS NOT NULL")));
        format!("({})", tests.join(" OR "))
    }

    fn joins(&self, used: &BTreeSet<usize>) -> Result<String> {
        let mut sql = String::new();
        if let Some(rows) = &self.spec.eligible {
            let rows = self.rows_before_cutoff(rows)?;
            sql +=
                &format!("\nLEFT JOIN (SELECT oneid {rows} GROUP BY oneid) e ON e.oneid = p.oneid");
        }
        for source in 0..self.sources.len() {
            let own = (0..self.features.len()).filter(|one| self.features[*one].source == source);
            let own = Vec::from_iter(own.filter(|number| used.contains(number)));
            if !own.is_empty() || self.gives_eligibility(source) {
                let query = self.source_sql(source, &own)?;
                sql += &format!("\nLEFT JOIN ({query}) s{source} ON s{source}.oneid = p.oneid");
            }
        }
        Ok(sql)
    }

    fn source_sql(&self, source: usize, features: &[usize]) -> Result<String> {
        let (source, mut inner) = (&self.sources[source], InnerColumns::default());
        if let SourceKind::Attributes { latest_by } = &source.kind {
            inner.latest_by.clone_from(latest_by);
        }
        let outer = features.iter().map(|number| {
            let value = self.features[*number].measure.sql(&mut inner);
            format!(",\n  CAST({value} AS DOUBLE) AS f{number}")
        });
        let outer = String::from_iter(outer);
        let inner = inner.aggregates.iter().enumerate();
        let inner = String::from_iter(inner.map(|(number, sql)| format!(", {sql} AS c{number}")));
        if source.kind != SourceKind::Activity {
            let table = self.table_at_cutoff(&source.rows);
            return Ok(format!(
                "SELECT oneid{outer}\n  FROM (SELECT oneid{inner} FROM {table} GROUP BY oneid)"
            ));
        }
        let rows = self.rows_before_cutoff(&source.rows)?;
        if features.is_empty() {
            return Ok(format!("SELECT oneid {rows} GROUP BY oneid"));
        }
        Ok(format!(
            "SELECT oneid{outer}\n  FROM (SELECT oneid, days_between(ts, now()) AS age{inner}\n    \
             {rows} GROUP BY oneid, days_between(ts, now()))\n  GROUP BY oneid"
        ))
    }

    fn rows_before_cutoff(&self, rows: &RowSelection) -> Result<String> {
        let (table, conditions) = (self.table_at_cutoff(rows), row_conditions(rows)?);
        Ok(format!("FROM {table} WHERE ts < {TODAY}{conditions}"))
    }

    fn table_at_cutoff(&self, rows: &RowSelection) -> String {
        let rewound = self.rewound.iter().find(|one| one.table == rows.table);
        rewound.map_or_else(
            || quoted(&rows.table),
            |one| format!("\"{}\"", one.sql_name()),
        )
    }
}
