//! The segments of `segments.yaml` in plain words.

use super::choice::Chosen;
use super::journey::{follows, online, steps_taken};
use super::person::Person;
use super::tags::Tags;
use super::time::{DAY, NOW, TODAY};
use super::values::{Day, Decimal, Word};

const LIFTING: [Word; 3] = ["热玛吉", "超声炮", "线雕提升"];

/// Somebody, and whom the segments choose among everybody.
pub(in crate::demo::clinic) struct Somebody<'a> {
    pub(in crate::demo::clinic) oneid: i64,
    pub(in crate::demo::clinic) tags: &'a Tags,
    pub(in crate::demo::clinic) person: &'a Person,
    pub(in crate::demo::clinic) chosen: &'a Chosen,
}

/// Whether somebody is in a segment; `None` for a segment that nobody has described here.
pub(in crate::demo::clinic) fn is_in(segment: &str, somebody: &Somebody) -> Option<bool> {
    let &Somebody { tags, person, .. } = somebody;
    Some(match segment {
        "reachable" => is_reachable(tags),
        "care_first" => needs_care(tags),
        "second_visit" => came_once(tags),
        "first_visit_offer" => wants_first_visit(tags, person),
        "seen_online_bought_in_store" => {
            let is_online = matches!(tags.online_activity, Some("高" | "中"));
            tags.seen_then_bought.is_some() && treatments(person, 90, 0).0 > 0 && is_online
        }
        "wake_valuable" => {
            let is_valuable = matches!(tags.value_tier, Some("黄金" | "钻石"));
            tags.lifecycle == Some("沉睡") && is_valuable && is_reachable(tags) && !needs_care(tags)
        }
        "keep_at_risk" => is_slipping_away(tags, person),
        "cycle_due" => {
            let is_due = tags.cycle_due_days.is_some_and(|d| (-14..=7).contains(&d));
            is_due && !has_booked(tags) && tags.consultant.is_some()
        }
        "no_show_rebook" => {
            let is_reliable = matches!(tags.reliability, Some("守约" | "偶有爽约"));
            since(tags.last_no_show_on, 60) && !has_booked(tags) && is_reliable
        }
        "idle_balance" => has_idle_balance(somebody),
        "coupon_reminder" => {
            let is_moved = matches!(tags.marketing_sensitivity, Some("高" | "中"));
            let is_unused = since(tags.unused_coupon_on, 30) && !used_coupon(person);
            is_unused && is_moved && tags.active_slot == Some("晚间")
        }
        "lifting_upsell" => wants_lifting(tags),
        "platform_to_wecom" => {
            let is_of_platform =
                tags.acquisition == Some("本地平台") || tags.booking_way == Some("美团");
            is_of_platform && treatments(person, 365, 0).0 >= 2 && tags.wecom_relation.is_none()
        }
        "bring_a_friend" => tells_others(somebody),
        _ => return None,
    })
}

fn since(day: Option<Day>, days: i64) -> bool {
    day.is_some_and(|Day(day)| day >= TODAY - days)
}

fn has_booked(tags: &Tags) -> bool {
    tags.next_appointment_at.is_some()
}

fn came_once(tags: &Tags) -> bool {
    let is_lately = tags.recency.is_some_and(|days| (7..=45).contains(&days));
    tags.lifecycle == Some("新客")
        && tags.visit_days == Some(1)
        && is_lately
        && !has_booked(tags)
        && !needs_care(tags)
}

fn wants_first_visit(tags: &Tags, person: &Person) -> bool {
    let asks = tags.online_consults.is_some_and(|times| times >= 3);
    let is_keen = asks || tags.wecom_intent == Some("高意向") || stopped_at_asking(person);
    tags.lifecycle == Some("高潜") && is_keen && since(tags.first_touch_on, 180)
}

fn is_slipping_away(tags: &Tags, person: &Person) -> bool {
    let is_important = tags.rfm_class.is_some_and(|c| c.starts_with("重要"));
    tags.lifecycle == Some("流失预警")
        && matches!(tags.churn_risk, Some("高" | "中"))
        && (is_important || tags.loyalty == Some("忠诚客"))
        && pays_less(person)
}

fn has_idle_balance(somebody: &Somebody) -> bool {
    let tags = somebody.tags;
    let has_money = tags.stored_value.is_some_and(|v| v >= Decimal(100_000));
    let has_sessions = tags.sessions_left.is_some_and(|left| left > 0);
    let is_away = tags.recency.is_some_and(|days| days > 60);
    let is_control = somebody.chosen.control_group.contains(&somebody.oneid);
    (has_money || has_sessions) && is_away && !is_control
}

fn tells_others(somebody: &Somebody) -> bool {
    let tags = somebody.tags;
    let is_happy = tags.satisfaction.is_some_and(|mean| mean >= Decimal(420));
    let pays_most = somebody.chosen.best_payers.contains(&somebody.oneid);
    tags.loyalty == Some("忠诚客") && is_happy && (tags.projects_shared.is_some() || pays_most)
}

fn is_reachable(tags: &Tags) -> bool {
    matches!(tags.contact_channel, Some("企业微信" | "小程序" | "短信"))
}

fn needs_care(tags: &Tags) -> bool {
    let is_unhappy = tags.satisfaction.is_some_and(|mean| mean < Decimal(300));
    tags.service_risk == Some(true) || is_unhappy
}

/// Treatments from so many to so many days ago: how many, and what was paid for them.
fn treatments(person: &Person, from: i64, to: i64) -> (usize, i64) {
    let is_within = |at: i64| at >= NOW - from * DAY && (to == 0 || at < NOW - to * DAY);
    let within = person.treatments().filter(|visit| is_within(visit.at));
    (within.clone().count(), within.map(|visit| visit.paid).sum())
}

/// Less in the last half-year than in the one before, in which there was something.
fn pays_less(person: &Person) -> bool {
    let (_, now) = treatments(person, 180, 0);
    let (_, before) = treatments(person, 360, 180);
    before > 0 && now < before
}

/// Looked, asked within a week, and never booked in such a week.
fn stopped_at_asking(person: &Person) -> bool {
    let steps: [&[Word]; 3] = [&["view", "search"], &["consult"], &["book"]];
    steps_taken(&online(person), 7 * DAY, &steps) == 2
}

/// Booked or paid something after a coupon was claimed, in the last 30 days.
fn used_coupon(person: &Person) -> bool {
    let mut rows = online(person);
    rows.retain(|(at, _)| *at >= NOW - 30 * DAY);
    follows(&rows, &["claim_coupon"], &["book", "pay"])
}

fn wants_lifting(tags: &Tags) -> bool {
    let mut had = tags.projects_had.iter().flatten();
    let had_lifting = had.any(|project| LIFTING.contains(project));
    tags.gender == Some("female")
        && matches!(tags.age_band, Some("31-40" | "41-50"))
        && matches!(tags.city_tier, Some("一线" | "新一线"))
        && matches!(tags.spending_power, Some("高" | "奢"))
        && !had_lifting
        && tags.suggested_category == Some("光电")
}
