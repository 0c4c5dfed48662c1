//! One step of a campaign document, and the validation that concerns only that step.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tagma_core::{message, outbound::DeliveryPurpose, time::MICROS_PER_DAY};

use super::dates::time_of_day;
use crate::{
    Error, Result,
    spec::{Content, Span, Variant, optional_text, scalar_text, text},
};

/// Maximum number of branches or arms of one step.
const EDGES_MAX: usize = 20;
const NAME_CHARS_MAX: usize = 64;

/// One step. Exactly one field from `send` to `set_tag` is set.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The name by which edges and edits refer to the step. `None`: its position, from `1`.
    #[serde(default, deserialize_with = "optional_text")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Name to show to users.
    #[serde(default, deserialize_with = "text")]
    #[serde(skip_serializing_if = "String::is_empty")]
    pub title: String,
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
    /// Waits for an event or a click.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for: Option<WaitFor>,
    /// Waits for a time of day, or for the date in a tag or in the starting event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_until: Option<WaitUntil>,
    /// A person follows the first branch that matches, or else `next`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub branch: Vec<Branch>,
    /// A person follows a random arm.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub split: Vec<Arm>,
    /// Sets or clears a manual tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_tag: Option<SetTag>,
    /// Segment expression for the people to whom the step applies. The others follow `next`.
    #[serde(default, rename = "if", skip_serializing_if = "Option::is_none")]
    pub only_if: Option<String>,
    /// ID of the step that follows, or `end`. `None`: the following step of the document.
    #[serde(default, deserialize_with = "optional_text")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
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
    /// How long it may wait to be sent, from when the person reaches it. `None`: indefinitely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Span>,
    /// What it is for, as in a delivery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<DeliveryPurpose>,
    /// Its topic, as in a delivery. `None` in a fallback: that of its message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::spec::optional_text")]
    pub topic: Option<String>,
    /// Short for `purpose: service`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub service: bool,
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
    /// Whether that tag holds stores, so that a user with the same name is not the assignee.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub for_store: bool,
    /// Template: why the person should be contacted.
    pub reason: String,
    /// Template: the suggested text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Time from assignment until the task is due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Span>,
    /// What it is for. `None`: not stated, so that only the control group can be omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<DeliveryPurpose>,
}

/// A wait for a row or a click. Exactly one of `table` and `click` is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WaitFor {
    /// A table with a time column.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
    /// Condition on its rows. `None`: every row counts.
    #[serde(default, rename = "where", skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// The column that must equal the key of the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// ID of the `send` step whose message, or its fallback, must be clicked.
    #[serde(default, deserialize_with = "optional_text")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub click: Option<String>,
    /// The longest wait, after which people follow `next`.
    pub timeout: Span,
    /// How much longer people wait while the table has no row from after their timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub catch_up: Option<Span>,
    /// ID of the step that follows when it happens, or `end`.
    #[serde(deserialize_with = "text")]
    pub then: String,
}

/// A wait for a local time of day, or for the date in a tag.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WaitUntil {
    /// A tag with dates or timestamps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tag: Option<String>,
    /// A date or timestamp column of the starting event, which takes the place of `tag`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// How long before the tag's value the wait ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Span>,
    /// How long after the tag's value the wait ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Span>,
    /// Whether the year of the tag's value is ignored.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub yearly: bool,
    /// `HH:MM` in the cluster's time zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
    /// ID of the step for people without a value, or whose date has passed. `None`: `end`.
    #[serde(default, deserialize_with = "optional_text")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing: Option<String>,
}

/// One branch of a step. A person must match all of its conditions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Branch {
    /// Name of the edge.
    #[serde(deserialize_with = "text")]
    pub name: String,
    /// Segment expression.
    #[serde(default, rename = "if", skip_serializing_if = "Option::is_none")]
    pub only_if: Option<String>,
    /// Condition on the row that started the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// ID of the step that follows, or `end`.
    #[serde(deserialize_with = "text")]
    pub then: String,
}

/// One arm of a random split.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Arm {
    /// Name of the edge.
    #[serde(deserialize_with = "text")]
    pub name: String,
    /// Relative share. The default is 50.
    #[serde(default = "default_weight")]
    pub weight: u32,
    /// ID of the step that follows, or `end`.
    #[serde(deserialize_with = "text")]
    pub then: String,
}

/// A change of a manual tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetTag {
    /// Name of the tag.
    pub tag: String,
    /// A text, number or Boolean; in a set tag, the element to add. Null clears the tag.
    #[serde(default)]
    pub value: Json,
}

fn default_weight() -> u32 {
    50
}

impl SetTag {
    /// The value as text. `None`: the tag is cleared.
    pub fn text(&self) -> Option<String> {
        scalar_text(&self.value)
    }
}

impl Step {
    /// The key that says what the step does, such as `send`.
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
            self.wait_for.is_some().then_some("wait_for"),
            self.wait_until.is_some().then_some("wait_until"),
            (!self.branch.is_empty()).then_some("branch"),
            (!self.split.is_empty()).then_some("split"),
            self.set_tag.is_some().then_some("set_tag"),
        ];
        kinds.into_iter().flatten()
    }

    /// Whether people can stay at the step for some time.
    pub fn is_wait(&self) -> bool {
        self.wait.is_some() || self.wait_for.is_some() || self.wait_until.is_some()
    }

    /// The step's message, and then its fallback.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        let first = self.send.as_ref().or(self.alert.as_ref());
        std::iter::successors(first, |message| message.fallback.as_deref())
    }

    /// The step's segment expressions.
    pub fn expressions(&self) -> impl Iterator<Item = &str> {
        let branches = self.branch.iter().map(|branch| &branch.only_if);
        let all = [&self.only_if, &self.condition].into_iter().chain(branches);
        all.filter_map(Option::as_deref)
    }

    /// The tag whose date the step waits for.
    pub(super) fn date_tag(&self) -> Option<&String> {
        self.wait_until.as_ref()?.tag.as_ref()
    }

    /// The column of the starting event whose date the step waits for.
    pub(super) fn date_column(&self) -> Option<String> {
        self.wait_until.as_ref()?.event.clone()
    }

    /// Removes the texts of its messages and of its task.
    pub(super) fn clear_texts(&mut self) {
        let mut next = self.send.as_mut().or(self.alert.as_mut());
        while let Some(message) = next {
            message.content.clear();
            // Like the texts, it belongs to the delivery, which all versions share.
            message.expires = None;
            for variant in &mut message.variants {
                variant.content.clear();
            }
            next = message.fallback.as_deref_mut();
        }
        if let Some(task) = &mut self.task {
            task.reason.clear();
            task.text.clear();
        }
    }

    /// Takes the texts of `other`, which has the same kind, channels and variants.
    pub(super) fn copy_texts(&mut self, other: &Self) {
        self.send.clone_from(&other.send);
        self.alert.clone_from(&other.alert);
        if let (Some(task), Some(other)) = (&mut self.task, &other.task) {
            task.reason.clone_from(&other.reason);
            task.text.clone_from(&other.text);
        }
    }

    /// The step without its ID, its title and its references to other steps.
    pub(super) fn without_names(&self) -> Self {
        let mut step = Self {
            id: None,
            title: String::new(),
            next: None,
            ..self.clone()
        };
        if let Some(wait) = &mut step.wait_for {
            wait.then.clear();
            wait.click.iter_mut().for_each(String::clear);
        }
        if let Some(wait) = &mut step.wait_until {
            wait.missing = None;
        }
        step.branch.iter_mut().for_each(|one| one.then.clear());
        step.split.iter_mut().for_each(|one| one.then.clear());
        step
    }

    pub(super) fn validate(&self) -> Result<()> {
        if self.kinds().count() != 1 {
            return Err(Error::invalid(message!(
                "step_kind",
                "write exactly one of `send`, `wait`, `wait_for`, `wait_until`, `condition`, \
                 `branch`, `split`, `set_tag`, `task` and `alert`"
            )));
        }
        if self.messages().count() > 2 {
            return Err(Error::invalid(message!(
                "nested_fallback",
                "a fallback cannot have a fallback"
            )));
        }
        let value = self.set_tag.as_ref().map(|change| &change.value);
        if value.is_some_and(|value| value.is_array() || value.is_object()) {
            return Err(Error::invalid(message!(
                "set_tag_value",
                "`value` must be one text, number or Boolean, or null to clear the tag"
            )));
        }
        self.wait_for.iter().try_for_each(WaitFor::validate)?;
        self.wait_until.iter().try_for_each(WaitUntil::validate)?;
        self.validate_edges()
    }

    fn validate_edges(&self) -> Result<()> {
        let arms = self.split.iter().map(|arm| &arm.name);
        let names = Vec::from_iter(self.branch.iter().map(|one| &one.name).chain(arms));
        let is_wrong = |(index, name): &(usize, &&String)| {
            name.trim().is_empty()
                || name.chars().count() > NAME_CHARS_MAX
                || name.as_str() == "next"
                || names[..*index].contains(name)
        };
        let is_unconditional = |one: &&Branch| one.only_if.is_none() && one.event.is_none();
        let problem = if names.len() > EDGES_MAX || self.split.len() == 1 {
            message!(
                "edge_count",
                "a step can have 1 to {limit} branches, or 2 to {limit} arms",
                limit = EDGES_MAX
            )
        } else if let Some((_, name)) = names.iter().enumerate().find(is_wrong) {
            message!(
                "edge_name",
                "`{name}` cannot name a branch or arm: each needs a name of its own, with 1 to \
                 {limit} characters, other than `next`",
                name,
                limit = NAME_CHARS_MAX
            )
        } else if let Some(branch) = self.branch.iter().find(is_unconditional) {
            message!(
                "branch_without_condition",
                "branch `{name}` needs `if` or `event`; people who match no branch follow `next`",
                name = branch.name
            )
        } else if let Some(arm) = self.split.iter().find(|arm| arm.weight == 0) {
            message!(
                "arm_weight",
                "arm `{name}` needs a positive `weight`",
                name = arm.name
            )
        } else if !self.split.is_empty() && (self.next.is_some() || self.only_if.is_some()) {
            message!(
                "split_has_next",
                "a split cannot have `next` or `if`, because everyone follows one of its arms"
            )
        } else {
            return Ok(());
        };
        Err(Error::invalid(problem))
    }
}

impl WaitFor {
    fn validate(&self) -> Result<()> {
        let has_row_keys = self.filter.is_some() || self.key.is_some() || self.catch_up.is_some();
        match (&self.table, &self.click) {
            (Some(_), None) => Ok(()),
            (None, Some(_)) if !has_row_keys => Ok(()),
            _ => Err(Error::invalid(message!(
                "wait_for_keys",
                "`wait_for` needs either `table`, with optional `where` and `key`, or `click`"
            ))),
        }
    }
}

impl WaitUntil {
    /// Whether it waits for a date, rather than for a time of day.
    pub(super) fn has_date(&self) -> bool {
        self.tag.is_some() || self.event.is_some()
    }

    /// Its date among the properties of an event.
    pub(super) fn date_in(
        &self,
        event: &[(String, tagma_core::Value)],
    ) -> Option<tagma_core::Value> {
        let found = event.iter().find(|one| Some(&one.0) == self.event.as_ref());
        found.map(|one| one.1.clone())
    }

    fn validate(&self) -> Result<()> {
        let offset = self.before.or(self.after);
        let has_date_keys = offset.is_some() || self.yearly || self.missing.is_some();
        let is_whole_days = offset.is_none_or(|span| span.micros() % MICROS_PER_DAY == 0);
        let wrong_time = self.time.as_ref().filter(|one| time_of_day(one).is_none());
        let problem = if let Some(time) = wrong_time {
            message!(
                "wait_until_time",
                "`{time}` is not a time of day: write HH:MM, such as \"10:00\"",
                time
            )
        } else if self.tag.is_some() && self.event.is_some() {
            message!(
                "wait_until_dates",
                "`wait_until` can have `tag` or `event`, but not both"
            )
        } else if !self.has_date() && (self.time.is_none() || has_date_keys) {
            message!(
                "wait_until_keys",
                "`wait_until` needs either `time` alone, or a `tag` that holds a date, or such a \
                 column as `event`"
            )
        } else if self.before.is_some() && self.after.is_some() {
            message!(
                "wait_until_offsets",
                "`wait_until` can have `before` or `after`, but not both"
            )
        } else if self.time.is_some() && !is_whole_days {
            message!(
                "wait_until_days",
                "with `time`, `before` and `after` must be whole days, such as 3d"
            )
        } else {
            return Ok(());
        };
        Err(Error::invalid(problem))
    }
}
