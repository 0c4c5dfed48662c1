//! The tags of `tags/service.yaml`.

use super::person::{Appointment, Person};
use super::ranking::most_frequent;
use super::tags::{Tags, some_count};
use super::time::{DAY, NOW, day_of};
use super::values::{Day, Decimal, Instant, Word};

const DONE: Word = "已完成";
const CANCELLED: Word = "已取消";
const MISSED: Word = "爽约";
const AHEAD: [Word; 2] = ["已确认", "已改期"];
const INTENTS: [Word; 5] = ["高意向", "老客维护", "需回访", "沉睡激活", "低意向"];

pub(super) fn fill(tags: &mut Tags, person: &Person) {
    appointments(tags, &person.appointments);
    let contact = &person.contact;
    let noted = |word: &Word| contact.tags.as_ref().is_some_and(|t| t.contains(word));
    tags.wecom_added_on = contact.added.map(|at| Day(day_of(at)));
    tags.wecom_last_chat_on = contact.chatted.map(|at| Day(day_of(at)));
    tags.wecom_messages_30d = contact.messages;
    tags.wecom_intent = INTENTS.into_iter().find(noted);
    tags.noted_price_sensitive = contact.tags.as_ref().map(|_| noted(&"价格敏感"));
}

fn appointments(tags: &mut Tags, all: &[Appointment]) {
    let with = |status: Word| all.iter().filter(move |a| a.status == status);
    let (done, missed) = (with(DONE).count(), with(MISSED).count());
    let ended = done + missed + with(CANCELLED).count();
    tags.show_rate = Decimal::ratio(done as i64, ended as i64);
    let this_year = with(MISSED).filter(|a| a.at >= NOW - 365 * DAY);
    tags.no_shows_365d = some_count(this_year.count());
    tags.last_no_show_on = with(MISSED).map(|a| Day(day_of(a.at))).max();
    let came = with(DONE).map(|a| a.at).max().unwrap_or(i64::MIN);
    let lost = with(MISSED).chain(with(CANCELLED));
    tags.cancelled_since_visit = some_count(lost.filter(|a| a.at > came).count());
    let ahead = all
        .iter()
        .filter(|a| AHEAD.contains(&a.status) && a.at >= NOW);
    tags.next_appointment_at = ahead.map(|a| Instant(a.at)).min();
    tags.booking_way = most_frequent(all.iter().map(|a| (a.way, a.created)));
}
