//! The examples of the segment language in plain words, over what `docs/examples/language` makes of
//! the clinics' files.

use std::collections::{BTreeSet, HashSet};

use super::choice::{Size, sample, top};
use super::journey::{Step, follows, in_order, steps_taken};
use super::person::{Person, VisitKind};
use super::tags::Tags;
use super::time::{DAY, NOW, TODAY, day_of};
use super::values::{Decimal, Word};
use super::world::World;
use crate::demo::independent::days;

/// Looks before this second are not in the table `events`.
const LOOKS_FROM: i64 = days(2026, 4, 1) * DAY;

/// What the examples ask of somebody.
#[derive(Debug)]
pub(in crate::demo::clinic) struct Facts {
    gender: Option<Word>,
    city: Option<Word>,
    age: Option<i64>,
    interests: BTreeSet<Word>,
    is_lost: bool,
    is_staff: bool,
    /// 1/100 yuan, refunds taken off.
    paid: Option<i64>,
    /// `view`, `pay` and `refund`.
    events: Vec<Step>,
    /// When, and 1/100 yuan.
    payments: Vec<(i64, i64)>,
}

impl Facts {
    /// What the files say about a person.
    pub(in crate::demo::clinic) fn new(world: &World, person: &Person) -> Self {
        let tags = Tags::new(world, person);
        let looks = person.online.iter();
        let looks = looks.filter(|event| event.event == "view" && event.at >= LOOKS_FROM);
        let shops = person.visits.iter().filter_map(|visit| match visit.kind {
            VisitKind::Treatment => Some((visit.at, "pay")),
            VisitKind::Refund => Some((visit.at, "refund")),
            VisitKind::Consult => None,
        });
        let looked_at = person.online.iter().filter_map(|event| event.project);
        let interests = looked_at.filter_map(|project| {
            let known = world.projects.get(project)?;
            Some(interest(project, known.category))
        });
        Self {
            gender: tags.gender,
            city: tags.city,
            age: person.member.birthday.value.and_then(age),
            interests: interests.collect(),
            is_lost: tags.lifecycle == Some("流失"),
            is_staff: person.member.is_staff,
            paid: tags.lifetime_value.map(|Decimal(cents)| cents),
            events: in_order(looks.map(|event| (event.at, event.event)).chain(shops)),
            payments: person.treatments().map(|v| (v.at, v.paid)).collect(),
        }
    }

    /// Whether an example holds; `None` for one that nobody has described here.
    pub(in crate::demo::clinic) fn holds(&self, example: &str) -> Option<bool> {
        let of_tags = self.holds_of_tags(example);
        let of_rows = || self.holds_of_rows(example);
        of_tags
            .or_else(of_rows)
            .or_else(|| self.holds_of_order(example))
    }

    fn holds_of_tags(&self, example: &str) -> Option<bool> {
        let is_female = self.gender == Some("female");
        let in_shanghai = self.city == Some("上海");
        let has = |interest: Word| self.interests.contains(interest);
        let last_order = self.last_order();
        Some(match example {
            "gender = 'female'" | "lower(gender) = 'female'" => is_female,
            "gender <> 'female'" => self.gender.is_some() && !is_female,
            "NOT gender = 'female'" => !is_female,
            "gender IS NULL" => self.gender.is_none(),
            "age BETWEEN 25 AND 35" => self.age.is_some_and(|age| (25..=35).contains(&age)),
            "COALESCE(age, 0) = 0" => self.age.is_none(),
            "CASE WHEN age < 30 THEN 'young' ELSE 'old' END = 'old'" => {
                self.age.is_none_or(|age| age >= 30)
            }
            "city IN ('上海', '杭州')" => in_shanghai || self.city == Some("杭州"),
            "city LIKE '上%'" | "prefix(city, '上')" => {
                self.city.is_some_and(|city| city.starts_with('上'))
            }
            "contains(city, '海')" => self.city.is_some_and(|city| city.contains('海')),
            "has_any(interests, 'skincare', 'suncare')" => has("skincare") || has("suncare"),
            "has_all(interests, 'skincare', 'suncare')" => has("skincare") && has("suncare"),
            "last_order >= now() - INTERVAL '30 days'" => {
                last_order.is_some_and(|day| day >= TODAY - 30)
            }
            "days_between(last_order, now()) > 180" => {
                last_order.is_some_and(|day| TODAY - day > 180)
            }
            "date_trunc('month', last_order) = '2026-06-01'" => {
                last_order.is_some_and(|day| day >= days(2026, 6, 1))
            }
            "segment('vip_sleeping')" => {
                let is_vip = self.paid.is_some_and(|cents| cents >= 500_000);
                is_vip && last_order.is_some_and(|day| day < TODAY - 180)
            }
            "NOT segment('churned')" => !self.is_lost,
            "NOT list('staff')" => !self.is_staff,
            _ => return None,
        })
    }

    fn holds_of_rows(&self, example: &str) -> Option<bool> {
        let has_refund = self.events.iter().any(|(_, event)| *event == "refund");
        if example == "NOT EXISTS (SELECT 1 FROM events WHERE event = 'refund')" {
            return Some(!has_refund);
        }
        if example.starts_with("(SELECT count(*) FROM events WHERE event = 'pay' AND amount > 100")
        {
            let since = NOW - 90 * DAY;
            let payments = self.payments.iter();
            let great = payments.filter(|(at, cents)| *at >= since && *cents > 10_000);
            return Some(great.count() >= 3);
        }
        if example.starts_with("growth((SELECT sum(amount) FROM events WHERE event = 'pay'") {
            let (now, before) = (self.paid_between(30, 0), self.paid_between(60, 30));
            return Some(before > 0 && now * 10 >= before * 12);
        }
        // Nobody has a `gift`: its sum is 0, and no base.
        let of_gifts = "(SELECT sum(amount) FROM events WHERE event = 'gift')";
        if example.starts_with(of_gifts) {
            return Some(true);
        }
        let of_refunds = "growth((SELECT sum(amount) FROM events WHERE event = 'refund'), ";
        let rest = example.strip_prefix(of_refunds)?.strip_prefix(of_gifts)?;
        match rest {
            ", on_zero => 'exclude') >= 1.2" => Some(false),
            ", on_zero => 'infinite') >= 1.2" => Some(has_refund),
            _ => None,
        }
    }

    fn holds_of_order(&self, example: &str) -> Option<bool> {
        let mut seen = self.events.clone();
        seen.retain(|(_, event)| *event != "refund");
        let side_by_side = |wanted: &[Word]| {
            let mut groups = seen.windows(wanted.len());
            groups.any(|group| group.iter().map(|(_, event)| event).eq(wanted))
        };
        let came = steps_taken(&seen, DAY, &[&["view"], &["pay"]]);
        let (what, answer) = example.split_once(", events, event = 'view', event = 'pay')")?;
        Some(match (what, answer) {
            ("sequence('(?1)(?2)'", "") => side_by_side(&["view", "pay"]),
            ("sequence('(?1)(?2)(?2)'", "") => side_by_side(&["view", "pay", "pay"]),
            ("sequence('(?1)(?t<=86400)(?2)'", "") => came == 2,
            ("sequence('(?2).*(?1)'", "") => follows(&seen, &["pay"], &["view"]),
            ("funnel_step(INTERVAL '1 day'", " = 2") => came == 2,
            ("funnel_step(INTERVAL '1 day'", " = 1") => came == 1,
            ("funnel_step(INTERVAL '1 day'", " = 0") => came == 0,
            _ => return None,
        })
    }

    /// The day of the last payment.
    fn last_order(&self) -> Option<i64> {
        self.payments.iter().map(|(at, _)| day_of(*at)).max()
    }

    /// From so many to so many days ago.
    fn paid_between(&self, from: i64, to: i64) -> i64 {
        let within = NOW - from * DAY..NOW - to * DAY;
        let payments = self.payments.iter().filter(|(at, _)| within.contains(at));
        payments.map(|(_, cents)| cents).sum()
    }
}

fn interest(project: Word, category: Word) -> Word {
    match (project, category) {
        ("光子嫩肤" | "皮秒祛斑", _) => "suncare",
        (_, "皮肤护理") => "skincare",
        (_, "光电") => "lifting",
        (_, "注射") => "injection",
        _ => "body",
    }
}

/// Whole years: who was born after this day n + 1 years ago has not lived n + 1 of them.
fn age(born: i64) -> Option<i64> {
    (0..150_i64).find(|years| born > days(2025 - *years, 7, 1))
}

/// Somebody of everybody, decidable or not, as Tagma's file has her.
#[derive(Debug)]
pub(in crate::demo::clinic) struct Listed {
    pub(in crate::demo::clinic) oneid: i64,
    pub(in crate::demo::clinic) city: String,
    /// `ltv` in 1/100 yuan.
    pub(in crate::demo::clinic) paid: Option<i64>,
}

/// Whom an example chooses among everybody; `None` for one that does not choose.
pub(in crate::demo::clinic) fn chosen(example: &str, everybody: &[Listed]) -> Option<HashSet<i64>> {
    let oneids = || everybody.iter().map(|listed| listed.oneid);
    let of_shanghai = |listed: &&Listed| listed.city == "上海";
    let figures = |listed: &Listed| Some((listed.paid?, listed.oneid));
    let all: Vec<(i64, i64)> = everybody.iter().filter_map(figures).collect();
    Some(match example {
        "top(ltv, n => 1000)" => top(&all, Size::People(1000)),
        "top(ltv, percent => 10)" => top(&all, Size::Percent(10)),
        "top(ltv, n => 3, within => city = '上海')" => {
            let local = everybody.iter().filter(of_shanghai).filter_map(figures);
            top(&local.collect::<Vec<_>>(), Size::People(3))
        }
        "city = '上海' AND top(ltv, n => 2)" => {
            let best = top(&all, Size::People(2));
            let local = everybody.iter().filter(of_shanghai).map(|l| l.oneid);
            local.filter(|oneid| best.contains(oneid)).collect()
        }
        "sample(n => 5, seed => 7)" => sample(&oneids().collect::<Vec<_>>(), Size::People(5), 7),
        "bucket(0, 1, 7)" => oneids().collect(),
        _ => return None,
    })
}
