//! Dry runs: how many people each rule would remove, and when the delivery would end.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use futures::TryStreamExt;
use tagma_channels::Mode;
use tagma_core::{
    OneId, Value,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{
    Composer, PerMessage,
    gate::{Earlier, Gate},
};
use crate::{
    DeliveryPlan, Engine, Field, Outcome, OutcomeCount, Result,
    campaign::{CampaignSpec, Step},
    channel::OpenChannel,
    coupon::CouponNeed,
    is_held_out, reason,
    spec::DeliverySpec,
    storage::AddressHash,
    sync,
};

/// The speed that is assumed where no rate limit is lower.
const PEOPLE_PER_SECOND: i64 = 20_000;
const CALLS_PER_SECOND: i64 = 50;
/// No end is estimated beyond this.
const ESTIMATE_MAX: i64 = 366 * MICROS_PER_DAY;

/// The people that rules remove, and the recipients by the group that can share a call.
#[derive(Default)]
struct Tally {
    removed: BTreeMap<(Outcome, &'static str), u64>,
    groups: HashMap<u64, u64>,
    /// The recipients whose message has its own code or link, and cannot share such a call.
    singles: u64,
    /// The codes that are needed, by pool.
    coupons: BTreeMap<String, u64>,
    /// The cost of the messages, in millionths.
    cost: u64,
}

/// One snapshot lists each person once, so only addresses can repeat.
impl Earlier for HashSet<AddressHash> {
    fn has_person(&self, _: OneId, _: &[OneId]) -> bool {
        false
    }

    fn has_address(&self, address: AddressHash) -> bool {
        self.contains(&address)
    }
}

impl Engine {
    /// Applies all rules to the audience as it is now. Nothing is sent or stored. The hold-out
    /// group and the variants are drawn again when the delivery is created.
    #[tagma_macros::boxed]
    pub async fn plan_delivery(&self, author: &str, spec: &DeliverySpec) -> Result<DeliveryPlan> {
        let channel = self.check_delivery(author, spec).await?;
        self.plan_on(author, spec, channel).await
    }

    /// As [`Self::plan_delivery`], for the message of a campaign's step. It has no times and no
    /// approval of its own.
    #[tagma_macros::boxed]
    pub async fn plan_message(&self, author: &str, spec: &DeliverySpec) -> Result<DeliveryPlan> {
        let plan = self.plan_on(author, spec, self.check_spec(spec)?).await?;
        Ok(DeliveryPlan {
            needs_approval: false,
            ends_at: None,
            coupons: Vec::new(),
            ..plan
        })
    }

    /// The dry run of a task or an alert that all of `audience` reach, and the number of tasks by
    /// owner. The empty owner has those without one.
    #[tagma_macros::boxed]
    pub async fn plan_for_staff(
        &self,
        author: &str,
        spec: &CampaignSpec,
        step: &Step,
        audience: &str,
    ) -> Result<(DeliveryPlan, BTreeMap<String, u64>)> {
        let task = step.task.as_ref();
        let fields = Vec::from_iter(task.map(|task| Field::Tag(task.assignee.clone())));
        let holdout = task.and(spec.holdout).unwrap_or(0.0);
        let mut tally = Tally::default();
        let mut owners = BTreeMap::new();
        let mut pages = self.host.scan(author, audience, &fields).await?;
        while let Some(people) = pages.try_next().await? {
            let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
            let omitted = self.omitted_at_step(spec, step, &oneids).await?;
            for person in people {
                if let Some(&reason) = omitted.get(&person.oneid) {
                    *tally.skipped(reason) += 1;
                } else if is_held_out("", person.oneid, holdout) {
                    *tally.removed.entry((Outcome::HeldOut, "")).or_default() += 1;
                } else {
                    let owner = person.values.first().filter(|value| !value.is_null());
                    let owner = owner.map(Value::to_text).unwrap_or_default();
                    *owners.entry(owner).or_default() += 1;
                }
            }
        }
        Ok((plan_of(tally.removed, owners.values().sum()), owners))
    }

    async fn plan_on(
        &self,
        author: &str,
        spec: &DeliverySpec,
        channel: Arc<OpenChannel>,
    ) -> Result<DeliveryPlan> {
        let (mut tally, send_at) = (Tally::default(), self.send_time(spec)?);
        if channel.kind.mode == Mode::Sync {
            let mut addresses = HashSet::new();
            let visit = |verdict: sync::Verdict, _| {
                let is_new = verdict.map(|(identity, _)| addresses.insert(identity.address));
                *match is_new {
                    Ok(true) => tally.groups.entry(0).or_default(),
                    Ok(false) => tally.skipped(reason::DUPLICATE_ADDRESS),
                    Err((reason, _)) => tally.skipped(reason),
                } += 1;
            };
            sync::scan_people(self, author, spec, &channel, visit).await?;
        } else {
            let composer = Composer::new(&*self.host, "", spec, channel.clone())?;
            self.tally_send(author, spec, &composer, &mut tally).await?;
        }
        let recipients: u64 = tally.singles + tally.groups.values().sum::<u64>();
        let per_call = channel.limits.people_per_call as u64;
        let shared = tally.groups.values();
        let calls = tally.singles + shared.map(|people| people.div_ceil(per_call)).sum::<u64>();
        let mut coupons = Vec::new();
        for (pool, needed) in tally.coupons {
            coupons.push(CouponNeed {
                available: self.coupon_pool(&pool)?.counts.available,
                pool,
                needed,
            });
        }
        let plan = plan_of(tally.removed, recipients);
        let limit = self.unapproved_limit(author, "")?;
        let is_large = limit.is_some_and(|limit| plan.audience > limit);
        let start = self.host.now().max(send_at.unwrap_or(i64::MIN));
        Ok(DeliveryPlan {
            cost: (channel.document.cost).map(|_| crate::spec::amount_of(tally.cost)),
            needs_approval: is_large && channel.kind.mode == Mode::Send,
            send_at,
            coupons,
            ends_at: self.estimate_end(&channel, start, recipients, calls),
            simulated: channel.kind.is_simulated(),
            ..plan
        })
    }

    async fn tally_send(
        &self,
        author: &str,
        spec: &DeliverySpec,
        composer: &Composer,
        tally: &mut Tally,
    ) -> Result<()> {
        self.check_contact(&composer.contact()).await?;
        let consent = self.current_rules(composer).await?;
        let gate = Gate {
            composer,
            consent: &consent,
            reachability: &self.reachability,
            shared_caps: &self.shared_caps,
            id: "",
            holdout: spec.holdout.unwrap_or(0.0),
            is_alert: composer.channel.kind.addresses_staff(),
            now: self.host.now(),
        };
        let control = self.control_group_for(spec, gate.is_alert)?;
        let (mut addresses, message) = (HashSet::new(), PerMessage::default());
        let mut pages = self
            .host
            .scan(author, &spec.audience, &composer.fields)
            .await?;
        while let Some(mut people) = pages.try_next().await? {
            let page = Vec::from_iter(&mut people);
            let refusals = composer.apply_purposes(self, page).await?;
            let aliases = self.aliases_of(&people).await?;
            for (person, aliases) in people.iter().zip(&aliases) {
                let decision =
                    gate.decide(person.oneid, Some(person), aliases, &addresses, &message);
                let decision = decision.unless(refusals.get(&person.oneid).copied());
                let group = control
                    .as_ref()
                    .filter(|group| group.contains(person.oneid));
                let decision = decision.unless(group.map(|_| reason::CONTROL_GROUP));
                addresses.insert(decision.address);
                let read = decision.verdict.iter().flat_map(|one| &one.coupons);
                for pool in read.filter(|pool| composer.pools.contains(*pool)) {
                    *tally.coupons.entry(pool.clone()).or_default() += 1;
                }
                if let Ok(one) = &decision.verdict {
                    let (document, kind) = (&composer.channel.document, composer.channel.kind);
                    tally.cost += document.cost_of(kind, &one.message.content).millionths();
                }
                *match decision.verdict {
                    Ok(_) if !composer.channel.limits.same_content => {
                        tally.groups.entry(0).or_default()
                    }
                    Ok(one) if one.coupons.is_empty() && composer.inputs.links.is_empty() => {
                        tally.groups.entry(one.group()).or_default()
                    }
                    Ok(_) => &mut tally.singles,
                    Err(key) => tally.removed.entry(key).or_default(),
                } += 1;
            }
        }
        Ok(())
    }

    /// When the last call would be made from `start` on, if no other delivery used the channel.
    pub(super) fn estimate_end(
        &self,
        channel: &OpenChannel,
        start: i64,
        people: u64,
        calls: u64,
    ) -> Option<i64> {
        let zone = self.host.zone();
        let hours = channel.document.quiet_hours.as_ref();
        let after_quiet = |time| {
            hours
                .and_then(|hours| hours.end(time, zone))
                .unwrap_or(time)
        };
        let mut sending = (people as i64 * MICROS_PER_SECOND / PEOPLE_PER_SECOND)
            .max(calls as i64 * MICROS_PER_SECOND / CALLS_PER_SECOND);
        // A window of a day or more also refills during quiet hours.
        let mut elapsed = 0;
        for &window in &channel.windows {
            let used = channel.state.usage.lock().used(window, start);
            let needed = if window.counts_calls { calls } else { people };
            let periods = (used + needed).saturating_sub(1) / window.limit.max(1);
            let time = if window.per < MICROS_PER_DAY {
                &mut sending
            } else {
                &mut elapsed
            };
            *time = (periods as i64).saturating_mul(window.per).max(*time);
        }
        if sending.max(elapsed) > ESTIMATE_MAX {
            return None;
        }
        let mut end = after_quiet(start);
        let earliest = after_quiet(end + elapsed);
        while sending > 0 {
            let step = sending.min(60 * MICROS_PER_SECOND);
            (end, sending) = (after_quiet(end + step), sending - step);
        }
        Some(end.max(earliest))
    }
}

/// A plan with only its numbers of people.
fn plan_of(removed: BTreeMap<(Outcome, &'static str), u64>, recipients: u64) -> DeliveryPlan {
    let audience = recipients + removed.values().sum::<u64>();
    let mut removed = Vec::from_iter(removed);
    let order = |own: &str| reason::RULES.iter().position(|rule| *rule == own);
    removed.sort_by_key(|((outcome, reason), _)| (*outcome, order(reason)));
    let removed = removed
        .into_iter()
        .map(|((outcome, reason), people)| OutcomeCount {
            outcome,
            reason: reason.to_owned(),
            people,
            expr: String::new(),
        });
    DeliveryPlan {
        audience,
        removed: removed.collect(),
        recipients,
        coupons: Vec::new(),
        cost: None,
        needs_approval: false,
        send_at: None,
        ends_at: None,
        simulated: false,
    }
}

impl Tally {
    fn skipped(&mut self, reason: &'static str) -> &mut u64 {
        self.removed.entry((Outcome::Skipped, reason)).or_default()
    }
}
