//! The checklist of a launch, and the policy that makes its warnings errors.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message, ToMessage,
    access::Permission,
    message,
    outbound::Medium,
    schema::Name,
    segment::{Expr, ExpressionInput, Warning, parse, print},
};
use tagma_delivery::{
    DELIVERY_POLICY_KEY, DeliveryPolicy, Engine,
    campaign::{CampaignSpec, Start},
    consent::ConsentColumn,
    inputs::DeliveryInputs,
    spec::{DeliverySpec, Goal},
};

use super::{
    ambiguity::reject_ambiguous,
    audience::{counted, late_sources, placeholder_date, recurring_dates},
    empty_inputs::reject_empty_inputs,
    omissions::ExportUse,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::{
            LeaderEngine, consent_warnings, input_changes::Dependencies, program::purchase_goal,
        },
        read::point::{ReadPoint, ReadRequest},
    },
};

/// What is about to use an audience.
#[derive(Clone, Copy)]
pub(crate) enum Launch<'a> {
    /// A freeze of this expression, or an export whose use does not matter.
    Audience(&'a str),
    Export(&'a str, ExportUse),
    Delivery(&'a DeliverySpec),
    Campaign(&'a CampaignSpec),
}

/// The result of the launch check.
#[derive(Default)]
pub(crate) struct Checklist {
    /// Each topic that applies, with its warnings.
    pub(crate) topics: Vec<(&'static str, Vec<Message>)>,
    /// The topics for which nothing is configured, such as a goal, so that there is nothing to
    /// check.
    pub(crate) unset: BTreeSet<&'static str>,
    /// Whether the policy makes warnings errors.
    pub(crate) is_strict: bool,
    /// Advice, which no policy makes an error.
    pub(super) suggestions: Vec<Message>,
}

struct Checker<'a> {
    context: &'a Context,
    point: ReadPoint,
    waits_for_tags: bool,
    topics: Vec<(&'static str, Vec<Message>)>,
    unset: BTreeSet<&'static str>,
    suggestions: Vec<Message>,
}

/// Checks a launch as the caller sees it. Only the leader can check a send or a campaign, or knows
/// of failing connectors.
///
/// # Errors
/// Those of counting its expressions; NotFound for a channel or a coupon pool.
#[tagma_macros::boxed]
pub(crate) async fn check_launch(context: &Context, launch: Launch<'_>) -> Result<Checklist> {
    let read = ReadRequest::at_least(context.catalog().applied);
    let mut checker = Checker {
        context,
        point: ReadPoint::resolve(context, &read).await?,
        waits_for_tags: !matches!(launch, Launch::Audience(_) | Launch::Export(..)),
        topics: vec![("audience", Vec::new()), ("tags", Vec::new())],
        unset: BTreeSet::new(),
        suggestions: Vec::new(),
    };
    match launch {
        Launch::Audience(expr) | Launch::Export(expr, _) => {
            checker
                .inputs(DeliveryInputs(vec![expr.to_owned()]), BTreeSet::new())
                .await?;
        }
        Launch::Delivery(spec) => {
            let people = checker
                .inputs(DeliveryInputs::of_delivery(spec), BTreeSet::new())
                .await?;
            if spec.set.is_none() {
                checker.goal(spec.goal.as_ref(), spec.holdout).await?;
            }
            checker
                .message(&*LeaderEngine::get(context).await?, spec, people, false)
                .await?;
        }
        Launch::Campaign(spec) => checker.campaign(spec).await?,
    }
    Ok(Checklist {
        topics: checker.topics,
        unset: checker.unset,
        is_strict: is_strict(context)?,
        suggestions: checker.suggestions,
    })
}

/// The warnings of a launch that is about to happen, followed by suggestions.
///
/// # Errors
/// Those of [`reject_unworkable`]. Under a strict policy, also Invalid if there are warnings, and
/// those of [`check_launch`].
pub(crate) async fn enforce_launch_check(
    context: &Context,
    launch: Launch<'_>,
) -> Result<Vec<Message>> {
    reject_unworkable(context, launch).await?;
    let is_strict = is_strict(context)?;
    // The warnings need `count`, because they can say how many people have a value.
    let may_count = context.caller.allows(Permission::Count);
    let checklist = match check_launch(context, launch).await {
        Ok(checklist) => checklist,
        Err(error) if is_strict => return Err(error),
        Err(error) => {
            let warning = message!(
                "launch_not_checked",
                "the launch check failed: {error}",
                error
            );
            return Ok(vec![warning]);
        }
    };
    let topics = checklist.topics.into_iter();
    let mut warnings = Vec::from_iter(topics.flat_map(|(_, found)| found));
    if !may_count && !warnings.is_empty() {
        warnings = vec![message!(
            "launch_needs_count",
            "the launch check has warnings, which need the permission `count`"
        )];
    }
    if warnings.is_empty() || !is_strict {
        warnings.extend(checklist.suggestions);
        return Ok(warnings);
    }
    let message = message!(
        "launch_rejected",
        "the delivery policy allows no launch with warnings: {warnings}",
        warnings = Message::join(&warnings, "; ")
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

/// Checks an export or a freeze, if the caller wants its warnings or the policy is strict.
///
/// # Errors
/// As [`enforce_launch_check`].
pub(crate) async fn enforce_audience_check(
    context: &Context,
    audience: &ExpressionInput,
    wants_warnings: bool,
) -> Result<Vec<Message>> {
    if !wants_warnings && !is_strict(context)? {
        return Ok(Vec::new());
    }
    let text = print(&audience.clone().read()?);
    enforce_launch_check(context, Launch::Audience(&text)).await
}

/// Rejects what no policy allows: a launch that would depend on a guess, or could not work.
///
/// # Errors
/// Invalid.
pub(super) async fn reject_unworkable(context: &Context, launch: Launch<'_>) -> Result<()> {
    reject_ambiguous(context, launch).await?;
    if let Launch::Campaign(spec) = launch {
        reject_empty_inputs(context, spec).await?;
    }
    Ok(())
}

fn is_strict(context: &Context) -> Result<bool> {
    Ok(DeliveryPolicy::of(context.catalog().records.get(DELIVERY_POLICY_KEY))?.strict)
}

impl Checker<'_> {
    /// Adds a topic to the checklist, with the warnings in `found` that it does not have yet.
    fn add(&mut self, topic: &'static str, found: impl IntoIterator<Item = Message>) {
        let position = self.topics.iter().position(|(own, _)| *own == topic);
        let position = position.unwrap_or_else(|| {
            self.topics.push((topic, Vec::new()));
            self.topics.len() - 1
        });
        let known = &mut self.topics[position].1;
        for warning in found {
            if !known.contains(&warning) {
                known.push(warning);
            }
        }
    }

    fn add_unset(&mut self, topic: &'static str) {
        self.add(topic, None);
        self.unset.insert(topic);
    }

    /// Records that marketing uses `medium`. The consent topic is unset if no bound column covers
    /// it.
    fn marketing(&mut self, medium: Medium, topic: Option<&str>) -> Result<()> {
        self.add("consent", None);
        let columns = ConsentColumn::bound(&self.context.catalog())?;
        let applies = |column: &ConsentColumn| {
            let has_topic = column.topic.is_empty() || topic.is_none_or(|one| one == column.topic);
            has_topic && column.medium.covers(medium)
        };
        if !columns.iter().any(applies) {
            self.add_unset("consent");
        }
        Ok(())
    }

    fn suggest(&mut self, found: impl IntoIterator<Item = Message>) {
        for suggestion in found {
            if !self.suggestions.contains(&suggestion) {
                self.suggestions.push(suggestion);
            }
        }
    }

    async fn campaign(&mut self, spec: &CampaignSpec) -> Result<()> {
        let waits = spec
            .steps
            .iter()
            .filter_map(|step| step.wait_until.as_ref());
        let yearly = waits.filter(|wait| wait.yearly);
        let yearly =
            BTreeSet::from_iter(yearly.filter_map(|wait| Name::new(wait.tag.as_ref()?).ok()));
        let mut people = self
            .inputs(DeliveryInputs::of_campaign(spec), yearly)
            .await?;
        if matches!(spec.start, Start::Enters(_) | Start::Event(_)) {
            // The number of people who will enter is unknown, so assume one.
            people = 1;
        }
        self.goal(spec.goal.as_ref(), spec.holdout).await?;
        let engine = LeaderEngine::get(self.context).await?;
        for step in &spec.steps {
            let task = step.task.as_ref();
            if task.is_some_and(|task| task.purpose().is_marketing()) {
                self.marketing(Medium::Call, None)?;
            }
            for message in Vec::from_iter(step.messages()) {
                let mut delivery = spec.delivery(message);
                delivery.audience = spec.audience.clone().unwrap_or_else(|| "TRUE".to_owned());
                self.message(&engine, &delivery, people, step.alert.is_some())
                    .await?;
            }
        }
        Ok(())
    }

    /// Checks the expressions that a launch reads, and returns the size of the first one, which is
    /// the audience. `dates` are the tags that are read as yearly dates.
    async fn inputs(&mut self, inputs: DeliveryInputs, mut dates: BTreeSet<Name>) -> Result<u64> {
        let mut exprs: Vec<Expr> = Vec::new();
        let mut audience = None;
        for text in inputs.0 {
            let expr = ExpressionInput::Text(text).read()?;
            let (people, warnings) = counted(self.context, &self.point, &expr).await?;
            audience.get_or_insert(people);
            for warning in warnings {
                let topic = match warning {
                    Warning::StaleTag {
                        refreshing: true, ..
                    } if self.waits_for_tags => continue,
                    Warning::StaleTag { .. } => "tags",
                    _ => "audience",
                };
                self.add(topic, Some(warning.to_message()));
            }
            exprs.push(expr);
        }
        let catalog = self.point.catalog.clone();
        let read = Dependencies::of(&catalog, &exprs);
        for tag in read.failed_tags(&catalog) {
            self.add(
                "tags",
                Some(message!(
                    "launch_failed_tag",
                    "the last run of tag `{tag}` failed",
                    tag
                )),
            );
        }
        dates.extend(recurring_dates(&read.exprs));
        for tag in &dates {
            let found = placeholder_date(self.context, &self.point, tag).await?;
            self.add("audience", found);
        }
        let late = late_sources(self.context, &self.point, &exprs).await?;
        self.add("sources", late);
        Ok(audience.unwrap_or(0))
    }

    async fn goal(&mut self, goal: Option<&Goal>, holdout: Option<f64>) -> Result<()> {
        let Some(goal) = goal else {
            if purchase_goal(self.context).await.is_none() {
                self.add_unset("goal");
                let warning = message!(
                    "launch_no_goal",
                    "the hold-out group measures nothing without a goal"
                );
                let has_holdout = holdout.is_some_and(|percent| percent > 0.0);
                self.add("goal", has_holdout.then_some(warning));
            }
            return Ok(());
        };
        // The first input has the goal's condition, if there is one.
        let DeliveryInputs(inputs) = DeliveryInputs::new(Vec::new(), &[], Some(goal));
        if let Some(expr) = inputs.first().and_then(|text| parse(text).ok()) {
            let (people, _) = counted(self.context, &self.point, &expr).await?;
            let warning = message!(
                "launch_goal_never_met",
                "no row of `{table}` has ever matched the goal: check its condition",
                table = goal.table
            );
            self.add("goal", (people == 0).then_some(warning));
        }
        Ok(())
    }

    async fn message(
        &mut self,
        engine: &Engine,
        spec: &DeliverySpec,
        people: u64,
        is_alert: bool,
    ) -> Result<()> {
        let channel = engine.channel_view(&spec.channel)?.document;
        let is_for_staff = is_alert || channel.kind_info()?.addresses_staff();
        if spec.purpose().is_marketing() && !is_for_staff && !channel.require_opt_in {
            self.marketing(channel.medium(), spec.topic.as_deref())?;
        }
        let consent = consent_warnings(self.context, &[spec]).await;
        if !consent.is_empty() {
            self.add("consent", consent);
        }
        self.add("audience", engine.check_restored_caps(&channel)?);
        for pool in spec.inputs().coupons {
            let codes = engine.coupon_pool(&pool)?.counts.available;
            let warning = message!(
                "launch_few_coupons",
                "coupon pool `{pool}` has only {codes} codes, and sending pauses when they run out",
                pool,
                codes
            );
            self.add("coupons", (codes < people).then_some(warning));
        }
        let author = self.context.author();
        if let Some(found) = engine.check_variables(&author, spec).await? {
            self.add("variables", found);
        }
        let suggestions = engine.limit_suggestions(&author, spec, people).await?;
        self.suggest(suggestions);
        Ok(())
    }
}
