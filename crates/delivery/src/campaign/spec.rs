//! The campaign document, and the validation that needs no cluster.

use serde::{Deserialize, Serialize};
use tagma_core::{
    Diagnostic, message,
    schedule::Schedule,
    schema::Name,
    time::{MICROS_PER_SECOND, TimestampText, Zone, local_to_utc, parse_timestamp},
};

use crate::{
    Error, Result,
    spec::{Content, DeliverySpec, Goal, Span, Variant},
    task::TaskTemplate,
};

const STEPS_MAX: usize = 50;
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
    /// Segment expression for the people who enter. With `start.enters`, an optional filter.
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
    /// The steps, in order.
    pub steps: Vec<Step>,
}

/// When people enter a campaign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// When the campaign is started. Must be `true`.
    Once(bool),
    /// At a timestamp. Without an offset, it is in the cluster's time zone.
    At(String),
    /// On a cron schedule in the cluster's time zone.
    Schedule(String),
    /// Each person, on entering this standing segment.
    Enters(String),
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

/// One step. Exactly one field other than `only_if` is set.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// Sends a message to the person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send: Option<Message>,
    /// Waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<Span>,
    /// Segment expression for the people who continue. The others leave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// Assigns a follow-up to staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<TaskSpec>,
    /// Sends a message about the person to staff, also for the hold-out group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alert: Option<Message>,
    /// Segment expression for the people to whom the step applies. The others skip it.
    #[serde(default, rename = "if", skip_serializing_if = "Option::is_none")]
    pub only_if: Option<String>,
}

/// The message of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Message {
    /// Name of the channel.
    pub channel: String,
    /// The templates, as in a delivery.
    #[serde(default, skip_serializing_if = "Content::is_empty")]
    pub content: Content,
    /// Alternative messages, as in a delivery.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<Variant>,
    /// The message for people whom this one cannot reach. It cannot have a fallback itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Box<Message>>,
}

/// The follow-up that a step assigns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TaskSpec {
    /// The tag that holds a user name or a store.
    pub assignee: String,
    /// Template: why the person should be contacted.
    pub reason: String,
    /// Template: the suggested text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Time from assignment until the task is due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Span>,
}

impl CampaignSpec {
    /// Parses and validates a campaign document that is about to be saved.
    pub fn parse(json: &str) -> Result<Self> {
        let spec = Self::parse_stored(json)?;
        for (index, step) in spec.steps.iter().enumerate() {
            spec.check_templates(step)
                .map_err(|error| in_step(index, &error))?;
        }
        Ok(spec)
    }

    fn check_templates(&self, step: &Step) -> Result<()> {
        step.task.iter().try_for_each(TaskTemplate::check)?;
        step.messages()
            .try_for_each(|message| self.delivery(message).check_templates())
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
        if self.audience.is_none() && !matches!(self.start, Start::Enters(_)) {
            return Err(Error::invalid(message!(
                "audience_required",
                "`audience` is required, unless `start` is `enters`"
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
        for (index, step) in self.steps.iter().enumerate() {
            self.validate_step(step)
                .map_err(|error| in_step(index, &error))?;
        }
        Ok(())
    }

    fn validate_step(&self, step: &Step) -> Result<()> {
        if step.kinds().count() != 1 {
            return Err(Error::invalid(
                "write exactly one of `send`, `wait`, `condition`, `task` and `alert`",
            ));
        }
        if step.messages().count() > 2 {
            return Err(Error::invalid(message!(
                "nested_fallback",
                "a fallback cannot have a fallback"
            )));
        }
        step.messages()
            .try_for_each(|message| self.delivery(message).validate())
    }

    /// The delivery that sends a step's message. The campaign holds people out when they enter.
    pub(crate) fn delivery(&self, message: &Message) -> DeliverySpec {
        DeliverySpec {
            channel: message.channel.clone(),
            content: message.content.clone(),
            variants: message.variants.clone(),
            layer: self.layer.clone(),
            goal: self.goal.clone(),
            title: self.title.clone(),
            ..DeliverySpec::default()
        }
    }

    /// All segment expressions of the campaign.
    pub fn expressions(&self) -> Vec<&str> {
        let steps = self
            .steps
            .iter()
            .flat_map(|step| [&step.only_if, &step.condition]);
        let all = [&self.audience, &self.exit].into_iter().chain(steps);
        all.filter_map(Option::as_deref).collect()
    }

    /// The channels of all steps and fallbacks.
    pub fn channels(&self) -> Vec<&str> {
        let messages = self.steps.iter().flat_map(Step::messages);
        messages.map(|message| message.channel.as_str()).collect()
    }

    /// The tags that the layer, the templates and the tasks read, sorted.
    pub fn tags(&self) -> Vec<String> {
        let mut tags = Vec::from_iter(self.layer.clone());
        for step in &self.steps {
            tags.extend(
                step.messages()
                    .flat_map(|message| self.delivery(message).tags()),
            );
            tags.extend(step.task.iter().flat_map(TaskTemplate::tags_of));
        }
        tags.sort();
        tags.dedup();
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

/// Adds the number of a step to an error.
pub(super) fn in_step(index: usize, error: &Error) -> Error {
    Error::new(
        error.kind(),
        message!("in_step", "step {step}: {error}", step = index + 1, error),
    )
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
        }
    }
}

impl Step {
    /// `send`, `wait`, `condition`, `task` or `alert`.
    pub fn kind(&self) -> &'static str {
        self.kinds().next().unwrap_or_default()
    }

    fn kinds(&self) -> impl Iterator<Item = &'static str> {
        let kinds = [
            self.send.is_some().then_some("send"),
            self.wait.is_some().then_some("wait"),
            self.condition.is_some().then_some("condition"),
            self.task.is_some().then_some("task"),
            self.alert.is_some().then_some("alert"),
        ];
        kinds.into_iter().flatten()
    }

    /// The step's message, and then its fallback.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Message> {
        let first = self.send.as_ref().or(self.alert.as_ref());
        std::iter::successors(first, |message| message.fallback.as_deref())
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
