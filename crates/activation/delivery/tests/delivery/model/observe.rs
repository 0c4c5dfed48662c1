//! Collects what the engine has done, from where a user would see it.

use std::collections::BTreeSet;

use tagma_core::{OneId, Value};
use tagma_delivery::task::TaskQuery;

use super::{rules::Fact, world::World};
use crate::{erasure::admin, host::Cluster};

/// Reads each row, message, task and change of a tag once.
#[derive(Default)]
pub(super) struct Observer {
    rows: usize,
    messages: usize,
    tag_writes: usize,
    tasks: BTreeSet<String>,
    /// All coupon codes that have arrived.
    pub(super) codes: BTreeSet<String>,
    /// What has happened since the last comparison. A message has its link, and no step.
    pub(super) facts: Vec<(Fact, String)>,
    /// The person and the step of each message whose outcome has since become `unknown`.
    pub(super) unknown: Vec<(u32, u32)>,
}

impl Observer {
    /// Panics if a coupon code has arrived twice.
    pub(super) async fn read(&mut self, cluster: &Cluster, world: &World) {
        let fact = |oneid: OneId, step: Option<u32>, what: String| Fact {
            person: world.current(oneid.ordinal()),
            step: step.unwrap_or(0),
            what,
        };
        let mut tasks = Vec::new();
        for completed in [false, true] {
            let query = TaskQuery {
                completed,
                limit: 1_000,
                ..TaskQuery::default()
            };
            let listed = cluster.engine().list_tasks(&admin(), &query).await.unwrap();
            tasks.extend(listed.tasks);
        }
        for task in tasks {
            if self.tasks.insert(task.id) {
                let what = format!("task {}", task.reason);
                self.add(fact(task.oneid, task.step, what));
            }
        }
        let state = cluster.state();
        for row in &state.rows[std::mem::replace(&mut self.rows, state.rows.len())..] {
            let (event, reason) = (row.event.as_str(), row.reason.as_str());
            let version = Some(row.variant.as_str()).filter(|one| !one.is_empty());
            let version = version.unwrap_or("v1");
            let what = match event {
                _ if reason == "gone" && world.is_erased(row.oneid.ordinal()) => continue,
                "entered" | "held_out" | "moved_in" => format!("{event} {version}"),
                "advanced" | "exited" => format!("{event} {reason} {version}"),
                "skipped" => format!("{event} {reason}"),
                "unknown" => {
                    let Fact { person, step, .. } = fact(row.oneid, row.step, String::new());
                    self.unknown.push((person, step));
                    continue;
                }
                _ => continue,
            };
            self.add(fact(row.oneid, row.step, what));
        }
        let received = &state.service.received;
        for (_, message) in &received[std::mem::replace(&mut self.messages, received.len())..] {
            let mut parts = message.content.text("text").split('|');
            let [text, link, code] = [(); 3].map(|()| parts.next().unwrap_or_default());
            let is_new = code.is_empty() || self.codes.insert(code.to_owned());
            assert!(is_new, "the coupon code {code} has gone out twice");
            let fact = fact(message.oneid, None, format!("message {text}"));
            self.facts.push((fact, link.to_owned()));
        }
        let writes = &state.people.tag_writes;
        for (oneid, tag, value) in &writes[std::mem::replace(&mut self.tag_writes, writes.len())..]
        {
            let what = format!("{tag} {}", *value == Value::Bool(true));
            self.add(fact(*oneid, None, what));
        }
    }

    fn add(&mut self, fact: Fact) {
        self.facts.push((fact, String::new()));
    }
}
