//! CDNOW's sample of 2,357 customers: the published parameters, and the forecasts of `lifetimes`.

use std::collections::BTreeMap;

use serde_json::json;
use tagma_predict::lifetime::{Customer, Dropout, LifetimeModel, PurchaseHistory, customers_sql};

use crate::{
    peer::Peer,
    pipeline::{Shop, name, parse, rows_of},
};

/// The published models use weeks.
const WEEK: f64 = 7.0;
const HORIZON_DAYS: u32 = 273;

#[test]
fn cdnow_has_the_published_parameters_and_the_forecasts_of_lifetimes() {
    let Some(mut peer) = Peer::start() else {
        return;
    };
    let mut shop = Shop::open(&mut peer, "sample", "1997-10-01", 3, "kept");
    let sql = customers_sql(&rows_of("purchases"), Some(&name("amount")), &shop.tables).unwrap();
    let (rows, numbers) = (shop.query(&sql, 0), shop.customers());
    let customers = Vec::from_iter(rows.iter().map(|row| Customer {
        history: PurchaseHistory {
            repeats: parse(&row[1]),
            last_day: parse(&row[2]),
            age_days: parse(&row[3]),
        },
        repeat_spend: parse(&row[4]),
    }));
    let models = [Dropout::AfterRepeatPurchases, Dropout::AfterAnyPurchase]
        .map(|dropout| LifetimeModel::fit(&customers, dropout, true).unwrap());
    println!("{models:#?}");
    let printed = models.map(|model| {
        let one = model.purchases;
        format!(
            "{:.3} {:.3} {:.3} {:.3}",
            one.r,
            one.alpha / WEEK,
            one.a,
            one.b
        )
    });
    assert_eq!(
        printed,
        ["0.243 4.414 0.793 2.426", "0.525 6.183 0.891 1.614"]
    );
    let spend = models[0].spend.unwrap();
    assert_eq!(
        format!("{:.2} {:.2} {:.2}", spend.p, spend.q, spend.gamma),
        "6.25 3.74 15.44"
    );
    let histories = Vec::from_iter(customers.iter().map(|customer| customer.history));
    let repeats: f64 = histories
        .iter()
        .map(|history| f64::from(history.repeats))
        .sum();
    let in_weeks = models[0].purchases.log_likelihood(&histories) + repeats * WEEK.ln();
    assert_eq!(format!("{in_weeks:.1}"), "-9582.4");

    let expected: BTreeMap<String, [f64; 5]> =
        peer.call(json!(["lifetimes", "1997-09-30", HORIZON_DAYS]));
    assert_eq!((rows.len(), expected.len()), (2_357, 2_357));
    let mut largest = 0.0_f64;
    for (number, model) in models.iter().enumerate() {
        for (row, found) in rows
            .iter()
            .zip(model.forecasts(&customers, HORIZON_DAYS).unwrap())
        {
            let theirs = expected[&numbers[&row[0]]];
            let (purchases, active) = (theirs[2 * number], theirs[2 * number + 1]);
            let spend = found.spend.unwrap() / (purchases * theirs[4]);
            for ratio in [
                found.purchases / purchases,
                found.probability_active / active,
                spend,
            ] {
                assert!(
                    (ratio - 1.0).abs() < 1e-4,
                    "{row:?}: {found:?}, not {theirs:?}"
                );
                largest = largest.max((ratio - 1.0).abs());
            }
        }
    }
    println!("largest relative difference from lifetimes: {largest:.1e}");
}
