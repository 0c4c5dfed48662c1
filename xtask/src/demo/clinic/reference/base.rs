//! The tags of `tags/base.yaml`.

use super::person::Person;
use super::tags::Tags;
use super::time::day_of;
use super::values::{Day, Decimal, Word};
use super::world::World;

const SKINS: [Word; 5] = ["干性", "油性", "混合性", "中性", "敏感性"];

pub(super) fn fill(tags: &mut Tags, world: &World, person: &Person) {
    let (member, contact) = (&person.member, &person.contact);
    let noted = |skin: &Word| contact.tags.as_ref().is_some_and(|t| t.contains(skin));
    let gender = member.gender.value.or(contact.gender);
    tags.gender = gender.map(|written| if written == "女" { "female" } else { "male" });
    tags.birthday = member.birthday.value.map(Day);
    tags.city = member.city.value.or_else(|| last_city(world, person));
    tags.skin_type = member.skin.value.or_else(|| SKINS.into_iter().find(noted));
    tags.member_level = member.level.value;
    tags.stored_value = member.stored_value.value.map(Decimal);
    tags.sessions_left = member.sessions_left.value;
    tags.marketing_consent = member.consents.value;
    tags.first_channel = member.channel.value.or_else(|| {
        let first = person
            .online
            .iter()
            .min_by_key(|event| (event.at, event.id));
        first.and_then(|event| event.channel)
    });
    tags.first_touch_on = first_touch(person).map(Day);
    tags.consultant = contact.consultant.or(member.consultant.value);
    tags.wecom_friend = contact.is_friend;
}

/// The city of the store that was seen last.
fn last_city(world: &World, person: &Person) -> Option<Word> {
    let visits = person.visits.iter().map(|visit| (visit.at, visit.store));
    let booked = person.appointments.iter().map(|a| (a.created, a.store));
    let added = person.contact.added.zip(person.contact.store);
    let (_, store) = visits.chain(booked).chain(added).max()?;
    world.cities.get(store).copied()
}

fn first_touch(person: &Person) -> Option<i64> {
    let online = person.online.iter().map(|event| event.at);
    let visits = person.visits.iter().map(|visit| visit.at);
    let booked = person.appointments.iter().map(|a| a.created);
    let touched = online
        .chain(visits)
        .chain(booked)
        .chain(person.contact.added);
    touched
        .map(day_of)
        .chain(person.member.registered.value)
        .min()
}
