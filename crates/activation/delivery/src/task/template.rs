//! `TaskTemplate`: turns a campaign's task step and a person's tags into a task.

use std::collections::HashSet;

use tagma_channels::{ContentTemplate, EventProperties, kind};
use tagma_core::{OneId, Value, catalog::Purpose, message, time::Zone};

use super::{Task, model::stored_assignee};
use crate::{
    Error, Host, Person, Result,
    campaign::{TaskSpec, state::Run},
    spec::Content,
};

/// A task step with its compiled templates.
pub(crate) struct TaskTemplate {
    spec: TaskSpec,
    reason: ContentTemplate,
    text: Option<ContentTemplate>,
}

/// Compiles a template for plain text, which is what the sandbox's `text` field holds.
fn plain_text(key: &str, source: &str, zone: Zone) -> Result<ContentTemplate> {
    let content = Content::from_iter([("text".to_owned(), source.into())]);
    ContentTemplate::compile(kind("sandbox")?, &content)
        .map(|template| template.in_zone(zone))
        .map_err(|error| {
            Error::invalid(message!(
                "invalid_task_text",
                "invalid `{key}` of a task: {error}",
                key,
                error
            ))
        })
}

fn render(
    template: &ContentTemplate,
    values: &[Value],
    event: &[(String, Value)],
) -> Option<String> {
    let rendered = template.render_with(values, &EventProperties(event)).ok()?;
    Some(rendered.content.text("text").to_owned())
}

impl TaskTemplate {
    /// Gives the filter `label` the labels of the cluster's tags.
    pub(crate) fn with_labels(mut self, host: &dyn Host) -> Self {
        let labels = |tag: &str| host.value_labels(tag);
        self.reason = self.reason.with_labels(&labels);
        self.text = self.text.map(|text| text.with_labels(&labels));
        self
    }

    /// Compiles a stored step, whose timestamps are shown in `zone`.
    pub(crate) fn compile(spec: &TaskSpec, zone: Zone) -> Result<Self> {
        let text = (!spec.text.is_empty()).then(|| plain_text("text", &spec.text, zone));
        Ok(Self {
            spec: spec.clone(),
            reason: plain_text("reason", &spec.reason, zone)?,
            text: text.transpose()?,
        })
    }

    /// Checks a step that is about to be saved.
    pub(crate) fn check(spec: &TaskSpec) -> Result<()> {
        if spec.assignee.is_empty() || spec.reason.is_empty() {
            return Err(Error::invalid(message!(
                "task_incomplete",
                "a task needs an `assignee` tag and a `reason`"
            )));
        }
        ContentTemplate::check("task.reason", &spec.reason)?;
        ContentTemplate::check("task.text", &spec.text)?;
        for source in [&spec.reason, &spec.text] {
            let inputs = ContentTemplate::inputs_of(source);
            if !inputs.coupons.is_empty() || !inputs.links.is_empty() {
                return Err(Error::invalid(message!(
                    "task_with_coupon_or_link",
                    "a task cannot use `coupon()` or `link()`: use them in a `send` step"
                )));
            }
        }
        Self::compile(spec, Zone::UTC).map(drop)
    }

    /// The tags that a step reads, even if it cannot be compiled.
    pub(crate) fn tags_of(spec: &TaskSpec) -> Vec<String> {
        let [reason, text] = [&spec.reason, &spec.text].map(|one| ContentTemplate::tags_of(one));
        [vec![spec.assignee.clone()], reason, text].concat()
    }

    /// The tags whose values `render` needs, in order. A tag can occur twice.
    pub(crate) fn tags(&self) -> Vec<String> {
        let mut tags = vec![self.spec.assignee.clone()];
        tags.extend_from_slice(self.reason.tags());
        tags.extend(
            self.text
                .iter()
                .flat_map(|text| text.tags().iter().cloned()),
        );
        tags
    }

    /// Keeps the tags of those who refuse personalization out of the text that staff say to them.
    /// The values of `people` end with [`Self::tags`]. Returns those who refuse, if it matters.
    pub(crate) async fn apply_purposes(
        &self,
        host: &dyn Host,
        people: &mut [Option<Person>],
    ) -> Result<HashSet<OneId>> {
        let tags = self.text.as_ref().map_or(0, |text| text.tags().len());
        if tags == 0 && ContentTemplate::inputs_of(&self.spec.text).is_empty() {
            return Ok(HashSet::new());
        }
        let oneids = Vec::from_iter(people.iter().flatten().map(|person| person.oneid));
        let refusing = host.refusing(Purpose::Personalization, &oneids).await?;
        for person in people.iter_mut().flatten() {
            if refusing.contains(&person.oneid) {
                let first = person.values.len() - tags;
                person.values[first..].fill(Value::Null);
            }
        }
        Ok(refusing)
    }

    /// The assignee, the reason and the suggested text, from the values of [`Self::tags`].
    ///
    /// A missing value never drops a follow-up: the reason is then shown as written, and there is
    /// no suggested text. If the person `refuses` personalization, the text lacks the `event` too.
    pub(crate) fn texts(
        &self,
        values: &[Value],
        event: &[(String, Value)],
        refuses: bool,
    ) -> [String; 3] {
        let assignee = Some(&values[0]).filter(|value| !value.is_null());
        let (for_reason, for_text) = values[1..].split_at(self.reason.tags().len());
        let reason = render(&self.reason, for_reason, event);
        let event = if refuses { &[] } else { event };
        let text = self.text.as_ref();
        let text = text.and_then(|text| render(text, for_text, event));
        [
            assignee.map(Value::to_text).unwrap_or_default(),
            reason.unwrap_or_else(|| self.spec.reason.clone()),
            text.unwrap_or_default(),
        ]
    }

    /// The task that a step (from 0) assigns at `now`, without an ID.
    pub(crate) fn render(
        &self,
        run: &Run,
        step: usize,
        person: &Person,
        now: i64,
        event: &[(String, Value)],
        refuses: bool,
    ) -> Task {
        let [_, reason, text] = self.texts(&person.values, event, refuses);
        Task {
            id: String::new(),
            campaign: run.spec.name.clone(),
            step: Some(step as u32 + 1),
            simulated: run.simulated,
            oneid: person.oneid,
            assignee: stored_assignee(&self.spec, &person.values[0]),
            reason,
            text,
            created: now,
            due: self.spec.due.map(|due| now + due.micros()),
            outcome: String::new(),
            note: String::new(),
            completed_by: String::new(),
            completed: None,
            purpose: self.spec.purpose,
        }
    }
}
