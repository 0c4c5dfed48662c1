//! The target group index (TGI) of every value of some tags, highest first.

use std::cmp::Ordering;

use super::{
    contrast::{Contrast, Part},
    discovery::adjusted,
    group::Group,
    inquiry::Counted,
};

/// The default minimum support: a value is tested for significance only if this many people of the
/// target and the rest together have it.
pub const SUPPORT_MIN: u64 = 100;

/// The baseline that a target is compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Against {
    /// The population. The inquiry's sets are the population and the target.
    Everybody,
    /// All people outside the target. The inquiry's sets are the population and the target.
    Rest,
    /// Another set. The inquiry's sets are the union of both, the target and the other set.
    Others,
}

/// One value of one tag.
#[derive(Debug, Clone, PartialEq)]
pub struct ValueTgi {
    /// Number of the tag in the inquiry.
    pub tag: usize,
    /// The value or bin.
    pub group: Group,
    /// The counts, from which the index and the statistics are computed.
    pub contrast: Contrast,
    /// Whether enough people have the value for its figures to be tested.
    pub supported: bool,
    /// The p-value, adjusted for multiple testing over all tested values of the result.
    pub q: Option<f64>,
}

/// The result of a TGI analysis.
#[derive(Debug, Clone, PartialEq)]
pub struct Tgi {
    /// People in the target.
    pub target: u64,
    /// People in the baseline.
    pub baseline: u64,
    /// Those of the baseline who are not in the target.
    pub rest: u64,
    /// Values with enough support first; then by descending index, with undefined ones last.
    pub values: Vec<ValueTgi>,
}

/// Computes the index of every counted value.
pub fn tgi(counted: &Counted, against: Against, support_min: u64) -> Tgi {
    let (target, baseline, rest) = sides(&counted.sizes, against);
    let mut values = Vec::new();
    for (tag, counts) in counted.tags.iter().enumerate() {
        let Some(counts) = counts else { continue };
        let present = sides(&counts.present, against);
        for (group, people) in &counts.groups {
            let value = sides(people, against);
            let part = |value, present, all| Part {
                value,
                present,
                all,
            };
            let contrast = Contrast {
                target: part(value.0, present.0, target),
                baseline: part(value.1, present.1, baseline),
                rest: part(value.2, present.2, rest),
            };
            values.push(ValueTgi {
                tag,
                group: group.clone(),
                contrast,
                supported: contrast.support() >= support_min,
                q: None,
            });
        }
    }
    judge(&mut values);
    values.sort_by(most_telling);
    Tgi {
        target,
        baseline,
        rest,
        values,
    }
}

/// The target, baseline and rest counts, from the counts per set. The first set is the union.
fn sides(counts: &[u64], against: Against) -> (u64, u64, u64) {
    let count = |set: usize| counts.get(set).copied().unwrap_or(0);
    let (union, target) = (count(0), count(1));
    let rest = union.saturating_sub(target);
    let baseline = match against {
        Against::Everybody => union,
        Against::Rest => rest,
        Against::Others => count(2),
    };
    (target, baseline, rest)
}

fn judge(values: &mut [ValueTgi]) {
    let tested = values
        .iter()
        .enumerate()
        .filter(|(_, value)| value.supported);
    let tested = tested.filter_map(|(at, value)| Some((at, value.contrast.significance()?.p)));
    let (places, p): (Vec<usize>, Vec<f64>) = tested.unzip();
    for (place, q) in places.into_iter().zip(adjusted(&p)) {
        values[place].q = Some(q);
    }
}

fn most_telling(a: &ValueTgi, b: &ValueTgi) -> Ordering {
    let index = |value: &ValueTgi| value.contrast.tgi().unwrap_or(-1.0);
    let by_support = b.supported.cmp(&a.supported);
    by_support
        .then_with(|| index(b).total_cmp(&index(a)))
        .then_with(|| b.contrast.target.value.cmp(&a.contrast.target.value))
        .then_with(|| a.tag.cmp(&b.tag))
        .then_with(|| a.group.cmp(&b.group))
}
