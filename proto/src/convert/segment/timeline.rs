//! `sequence`, `funnel_step` and `path_step`, both ways.

use std::collections::BTreeSet;

use tagma_core::segment::{
    FunnelMode, FunnelRule, FunnelStep, PathRule, PathStep, Scalar, Sequence, SequencePattern,
};

use super::{
    enums::{mode_from, mode_to},
    error::Result,
    from_wire::{name_from, wrong_count},
    place::Place,
};
use crate::pb::segment::v1 as pb;

/// `sequence('pattern', table, …)`.
pub(super) fn sequence_from(
    sequence: &pb::Sequence,
    mut operands: Vec<Scalar>,
    place: Place<'_>,
) -> Result<Scalar> {
    let place = Place::Field(&place, "sequence");
    let filter = last(&mut operands, sequence.has_where);
    let pattern = SequencePattern::parse(&sequence.pattern);
    let pattern = pattern.map_err(|error| {
        let offset = error.offset;
        place.wrong(format!("`pattern`, byte {offset}: {error}"))
    })?;
    Ok(Scalar::Sequence(Box::new(Sequence {
        pattern,
        table: name_from(&sequence.table, place)?,
        conditions: operands,
        filter,
    })))
}

/// `funnel_step(window, table, …)`.
pub(super) fn funnel_step_from(
    funnel: &pb::FunnelStep,
    mut operands: Vec<Scalar>,
    place: Place<'_>,
) -> Result<Scalar> {
    let place = Place::Field(&place, "funnel_step");
    let filter = last(&mut operands, funnel.has_where);
    let exclusion = last(&mut operands, funnel.has_exclude);
    let modes = funnel.modes.iter();
    let modes = modes.map(|mode| mode_from(*mode, "modes", place));
    Ok(Scalar::FunnelStep(Box::new(FunnelStep {
        rule: FunnelRule {
            window: seconds(funnel.window_s),
            gap: funnel.gap_s.map(seconds),
            modes: modes.collect::<Result<BTreeSet<FunnelMode>>>()?,
        },
        table: name_from(&funnel.table, place)?,
        steps: operands,
        exclusion,
        filter,
    })))
}

/// `path_step(offset, table, start, …)`.
pub(super) fn path_step_from(
    path: &pb::PathStep,
    mut operands: Vec<Scalar>,
    place: Place<'_>,
) -> Result<Scalar> {
    let filter = last(&mut operands, path.has_where);
    let label = last(&mut operands, path.has_label);
    let [start] = <[Scalar; 1]>::try_from(operands)
        .map_err(|rest| wrong_count(place, "path_step", &["start"], rest.len()))?;
    Ok(Scalar::PathStep(Box::new(PathStep {
        offset: path.offset,
        table: name_from(&path.table, Place::Field(&place, "path_step"))?,
        start,
        label,
        filter,
        rule: PathRule {
            gap: path.gap_s.map(seconds),
            from_last: path.from_last,
            merges_repeats: path.merge_repeats,
        },
    })))
}

/// The message of a path's step, without its operands.
pub(super) fn path_step_to(path: &PathStep) -> pb::PathStep {
    pb::PathStep {
        table: path.table.to_string(),
        offset: path.offset,
        gap_s: path.rule.gap.map(i64::unsigned_abs),
        from_last: path.rule.from_last,
        merge_repeats: path.rule.merges_repeats,
        has_label: path.label.is_some(),
        has_where: path.filter.is_some(),
    }
}

/// What is out of range stays so, and is refused with the whole tree.
fn seconds(seconds: u64) -> i64 {
    i64::try_from(seconds).unwrap_or(i64::MAX)
}

fn last(operands: &mut Vec<Scalar>, is_there: bool) -> Option<Scalar> {
    operands.pop_if(|_| is_there)
}

/// A sequence's message, and its operands.
pub(super) fn sequence_to(sequence: &Sequence) -> (pb::Sequence, Vec<&Scalar>) {
    let message = pb::Sequence {
        pattern: sequence.pattern.to_string(),
        table: sequence.table.to_string(),
        has_where: sequence.filter.is_some(),
    };
    let operands = sequence.conditions.iter().chain(&sequence.filter);
    (message, operands.collect())
}

/// A funnel's message, and its operands.
pub(super) fn funnel_step_to(funnel: &FunnelStep) -> (pb::FunnelStep, Vec<&Scalar>) {
    let rule = &funnel.rule;
    let message = pb::FunnelStep {
        table: funnel.table.to_string(),
        window_s: rule.window.unsigned_abs(),
        gap_s: rule.gap.map(i64::unsigned_abs),
        modes: rule.modes.iter().map(|mode| mode_to(*mode)).collect(),
        has_exclude: funnel.exclusion.is_some(),
        has_where: funnel.filter.is_some(),
    };
    let operands = funnel
        .steps
        .iter()
        .chain(&funnel.exclusion)
        .chain(&funnel.filter);
    (message, operands.collect())
}
