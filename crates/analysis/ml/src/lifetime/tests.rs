//! Published values, limits with closed forms, and the recovery of simulated parameters.

use std::cell::Cell;

use super::{
    Customer, Dropout, LifetimeModel, PurchaseHistory, PurchaseModel, SpendModel,
    optimizer::minimize,
};
use crate::{
    Error,
    test_data::{Random, assert_near},
};

fn history(repeats: u32, last_day: u32, age_days: u32) -> PurchaseHistory {
    PurchaseHistory {
        repeats,
        last_day,
        age_days,
    }
}

fn repeat_buyer(history: PurchaseHistory, repeat_spend: f64) -> Customer {
    Customer {
        history,
        repeat_spend,
        first_spend: None,
        refunds: 0.0,
    }
}

fn model(dropout: Dropout, [r, alpha, a, b]: [f64; 4]) -> PurchaseModel {
    PurchaseModel {
        dropout,
        r,
        alpha,
        a,
        b,
    }
}

/// Customers of r = 1, α = 40, a = 1, b = 3, and of p = 2, q = 4, γ = 30.
fn simulate(people: usize, dropout: Dropout) -> Vec<Customer> {
    let mut random = Random::new(1);
    let gamma =
        |random: &mut Random, shape| -> f64 { (0..shape).map(|_| -random.unit().ln()).sum() };
    let customer = |_| {
        let rate = gamma(&mut random, 1) / 40.0;
        let leaving = 1.0 - random.unit().cbrt();
        let spend_rate = gamma(&mut random, 4) / 30.0;
        let (mut repeats, mut day, mut repeat_spend) = (0, 0.0, 0.0);
        let mut is_active = dropout == Dropout::AfterRepeatPurchases || random.unit() > leaving;
        while is_active {
            let next = day + gamma(&mut random, 1) / rate;
            if next > 360.0 {
                break;
            }
            (repeats, day) = (repeats + 1, next);
            repeat_spend += gamma(&mut random, 2) / spend_rate;
            is_active = random.unit() > leaving;
        }
        // Coarse days keep the number of distinct histories small.
        let history = history(repeats, ((day / 6.0).round() as u32 * 6).max(repeats), 360);
        repeat_buyer(history, repeat_spend)
    };
    (0..people).map(customer).collect()
}

#[test]
fn the_published_example_of_cdnow_is_reproduced() {
    let parameters = [0.242_594, 7.0 * 4.413_588, 0.792_935, 2.425_955];
    let cdnow = model(Dropout::AfterRepeatPurchases, parameters);
    assert_near(
        cdnow.expected_purchases(history(2, 213, 272), 273),
        1.226,
        0.000_5,
    );
    assert_near(
        cdnow.probability_active(history(2, 213, 272)),
        0.727,
        0.000_5,
    );
    assert_eq!(cdnow.probability_active(history(0, 0, 272)), 1.0);
    let modified = model(Dropout::AfterAnyPurchase, [1.0, 10.0, 1.0, 2.0]);
    assert_near(
        modified.probability_active(history(0, 0, 30)),
        1.0 / 3.0,
        1e-12,
    );
}

#[test]
fn expected_purchases_hold_at_the_pole_and_for_frequent_buyers() {
    // With r = a = b = 1, they are the integral of u / (1 + p u) over p, which is ln(1 + u).
    let pole = model(Dropout::AfterRepeatPurchases, [1.0, 10.0, 1.0, 1.0]);
    assert_near(
        pole.expected_purchases(history(0, 0, 0), 90),
        std::f64::consts::LN_10,
        1e-10,
    );
    // If no customer leaves, they are the posterior rate times the days.
    let loyal = model(Dropout::AfterAnyPurchase, [1.0, 10.0, 1e-9, 1e5]);
    let daily = loyal.expected_purchases(history(2_999, 2_999, 2_999), 3_650);
    assert_near(daily, 3_000.0 / 3_009.0 * 3_650.0, 1e-4);
    assert_eq!(
        pole.expected_purchases(history(2_000, 2_000, 9_000), 365),
        0.0
    );
}

#[test]
fn fitting_recovers_the_parameters_in_any_order() {
    for dropout in [Dropout::AfterRepeatPurchases, Dropout::AfterAnyPurchase] {
        let mut customers = simulate(3_000, dropout);
        let fitted = LifetimeModel::fit(&customers, dropout, true).unwrap();
        let (found, spend) = (fitted.purchases, fitted.spend.unwrap());
        assert_near(found.r / found.alpha, 0.025, 0.003);
        assert_near(found.a / (found.a + found.b), 0.25, 0.03);
        assert_near(spend.p, 2.0, 0.4);
        assert_near(spend.population_mean, 20.0, 1.0);
        let histories = Vec::from_iter(customers.iter().map(|one| one.history));
        let truth = model(dropout, [1.0, 40.0, 1.0, 3.0]).log_likelihood(&histories);
        assert_near(found.log_likelihood(&histories) - truth, 5.0, 5.0);

        let forecasts = fitted.forecasts(&customers[..40], 90).unwrap();
        for (customer, forecast) in customers.iter().zip(forecasts) {
            assert_eq!(fitted.forecasts(&[*customer], 90).unwrap(), [forecast]);
            assert_eq!(
                forecast.purchases,
                found.expected_purchases(customer.history, 90)
            );
        }
        customers.reverse();
        assert_eq!(LifetimeModel::fit(&customers, dropout, true), Ok(fitted));
    }
}

#[test]
fn subscribers_who_all_pay_the_same_get_a_plain_forecast() {
    let subscriber = |months: u32| Customer {
        history: history(months, 30 * months, 30 * months + 5),
        repeat_spend: 9.9 * f64::from(months),
        first_spend: Some(9.9),
        refunds: 0.0,
    };
    let customers = Vec::from_iter((0..120).map(|person| subscriber(6 + person % 12)));
    let fitted = LifetimeModel::fit(&customers, Dropout::AfterAnyPurchase, true).unwrap();
    let forecast = fitted.forecasts(&[subscriber(9)], 360).unwrap()[0];
    assert_near(forecast.probability_active, 1.0, 1e-4);
    assert_near(forecast.purchases, 11.83, 0.02);
    assert_near(forecast.spend.unwrap() / forecast.purchases, 9.9, 1e-3);
}

#[test]
fn a_search_that_ends_at_the_bound_does_not_chase_rounding_errors() {
    let histories =
        Vec::from_iter((6..18).map(|months| history(months, 30 * months, 30 * months + 5)));
    let evaluations = Cell::new(0);
    let loss = |[r, scale, a, b]: [f64; 4]| {
        evaluations.set(evaluations.get() + 1);
        -model(Dropout::AfterAnyPurchase, [r, 30.0 * scale, a, b]).log_likelihood(&histories) / 12.0
    };
    minimize(&loss).unwrap();
    assert!(evaluations.get() < 4_000, "{evaluations:?}");
}

#[test]
fn an_expected_value_lies_between_the_own_mean_and_that_of_all() {
    let spend = SpendModel {
        p: 2.0,
        q: 4.0,
        gamma: 30.0,
        population_mean: 20.0,
    };
    let value = |repeats, repeat_spend| {
        let history = history(repeats, repeats, 50);
        spend.expected_value(&repeat_buyer(history, repeat_spend))
    };
    // p (γ + x m) / (p x + q - 1)
    assert_near(value(3, 150.0), 2.0 * 180.0 / 9.0, 1e-12);
    assert_eq!(
        [value(0, 0.0), value(2, -5.0), value(2, f64::NAN)],
        [20.0; 3]
    );
    for (refunds, kept) in [(0.0, 1.0), (30.0, 0.75), (120.0, 0.0), (500.0, 0.0)] {
        let customer = Customer {
            first_spend: Some(120.0),
            refunds,
            ..repeat_buyer(history(0, 0, 50), 0.0)
        };
        assert_near(
            spend.expected_value(&customer),
            kept * 2.0 * 150.0 / 5.0,
            1e-12,
        );
    }
}

#[test]
fn too_little_data_and_impossible_input_are_errors() {
    let (dropout, repeat_spend) = (Dropout::AfterAnyPurchase, 0.0);
    let customers = |history| vec![repeat_buyer(history, repeat_spend); 100];
    let fit = |history| LifetimeModel::fit(&customers(history), dropout, true).unwrap_err();
    std::assert_matches!(
        fit(history(0, 0, 9)),
        Error::FewRepeatBuyers { found: 0, .. }
    );
    std::assert_matches!(
        fit(history(1, 5, 9)),
        Error::FewRepeatAmounts { found: 0, .. }
    );
    std::assert_matches!(fit(history(1, 10, 9)), Error::Input(_));
    let stored = |r| LifetimeModel {
        purchases: model(dropout, [r, 1.0, 1.0, 1.0]),
        spend: None,
    };
    assert_eq!(
        stored(1.0).forecasts(&[], 0),
        Err(Error::Horizon { maximum: 3_650 })
    );
    assert_eq!(stored(f64::NAN).forecasts(&[], 9), Err(Error::CorruptModel));
}
