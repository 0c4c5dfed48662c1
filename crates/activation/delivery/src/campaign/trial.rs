//! Tests a campaign document with one person: the path that they would take, and its messages.
//!
//! Everything is read as the caller, from the present data. Nothing is sent, reserved or stored.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use tagma_core::{Diagnostic, OneId, Value, message, schema::Name, segment::parse};

use super::{
    Branch, CampaignSpec, END, Graph, Start, Step, TaskSpec, WaitUntil,
    advance::needs_fallback,
    dates::{due_time, end_of_wait},
    events::start_query,
    graph::{MISSING, NEXT, THEN},
    in_step,
};
use crate::{
    Engine, Error, EventRow, Field, Outcome, Person, Preview, Result, reason, task::TaskTemplate,
};

/// Maximum number of people among whom one is chosen if the request names none.
const CANDIDATES_MAX: usize = 1_000;
/// The skip reason of a fallback that would not be used.
const NOT_NEEDED: &str = "not_needed";

/// What to test a campaign with.
#[derive(Debug, Clone, Default)]
pub struct TrialInput {
    /// The person. `None`: one who would enter, if there is one.
    pub oneid: Option<OneId>,
    /// The edge to take, by the ID of the step.
    pub choices: BTreeMap<String, String>,
    /// Values that replace those of the person's newest event.
    pub event: BTreeMap<String, Value>,
}

/// One person's path through a campaign.
#[derive(Debug, Clone, PartialEq)]
pub struct Trial {
    /// The person's current OneID.
    pub oneid: OneId,
    /// `not_in_audience`, `not_in_segment` or `no_event`. `None`: nothing prevents their entry.
    pub entry_problem: Option<&'static str>,
    /// The event's properties that the messages and tasks use.
    pub event: Vec<(String, Value)>,
    /// The steps on the path, in order.
    pub steps: Vec<TrialStep>,
}

/// What one step would do.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TrialStep {
    /// The step's ID.
    pub id: String,
    /// As [`Step::kind`].
    pub kind: &'static str,
    /// When the person would reach it.
    pub reached: i64,
    /// When its wait would end. `None`: it does not wait.
    pub until: Option<i64>,
    /// The name of the edge that they follow. Empty: they leave the campaign here.
    pub edge: String,
    /// The ID of the edge's target, or `end`.
    pub target: String,
    /// Why, as in the API.
    pub cause: &'static str,
    /// The edges that can be chosen. Empty: there is no choice.
    pub choices: Vec<String>,
    /// Its message and then its fallback, each with the name of its channel.
    pub messages: Vec<(String, Preview)>,
    /// The task that it would assign.
    pub task: Option<TrialTask>,
}

/// A staff task as it would be assigned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrialTask {
    /// A user name or a store, or empty.
    pub assignee: String,
    /// Why the person should be contacted.
    pub reason: String,
    /// The suggested text, or empty.
    pub text: String,
    /// When it would be due.
    pub due: Option<i64>,
}

/// An edge and the cause for following it.
type Choice = (String, &'static str);

/// One person on their way through a document.
struct Walk<'a> {
    engine: &'a Engine,
    author: &'a str,
    spec: &'a CampaignSpec,
    oneid: OneId,
    /// The results of the event conditions. Empty without a real event.
    conditions: BTreeMap<&'a str, bool>,
    /// Empty: the messages show placeholders.
    event: Vec<(String, Value)>,
    /// The tags that earlier steps would have set.
    changed_tags: Vec<&'a str>,
}

impl Engine {
    /// The path that a person would take after entering now, outside the hold-out group.
    ///
    /// # Errors
    /// Those of saving the document; `NotFound` for the person; `Invalid` for a wrong choice.
    #[tagma_macros::boxed]
    pub async fn test_campaign(
        &self,
        author: &str,
        spec: &CampaignSpec,
        input: &TrialInput,
    ) -> Result<Trial> {
        self.check_campaign(author, spec).await?;
        let mut walk = Walk {
            engine: self,
            author,
            spec,
            oneid: match input.oneid {
                Some(oneid) => oneid,
                None => self.sample_person(author, spec).await?,
            },
            conditions: BTreeMap::new(),
            event: Vec::new(),
            changed_tags: Vec::new(),
        };
        walk.oneid = walk.read(&[]).await?.oneid;
        let has_event = walk.read_event(&input.event).await?;
        let entry_problem = if !walk.matches(spec.audience.as_deref(), true).await? {
            Some("not_in_audience")
        } else if !walk.matches(segment_of(spec).as_deref(), true).await? {
            Some("not_in_segment")
        } else {
            (!has_event).then_some("no_event")
        };
        let steps = walk.follow_edges(&input.choices).await?;
        let value = |name: String| {
            let found = walk.event.iter().find(|one| one.0 == name);
            (name, found.map_or(Value::Null, |one| one.1.clone()))
        };
        Ok(Trial {
            oneid: walk.oneid,
            entry_problem,
            event: spec.event_properties().into_iter().map(value).collect(),
            steps,
        })
    }

    /// A person who would enter and stay; failing that, any person whom `author` may see.
    async fn sample_person(&self, author: &str, spec: &CampaignSpec) -> Result<OneId> {
        let mut candidates = Vec::new();
        if let Some(query) = start_query(spec) {
            let mut pages = self.host.events(author, &query, None).await?;
            while let (true, Some(rows)) = (candidates.is_empty(), pages.try_next().await?) {
                candidates.extend(rows.iter().rev().take(CANDIDATES_MAX).map(|row| row.oneid));
            }
        }
        let sources = [segment_of(spec), spec.audience.clone(), Some("true".into())];
        for expr in sources.iter().flatten() {
            if candidates.is_empty() {
                candidates = self.first_members(author, expr).await?;
            }
        }
        let audience = spec.audience.as_deref().unwrap_or("true");
        let fields = [audience, spec.exit.as_deref().unwrap_or("false")];
        let fields = fields.map(|expr| Field::Condition(expr.to_owned()));
        let people = self.host.read(author, &candidates, &fields).await?;
        let mut people = people.iter().flatten();
        let stays = |one: &&Person| one.values == [Value::Bool(true), Value::Bool(false)];
        let person = people.clone().find(stays).or(people.next());
        person.map(|person| person.oneid).ok_or_else(|| {
            Error::not_found(message!(
                "no_person_to_test",
                "there is no person to test the campaign with: load some customers first"
            ))
        })
    }

    async fn first_members(&self, author: &str, expr: &str) -> Result<Vec<OneId>> {
        let mut pages = self.host.scan(author, expr, &[]).await?;
        while let Some(people) = pages.try_next().await? {
            if !people.is_empty() {
                let first = people.iter().take(CANDIDATES_MAX);
                return Ok(first.map(|person| person.oneid).collect());
            }
        }
        Ok(Vec::new())
    }
}

/// The expression for the members of the segment by which people enter.
fn segment_of(spec: &CampaignSpec) -> Option<String> {
    match &spec.start {
        Start::Enters(segment) => Some(format!("segment('{segment}')")),
        _ => None,
    }
}

impl Walk<'_> {
    async fn read(&self, fields: &[Field]) -> Result<Person> {
        let oneids = [self.oneid];
        let mut people = self.engine.host.read(self.author, &oneids, fields).await?;
        people.pop().flatten().ok_or_else(|| {
            let text = format!("no person has OneID {}", self.oneid);
            let diagnostic = Diagnostic::new("unknown_person");
            Error::not_found(tagma_core::Message::new(text, diagnostic))
        })
    }

    /// Whether the person matches an expression, or `default` if there is none.
    async fn matches(&self, expr: Option<&str>, default: bool) -> Result<bool> {
        let Some(expr) = expr else {
            return Ok(default);
        };
        let person = self.read(&[Field::Condition(expr.to_owned())]).await?;
        Ok(person.values == [Value::Bool(true)])
    }

    /// Reads the person's newest event. Returns false if the campaign needs one and there is none.
    async fn read_event(&mut self, replaced: &BTreeMap<String, Value>) -> Result<bool> {
        let Some(query) = start_query(self.spec) else {
            return Ok(true);
        };
        let (host, oneids) = (&self.engine.host, [self.oneid]);
        let mut pages = host.events(self.author, &query, Some(&oneids)).await?;
        let mut newest: Option<EventRow> = None;
        while let Some(rows) = pages.try_next().await? {
            let rows = rows.into_iter().chain(newest);
            let rows = rows.filter(|row| query.key.is_none() || !row.key.is_null());
            newest = rows.max_by_key(|row| (row.time, row.arrival));
        }
        let has_event = newest.is_some() || !replaced.is_empty();
        let mut values = BTreeMap::new();
        if let Some(row) = newest {
            values.extend(query.properties.into_iter().zip(row.properties));
            if replaced.is_empty() {
                let conditions = self.spec.event_conditions().into_iter();
                self.conditions = conditions.zip(row.conditions).collect();
            }
        }
        values.extend(replaced.clone());
        self.event = values.into_iter().collect();
        Ok(has_event)
    }

    async fn follow_edges(&mut self, choices: &BTreeMap<String, String>) -> Result<Vec<TrialStep>> {
        let (spec, graph) = (self.spec, Graph::of(&self.spec.steps)?);
        let exits = self.matches(spec.exit.as_deref(), false).await?;
        let (mut path, mut time, mut next) = (Vec::new(), self.engine.host.now(), Some(0));
        while let Some(position) = next {
            let (step, id) = (&spec.steps[position], &graph.ids[position]);
            let edges = &graph.edges[position];
            let mut result = TrialStep {
                id: id.clone(),
                kind: step.kind(),
                reached: time,
                ..TrialStep::default()
            };
            (result.edge, result.cause) = if exits {
                (String::new(), "exit")
            } else if !self.matches(step.only_if.as_deref(), true).await? {
                (NEXT.to_owned(), self.unless_changed(step, "skipped"))
            } else if let Some(reason) = self.skip_reason(step).await? {
                (NEXT.to_owned(), reason)
            } else {
                if edges.len() > 1 {
                    result.choices = edges.iter().map(|edge| edge.name.clone()).collect();
                }
                let taken = self.take(step, choices.get(id), &mut result).await;
                taken.map_err(|error| in_step(id, &error))?
            };
            if !matches!(result.cause, "skipped" | reason::CONTROL_GROUP) {
                let changed = step.set_tag.iter().map(|change| change.tag.as_str());
                self.changed_tags.extend(changed);
            }
            let edge = edges.iter().find(|edge| edge.name == result.edge);
            next = edge.and_then(|edge| edge.to);
            if edge.is_some() {
                result.target = next.map_or(END, |to| &graph.ids[to]).to_owned();
            }
            time = result.until.unwrap_or(time);
            path.push(result);
        }
        Ok(path)
    }

    /// Why the step would assign no task or set no tag for the person.
    async fn skip_reason(&self, step: &Step) -> Result<Option<&'static str>> {
        let oneids = [self.oneid];
        let omitted = self.engine.omitted_at_step(self.spec, step, &oneids);
        Ok(omitted.await?.remove(&self.oneid))
    }

    /// Adds the effect of a step that applies to the person to `result`.
    async fn take(
        &self,
        step: &Step,
        chosen: Option<&String>,
        result: &mut TrialStep,
    ) -> Result<Choice> {
        let chosen = chosen.filter(|_| !result.choices.is_empty());
        if let Some(edge) = chosen.filter(|edge| !result.choices.contains(edge)) {
            return Err(Error::invalid(message!(
                "unknown_edge",
                "it has no edge `{edge}`: choose one of {edges}",
                edge,
                edges = result.choices.join(", ")
            )));
        }
        let now = result.reached;
        result.messages = self.messages(step).await?;
        if let Some(task) = &step.task {
            result.task = Some(self.task(task, now).await?);
        }
        let timeout = step.wait_for.as_ref().map(|wait| wait.timeout);
        result.until = step.wait.or(timeout).map(|span| end_of_wait(now, span));
        let usual = if let Some(wait) = &step.wait_until {
            self.wait_until(wait, result).await?
        } else if !step.branch.is_empty() {
            let (edge, cause) = self.branch(&step.branch).await?;
            (edge, self.unless_changed(step, cause))
        } else if let Some(arm) = step.split.iter().find(|arm| arm.weight > 0) {
            (arm.name.clone(), "assumed")
        } else if timeout.is_some() {
            (NEXT.to_owned(), "assumed")
        } else if step.condition.is_none() {
            (NEXT.to_owned(), "done")
        } else if self.matches(step.condition.as_deref(), true).await? {
            (NEXT.to_owned(), self.unless_changed(step, "matched"))
        } else {
            (String::new(), "condition")
        };
        let choice = chosen.map_or(usual, |edge| (edge.clone(), "chosen"));
        if choice.0 == THEN || choice.0 == MISSING {
            result.until = None;
        }
        Ok(choice)
    }

    /// The data lacks the changes of earlier `set_tag` steps, so what reads their tags is assumed.
    fn unless_changed(&self, step: &Step, cause: &'static str) -> &'static str {
        let mut exprs = step.expressions().filter_map(|text| parse(text).ok());
        let is_changed = |name: &Name| {
            let mut tags = self.changed_tags.iter();
            tags.any(|tag| tag.eq_ignore_ascii_case(name.as_str()))
        };
        if exprs.any(|expr| expr.tags().into_iter().any(is_changed)) {
            "assumed"
        } else {
            cause
        }
    }

    async fn branch(&self, branches: &[Branch]) -> Result<Choice> {
        let mut is_assumed = false;
        let cause = |is_assumed, cause| if is_assumed { "assumed" } else { cause };
        for branch in branches {
            if !self.matches(branch.only_if.as_deref(), true).await? {
                continue;
            }
            let event = branch.event.as_deref();
            match event.map_or(Some(&true), |event| self.conditions.get(event)) {
                Some(true) => return Ok((branch.name.clone(), cause(is_assumed, "matched"))),
                Some(false) => {}
                None => is_assumed = true,
            }
        }
        Ok((NEXT.to_owned(), cause(is_assumed, "no_match")))
    }

    async fn wait_until(&self, wait: &WaitUntil, result: &mut TrialStep) -> Result<Choice> {
        let fields = Vec::from_iter(wait.tag.clone().map(Field::Tag));
        let value = self.read(&fields).await?.values.pop();
        let value = value.or_else(|| wait.date_in(&self.event));
        let (now, zone) = (result.reached, self.engine.host.zone());
        let due = due_time(wait, &value.unwrap_or(Value::Null), now, zone);
        result.until = due.map(|time| time.max(now));
        Ok(match (wait.has_date(), due) {
            (false, _) => (NEXT.to_owned(), "done"),
            (true, Some(_)) => (NEXT.to_owned(), "date"),
            (true, None) => (MISSING.to_owned(), "no_date"),
        })
    }

    async fn messages(&self, step: &Step) -> Result<Vec<(String, Preview)>> {
        let mut messages: Vec<(String, Preview)> = Vec::new();
        for message in step.messages() {
            let (engine, spec) = (self.engine, self.spec.delivery(message));
            let preview =
                engine.preview_with(self.author, &spec, Some(self.oneid), None, &self.event);
            let mut preview = preview.await?;
            let first = messages.first().map(|first| first.1.skip_reason.as_str());
            if first.is_some_and(|reason| !needs_fallback(Outcome::Skipped, reason)) {
                NOT_NEEDED.clone_into(&mut preview.skip_reason);
            }
            messages.push((message.channel.clone(), preview));
        }
        Ok(messages)
    }

    async fn task(&self, task: &TaskSpec, now: i64) -> Result<TrialTask> {
        let host = &*self.engine.host;
        let template = TaskTemplate::compile(task, host.zone())?.with_labels(host);
        let fields = Vec::from_iter(template.tags().into_iter().map(Field::Tag));
        let mut people = [Some(self.read(&fields).await?)];
        let refuses = !template.apply_purposes(host, &mut people).await?.is_empty();
        let values = Vec::from_iter(people.into_iter().flatten().flat_map(|one| one.values));
        let [assignee, reason, text] = template.texts(&values, &self.event, refuses);
        Ok(TrialTask {
            assignee,
            reason,
            text,
            due: task.due.map(|due| now + due.micros()),
        })
    }
}
