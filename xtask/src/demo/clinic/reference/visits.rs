//! The tags of `tags/visits.yaml`.

use std::collections::BTreeMap;

use super::person::{Person, Visit, VisitKind};
use super::ranking::{greatest, most_frequent};
use super::tags::{Tags, distinct, some_count};
use super::time::{DAY, NOW, TODAY, day_of};
use super::values::{Day, Decimal, Word};
use super::world::World;

pub(super) fn fill(tags: &mut Tags, world: &World, person: &Person) {
    let came = person.came();
    let member = &person.member;
    let joined = member
        .registered
        .value
        .filter(|_| member.purchased.value.is_some());
    tags.first_visit_on = came.iter().copied().chain(joined).min().map(Day);
    let last = came.iter().copied().chain(member.purchased.value).max();
    tags.recency = last.map(|day| TODAY - day);
    tags.visit_days = some_count(came.len());
    let treatments: Vec<&Visit> = person.treatments().collect();
    let within = |days: i64| treatments.iter().filter(move |v| v.at >= NOW - days * DAY);
    if !person.visits.is_empty() {
        tags.treatments_365d = Some(within(365).count() as i64);
    }
    tags.spend_365d = within(365)
        .map(|visit| visit.paid)
        .reduce(|a, b| a + b)
        .map(Decimal);
    tags.spend_growth = growth(within(180).copied());
    refunds(tags, person, treatments.len() as i64);
    if !treatments.is_empty() {
        money(tags, &treatments);
        projects(tags, world, &treatments);
    }
    ratings(tags, &treatments);
}

/// The last 90 days over those before.
fn growth<'v>(half_a_year: impl Iterator<Item = &'v Visit>) -> Option<Decimal<2>> {
    let (mut now, mut before) = (0, 0);
    for visit in half_a_year {
        match visit.at >= NOW - 90 * DAY {
            true => now += visit.paid,
            false => before += visit.paid,
        }
    }
    Decimal::ratio(now, before)
}

fn refunds(tags: &mut Tags, person: &Person, treatments: i64) {
    let refunds = person.visits.iter().filter(|v| v.kind == VisitKind::Refund);
    let back: i64 = refunds.clone().map(|visit| visit.paid).sum();
    let count = refunds.clone().count() as i64;
    tags.last_refund_on = refunds.map(|visit| Day(day_of(visit.at))).max();
    tags.refund_share = Decimal::ratio(count, treatments);
    if treatments + count > 0 {
        let paid: i64 = person.treatments().map(|visit| visit.paid).sum();
        tags.lifetime_value = Some(Decimal(paid - back));
    }
}

fn money(tags: &mut Tags, treatments: &[&Visit]) {
    let sum = |of: fn(&Visit) -> i64| -> i64 { treatments.iter().map(|visit| of(visit)).sum() };
    let days = distinct(treatments.iter().map(|v| day_of(v.at))).unwrap_or_default();
    let first = treatments.iter().map(|visit| day_of(visit.at)).min();
    let last = treatments.iter().map(|visit| day_of(visit.at)).max();
    tags.average_ticket = Decimal::ratio(sum(|visit| visit.paid), days * 100);
    tags.highest_ticket = treatments.iter().map(|v| Decimal(v.paid)).max();
    tags.coupon_share = Decimal::ratio(sum(|v| v.coupon), sum(|v| v.list_price));
    tags.campaign_share = Decimal::ratio(
        sum(|visit| i64::from(visit.is_of_campaign)),
        treatments.len() as i64,
    );
    if days > 1 {
        let span = last.zip(first).map(|(last, first)| last - first);
        tags.visit_interval_days = span.map(|span| span / (days - 1));
    }
}

fn projects(tags: &mut Tags, world: &World, treatments: &[&Visit]) {
    let had = treatments.iter().map(|visit| (visit.project, visit.at));
    tags.main_project = most_frequent(had);
    let mut spent: BTreeMap<Word, i64> = BTreeMap::new();
    for visit in treatments {
        *spent.entry(visit.category).or_default() += visit.paid;
    }
    tags.main_category = greatest(spent);
    tags.projects_tried = distinct(treatments.iter().map(|visit| visit.project));
    tags.projects_had = Some(treatments.iter().map(|visit| visit.project).collect());
    let Some((main, project)) = tags
        .main_project
        .and_then(|main| Some((main, world.projects.get(main)?)))
    else {
        return;
    };
    let last = treatments.iter().filter(|visit| visit.project == main);
    let last = last.map(|visit| day_of(visit.at)).max();
    tags.cycle_due_days = last.map(|last| project.cycle_days - (TODAY - last));
}

fn ratings(tags: &mut Tags, treatments: &[&Visit]) {
    let rated = treatments
        .iter()
        .filter_map(|visit| Some((visit.at, visit.id, visit.rating?)));
    let sum: i64 = rated.clone().map(|(_, _, rating)| rating).sum();
    let count = some_count(rated.clone().count());
    tags.satisfaction = count.and_then(|count| Decimal::ratio(sum, count));
    tags.last_rating = rated.max().map(|(_, _, rating)| rating);
}
