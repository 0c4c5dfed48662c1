//! How far people come through the steps of a funnel.

use tagma_core::{
    ErrorKind,
    insight::TagCounts,
    segment::{CompareOp, Expr, ExpressionInput, FunnelStep, Literal, Scalar, print, print_scalar},
};

use crate::{
    Error, Host, Insight, Result, TagGroups,
    distributions::{InsightQuery, count, known, of_audience, refuse_nobody},
    funnel_split::{self, FunnelGroup, FunnelSplit},
};

/// The people of an audience by the step to which they came.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Funnel {
    /// People in the audience.
    pub people: u64,
    /// One per step.
    pub bars: Vec<Bar>,
    /// Per tag, with a count for the audience and then for each bar.
    pub tags: Vec<TagCounts>,
    /// The funnel by the values of a step's property, if that was requested.
    pub groups: Vec<FunnelGroup>,
}

/// People who came to a step, or farther.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bar {
    /// The condition of the step.
    pub step: String,
    /// The number of people.
    pub people: u64,
    /// The same people as an expression.
    pub segment: String,
}

/// People of an audience by the steps of a funnel, and those by the values of tags.
///
/// # Errors
/// As [`crate::distribution`]; Invalid for what is no `funnel_step(…)`.
#[tagma_macros::boxed]
pub async fn funnel(
    host: &dyn Host,
    funnel: ExpressionInput,
    audience: Option<ExpressionInput>,
    tags: &[TagGroups],
    split: Option<FunnelSplit>,
) -> Result<Insight<Funnel>> {
    let point = &*host.snapshot().await?;
    let Expr::Leaf(Scalar::FunnelStep(funnel)) = funnel.read()? else {
        let message = "the expression is not a funnel: use funnel_step(window, table, step, …) \
                       on its own, without a comparison";
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let audience = audience.map_or(Ok(Expr::All), ExpressionInput::read)?;
    let sets = step_sets(&funnel, &audience);
    let mut exprs = vec![&audience];
    exprs.extend(&sets);
    let question = InsightQuery {
        point,
        bound: point.bind(&exprs)?,
        tags,
        overlaps: false,
    };
    let counted = count(question).await?;
    refuse_nobody("the audience", &counted.answer.sizes, 0, point)?;
    let groups = match &split {
        Some(split) => funnel_split::groups(point, &funnel, &audience, split).await?,
        None => Vec::new(),
    };
    counted.try_map(|counted| {
        Ok(Funnel {
            people: counted.sizes[0],
            bars: bars(&funnel, &sets, &counted.sizes[1..]),
            tags: known(tags, counted.tags)?,
            groups,
        })
    })
}

/// For each step, the people of the audience who reached it.
pub(crate) fn step_sets(funnel: &FunnelStep, audience: &Expr) -> Vec<Expr> {
    Vec::from_iter((1..=funnel.steps.len()).map(|step| came_to(funnel, step, audience)))
}

/// The bars of the [`step_sets`] and their sizes.
pub(crate) fn bars(funnel: &FunnelStep, sets: &[Expr], sizes: &[u64]) -> Vec<Bar> {
    let bars = funnel.steps.iter().zip(sets).zip(sizes);
    Vec::from_iter(bars.map(|((step, set), people)| Bar {
        step: print_scalar(step),
        people: *people,
        segment: print(set),
    }))
}

/// Those of the audience who came to a step, or farther.
pub(crate) fn came_to(funnel: &FunnelStep, step: usize, audience: &Expr) -> Expr {
    let far = Expr::Leaf(Scalar::Compare {
        op: CompareOp::GtEq,
        left: Box::new(Scalar::FunnelStep(Box::new(funnel.clone()))),
        right: Box::new(Scalar::Literal(Literal::Int(step as i128))),
    });
    of_audience(audience, far)
}
