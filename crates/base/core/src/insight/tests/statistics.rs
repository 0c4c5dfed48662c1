//! Figures of statsmodels 0.14 and scipy 1.16: `proportions_ztest`, `multipletests("fdr_bh")`; the
//! interval by numpy, with the constant that docs/reference/insights.md names.

use crate::insight::{Contrast, Part, adjusted};

/// The people with the value and with any value, in the target and then in the rest; the expected
/// ratio and its interval; the expected z and p.
type Case = ([u64; 4], [f64; 3], [f64; 2]);

const CASES: [Case; 5] = [
    (
        [320, 1_000, 900, 4_500],
        [1.6, 1.436_778_949_557_881, 1.781_763_298_235_787_4],
        [8.261_654_859_303_22, 1.436_666_058_293_073_5e-16],
    ),
    (
        [5, 40, 3, 80],
        [
            3.333_333_333_333_333_5,
            0.838_496_936_865_773_4,
            13.251_224_450_077_84,
        ],
        [1.811_422_093_273_679_8, 0.070_075_538_593_341_33],
    ),
    (
        [150_000, 2_000_000, 900_000, 16_000_000],
        [
            1.333_333_333_333_333_3,
            1.326_332_163_019_291_5,
            1.340_371_459_989_936,
        ],
        [106.667_720_180_216_66, 0.0],
    ),
    (
        [12, 90_000, 400, 2_500_000],
        [
            0.833_333_333_333_333_4,
            0.469_306_079_678_148_97,
            1.479_726_077_532_803_2,
        ],
        [-0.623_226_524_189_537_5, 0.533_135_673_890_267_5],
    ),
    (
        [50, 50, 20, 30],
        [1.5, 1.164_666_574_299_527, 1.931_883_381_604_93],
        [4.364_357_804_719_848, 1.274_967_492_109_702_9e-5],
    ),
];

fn contrast([a, n, r, m]: [u64; 4]) -> Contrast {
    let part = |value, present| Part {
        value,
        present,
        all: present * 2,
    };
    Contrast {
        target: part(a, n),
        baseline: part(a + r, n + m),
        rest: part(r, m),
    }
}

fn close(found: f64, expected: f64) {
    let error = (found - expected).abs();
    assert!(error <= 1e-9 * expected.abs(), "{found}, not {expected}");
}

#[test]
fn intervals_and_tests_are_those_of_statsmodels() {
    for (counts, [ratio, low, high], [z, p]) in CASES {
        let contrast = contrast(counts);
        let interval = contrast.interval().expect("defined");
        close(interval.ratio, ratio);
        close(interval.low, low);
        close(interval.high, high);
        let significance = contrast.significance().expect("defined");
        close(significance.z, z);
        close(significance.p, p);
    }
}

#[test]
fn the_index_compares_shares_and_is_undefined_without_people() {
    // 30 % of the target, 20 % of the baseline; of all people 15 % and 10 %.
    let both = contrast([30, 100, 170, 900]);
    assert_eq!((both.tgi(), both.tgi_of_all()), (Some(150.0), Some(150.0)));
    let mut uneven = both;
    uneven.baseline.all = 4_000;
    assert_eq!(
        (uneven.tgi(), uneven.tgi_of_all()),
        (Some(150.0), Some(300.0))
    );
    assert_eq!(contrast([0, 100, 170, 900]).tgi(), Some(0.0));
    for nobody in [[0, 100, 0, 900], [0, 0, 170, 900]] {
        assert_eq!(contrast(nobody).tgi(), None, "{nobody:?}");
    }
    for one_sided in [[0, 100, 170, 900], [30, 100, 0, 900], [0, 0, 0, 0]] {
        assert_eq!(contrast(one_sided).interval(), None, "{one_sided:?}");
    }
    for undefined in [[0, 0, 170, 900], [30, 100, 0, 0], [0, 100, 0, 900]] {
        assert_eq!(contrast(undefined).significance(), None, "{undefined:?}");
    }
    // A value that only one side has is the greatest possible difference.
    for (one_sided, z) in [([176, 256, 0, 2_430], 42.282), ([0, 100, 170, 900], -4.770)] {
        let test = contrast(one_sided).significance().expect("defined");
        assert!((test.z - z).abs() < 0.001 && test.p < 1e-5, "{test:?}");
    }
    let everybody = contrast([100, 100, 900, 900]);
    assert_eq!(everybody.significance(), None);
    assert_eq!(
        everybody.interval().map(|i| (i.low, i.high)),
        Some((1.0, 1.0))
    );
}

#[test]
fn discoveries_are_those_of_benjamini_and_hochberg() {
    let p = [0.01, 0.04, 0.03, 0.005, 0.8, 0.2, 0.03];
    let expected = [
        0.035,
        0.056,
        0.0525,
        0.035,
        0.8,
        0.233_333_333_333_333_36,
        0.0525,
    ];
    for (found, expected) in adjusted(&p).into_iter().zip(expected) {
        close(found, expected);
    }
    assert!(adjusted(&[]).is_empty());
}
