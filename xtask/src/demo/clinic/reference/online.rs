//! The tags of `tags/online.yaml`.

use super::person::{Online, Person};
use super::ranking::{greatest, most_frequent};
use super::tags::{Tags, distinct, some_count};
use super::time::{DAY, NOW, day_of};
use super::values::{Day, Instant, Word};

pub(super) fn fill(tags: &mut Tags, person: &Person) {
    let all = &person.online;
    let of = |event: Word| all.iter().filter(move |e| e.event == event);
    let within = |days: i64| all.iter().filter(move |e| e.at >= NOW - days * DAY);
    tags.last_online_at = all.iter().map(|event| Instant(event.at)).max();
    tags.online_days_30d = distinct(within(30).map(|event| day_of(event.at)));
    let acts = |event: &&Online| ["view", "search", "consult"].contains(&event.event);
    tags.online_actions_14d = some_count(within(14).filter(acts).count());
    tags.online_consults = some_count(of("consult").count());
    tags.online_interest = most_frequent(within(90).filter_map(|e| Some((e.project?, e.at))));
    tags.seen_then_bought = some_count(seen_then_bought(person));
    let treated = person.treatments().map(|visit| visit.at).max();
    let unused = of("claim_coupon").filter(|e| treated.is_none_or(|at| e.at > at));
    tags.unused_coupon_on = unused.map(|event| Day(day_of(event.at))).max();
    // A coupon is claimed in a campaign; without any, nobody joined one.
    let campaigns = of("claim_coupon").filter_map(|event| event.campaign);
    tags.campaigns_joined = of("claim_coupon")
        .next()
        .map(|_| distinct(campaigns).unwrap_or_default());
    tags.projects_shared = distinct(of("share").filter_map(|event| event.project));
    tags.active_slot = active_slot(all);
}

/// Treatments whose project was looked at in the 14 days before.
fn seen_then_bought(person: &Person) -> usize {
    let looked = |event: &&Online| matches!(event.event, "view" | "search");
    let looks: Vec<&Online> = person.online.iter().filter(looked).collect();
    let treatments = person.treatments();
    let seen = treatments.filter(|visit| {
        looks.iter().any(|look| {
            let before = visit.at - look.at;
            look.project == Some(visit.project) && before > 0 && before <= 14 * DAY
        })
    });
    seen.count()
}

fn active_slot(all: &[Online]) -> Option<Word> {
    let mut slots = std::collections::BTreeMap::new();
    for event in all {
        let slot = match event.at.rem_euclid(DAY) / 3600 {
            0..12 => "上午",
            12..18 => "下午",
            _ => "晚间",
        };
        *slots.entry(slot).or_insert(0u32) += 1;
    }
    greatest(slots)
}
