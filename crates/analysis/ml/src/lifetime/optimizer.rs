//! Minimizes a function of a few log-parameters, by the simplex method of Nelder and Mead.

use std::ops::Range;

use crate::{Error, Result};

/// Parameters stay between e to the minus this and e to this. The likelihood has no maximum if, for
/// example, no customer ever leaves; the fit then ends near the bound, where predictions are those
/// of the limit.
const LOG_BOUND: f64 = 12.0;

const ITERATIONS_MAX: usize = 2_000;
const RESTARTS_MAX: usize = 8;

/// A simplex has converged when its losses differ by less than this, or than their rounding error.
const TOLERANCE: f64 = 1e-12;

/// The rounding error of a loss, relative to its largest parameter. It comes from differences of
/// `lgamma`, and exceeds [`TOLERANCE`] near the bound.
const ROUNDING_ERROR: f64 = 1e-14;

/// A restart that gains less than this confirms the minimum.
const RESTART_TOLERANCE: f64 = 1e-8;

/// A product in this range is far from overflow and underflow.
const SAFE_PRODUCTS: Range<f64> = 1e-100..1e100;

type Vertex<const N: usize> = (f64, [f64; N]);

/// The positive parameters that minimize `loss`, starting from ones. The loss must be a mean, so
/// that its scale does not depend on the number of people.
pub(super) fn minimize<const N: usize>(loss: &dyn Fn([f64; N]) -> f64) -> Result<[f64; N]> {
    let vertex = |point: [f64; N]| {
        let is_inside = point.iter().all(|log| log.abs() <= LOG_BOUND);
        let value = is_inside.then(|| loss(point.map(libm::exp)));
        let value = value.filter(|value| value.is_finite());
        (value.unwrap_or(f64::INFINITY), point)
    };
    let mut best = vertex([0.0; N]);
    // A simplex can collapse before it reaches the minimum.
    for _ in 0..RESTARTS_MAX {
        let before = best.0;
        best = descend(&vertex, best);
        if before - best.0 < RESTART_TOLERANCE {
            return Ok(best.1.map(libm::exp));
        }
    }
    Err(Error::NoConvergence)
}

/// The sum of the logarithms of positive numbers. A loss spends most of its time on such sums, so
/// this takes one logarithm of the product of many numbers.
pub(super) fn sum_of_logs(factors: impl Iterator<Item = f64>) -> f64 {
    let (sum, product) = factors.fold((0.0, 1.0), |(sum, product), factor| {
        let product = product * factor;
        if SAFE_PRODUCTS.contains(&product) {
            (sum, product)
        } else {
            (sum + libm::log(product), 1.0)
        }
    });
    sum + libm::log(product)
}

fn descend<const N: usize>(vertex: &dyn Fn([f64; N]) -> Vertex<N>, start: Vertex<N>) -> Vertex<N> {
    let mut simplex = vec![start];
    for axis in 0..N {
        let mut point = start.1;
        point[axis] -= 0.5_f64.copysign(point[axis]);
        simplex.push(vertex(point));
    }
    let between = |from: [f64; N], to: [f64; N], part: f64| {
        vertex(std::array::from_fn(|axis| {
            from[axis] + part * (to[axis] - from[axis])
        }))
    };
    let lower = |a: Vertex<N>, b: Vertex<N>| if b.0 < a.0 { b } else { a };
    for _ in 0..ITERATIONS_MAX {
        simplex.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (best, worst) = (simplex[0], simplex[N]);
        let largest = libm::exp(best.1.into_iter().fold(0.0, f64::max));
        if worst.0 - best.0 < TOLERANCE.max(ROUNDING_ERROR * largest) {
            break;
        }
        let sum = |axis: usize| simplex[..N].iter().map(|one| one.1[axis]).sum::<f64>();
        let center = std::array::from_fn(|axis| sum(axis) / N as f64);
        let reflected = between(center, worst.1, -1.0);
        if reflected.0 < best.0 {
            simplex[N] = lower(reflected, between(center, worst.1, -2.0));
        } else if reflected.0 < simplex[N - 1].0 {
            simplex[N] = reflected;
        } else {
            let nearer = lower(worst, reflected);
            simplex[N] = between(center, nearer.1, 0.5);
            if simplex[N].0 >= nearer.0 {
                simplex[N] = nearer;
                for other in &mut simplex[1..] {
                    *other = between(best.1, other.1, 0.5);
                }
            }
        }
    }
    simplex.into_iter().fold(start, lower)
}
