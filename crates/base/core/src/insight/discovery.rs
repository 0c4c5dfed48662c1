//! Corrects p-values for multiple testing.

/// The Benjamini–Hochberg (1995) adjusted p-values, in the order given: for each test, the lowest
/// false discovery rate at which it is significant.
pub fn adjusted(p: &[f64]) -> Vec<f64> {
    let mut order: Vec<usize> = (0..p.len()).collect();
    order.sort_by(|a, b| p[*a].total_cmp(&p[*b]));
    let mut rates = vec![1.0; p.len()];
    let mut least: f64 = 1.0;
    for (before, index) in order.into_iter().enumerate().rev() {
        least = least.min(p[index] * p.len() as f64 / (before + 1) as f64);
        rates[index] = least;
    }
    rates
}
