//! Compares the published values of a `predict` tag with what happened within their horizon.

use tagma_core::{
    ErrorKind, Message, TagVersion,
    business_event::columns,
    catalog::Published,
    error::ServiceError as Error,
    id::PeopleList,
    message,
    schema::{ModelForm, ModelMethod, RowSelection},
    sql_text::{count_in, quoted},
    time::print_date,
};
use tagma_ml::{
    evaluation::{Auc, Evaluation, TieGroup},
    features::Sampling,
    scan::{Scan, Task, row_conditions},
};

use crate::{
    host::{Host, Result},
    stored::{Report, StoredModel, load, versions},
    training::day_of,
};

/// Probabilities are rounded to this many steps, which bounds the size of the query's result.
const STEPS: u32 = 10_000;

/// Published values whose AUC is lower than that of their validation by more than this did much
/// worse.
const AUC_DROP_MAX: f64 = 0.05;

/// How one version's predictions have turned out. Days count from 1970-01-01.
#[derive(Debug, Clone)]
pub struct Review {
    /// The version.
    pub version: TagVersion,
    /// The first day of its horizon.
    pub cutoff: i32,
    /// The last day of its horizon.
    pub last_day: i32,
    /// Whether that day has ended, and the event has rows on or after it.
    pub is_complete: bool,
    /// `None` unless it is complete, and both outcomes have occurred at least twice.
    pub observed: Option<Evaluation>,
    /// The AUC of its validation, if the caller may see it.
    pub reported_auc: Option<f64>,
}

impl Review {
    /// Says so if the published values did much worse than their validation.
    pub fn warning(&self) -> Option<Message> {
        let observed = &self.observed.as_ref()?.auc;
        let reported = self.reported_auc?;
        is_much_worse(observed, reported).then(|| {
            message!(
                "predictions_worse_than_test",
                "the published values did much worse than the model's test (AUC {actual} instead \
                 of {tested}): customers or data may have changed, so try the values on a small \
                 audience before relying on them",
                actual = format!("{:.3}", observed.value),
                tested = format!("{reported:.3}")
            )
        })
    }
}

/// Whether the drop is large, and too large to be chance.
fn is_much_worse(observed: &Auc, reported: f64) -> bool {
    reported - observed.value > AUC_DROP_MAX && observed.high < reported
}

/// The published predictions of one version.
struct Predictions<'h> {
    version: &'h Published,
    form: &'h ModelForm,
    zone: String,
    reported_auc: f64,
    cutoff: i32,
    last_day: i32,
}

/// Reviews a version. Without one, it is the latest whose horizon has passed, or else the next, of
/// those that predict the same as the newest.
///
/// # Errors
/// NotFound without such a version; Invalid for another kind of tag; those of the host.
#[tagma_macros::boxed]
pub async fn review(host: &dyn Host, tag: &str, version: Option<TagVersion>) -> Result<Review> {
    let mut all = Vec::new();
    for version in versions(host, tag, version)? {
        all.extend(Predictions::of(host, version).await?);
    }
    let Some(newest) = all.first() else {
        let message = message!(
            "not_a_predict_tag",
            "only the values of a `predict` tag can be reviewed, and `{tag}` is none",
            tag
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let last_event = newest.last_event(host).await?;
    let is_complete = |one: &&Predictions<'_>| Some(one.last_day) <= last_event;
    let comparable = || all.iter().filter(|one| one.outcome() == newest.outcome());
    let complete = comparable().filter(is_complete);
    let latest = complete.max_by_key(|one| (one.cutoff, one.version.version));
    let next = comparable().min_by_key(|one| one.last_day);
    let chosen = latest.or(next).unwrap_or(newest);
    let mut observed = None;
    if latest.is_some() {
        observed = chosen.evaluate(host).await?;
    }
    Ok(Review {
        version: chosen.version.version,
        cutoff: chosen.cutoff,
        last_day: chosen.last_day,
        is_complete: latest.is_some(),
        observed,
        reported_auc: host.sees_statistics().then_some(chosen.reported_auc),
    })
}

impl<'h> Predictions<'h> {
    /// `None` unless it is a version of a `predict` tag.
    async fn of(host: &dyn Host, version: &'h Published) -> Result<Option<Self>> {
        let StoredModel {
            zone,
            cutoff,
            report,
            ..
        } = load(host, version).await?;
        let (Some(form), Report::Predict { validation, .. }) = (version.definition.model(), report)
        else {
            return Ok(None);
        };
        Ok(Some(Self {
            version,
            form,
            zone,
            reported_auc: validation.model.auc.value,
            cutoff,
            last_day: cutoff.saturating_add_unsigned(form.horizon_days) - 1,
        }))
    }

    /// What it predicts.
    fn outcome(&self) -> (&RowSelection, u32, &ModelMethod) {
        (&self.form.rows, self.form.horizon_days, &self.form.method)
    }

    /// The time column, and `FROM … WHERE …` for the rows of the event before a day.
    fn rows_before(&self, host: &dyn Host, day: i32) -> Result<(String, String)> {
        let (rows, tables) = (&self.form.rows, host.tables());
        let table = tables.iter().find(|table| table.name == rows.table);
        let time = table.and_then(|table| table.time.as_ref());
        let time = time.ok_or_else(|| Error::unknown("table", rows.table.as_str(), None))?;
        let (table, time, day) = (quoted(&rows.table), quoted(time), print_date(day));
        let mut conditions = row_conditions(rows, &tables)?;
        if host
            .business_events()
            .iter()
            .any(|event| event.name == rows.table)
        {
            conditions += &format!(" AND NOT {}", columns::IS_REFUND);
        }
        let rows = format!("FROM {table} WHERE {time} < DATE '{day}'{conditions}");
        Ok((time, rows))
    }

    /// The last day before today on which the event occurred, also outside the caller's row scope.
    async fn last_event(&self, host: &dyn Host) -> Result<Option<i32>> {
        let (rows, today) = (self.form.rows.clone(), day_of(host.as_of().0, &self.zone)?);
        let scan = Scan {
            tag: self.version.definition.name.clone(),
            zone: self.zone.clone(),
            tables: host.tables(),
            events: host.business_events(),
            without: PeopleList::default(),
            person: None,
            groups: Vec::new(),
            task: Task::History { rows, today },
        };
        Ok(host.scan(scan).await?.days.map(|(_, last)| last))
    }

    async fn evaluate(&self, host: &dyn Host) -> Result<Option<Evaluation>> {
        let (time, rows) = self.rows_before(host, self.last_day + 1)?;
        let (tag, cutoff) = (
            quoted(&self.version.definition.name),
            print_date(self.cutoff),
        );
        let sql = format!(
            "SELECT step, count(*) AS scored, count(o.oneid) AS occurred\n\
             FROM (SELECT oneid, CAST(round({tag} * {STEPS}) AS BIGINT) AS step FROM people\n  \
             WHERE {tag} IS NOT NULL) p\n\
             LEFT JOIN (SELECT oneid {rows} AND {time} >= DATE '{cutoff}' GROUP BY oneid) o\n  \
             ON o.oneid = p.oneid\n\
             GROUP BY step ORDER BY step DESC"
        );
        let is_negated = self.form.method == ModelMethod::Predict { negate: true };
        let found = host.select(&sql, &self.zone, self.version).await?;
        let groups = found.iter().map(|row| {
            let [step, scored, occurred] = [0, 1, 2].map(|column| count_in(row, column) as f64);
            let positive = if is_negated {
                scored - occurred
            } else {
                occurred
            };
            TieGroup {
                score: step / f64::from(STEPS),
                positive,
                negative: scored - positive,
            }
        });
        Ok(Evaluation::of_groups(
            &Vec::from_iter(groups),
            Sampling::ALL,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_and_significant_drop_is_much_worse() {
        for (value, margin, expected) in [
            (0.62, 0.03, true),
            (0.62, 0.25, false),
            (0.78, 0.01, false),
            (0.9, 0.01, false),
        ] {
            let observed = Auc {
                value,
                low: value - margin,
                high: value + margin,
            };
            assert_eq!(is_much_worse(&observed, 0.8), expected, "{value} {margin}");
        }
    }
}
