//! `CampaignService.TestCampaign`.

use tagma_core::{ErrorKind, Value};
use tagma_delivery::campaign::{CampaignSpec, TrialInput, TrialStep};
use tagma_proto::pb::delivery::v1 as pb;

use super::{leader::person, messages::sms};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::{LeaderEngine, sample_event},
    },
};

pub(super) async fn test_campaign(
    context: &Context,
    request: pb::TestCampaignRequest,
) -> Result<pb::TestCampaignResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let spec = match (request.name.is_empty(), request.json.is_empty()) {
        (true, false) => CampaignSpec::parse(&request.json)?,
        (false, true) => {
            CampaignSpec::parse_stored(&access.campaign(&engine, &request.name)?.json)?
        }
        _ => {
            return Err(Error::new(
                ErrorKind::Invalid,
                "set either `name` or `json`",
            ));
        }
    };
    access.check_campaign(&spec)?;
    let oneid = Some(request.oneid).filter(|&raw| raw != 0);
    let input = TrialInput {
        oneid: oneid.map(person).transpose()?,
        choices: request.choices.into_iter().collect(),
        event: sample_event(context, &spec, &request.event).await?,
    };
    let author = context.author();
    let trial = engine.test_campaign(&author, &spec, &input).await?;
    context.spend_people(&[trial.oneid]).await?;
    let event = trial.event.into_iter().map(|(name, value)| match value {
        Value::Null => (name, String::new()),
        value => (name, value.to_text()),
    });
    Ok(pb::TestCampaignResponse {
        oneid: trial.oneid.get(),
        entry_problem: trial.entry_problem.unwrap_or_default().to_owned(),
        event: event.collect(),
        steps: trial.steps.into_iter().map(step).collect(),
    })
}

fn step(step: TrialStep) -> pb::TestedStep {
    let messages = step.messages.into_iter().enumerate();
    let messages = messages.map(|(index, (channel, preview))| pb::TestedMessage {
        channel,
        variant: preview.variant,
        content: preview.content.into_iter().collect(),
        skip_reason: preview.skip_reason,
        fallback: index > 0,
        sms: preview.sms.map(sms),
    });
    pb::TestedStep {
        id: step.id,
        kind: step.kind.to_owned(),
        reached_unix_us: step.reached,
        until_unix_us: step.until,
        edge: step.edge,
        target: step.target,
        cause: step.cause.to_owned(),
        choices: step.choices,
        messages: messages.collect(),
        task: step.task.map(|task| pb::TestedTask {
            assignee: task.assignee,
            reason: task.reason,
            text: task.text,
            due_unix_us: task.due,
        }),
    }
}
