//! The checks of campaign documents against the catalog, and the rights that an edit needs.

use tagma_channels::ContentTemplate;
use tagma_core::{
    AsOf, ErrorKind, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, apply_record_changes},
    message,
    segment::{bind, parse},
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::{
    ChannelView,
    campaign::{self, CampaignSpec, CampaignState, Message, Step, beyond_author, in_step, step_id},
    channel,
    coupon::pool_key,
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine, staging::staged::StagedCatalog},
};

type Problem = tagma_delivery::Error;

/// Checks campaigns against the definitions and channels as they will be.
pub(super) fn check_campaigns(
    campaigns: &[&CampaignSpec],
    catalog: &Catalog,
    documents: &ApplyDocuments,
    zone: &str,
) -> Result<()> {
    let mut records = catalog.records.clone();
    apply_record_changes(&mut records, catalog.applied, &documents.records)?;
    let channels = channel::list(records.iter())?;
    let rest = catalog.without(&documents.removed);
    let staged = StagedCatalog::new(&rest, documents, zone);
    let expression_problem = |text: &String| match parse(text) {
        Err(error) => Some(Problem::invalid(error.to_string())),
        Ok(expr) => {
            let bound = bind(&expr, &staged, AsOf(now_micros()), zone);
            let error = bound.err()?;
            Some(Problem::invalid(tagma_core::error::chain(&error)))
        }
    };
    let mut wrong = Vec::new();
    for spec in campaigns {
        let DeliveryInputs(mut others) = DeliveryInputs::of_campaign(spec);

        let mut problems = Vec::new();
        for (position, step) in spec.steps.iter().enumerate() {
            let DeliveryInputs(own) = DeliveryInputs::of_step(spec, step);
            others.retain(|text| !own.contains(text));
            let messages = step.messages().map(|one| check_message(one, &channels));
            let mut found = Vec::from_iter(messages.filter_map(Result::err));
            found.extend(missing_pools(spec, step, catalog));
            found.extend(own.iter().filter_map(expression_problem));
            let id = step_id(&spec.steps, position);
            problems.extend(found.iter().map(|problem| in_step(&id, problem)));
        }
        problems.extend(others.iter().filter_map(expression_problem));
        let about = |problem: &Problem| problem.to_message().about("campaign", &spec.name);
        wrong.extend(problems.iter().map(about));
    }
    wrong.dedup();
    if wrong.is_empty() {
        return Ok(());
    }
    let message = tagma_core::Message::join(&wrong, "\n");
    Err(Error::new(ErrorKind::Invalid, message))
}

fn check_message(message: &Message, channels: &[ChannelView]) -> Result<(), Problem> {
    let name = message.channel.to_lowercase();
    let channel = channels
        .iter()
        .find(|one| one.document.name.as_str() == name);
    let Some(channel) = channel.filter(|one| !one.is_sync) else {
        let problem = format!("there is no channel `{name}` that sends messages");
        return Err(Problem::invalid(problem));
    };
    let kind = channel.document.kind_info()?;
    if message.variants.is_empty() {
        ContentTemplate::compile(kind, &message.content)?;
    }
    for variant in &message.variants {
        let mut content = message.content.clone();
        content.extend(variant.content.clone());
        ContentTemplate::compile(kind, &content)?;
    }
    Ok(())
}

fn missing_pools(spec: &CampaignSpec, step: &Step, catalog: &Catalog) -> Vec<Problem> {
    let pools = spec.inputs_of(step).coupons.into_iter();
    let missing = pools.filter(|name| !catalog.records.contains_key(&pool_key(name)));
    let problem = |name| format!("there is no coupon pool `{name}`: create it first");
    missing.map(problem).map(Problem::invalid).collect()
}

/// Checks that both the caller and the user who started the campaign have the rights that an edit
/// needs, because a started campaign runs with that user's rights.
///
/// # Errors
/// PermissionDenied; Invalid for a tag that cannot be set.
#[tagma_macros::boxed]
pub(crate) async fn authorize_running_edit(context: &Context, spec: &CampaignSpec) -> Result<()> {
    let mut known = campaign::list(context.catalog().records.iter())?.into_iter();
    let Some(known) = known.find(|one| one.spec.name == spec.name) else {
        return Ok(());
    };
    let is_active = matches!(known.state, CampaignState::Running | CampaignState::Paused);
    if !is_active || !spec.is_edit_of(&known.spec) {
        return Ok(());
    }
    check_rights(context, spec).await?;
    let checked = match context.acting_for_author(&known.author) {
        Ok(author) => check_rights(&author, spec).await,
        Err(error) => Err(error),
    };
    checked.map_err(|error| beyond_author(&known.author, &error.into()).into())
}

async fn check_rights(context: &Context, spec: &CampaignSpec) -> Result<()> {
    let access = context.delivery_access().await;
    if !access.sees_inputs(&DeliveryInputs::of_campaign(spec)) {
        let message = message!(
            "edit_above_clearance",
            "campaign `{name}` would read data that is unknown or above the user's clearance",
            name = spec.name
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let catalog = context.catalog();
    for (position, step) in spec.steps.iter().enumerate() {
        let Some(change) = &step.set_tag else {
            continue;
        };
        context.caller.require(Permission::SetTags)?;
        // A tag that the same request defines is checked when it is first set.
        let tag = change.tag.to_lowercase();
        if catalog.tag_called(&tag, catalog.applied).is_none() {
            continue;
        }
        // Only the leader has the engine. A follower gets here only for a plan, and skips this.
        let engine = match LeaderEngine::get(context).await {
            Err(error) if error.kind() == ErrorKind::NotLeader => continue,
            other => other?,
        };
        let author = context.author();
        let checked = engine.check_tag_change(&author, spec, change).await;
        checked.map_err(|error| in_step(&step_id(&spec.steps, position), &error))?;
    }
    Ok(())
}

/// Makes edited campaigns use their new documents before the request returns. If that fails, each
/// campaign switches when the engine next processes it.
pub(super) async fn adopt_edits(context: &Context) {
    let adopted = match LeaderEngine::get(context).await {
        Ok(engine) => engine.adopt_edits().await.map_err(Error::from),
        Err(error) => Err(error),
    };
    if let Err(error) = adopted {
        tracing::warn!(%error, "an edit of a campaign has not taken effect yet");
    }
}
