//! Reads the ledger of one send or step as sets of current people.

use std::collections::BTreeMap;

use tagma_core::{OneId, sql_text::string_literal};

use super::{
    ChannelResult,
    experiment::{Experiment, Participation, Participations},
    set::{PeopleSet, Rows},
    variants::{ArmColumn, VariantEntries, VariantPeople},
};
use crate::{
    Engine, LedgerEntry, Outcome, READ_PEOPLE_MAX, Result, reason,
    spec::{Variant, amount_of},
};

/// The outcomes of people who passed every rule and are not held out.
const TREATED: &str = "'accepted', 'delivered', 'awaiting_staff', 'failed', 'unknown'";
/// The reasons for skipping a person that depend on the variant.
const RENDER_REASONS: [&str; 4] = [
    reason::MISSING_VALUE,
    reason::PERSONALIZATION_REFUSED,
    reason::TOO_LONG,
    reason::TEMPLATE_ERROR,
];

/// What became of the messages of one or more deliveries.
#[derive(Default)]
pub(super) struct Messages {
    pub(super) sent: PeopleSet,
    pub(super) delivered: PeopleSet,
    pub(super) clicked: PeopleSet,
    pub(super) has_links: bool,
    pub(super) outcomes: BTreeMap<(Outcome, String), PeopleSet>,
}

impl Messages {
    pub(super) fn unite(&mut self, other: &Self) {
        self.sent.unite(&other.sent);
        self.delivered.unite(&other.delivered);
        self.clicked.unite(&other.clicked);
        self.has_links |= other.has_links;
        for (key, people) in &other.outcomes {
            self.outcomes.entry(key.clone()).or_default().unite(people);
        }
    }
}

/// What the messages of one or more deliveries cost, in millionths.
#[derive(Default)]
pub(super) struct Spending {
    /// As in [`super::Report`].
    pub(super) omitted_messages: u64,
    /// One item for each message with a cost.
    pub(super) by_person: Vec<(OneId, u64)>,
    by_channel: BTreeMap<String, ChannelTally>,
    pub(super) deliveries: Vec<String>,
}

#[derive(Default)]
struct ChannelTally {
    messages: u64,
    unpriced_messages: u64,
    cost: u64,
    clicked: PeopleSet,
}

impl Spending {
    pub(super) fn channels(&self) -> Vec<ChannelResult> {
        let result = |(channel, tally): (&String, &ChannelTally)| ChannelResult {
            channel: channel.clone(),
            messages: tally.messages,
            unpriced_messages: tally.unpriced_messages,
            cost: amount_of(tally.cost),
            clicked: tally.clicked.number(),
        };
        self.by_channel.iter().map(result).collect()
    }
}

/// One delivery's ledger.
pub(super) struct SendResults {
    pub(super) experiment: Experiment,
    pub(super) messages: Messages,
    /// By ledger position: when a message left whose person no longer exists, or is not visible.
    pub(super) omitted: Vec<(u32, i64)>,
    /// As the delivery describes them.
    pub(super) variant_specs: Vec<Variant>,
    /// The people who passed every rule.
    pub(super) variants: Vec<VariantPeople>,
    /// Of a campaign's step: everyone who was given a variant, even if a rule then skipped them.
    pub(super) assigned: Vec<VariantPeople>,
    /// By variant: the entries for which it could not be rendered, and all entries.
    pub(super) render_failures: BTreeMap<String, (u64, u64)>,
}

/// Collects the entries of a [`SendResults`].
#[derive(Default)]
struct Entries {
    is_step: bool,
    groups: Participations,
    variants: VariantEntries,
    assigned: VariantEntries,
    render_failures: BTreeMap<String, (u64, u64)>,
    outcomes: BTreeMap<(Outcome, String), Vec<OneId>>,
    attempts: Vec<(OneId, i64, Outcome)>,
    omitted: Vec<(u32, i64)>,
}

impl Entries {
    fn add(&mut self, person: OneId, entry: LedgerEntry) {
        if entry.reason == reason::DUPLICATE_ADDRESS {
            self.groups.add_duplicate(person, entry.oneid);
        }
        let is_skipped = entry.outcome == Outcome::Skipped;
        if entry.outcome != Outcome::Pending && !entry.variant.is_empty() {
            let counts = self.render_failures.entry(entry.variant.clone());
            let (failures, all) = counts.or_default();
            *failures += u64::from(is_skipped && RENDER_REASONS.contains(&entry.reason.as_str()));
            *all += 1;
            if self.is_step && !(is_skipped && entry.reason == reason::MERGED) {
                self.assigned.add(&entry.variant, person, false);
            }
        }
        let people = self.outcomes.entry((entry.outcome, entry.reason));
        people.or_default().push(person);
        if is_skipped || entry.outcome == Outcome::Pending {
            return;
        }
        let held_out = entry.outcome == Outcome::HeldOut;
        self.groups.add(&Participation {
            person,
            listed: entry.oneid,
            time: entry.time,
            layer: &entry.layer,
            held_out,
            draws: &[],
        });
        self.variants.add(&entry.variant, person, held_out);
        let attempt = (person, entry.time, entry.outcome);
        self.attempts.extend((!held_out).then_some(attempt));
    }
}

impl Engine {
    /// Reads the entries of the people whom `viewer` sees, and adds their cost to `spending`.
    pub(super) async fn read_send(
        &self,
        viewer: &str,
        id: &str,
        spending: &mut Spending,
    ) -> Result<SendResults> {
        let (delivery, clicks) = (self.delivery(id)?, self.clicked_positions(id).await?);
        spending.deliveries.push(id.to_owned());
        let tally = spending.by_channel.entry(delivery.spec.channel);
        let (tally, mut clicked) = (tally.or_default(), Vec::new());
        let mut all = Entries {
            is_step: !delivery.campaign.is_empty(),
            ..Entries::default()
        };
        for from in (0..).step_by(READ_PEOPLE_MAX) {
            let entries = self.ledger(id, from, READ_PEOPLE_MAX).await?;
            let is_last = entries.len() < READ_PEOPLE_MAX;
            let oneids = Vec::from_iter(entries.iter().map(|entry| entry.oneid));
            let people = self.visible_people(viewer, &oneids).await?;
            for ((position, entry), person) in (from as u32..).zip(entries).zip(people) {
                if person.is_none() && entry.outcome.may_arrive() {
                    spending.omitted_messages += 1;
                    all.omitted.push((position, entry.time));
                }
                let Some(person) = person else {
                    continue;
                };
                if entry.outcome.may_arrive() {
                    let cost = entry.cost.millionths();
                    tally.messages += 1;
                    tally.unpriced_messages += u64::from(entry.cost.is_unpriced());
                    tally.cost += cost;
                    let paid = (cost > 0).then_some((person, cost));
                    spending.by_person.extend(paid);
                }
                clicked.extend(clicks.contains(&position).then_some(person));
                all.add(person, entry);
            }
            if is_last {
                break;
            }
        }
        let mut send = self.finish_send(id, all, delivery.spec.variants);
        if self.has_links(id) || !clicks.is_empty() {
            send.messages.has_links = true;
            send.messages.clicked = PeopleSet::new(clicked, self.click_expr(id));
            tally.clicked.unite(&send.messages.clicked);
        }
        Ok(send)
    }

    fn finish_send(&self, id: &str, all: Entries, variant_specs: Vec<Variant>) -> SendResults {
        let rows = self.rows_of(format!("delivery = {}", string_literal(id)));
        let mut messages = latest_messages(&rows, all.attempts);
        for ((outcome, reason), people) in all.outcomes {
            let people = PeopleSet::new(people, self.outcome_expr(id, outcome, &reason));
            messages.outcomes.insert((outcome, reason), people);
        }
        let experiment = all.groups.finish(rows, format!("event IN ({TREATED})"));
        if experiment.removed_from_holdout > 0 {
            let key = (Outcome::HeldOut, String::new());
            messages.outcomes.insert(key, experiment.held_out.clone());
        }
        let finish = |entries: VariantEntries, condition: &str| {
            let column = ArmColumn {
                rows: &experiment.rows,
                condition,
                name: "variant",
            };
            entries.finish(&experiment.held_out, &column)
        };
        let treated = &experiment.treated_rows;
        let merged = string_literal(reason::MERGED);
        let assigned = format!("({treated} OR event = 'skipped' AND reason <> {merged})");
        SendResults {
            variants: finish(all.variants, treated),
            assigned: finish(all.assigned, &assigned),
            render_failures: all.render_failures,
            omitted: all.omitted,
            variant_specs,
            messages,
            experiment,
        }
    }
}

/// Who was sent a message and who received it, going by each person's latest attempt.
fn latest_messages(rows: &Rows, mut attempts: Vec<(OneId, i64, Outcome)>) -> Messages {
    attempts.sort_by_key(|&(oneid, time, _)| (oneid, time));
    let with = |outcomes: &[Outcome]| {
        let latest = attempts.chunk_by(|a, b| a.0 == b.0).filter_map(<[_]>::last);
        let people = latest.filter(|attempt| outcomes.contains(&attempt.2));
        let names = Vec::from_iter(
            outcomes
                .iter()
                .map(|outcome| string_literal(outcome.name())),
        );
        let expr = format!("{} IN ({})", rows.last_event(TREATED), names.join(", "));
        PeopleSet::new(people.map(|attempt| attempt.0).collect(), expr)
    };
    Messages {
        sent: with(&[Outcome::Accepted, Outcome::Delivered]),
        delivered: with(&[Outcome::Delivered]),
        ..Messages::default()
    }
}
