//! Rejects a campaign that could not work: no row has its key, or no person has a task's owner.

use tagma_core::{
    ErrorKind, message,
    segment::{ExpressionInput, Warning},
};
use tagma_delivery::{campaign::CampaignSpec, inputs::quoted};

use super::audience::counted;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::point::{ReadPoint, ReadRequest},
    },
};

/// Checks a campaign that is about to start. Data that has not arrived yet stops nothing.
///
/// # Errors
/// Invalid, with the column or the tag that is empty.
#[tagma_macros::boxed]
pub(super) async fn reject_empty_inputs(context: &Context, spec: &CampaignSpec) -> Result<()> {
    let read = ReadRequest::at_least(context.catalog().applied);
    let point = &ReadPoint::resolve(context, &read).await?;
    let start = spec.event_start().map(|one| (&one.table, &one.key));
    let waits = spec.steps.iter().filter_map(|step| step.wait_for.as_ref());
    let waits = waits.filter_map(|wait| Some((wait.table.as_ref()?, &wait.key)));
    let keys = Vec::from_iter(start.into_iter().chain(waits));
    for (table, key) in keys {
        let Some(key) = key else {
            continue;
        };
        let rows = format!("SELECT 1 FROM {}", quoted(table));
        let with_key = format!("EXISTS ({rows} WHERE {} IS NOT NULL)", quoted(key));
        if is_never_true(context, point, with_key, format!("EXISTS ({rows})")).await {
            let message = message!(
                "campaign_key_empty",
                "no row of `{table}` has a value in the key `{key}`, so no row would count: \
                 choose another column as `key`, or remove it",
                table,
                key
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    }
    for task in Vec::from_iter(spec.steps.iter().flat_map(|step| &step.task)) {
        let tag = &task.assignee;
        if sets_tag(spec, tag) {
            continue;
        }
        // A live tag can get its first values from the rows that start the campaign.
        let definition = point.catalog.tag_called(&tag.to_lowercase(), point.index);
        let is_live = definition.is_some_and(|one| one.live);
        let among = start.filter(|_| is_live).map_or_else(
            || "TRUE".to_owned(),
            |(table, _)| format!("EXISTS (SELECT 1 FROM {})", quoted(table)),
        );
        let with_owner = format!("{} IS NOT NULL", quoted(tag));
        if is_never_true(context, point, with_owner, among).await {
            let message = message!(
                "campaign_assignee_empty",
                "no person has a value in tag `{tag}`, so no task would have an owner: give the \
                 tag values, or choose another one as `assignee`",
                tag
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    }
    Ok(())
}

fn sets_tag(spec: &CampaignSpec, tag: &str) -> bool {
    let mut changes = spec.steps.iter().flat_map(|step| &step.set_tag);
    changes.any(|change| change.tag.eq_ignore_ascii_case(tag))
}

/// Whether no person matches `condition`, although some match `among`. False if a count fails,
/// which the launch check reports, or if a tag is about to be refreshed.
async fn is_never_true(
    context: &Context,
    point: &ReadPoint,
    condition: String,
    among: String,
) -> bool {
    count(context, point, condition).await == Some(0)
        && count(context, point, among).await > Some(0)
}

async fn count(context: &Context, point: &ReadPoint, text: String) -> Option<u64> {
    let expr = ExpressionInput::Text(text).read().ok()?;
    let (people, warnings) = counted(context, point, &expr).await.ok()?;
    let is_due = |one: &Warning| {
        matches!(
            one,
            Warning::StaleTag {
                refreshing: true,
                ..
            }
        )
    };
    (!warnings.iter().any(is_due)).then_some(people)
}
