//! Which profile template fits a person.

use futures::FutureExt;
use tagma_core::{
    Message, OneId, message,
    schema::TemplateDefinition,
    segment::{Expr, nearest},
};

use super::{
    person_sets::PersonSetQuery,
    plan_cache::{PlanCache, PlanSubject},
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{point::ReadPoint, template_order::in_trial_order},
    },
};

/// The template chosen for a person, if any, and the errors of the templates tried before it.
#[derive(Debug, Default)]
pub(super) struct Fitting {
    pub(super) template: Option<TemplateDefinition>,
    pub(super) problems: Vec<Message>,
}

/// The template of that name, or the first that fits the person.
///
/// # Errors
/// NotFound for an unknown name, with the nearest one; those of querying the shard.
pub(super) async fn fitting(
    context: &Context,
    point: &ReadPoint,
    plans: &PlanCache,
    person: OneId,
    name: Option<&str>,
) -> Result<Fitting> {
    let templates = in_trial_order(point.catalog.templates_at(point.index));
    if let Some(name) = name {
        return named(&templates, name);
    }
    if templates.is_empty() {
        return Ok(Fitting::default());
    }
    // Use the cluster's time zone, so that the choice of template does not depend on the caller's.
    let point = point.clone().in_zone(point.cluster_zone.clone());
    let prepare = async {
        let sets: Vec<Expr> = templates.iter().map(|known| known.expr.clone()).collect();
        let sets = PersonSetQuery::new(context, &point, &sets, &[]).await?;
        Ok(sets.into())
    };
    let plan = plans.plan(context, &point, PlanSubject::Templates, prepare.boxed());
    let plan = plan.await?;
    let found = plan.sets.ask(context, &point, &[person]).await?;
    let answers = found.into_values().flat_map(|answers| answers.holds);
    let mut fitting = Fitting::default();
    for (template, fits) in templates.iter().zip(answers) {
        match fits {
            Ok(false) => {}
            Ok(true) => {
                fitting.template = Some((*template).clone());
                break;
            }
            Err(problem) => {
                fitting.problems.push(message!(
                    "profile_template_undecided",
                    "cannot determine whether template `{name}` applies: {problem}",
                    name = template.name,
                    problem
                ));
            }
        }
    }
    Ok(fitting)
}

fn named(templates: &[&TemplateDefinition], name: &str) -> Result<Fitting> {
    let name = name.to_lowercase();
    let found = templates.iter().find(|known| known.name.as_str() == name);
    if let Some(template) = found {
        return Ok(Fitting {
            template: Some((*template).clone()),
            problems: Vec::new(),
        });
    }
    let near = nearest(&name, templates.iter().map(|known| known.name.as_str()));
    Err(Error::unknown("template", &name, near))
}
