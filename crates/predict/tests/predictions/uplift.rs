//! Visits after the women's e-mail of Kevin Hillstrom's experiment, beside two-model baselines.

use std::env;

use serde_json::json;
use tagma_predict::{
    model::{Examples, FeatureMatrix},
    uplift::{Experiment, train},
};

use crate::peer::Peer;

/// Names the experiment's CSV file, which no package includes.
const FILE_VARIABLE: &str = "TAGMA_HILLSTROM";

const SPLITS: usize = 10;

/// Per person: the group, the visit, and the features.
type Rows = Vec<Vec<f32>>;

fn features(rows: &Rows, people: &[usize]) -> FeatureMatrix {
    let column = |at: usize| people.iter().map(|person| rows[*person][at]).collect();
    FeatureMatrix::new((2..rows[0].len()).map(column).collect()).expect("equal columns")
}

fn experiment(rows: &Rows, people: &[usize]) -> Experiment {
    let [treated, control] = [1.0, 0.0].map(|group| {
        let own = Vec::from_iter(people.iter().copied().filter(|one| rows[*one][0] == group));
        let keys = own.iter().map(|person| *person as u64).collect();
        let labels = own.iter().map(|person| rows[*person][1] == 1.0).collect();
        Examples::new(keys, features(rows, &own), labels).expect("examples")
    });
    Experiment { treated, control }
}

#[test]
fn hillstrom_is_ranked_as_well_as_by_two_models_of_scikit_learn() {
    let Ok(file) = env::var(FILE_VARIABLE) else {
        println!("skipped: needs Hillstrom's CSV file in {FILE_VARIABLE}");
        return;
    };
    let Some(mut peer) = Peer::start() else {
        return;
    };
    let rows: Rows = peer.call(json!(["hillstrom", file]));
    let mut results: Vec<[f64; 3]> = Vec::new();
    for split in 0..SPLITS {
        // The file is in random order. Each split tests 30% of the people.
        let (tested, fitted): (Vec<usize>, Vec<usize>) =
            (0..rows.len()).partition(|person| (person + split) % SPLITS < 3);
        let trained = train(&experiment(&rows, &fitted)).unwrap();
        let model = trained
            .model
            .unwrap_or_else(|| panic!("{:?}", trained.qini.coefficient));
        let effects = model.effects(&features(&rows, &tested)).unwrap();
        results.push(peer.call(json!(["qini", file, tested, effects])));
    }
    let [ours, logistic, boosted] = [0, 1, 2].map(|model| {
        let mean = results.iter().map(|one| one[model]).sum::<f64>() / SPLITS as f64;
        let squares = results.iter().map(|one| (one[model] - mean).powi(2));
        (mean, (squares.sum::<f64>() / (SPLITS - 1) as f64).sqrt())
    });
    println!(
        "Qini, mean and deviation: {ours:.5?}; logistic {logistic:.5?}; boosted {boosted:.5?}"
    );
    for (mean, deviation) in [logistic, boosted] {
        assert!(ours.0 >= mean - deviation);
    }

    let all = train(&experiment(&rows, &Vec::from_iter(0..rows.len()))).unwrap();
    println!("all people: {:.5?}", all.qini.coefficient);
    // The published visit rates are 15.140% and 10.617%.
    assert!((all.average_effect.value - 0.045_23).abs() < 1e-5);
    assert!((all.qini.coefficient.low..all.qini.coefficient.high).contains(&ours.0));
    let few = train(&experiment(&rows, &Vec::from_iter(0..1_500))).unwrap();
    assert!(few.model.is_none());
}
