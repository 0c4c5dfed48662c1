//! Purchase and lapse on CDNOW and The Complete Journey, judged on the period after "today".

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::json;
use tagma_core::schema::RowSelection;
use tagma_predict::{
    evaluation::Evaluation,
    features::{PredictionSpec, Sampling},
    model::Examples,
    propensity::{TrainingData, train},
};

use crate::{
    peer::Peer,
    pipeline::{Shop, matrix, rows_of},
};

#[derive(Debug, Clone, Copy, Serialize)]
struct Question {
    today: &'static str,
    horizon: u32,
    is_negated: bool,
    /// Eligible people bought within this many days.
    active_days: Option<u32>,
    /// Only purchases in this department count.
    department: Option<&'static str>,
}

const CDNOW_PURCHASE: Question = Question {
    today: "1998-04-01",
    horizon: 60,
    is_negated: false,
    active_days: None,
    department: None,
};

const CDNOW_LAPSE: Question = Question {
    horizon: 90,
    is_negated: true,
    active_days: Some(180),
    ..CDNOW_PURCHASE
};

const JOURNEY_PURCHASE: Question = Question {
    today: "2017-11-01",
    horizon: 30,
    department: Some("MEAT"),
    ..CDNOW_PURCHASE
};

const JOURNEY_LAPSE: Question = Question {
    is_negated: true,
    active_days: Some(90),
    department: None,
    ..JOURNEY_PURCHASE
};

impl Question {
    fn spec(self) -> PredictionSpec {
        let filter = self.department.map(|name| format!("department = '{name}'"));
        let days = self.active_days;
        PredictionSpec {
            outcome: RowSelection {
                filter,
                ..rows_of("purchases")
            },
            horizon_days: self.horizon,
            is_negated: self.is_negated,
            eligible: days.map(|_| RowSelection {
                days,
                ..rows_of("purchases")
            }),
            included: Vec::new(),
        }
    }
}

fn compare(shop: &mut Shop<'_>, data: &str, question: Question) -> TrainingData {
    let (periods, plan) = shop.plan(&question.spec());
    let examples = shop.training_data(&periods, &plan);
    let trained = train(&examples).expect("enough examples");
    let model = trained.model.expect("a model that may be published");
    let scores = shop.score(&plan, &model);

    let buyers = shop.query(&plan.spec.outcome_sql().expect("SQL"), 0);
    let buyers = BTreeSet::from_iter(buyers.iter().map(|row| &row[0]));
    let labels = scores
        .keys()
        .map(|person| buyers.contains(person) != question.is_negated);
    let (labels, scores) = (
        Vec::from_iter(labels),
        Vec::from_iter(scores.values().copied()),
    );
    let later = Evaluation::of(&scores, &labels, Sampling::ALL).expect("scores");
    let later = later.expect("both outcomes");

    // LightGBM also trains on the validation period, which is the most recent one.
    let cutoffs = [&[periods.validation], &periods.training[..]].concat();
    let (lightgbm, people, positive): (f64, usize, usize) =
        shop.peer.call(json!(["lightgbm", data, question, cutoffs]));
    let (reported, occurred, error) = (
        trained.report.model.auc,
        later.auc,
        later.calibration_error(),
    );
    println!(
        "{data} {question:?}\n  AUC reported {:.3}, occurred {:.3}, LightGBM {lightgbm:.3}; \
         recency in validation {:.3}; calibration error {error:.3}; {people} people, {} trees",
        reported.value,
        occurred.value,
        trained.report.baseline.auc.value,
        model.trees.tree_count(),
    );
    let positives = labels.iter().filter(|label| **label).count();
    assert_eq!((labels.len(), positives), (people, positive));
    assert!(occurred.value >= lightgbm - 0.02);
    assert!((reported.value - occurred.value).abs() <= 0.03);
    assert!(error <= 0.05);
    examples
}

/// Shuffles each period's labels independently. With the same permutation in every period, a person
/// would keep another one's habits, which a model can learn.
fn with_random_labels(data: &TrainingData, seed: u64) -> TrainingData {
    let mut state = seed;
    let mut shuffled = |examples: &Examples| {
        let mut labels = examples.labels().to_vec();
        for last in 1..labels.len() {
            // Knuth's linear congruential generator.
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            labels.swap(last, (state >> 33) as usize % (last + 1));
        }
        let (keys, features) = (examples.keys().to_vec(), examples.features().clone());
        Examples::new(keys, features, labels).expect("labels")
    };
    TrainingData {
        training: data.training.iter().map(&mut shuffled).collect(),
        validation: shuffled(&data.validation),
        ..*data
    }
}

fn compare_all(data: &str, questions: [Question; 2]) {
    let Some(mut peer) = Peer::start() else {
        return;
    };
    let mut shop = Shop::open(&mut peer, data, questions[0].today, 3, "kept");
    for question in questions {
        let examples = compare(&mut shop, data, question);
        for seed in 1..=5 {
            let random = train(&with_random_labels(&examples, seed)).expect("enough examples");
            assert!(random.model.is_none(), "{:?}", random.report.model.auc);
        }
    }
}

#[test]
fn cdnow_is_predicted_as_well_as_by_lightgbm_and_random_labels_are_not_published() {
    compare_all("master", [CDNOW_PURCHASE, CDNOW_LAPSE]);
}

#[test]
fn complete_journey_is_predicted_as_well_as_by_lightgbm_and_random_labels_are_not_published() {
    compare_all("journey", [JOURNEY_PURCHASE, JOURNEY_LAPSE]);
}

#[test]
fn later_rows_and_the_number_of_shards_change_no_feature_and_no_score() {
    let Some(mut peer) = Peer::start() else {
        return;
    };
    let results = [(1, "kept"), (3, "dropped"), (8, "changed")].map(|(shards, later_rows)| {
        let mut shop = Shop::open(
            &mut peer,
            "master",
            CDNOW_PURCHASE.today,
            shards,
            later_rows,
        );
        let (periods, plan) = shop.plan(&CDNOW_PURCHASE.spec());
        let data = shop.training_data(&periods, &plan);
        assert_ne!(data.sampling, Sampling::ALL);
        let model = train(&data).unwrap().model.unwrap();
        let (customers, scores) = (shop.customers(), shop.score(&plan, &model));
        let rows = shop.query(
            &plan
                .scoring_sql(&(0..plan.features.len()).collect())
                .unwrap(),
            0,
        );
        let features = matrix(&rows, 1);
        let people = rows.iter().enumerate().map(|(number, row)| {
            let bits = Vec::from_iter(features.row(number).into_iter().map(f32::to_bits));
            (
                customers[&row[0]].clone(),
                (bits, scores[&row[0]].to_bits()),
            )
        });
        (plan, model, BTreeMap::from_iter(people))
    });
    assert_eq!(results[0].2.len(), 23_570);
    assert!(results[0] == results[1] && results[0] == results[2]);
}
