//! The campaign document, and the validation that needs no cluster.

use serde::{Deserialize, Serialize};
use tagma_channels::{ContentTemplate, TemplateInputs};
use tagma_core::{
    Diagnostic, message,
    outbound::DeliveryPurpose,
    schedule::Schedule,
    schema::Name,
    time::{MICROS_PER_SECOND, TimestampText, Zone, local_to_utc, parse_timestamp},
};

use super::{
    Message, Step,
    graph::{Graph, in_step, step_id},
};
use crate::{
    Error, Result,
    spec::{DeliverySpec, Goal, Span},
    task::TaskTemplate,
};

const STEPS_MAX: usize = 50;
/// A member has one bit for each.
const EVENT_CONDITIONS_MAX: usize = 32;
const JSON_BYTES_MAX: usize = 256 << 10;

/// A campaign document.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CampaignSpec {
    /// Name of the campaign.
    #[serde(rename = "campaign")]
    pub name: String,
    /// Name to show to users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Segment expression for the people who enter. With `enters` or `event`, an optional filter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audience: Option<String>,
    /// When people enter.
    pub start: Start,
    /// Percentage of people who get no messages and no tasks, from 0 to below 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holdout: Option<f64>,
    /// What counts as a conversion. A person who reaches it leaves the campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goal: Option<Goal>,
    /// The tag whose value selects variants and groups the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layer: Option<String>,
    /// Segment expression for the people who leave. It is checked before each step and message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exit: Option<String>,
    /// Whether a person can enter again. `None`: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reentry: Option<Reentry>,
    /// Number of entries in a clock hour above which further ones are held for confirmation.
    /// `None`: derived from the campaign's history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirm_above: Option<u64>,
    /// The steps. People start at the first.
    pub steps: Vec<Step>,
}

/// When people enter a campaign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// When the campaign is started. Must be `true`.
    #[serde(deserialize_with = "tagma_core::document::flag")]
    Once(bool),
    /// At a timestamp. Without an offset, it is in the cluster's time zone.
    At(String),
    /// On a cron schedule in the cluster's time zone.
    Schedule(String),
    /// Each person, on entering this standing segment.
    Enters(String),
    /// Each person, on a new row of a table.
    Event(EventStart),
}

/// The rows that start entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventStart {
    /// A business event, or an `events` or `keyed` table.
    pub table: String,
    /// Condition on its rows. `None`: every row counts.
    #[serde(default, rename = "where", skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// The column with one entry for each of its values. `None`: one entry at a time per person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// A row whose time is older than this starts nothing. `None`: one day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age: Option<Span>,
    /// Condition on the row that ends its entry. `None`: the statuses of the table's business
    /// events. Those of a business event in `table` always do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancel: Option<String>,
}

/// What a campaign reads of the rows of one table, other than through its goal or an expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowRead<'s> {
    /// Name of the table.
    pub table: &'s str,
    /// Conditions on a row.
    pub conditions: Vec<&'s str>,
    /// Names of columns.
    pub columns: Vec<String>,
}

/// The minimum time between two entries of one person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Reentry {
    /// A person enters at most once.
    Never,
    /// A person can enter again this long after the previous entry.
    After(Span),
}

impl CampaignSpec {
    /// Parses and validates a campaign document that is about to be saved.
    pub fn parse(json: &str) -> Result<Self> {
        let spec = Self::parse_stored(json)?;
        spec.try_each_step(|step| spec.check_templates(step))?;
        spec.check_clicks()?;
        Ok(spec)
    }

    fn try_each_step(&self, check: impl Fn(&Step) -> Result<()>) -> Result<()> {
        let mut steps = self.steps.iter().enumerate();
        steps.try_for_each(|(position, step)| {
            check(step).map_err(|error| in_step(&step_id(&self.steps, position), &error))
        })
    }

    fn check_templates(&self, step: &Step) -> Result<()> {
        step.task.iter().try_for_each(TaskTemplate::check)?;
        step.messages()
            .try_for_each(|message| self.delivery(message).check_templates())?;
        if self.event_start().is_none() && !self.inputs_of(step).event.is_empty() {
            return Err(needs_event_start());
        }
        Ok(())
    }

    /// A wait for a click on a message without a link could only time out.
    fn check_clicks(&self) -> Result<()> {
        let graph = Graph::of(&self.steps)?;
        self.try_each_step(|step| {
            let click = step.wait_for.as_ref().and_then(|wait| wait.click.as_ref());
            match click.and_then(|id| graph.position(id)) {
                Some(sender) if self.inputs_of(&self.steps[sender]).links.is_empty() => {
                    Err(Error::invalid(message!(
                        "click_without_link",
                        "the message of step {id} has no tracked link to click: add one with \
                         link('https://…')",
                        id = graph.ids[sender]
                    )))
                }
                _ => Ok(()),
            }
        })
    }

    /// As [`Self::parse`], but accepts the templates that an earlier version has accepted.
    pub fn parse_stored(json: &str) -> Result<Self> {
        if json.len() > JSON_BYTES_MAX {
            return Err(Error::invalid(message!(
                "document_too_large",
                "a campaign can have at most 256 KiB"
            )));
        }
        let mut spec: Self = serde_json::from_str(json)
            .map_err(|error| Error::invalid_document("campaign", json, &error))?;
        let name = Name::new(&spec.name).map_err(|error| {
            let diagnostic =
                Diagnostic::new("invalid_name").with("limit", tagma_core::limits::NAME_BYTES_MAX);
            Error::invalid(tagma_core::Message::new(error, diagnostic))
        })?;
        spec.name = name.into();
        spec.validate()?;
        Ok(spec)
    }

    fn validate(&self) -> Result<()> {
        self.start.first_time(0, Zone::UTC)?;
        if self.audience.is_none() && !matches!(self.start, Start::Enters(_) | Start::Event(_)) {
            return Err(Error::invalid(message!(
                "audience_required",
                "`audience` is required, unless `start` is `enters` or `event`"
            )));
        }
        if self
            .holdout
            .is_some_and(|percent| !(0.0..100.0).contains(&percent))
        {
            return Err(Error::invalid(message!(
                "invalid_holdout",
                "`holdout` must be a percentage below 100"
            )));
        }
        if !(1..=STEPS_MAX).contains(&self.steps.len()) {
            return Err(Error::invalid(message!(
                "step_count",
                "a campaign needs 1 to 50 steps"
            )));
        }
        self.try_each_step(|step| self.validate_step(step))?;
        Graph::of(&self.steps)?;
        if self.event_conditions().len() > EVENT_CONDITIONS_MAX {
            return Err(Error::invalid(message!(
                "too_many_event_conditions",
                "a campaign can have at most {limit} different conditions on its starting event",
                limit = EVENT_CONDITIONS_MAX
            )));
        }
        Ok(())
    }

    fn validate_step(&self, step: &Step) -> Result<()> {
        step.validate()?;
        let start = self.event_start();
        if start.is_none() && step.branch.iter().any(|one| one.event.is_some()) {
            return Err(needs_event_start());
        }
        let has_key = start.is_some_and(|start| start.key.is_some());
        if !has_key && step.wait_for.iter().any(|wait| wait.key.is_some()) {
            return Err(Error::invalid(message!(
                "wait_key_without_start_key",
                "`wait_for` can have a `key` only if `start` is an `event` with a `key`"
            )));
        }
        step.messages()
            .try_for_each(|message| self.delivery(message).validate())
    }

    /// The delivery that sends a step's message. The campaign holds people out when they enter.
    pub fn delivery(&self, message: &Message) -> DeliverySpec {
        let is_its_fallback = |own: &&Message| {
            own.fallback
                .as_deref()
                .is_some_and(|one| std::ptr::eq(one, message))
        };
        let mut all = self.steps.iter().flat_map(Step::messages);
        let inherited = all.find(is_its_fallback).and_then(|own| own.topic.clone());
        DeliverySpec {
            topic: message.topic.clone().or(inherited),
            channel: message.channel.clone(),
            content: message.content.clone(),
            variants: message.variants.clone(),
            purpose: message.purpose,
            service: message.service,
            expires: message.expires,
            layer: self.layer.clone(),
            goal: self.goal.clone(),
            title: self.title.clone(),
            ..DeliverySpec::default()
        }
    }

    /// Whether a message, a fallback or a task has a purpose other than marketing.
    pub fn has_service_messages(&self) -> bool {
        let mut messages = self.steps.iter().flat_map(Step::messages);
        messages.any(|message| message.service) || self.purposes().any(|one| !one.is_marketing())
    }

    /// The `purpose` of each message and task that has the key.
    pub fn purposes(&self) -> impl Iterator<Item = DeliveryPurpose> {
        let messages = self.steps.iter().flat_map(Step::messages);
        let tasks = self.steps.iter().filter_map(|step| step.task.as_ref());
        let of_messages = messages.filter_map(|message| message.purpose);
        of_messages.chain(tasks.filter_map(|task| task.purpose))
    }

    /// All segment expressions of the campaign.
    pub fn expressions(&self) -> Vec<&str> {
        let own = [&self.audience, &self.exit].map(Option::as_deref);
        let steps = self.steps.iter().flat_map(Step::expressions);
        own.into_iter().flatten().chain(steps).collect()
    }

    /// The event that starts entries, if one does.
    pub fn event_start(&self) -> Option<&EventStart> {
        match &self.start {
            Start::Event(start) => Some(start),
            _ => None,
        }
    }

    /// The conditions that are evaluated on the starting event, sorted.
    pub fn event_conditions(&self) -> Vec<&str> {
        event_conditions(&self.start, &self.steps)
    }

    /// The properties of the starting event that the templates read, sorted.
    pub fn event_properties(&self) -> Vec<String> {
        self.inputs().event.into_iter().collect()
    }

    /// The coupon pools, links and event properties of all templates.
    pub fn inputs(&self) -> TemplateInputs {
        let mut all = TemplateInputs::default();
        for step in &self.steps {
            all.extend(self.inputs_of(step));
        }
        all
    }

    /// The coupon pools, links and event properties of one step's templates.
    pub fn inputs_of(&self, step: &Step) -> TemplateInputs {
        let mut all = TemplateInputs::default();
        for message in step.messages() {
            all.extend(self.delivery(message).inputs());
        }
        all.event.extend(step.date_column());
        for source in step.task.iter().flat_map(|task| [&task.reason, &task.text]) {
            all.extend(ContentTemplate::inputs_of(source));
        }
        all
    }

    /// The rows that the start and the steps read.
    pub fn row_reads(&self) -> Vec<RowRead<'_>> {
        let start = self.event_start().map(|start| RowRead {
            table: &start.table,
            conditions: Vec::from_iter(
                start.filter.iter().chain(&start.cancel).map(String::as_str),
            ),
            columns: start.key.clone().into_iter().collect(),
        });
        let steps = self.steps.iter().flat_map(|step| self.row_reads_of(step));
        start.into_iter().chain(steps).collect()
    }

    /// The rows that one step reads: of the starting event, and those that it waits for.
    pub fn row_reads_of<'s>(&'s self, step: &'s Step) -> Vec<RowRead<'s>> {
        let conditions = step.branch.iter().filter_map(|one| one.event.as_deref());
        let start = self.event_start().map(|start| RowRead {
            table: &start.table,
            conditions: conditions.collect(),
            columns: self.inputs_of(step).event.into_iter().collect(),
        });
        let start = start.filter(|read| !read.conditions.is_empty() || !read.columns.is_empty());
        let awaited = step.wait_for.iter().filter_map(|wait| {
            Some(RowRead {
                table: wait.table.as_deref()?,
                conditions: wait.filter.as_deref().into_iter().collect(),
                columns: wait.key.clone().into_iter().collect(),
            })
        });
        start.into_iter().chain(awaited).collect()
    }

    /// The channels of all steps and fallbacks.
    pub fn channels(&self) -> Vec<&str> {
        let messages = self.steps.iter().flat_map(Step::messages);
        messages.map(|message| message.channel.as_str()).collect()
    }

    /// The tags that the layer and the steps name outside of expressions, sorted.
    pub fn tags(&self) -> Vec<String> {
        let mut tags = Vec::from_iter(self.layer.clone());
        tags.extend(self.steps.iter().flat_map(|step| self.tags_of(step)));
        tags.sort();
        tags.dedup();
        tags
    }

    /// The tags that one step reads or sets, outside of expressions.
    pub fn tags_of(&self, step: &Step) -> Vec<String> {
        let mut tags = Vec::from_iter(step.date_tag().cloned());
        tags.extend(step.set_tag.iter().map(|change| change.tag.clone()));
        tags.extend(step.messages().flat_map(|one| self.delivery(one).tags()));
        tags.extend(step.task.iter().flat_map(TaskTemplate::tags_of));
        tags
    }

    /// The minimum time between two entries of a person. `None`: there is no second entry.
    pub(crate) fn reentry_span(&self) -> Option<Span> {
        match self.reentry? {
            Reentry::Never => None,
            Reentry::After(span) => Some(span),
        }
    }

    /// Whether two entries of one person may be `elapsed` microseconds apart.
    pub(crate) fn allows_reentry(&self, elapsed: i64) -> bool {
        // Without a tolerance, `7d` on a weekly schedule would depend on the delay of each run.
        let tolerance = |span: i64| (span / 100).min(60 * MICROS_PER_SECOND);
        let span = self.reentry_span().map(Span::micros);
        span.is_some_and(|span| elapsed >= span - tolerance(span))
    }
}

/// The conditions of branches on the starting event, and those of waits for rows of its table,
/// which must not mistake that event for the one that they await. Sorted.
pub(super) fn event_conditions<'s>(start: &Start, steps: &'s [Step]) -> Vec<&'s str> {
    let Start::Event(start) = start else {
        return Vec::new();
    };
    let branches = steps.iter().flat_map(|step| &step.branch);
    let mut conditions = Vec::from_iter(branches.filter_map(|one| one.event.as_deref()));
    for wait in steps.iter().filter_map(|step| step.wait_for.as_ref()) {
        let table = wait.table.as_deref().unwrap_or_default();
        if table.to_lowercase() == start.table.to_lowercase() {
            conditions.push(wait.filter.as_deref().unwrap_or("TRUE"));
        }
    }
    conditions.sort_unstable();
    conditions.dedup();
    conditions
}

fn needs_event_start() -> Error {
    Error::invalid(message!(
        "event_without_start",
        "a step can read `event` only if `start` is an `event`"
    ))
}

impl Start {
    /// When the audience first enters a campaign that is started at `now`.
    pub(super) fn first_time(&self, now: i64, zone: Zone) -> Result<Option<i64>> {
        let invalid = |problem: String| {
            Error::invalid(message!(
                "invalid_start",
                "invalid `start`: {problem}",
                problem
            ))
        };
        match self {
            Self::Once(true) => Ok(Some(now)),
            Self::Once(false) => Err(invalid("`once` must be true".to_owned())),
            Self::At(text) => {
                let time = parse_timestamp(text).and_then(|time| match time {
                    TimestampText::Instant(time) => Ok(time),
                    TimestampText::Local(time) => local_to_utc(time, zone),
                });
                time.map(Some).map_err(|error| invalid(error.to_string()))
            }
            Self::Schedule(cron) => Ok(Schedule::new(cron, zone).map_err(invalid)?.next_after(now)),
            Self::Enters(segment) => {
                Name::new(segment).map_err(|error| invalid(error.to_string()))?;
                Ok(None)
            }
            Self::Event(start) => {
                Name::new(&start.table).map_err(|error| invalid(error.to_string()))?;
                Ok(None)
            }
        }
    }
}

impl TryFrom<String> for Reentry {
    type Error = Error;

    fn try_from(text: String) -> Result<Self> {
        if text == "never" {
            return Ok(Self::Never);
        }
        let invalid = |_| Error::invalid("`reentry` must be `never` or a duration, such as 30d");
        text.parse().map(Self::After).map_err(invalid)
    }
}

impl From<Reentry> for String {
    fn from(reentry: Reentry) -> Self {
        match reentry {
            Reentry::Never => "never".to_owned(),
            Reentry::After(span) => span.to_string(),
        }
    }
}
