//! The conditions of tags without SQL: checked when a tag is defined, and bound for every run.

use std::collections::BTreeMap;

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, Message, ToMessage,
    job::{RulePlan, ShardPlan},
    message,
    schema::{ExperimentForm, ModelMethod, Name, TagDefinition},
    segment::{Expr, Scope, bind, bind_many, references},
};
use tagma_lookalike::check_score_tag;

use crate::{
    error::{Error, Result},
    query::CatalogScope,
};

const OVER_EVERYBODY: &str = "top() and sample() cannot be used in a rule, which evaluates one \
                              person at a time: compare with a value, or use bucket() to sample";

const LIST_IN_LIVE_RULE: &str = "list() cannot be used in a live tag, even through a segment: \
    remove `live`, or combine the tag with the list in a segment";

pub(in crate::service) const VERSION_IN_RULE: &str = "previous() and at_version() cannot be used \
    to compute a tag, even through a segment: freeze their people as a list instead";

/// Whether a valid expression, or a segment in it, selects a tag version. A tag run reads only one
/// version of each input.
pub(in crate::service) fn selects_versions(expr: &Expr, scope: &dyn Scope) -> bool {
    let nested = references(expr).into_iter();
    let mut nested = nested.filter_map(|name| scope.segment(name.as_str()));
    !expr.tag_versions().is_empty() || nested.any(|saved| selects_versions(&saved.expr, scope))
}

/// Checks a tag's rules, and the conditions of its model or lookalike, by binding each by itself.
///
/// # Errors
/// Invalid with the first problem of a model or lookalike, or with every wrong rule and its line.
pub(in crate::service) fn check_rules(
    tag: &TagDefinition,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<()> {
    let zone = tag.timezone.as_deref().unwrap_or(zone);
    if let Some(form) = tag.lookalike() {
        check_score_tag(&tag.name, form, scope, as_of, zone)?;
        if selects_versions(&form.source_expr, scope) {
            let diagnostic = Diagnostic::new("version_in_rule");
            return Err(Error::new(ErrorKind::Invalid, VERSION_IN_RULE).with_diagnostic(diagnostic));
        }
    }
    if tag.model().is_some() {
        for condition in bound_conditions(tag, scope) {
            check_model_condition(&tag.name, condition, scope, as_of, zone)?;
        }
    }
    let (mut wrong, mut first) = (Vec::new(), Diagnostic::default());
    for (number, rule) in (1_usize..).zip(&tag.rules) {
        let (told, diagnostic) = match bind(&rule.expr, scope, as_of, zone) {
            Ok(_) if selects_versions(&rule.expr, scope) => (
                Error::new(ErrorKind::Invalid, VERSION_IN_RULE),
                Diagnostic::new("version_in_rule"),
            ),
            Ok((plan, _)) if tag.live && plan.root.list().is_some() => (
                Error::new(ErrorKind::Invalid, LIST_IN_LIVE_RULE),
                Diagnostic::new("list_in_live_rule"),
            ),
            Ok((plan, _)) if plan.root.selection().is_none() => continue,
            Ok(_) => (
                Error::new(ErrorKind::Invalid, OVER_EVERYBODY),
                Diagnostic::new("selection_in_rule"),
            ),
            Err(error) => (Error::wrap(error.kind(), &error), error.diagnostic()),
        };
        if wrong.is_empty() {
            first = diagnostic.with("rule", number);
        }
        let line = match rule.line {
            // A stored definition has no line numbers.
            0 => String::new(),
            line => format!(" (line {line})"),
        };
        wrong.push(format!("rule {number}{line}: {told}"));
    }
    match wrong.is_empty() {
        true => Ok(()),
        false => Err(Error::new(ErrorKind::Invalid, wrong.join("\n")).with_diagnostic(first)),
    }
}

/// The conditions of a tag that must bind. An uplift tag may be defined before its campaign, and so
/// before the table with the campaign's entries, which its last condition reads.
fn bound_conditions<'t>(tag: &'t TagDefinition, scope: &dyn Scope) -> Vec<&'t Expr> {
    let mut conditions: Vec<&Expr> = tag.conditions().collect();
    if let Some(ModelMethod::Uplift(ExperimentForm::Campaign { entries, .. })) =
        tag.model().map(|form| &form.method)
        && scope.table(entries.table.as_str()).is_none()
    {
        conditions.pop();
    }
    conditions
}

fn check_model_condition(
    tag: &Name,
    condition: &Expr,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<()> {
    let invalid = |message: Message| Error::new(ErrorKind::Invalid, message);
    let bound = bind(condition, scope, as_of, zone);
    let (plan, _) = bound.map_err(|error| invalid(error.to_message()))?;
    if selects_versions(condition, scope) {
        let diagnostic = Diagnostic::new("version_in_rule");
        return Err(invalid(Message::new(VERSION_IN_RULE, diagnostic)));
    }
    if plan.root.selection().is_some() || plan.tags.iter().any(|slot| slot.name == *tag) {
        return Err(invalid(message!(
            "model_group_not_fixed",
            "`treated` and `control` cannot use top(), sample() or the tag's own values: name \
             the tag or the lists that record who got the message"
        )));
    }
    Ok(())
}

/// The bound conditions of each tag of a run that has any. A lookalike tag's plan is replaced
/// later, by training. A tag in `live_as_of` uses that time instead of `as_of`.
///
/// # Errors
/// As [`check_rules`]: what they name may have changed since they were defined.
pub(in crate::service) fn rule_plans(
    tags: &[TagDefinition],
    scope: &CatalogScope<'_>,
    as_of: AsOf,
    live_as_of: &BTreeMap<Name, AsOf>,
    zone: &str,
) -> Result<Vec<RulePlan>> {
    let mut plans = Vec::new();
    for tag in tags.iter().filter(|tag| tag.has_conditions()) {
        let told = |error: Error| error.about("tag", &tag.name);
        let scope = scope.in_run(tags, tag);
        let as_of = live_as_of.get(&tag.name).copied().unwrap_or(as_of);
        check_rules(tag, &scope, as_of, zone).map_err(told)?;
        let own = tag.timezone.as_deref().unwrap_or(zone);
        let conditions = bound_conditions(tag, &scope);
        let bound = bind_many(&conditions, &scope, as_of, own);
        let bound = bound.map_err(|error| Error::new(error.kind(), error.to_message()))?;
        plans.push(RulePlan {
            tag: tag.name.clone(),
            conditions: ShardPlan {
                predicates: bound.predicates,
                tags: bound.tags,
                rows: bound.rows,
                as_of,
                within: None,
            },
            model: None,
            scoring: Vec::new(),
        });
    }
    Ok(plans)
}
