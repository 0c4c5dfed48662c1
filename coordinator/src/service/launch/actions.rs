//! The main part of a launch summary: each message or task, who gets it, and who is excluded.

use std::{cmp::Reverse, collections::BTreeMap};

use serde_json::Value as Json;
use tagma_core::{
    ErrorKind, Message, ToMessage, access::Permission, message, outbound::DeliveryPurpose,
    segment::ExpressionInput,
};
use tagma_delivery::{
    DeliveryPlan, Engine,
    campaign::{CampaignSpec, Step, step_id},
    spec::DeliverySpec,
};

use super::{Launch, audience::counted, check::reject_unworkable};
use crate::{
    error::Result,
    service::{
        Context,
        delivery::LeaderEngine,
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The approximate maximum number of people that the dry run of a campaign's step reads. A larger
/// audience is sampled.
const SAMPLE_PEOPLE: u64 = 100_000;
/// The most buckets into which a sample divides an audience.
const SAMPLE_BUCKETS_MAX: u64 = 1_000;
const OWNERS_SHOWN_MAX: usize = 10;
const CONTENT_CHARS_MAX: usize = 300;

/// One message, alert, task or outside set.
pub(crate) struct Action {
    pub(crate) title: Message,
    pub(crate) plan: DeliveryPlan,
    /// Lines of the summary that describe its content, and the owners of a task.
    pub(crate) facts: Vec<Message>,
}

/// What a launch would do.
#[derive(Default)]
pub(crate) struct Actions {
    pub(crate) actions: Vec<Action>,
    /// Facts about the launch as a whole.
    pub(crate) facts: Vec<Message>,
    /// The error that stops the launch, if any. There are no actions then.
    pub(crate) error: Option<Message>,
}

/// Makes the dry run of a launch, as the caller sees it.
///
/// # Errors
/// Those of the dry run, except Invalid, which becomes [`Actions::error`].
#[tagma_macros::boxed]
pub(crate) async fn plan_actions(context: &Context, launch: Launch<'_>) -> Result<Actions> {
    match dry_run(context, launch).await {
        Err(error) if error.kind() == ErrorKind::Invalid => Ok(Actions {
            error: Some(error.to_message()),
            ..Actions::default()
        }),
        other => other,
    }
}

async fn dry_run(context: &Context, launch: Launch<'_>) -> Result<Actions> {
    reject_unworkable(context, launch).await?;
    let mut planned = Actions::default();
    match launch {
        Launch::Campaign(spec) => return campaign(context, spec).await,
        Launch::Delivery(spec) => {
            let engine = LeaderEngine::get(context).await?;
            let plan = engine.plan_delivery(&context.author(), spec).await?;
            planned.actions.push(delivery(spec, plan));
        }
        // This needs a permission, because the number of omitted people can come from data above
        // the caller's clearance.
        Launch::Export(audience, usage) if context.caller.allows(Permission::ListMembers) => {
            let omission = usage.omission(context, audience).await?;
            planned.facts.extend(omission);
        }
        Launch::Export(..) | Launch::Audience(_) => {}
    }
    Ok(planned)
}

async fn campaign(context: &Context, spec: &CampaignSpec) -> Result<Actions> {
    let engine = LeaderEngine::get(context).await?;
    let point = ReadPoint::resolve(context, &ReadRequest::default()).await?;
    let everyone = spec.audience.as_deref().unwrap_or("TRUE");
    let expr = ExpressionInput::Text(everyone.to_owned()).read()?;
    let (people, _) = counted(context, &point, &expr).await?;
    let buckets = people.div_ceil(SAMPLE_PEOPLE).clamp(1, SAMPLE_BUCKETS_MAX);
    let mut planned = Actions::default();
    planned.facts.push(message!(
        "launch_campaign_audience",
        "{people} people can enter now; each step is counted as if they all reached it",
        people
    ));
    // The line breaks end trailing comments.
    let mut sample = format!("({everyone}\n)");
    if buckets > 1 {
        sample.push_str(&format!(" AND bucket(0, {buckets}, 1)"));
        planned.facts.push(message!(
            "launch_sampled",
            "the numbers of the steps are estimated from one person in {buckets}",
            buckets
        ));
    }
    let planner = StepPlanner {
        engine: &engine,
        author: context.author(),
        spec,
        scale: buckets,
    };
    for (position, step) in spec.steps.iter().enumerate() {
        let condition = step.only_if.as_deref().unwrap_or("TRUE");
        let audience = format!("{sample} AND ({condition}\n)");
        for mut action in planner.actions(step, &audience).await? {
            action.title = message!(
                "launch_step",
                "step {step}: {action}",
                step = step_id(&spec.steps, position),
                action = action.title
            );
            action.plan.audience *= buckets;
            action.plan.recipients *= buckets;
            for removed in &mut action.plan.removed {
                removed.people *= buckets;
            }
            action.plan.cost = action.plan.cost.map(|cost| cost * buckets as f64);
            planned.actions.push(action);
        }
    }
    Ok(planned)
}

struct StepPlanner<'a> {
    engine: &'a Engine,
    author: String,
    spec: &'a CampaignSpec,
    /// How many people each person in the sample represents.
    scale: u64,
}

impl StepPlanner<'_> {
    /// The planned actions of a step: its task, or its message and that message's fallback.
    async fn actions(&self, step: &Step, audience: &str) -> Result<Vec<Action>> {
        let Self {
            engine,
            author,
            spec,
            scale,
        } = self;
        let mut actions = Vec::new();
        if let Some(task) = &step.task {
            let (plan, owners) = engine.plan_for_staff(author, spec, step, audience).await?;
            let title = message!(
                "launch_task",
                "task for the owner in tag `{tag}` ({purpose})",
                tag = task.assignee,
                purpose = purpose(task.purpose())
            );
            let mut facts = vec![content("reason", &task.reason)];
            facts.extend((!task.text.is_empty()).then(|| content("text", &task.text)));
            facts.extend(owner_lines(owners, *scale));
            actions.push(Action { title, plan, facts });
        }
        for message in Vec::from_iter(step.messages()) {
            let own = DeliverySpec {
                audience: audience.to_owned(),
                holdout: spec.holdout,
                ..spec.delivery(message)
            };
            let mut action = if step.alert.is_some() {
                let (plan, _) = engine.plan_for_staff(author, spec, step, audience).await?;
                let title = message!(
                    "launch_alert",
                    "alert to staff on channel `{channel}`",
                    channel = own.channel
                );
                let facts = contents(&own);
                Action { title, plan, facts }
            } else {
                delivery(&own, engine.plan_message(author, &own).await?)
            };
            if !actions.is_empty() {
                action.title = message!(
                    "launch_fallback",
                    "if that does not arrive, {action}",
                    action = action.title
                );
            }
            actions.push(action);
        }
        Ok(actions)
    }
}

fn delivery(spec: &DeliverySpec, plan: DeliveryPlan) -> Action {
    let channel = &spec.channel;
    let purpose = purpose(spec.purpose());
    let title = match &spec.set {
        Some(set) => message!(
            "launch_sync",
            "set `{set}` on channel `{channel}` ({purpose})",
            set,
            channel,
            purpose
        ),
        None => message!(
            "launch_message",
            "message on channel `{channel}` ({purpose})",
            channel,
            purpose
        ),
    };
    let facts = contents(spec);
    Action { title, plan, facts }
}

fn purpose(purpose: DeliveryPurpose) -> Message {
    match purpose {
        DeliveryPurpose::Marketing => message!("launch_for_marketing", "marketing"),
        DeliveryPurpose::Service => message!("launch_for_service", "service"),
        DeliveryPurpose::Operations => message!("launch_for_operations", "operations"),
    }
}

/// The summary lines for a delivery's topic, the templates of its message and variants, and the
/// tags of a sync.
fn contents(spec: &DeliverySpec) -> Vec<Message> {
    let line = |field: &str, value: &Json| match value {
        Json::String(text) => content(field, text),
        other => content(field, &other.to_string()),
    };
    let mut lines = Vec::new();
    if let Some(topic) = &spec.topic {
        lines.push(message!("launch_topic", "topic: {topic}", topic));
    }
    for (field, value) in &spec.content {
        lines.push(line(field, value));
    }
    for variant in &spec.variants {
        for (field, value) in &variant.content {
            lines.push(line(&format!("{field} ({})", variant.name), value));
        }
    }
    if !spec.synced_tags.is_empty() {
        lines.push(content("tags", &spec.synced_tags.join(", ")));
    }
    lines
}

fn content(field: &str, source: &str) -> Message {
    let mut text = String::from_iter(source.chars().take(CONTENT_CHARS_MAX));
    if text.len() < source.len() {
        text.push('…');
    }
    message!("launch_content", "{field}: {text}", field, text)
}

/// Summary lines with the number of tasks: of the owners who have the most, of all other owners,
/// and without an owner.
fn owner_lines(mut owners: BTreeMap<String, u64>, scale: u64) -> Vec<Message> {
    let unowned = owners.remove("");
    let mut owners = Vec::from_iter(owners);
    owners.sort_by_key(|(_, tasks)| Reverse(*tasks));
    let others = owners.split_off(owners.len().min(OWNERS_SHOWN_MAX));
    let mut lines = Vec::new();
    for (owner, tasks) in owners {
        let tasks = tasks * scale;
        lines.push(message!(
            "launch_owner",
            "tasks of {owner}: {tasks}",
            owner,
            tasks
        ));
    }
    if !others.is_empty() {
        lines.push(message!(
            "launch_other_owners",
            "tasks of {owners} other owners: {tasks}",
            owners = others.len(),
            tasks = others.iter().map(|(_, tasks)| tasks * scale).sum::<u64>()
        ));
    }
    if let Some(tasks) = unowned {
        let tasks = tasks * scale;
        lines.push(message!(
            "launch_no_owner",
            "tasks without an owner: {tasks}",
            tasks
        ));
    }
    lines
}
