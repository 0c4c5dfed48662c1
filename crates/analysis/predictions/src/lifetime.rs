//! Trains a `lifetime_value` model, and tests the same kind of model on the latest days.

use tagma_core::{Message, message, schema::LifetimeValue};
use tagma_ml::{
    Error,
    features::Sampling,
    lifetime::{Customer, Dropout, LifetimeModel},
    scan::{LifetimeScorer, Scorer, Task},
};

use crate::{
    definition::purchases,
    host::Result,
    stored::{LifetimeCheck, LifetimeReport, Report, StoredModel},
    training::Trainer,
};

/// About this many customers determine the seven parameters well enough.
const CUSTOMERS_MAX: u64 = 50_000;

/// After more days without any purchase, a forecast is outdated.
const STALE_DAYS: u32 = 30;

/// The check compares at most one in so many days of the history.
const CHECKED_DAYS_ONE_IN: u32 = 3;

/// The check compares rankings by this share of the customers.
const TOP_SHARE: f64 = 0.2;

/// The report warns if the check's expected total is off by a larger share.
const TOTAL_ERROR_MAX: f64 = 0.1;

/// The report warns if the purchases end more days before their table.
const LAG_DAYS_MAX: u32 = 2;

pub(crate) async fn train(
    trainer: &Trainer<'_>,
    value: LifetimeValue,
    is_modified: bool,
) -> Result<StoredModel> {
    let (form, today) = (trainer.run.form, trainer.today);
    let purchases = purchases(form);
    let horizon_days = form.horizon_days;
    purchases.check(&trainer.tables)?;
    let history = trainer.history(&form.rows).await?;
    let (first, last) = history.days.unwrap_or((today, today));
    let days = today.abs_diff(last);
    if days > STALE_DAYS {
        return Err(Error::StaleHistory { days }.into());
    }
    let days = horizon_days.min(last.abs_diff(first) / CHECKED_DAYS_ONE_IN);
    // The days after the last purchase may only be missing rows, so they are not observed.
    let today = today.min(last + 1);
    let lag_days = trainer.end_of_table(today).await?.abs_diff(today);
    let cutoff = today.saturating_sub_unsigned(days);
    let found = trainer.scan(Task::Customers {
        purchases: purchases.clone(),
        today,
        earlier: (days > 0).then_some(cutoff),
        step: Sampling::step_for(history.people, CUSTOMERS_MAX),
    });
    let (found, zone) = (found.await?.customers, trainer.zone.clone());
    let dropout = if is_modified {
        Dropout::AfterAnyPurchase
    } else {
        Dropout::AfterRepeatPurchases
    };
    let fitting = move || {
        let has_amounts = purchases.amount.is_some();
        let fit = |customers: &[Customer]| LifetimeModel::fit(customers, dropout, has_amounts);
        let customers = Vec::from_iter(found.iter().map(|one| one.0));
        let repeat_buyers = customers.iter().filter(|one| one.history.repeats > 0);
        let scorer = LifetimeScorer {
            model: fit(&customers)?,
            purchases,
            value,
            horizon_days,
        };
        let report = LifetimeReport {
            customers: history.people,
            sampled: customers.len() as u64,
            repeat_buyers: repeat_buyers.count() as u64,
            check: check(&found, &fit, cutoff, days),
            lag_days,
        };
        Ok(StoredModel {
            zone,
            cutoff: today,
            scorer: Scorer::Lifetime(Box::new(scorer)),
            report: Report::LifetimeValue(report),
            importance: Vec::new(),
        })
    };
    trainer.host.fit(Box::new(fitting)).await
}

/// What a user should know before relying on the values.
pub(crate) fn warnings(report: &LifetimeReport) -> Vec<Message> {
    let mut found = Vec::new();
    if report.lag_days > LAG_DAYS_MAX {
        found.push(message!(
            "model_ignores_recent_rows",
            "no row of the last {days} days counts as a purchase, so the values miss recent \
             buyers: count paid orders, and not only completed ones",
            days = report.lag_days
        ));
    }
    let check = report.check.unwrap_or_default();
    let has_spend = check.spend[1] > 0.0;
    let [expected, actual] = if has_spend {
        check.spend
    } else {
        check.purchases
    };
    if actual > 0.0 && (expected / actual - 1.0).abs() > TOTAL_ERROR_MAX {
        found.push(message!(
            "model_total_is_off",
            "in the backtest, the expected total was {percent}% of the actual one: use the values \
             to rank customers, and not for a budget",
            percent = format!("{:.0}", 100.0 * expected / actual)
        ));
    }
    found
}

/// `None` if the customers of the earlier `cutoff` give no model.
fn check(
    customers: &[(Customer, Option<Customer>)],
    fit: &dyn Fn(&[Customer]) -> tagma_ml::Result<LifetimeModel>,
    cutoff: i32,
    days: u32,
) -> Option<LifetimeCheck> {
    let both = customers
        .iter()
        .filter_map(|(now, then)| Some((*now, (*then)?)));
    let (now, then): (Vec<Customer>, Vec<Customer>) = both.unzip();
    let forecasts = fit(&then).ok()?.forecasts(&then, days).ok()?;
    let repeats =
        |all: &[Customer]| sum(all.iter().map(|one| one.history.repeats.into()).collect());
    let spend = |all: &[Customer]| sum(all.iter().map(Customer::net_spend).collect());
    let purchases = sum(forecasts.iter().map(|one| one.purchases).collect());
    let expected = sum(forecasts.iter().filter_map(|one| one.spend).collect());
    let mut by_model = Vec::new();
    let mut by_total = Vec::new();
    for ((now, then), forecast) in now.iter().zip(&then).zip(&forecasts) {
        let total = |one: &Customer| match forecast.spend {
            Some(_) => one.net_spend(),
            None => f64::from(one.history.repeats),
        };
        let later = (total(now) - total(then)).max(0.0);
        by_model.push((forecast.spend.unwrap_or(forecast.purchases), later));
        by_total.push((total(then), later));
    }
    let top_shares = top_share(by_model).zip(top_share(by_total));
    Some(LifetimeCheck {
        cutoff,
        days,
        customers: then.len() as u64,
        purchases: [purchases, repeats(&now) - repeats(&then)],
        spend: [expected, spend(&now) - spend(&then)],
        top_shares: top_shares.map(<[f64; 2]>::from),
    })
}

/// From each customer's score and value, the share of all values that the customers with the
/// highest scores have. Tied customers count in equal parts.
fn top_share(mut customers: Vec<(f64, f64)>) -> Option<f64> {
    customers.sort_unstable_by(|a, b| b.0.total_cmp(&a.0).then(a.1.total_cmp(&b.1)));
    let mut places = customers.len() as f64 * TOP_SHARE;
    let mut top = 0.0;
    let mut total = 0.0;
    for tied in customers.chunk_by(|a, b| a.0 == b.0) {
        let value: f64 = tied.iter().map(|one| one.1).sum();
        top += value * (places / tied.len() as f64).clamp(0.0, 1.0);
        total += value;
        places -= tied.len() as f64;
    }
    (total > 0.0).then_some(top / total)
}

/// The same for any order of the values.
fn sum(mut values: Vec<f64>) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    values.into_iter().fold(0.0, |sum, value| sum + value)
}

#[cfg(test)]
mod tests {
    use super::top_share;

    #[test]
    fn tied_customers_share_the_last_place_of_the_top_fifth() {
        let mut customers = vec![(1.0, 5.0); 7];
        customers.extend([(2.0, 0.0), (3.0, 35.0), (2.0, 30.0)]);
        assert_eq!(top_share(customers), Some(0.5));
        assert_eq!(top_share(vec![(1.0, 0.0)]), None);
    }
}
