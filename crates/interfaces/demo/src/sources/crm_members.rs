//! `crm_members`: full dumps of the members, with what the shops know of them.

use crate::{
    block::BlockOutput,
    calendar::{day_of, local_seconds, opening_second},
    history::Episode,
    identifiers::State,
    person::Person,
    persona::{CHANNELS, SKINS},
    places::CITIES,
    projects::PROJECTS,
    random::{Purpose, Random},
    source::{IdType, Slot, Source},
    spelling::spell,
    tables::{Cell, Column, Layout, TimeStyle},
    truth::{Evidence, Seen},
};

pub(super) const LAYOUT: Layout = Layout {
    columns: &[
        Column::text("crm_id"),
        Column::text("phone"),
        Column::text("name"),
        Column::text("gender"),
        Column::date("birthday"),
        Column::text("city"),
        Column::text("province"),
        Column::date("register_date"),
        Column::date("last_purchase_date"),
        Column::text("level"),
        Column::text("consultant"),
        Column::text("store_id"),
        Column::text("source_channel"),
        Column::text("skin_type"),
        Column::money("stored_value"),
        Column::int("sessions_left"),
        Column::text("marketing_consent"),
        Column::time("updated_at", TimeStyle::LocalSeconds),
    ],
};

/// What the CRM knows that dumps have in common.
struct Profile {
    phone: String,
    name: String,
    registered: i32,
    knows_gender: bool,
    knows_birthday: bool,
    knows_skin: bool,
    consents: bool,
}

pub(super) fn write(person: &Person, out: &mut BlockOutput<'_>) {
    let mut random = person.random(Purpose::Member);
    let registered = match person.life.stage.is_customer() {
        true => person.life.first_visit,
        false => random.between(person.life.first_touch, person.life.first_visit),
    };
    let persona = &person.persona;
    let profile = Profile {
        phone: spell(
            Slot::CrmPhone,
            person.ids.held(Slot::CrmPhone),
            person.number,
        ),
        name: format!("{}{}", persona.surname, persona.given),
        registered,
        knows_gender: random.percent(97),
        knows_birthday: random.percent(76),
        knows_skin: random.percent(66),
        consents: random.below(100) < 55 + persona.marketing / 3,
    };
    let moves = random.percent(6);
    for part in 0..out.parts.count(Source::Crm) {
        let dump = out.parts.last_day(part);
        // A weekly file has only the members who changed in that week.
        let is_omitted = person.dataset.is_served()
            && out.parts.of_day(spent_by(person, dump, registered).1) != part;
        if registered <= dump && !is_omitted {
            let consultant = persona.consultant + u32::from(moves && part > 0);
            write_row(person, out, (part, dump), &profile, consultant, &mut random);
        }
    }
    out.truth
        .record(Source::Crm, &person.ids.crm_id, person.number);
    note(person, &mut out.evidence);
}

fn write_row(
    person: &Person,
    out: &mut BlockOutput<'_>,
    (part, dump): (usize, i32),
    profile: &Profile,
    consultant: u32,
    random: &mut Random,
) {
    let persona = &person.persona;
    let city = &CITIES[persona.city];
    let known = |is_known: bool, text| {
        if is_known {
            Cell::Text(text)
        } else {
            Cell::Null
        }
    };
    let (spent, last) = spent_by(person, dump, profile.registered);
    let changed = local_seconds(last, opening_second(random));
    let (consultant, store) = (persona.shop.consultant(consultant), persona.shop.id());
    let cells = [
        Cell::Text(&person.ids.crm_id),
        Cell::Text(&profile.phone),
        Cell::Text(&profile.name),
        known(profile.knows_gender, persona.gender()),
        if profile.knows_birthday {
            Cell::Date(persona.born)
        } else {
            Cell::Null
        },
        Cell::Text(city.name),
        Cell::Text(city.province),
        Cell::Date(profile.registered),
        last_purchase(person, dump).map_or(Cell::Null, Cell::Date),
        Cell::Text(level(spent)),
        Cell::Text(&consultant),
        Cell::Text(&store),
        Cell::Text(CHANNELS[persona.channel]),
        known(profile.knows_skin, SKINS[persona.skin]),
        Cell::Money(stored_value(spent, persona.budget)),
        Cell::Int(sessions_left(person, dump)),
        Cell::Text(if profile.consents { "是" } else { "否" }),
        Cell::Time(changed),
    ];
    // OneIDs follow the order of the first file, and the console lists people by OneID. So the
    // regular customers come first, the most recent one at the top.
    let is_shown_first = person.dataset.is_served() && is_regular_customer(person, dump);
    let position = if is_shown_first { -changed } else { changed };
    out.tables.push(Source::Crm, part, position, &cells);
}

/// Whether `visits` has at least three purchases until a dump under the member's own number.
fn is_regular_customer(person: &Person, dump: i32) -> bool {
    let number = person.ids.held(Slot::VisitCrm);
    number.is_some_and(|held| held.state == State::Intact) && sales(person, dump).count() >= 3
}

/// What was paid until a dump, in 1/100 yuan, and the day of the last change.
fn spent_by(person: &Person, dump: i32, registered: i32) -> (i64, i32) {
    let (mut spent, mut last) = (0, registered);
    for sale in sales(person, dump) {
        spent += sale.paid;
        last = last.max(day_of(sale.at));
    }
    (spent, last)
}

/// What was sold until a dump.
fn sales(person: &Person, dump: i32) -> impl Iterator<Item = &Episode> {
    let end = local_seconds(dump + 1, 0);
    let episodes = person.episodes.iter();
    episodes.filter(move |episode| episode.is_sale && episode.at < end)
}

/// The day of the last sale until a dump.
fn last_purchase(person: &Person, dump: i32) -> Option<i32> {
    sales(person, dump).map(|sale| day_of(sale.at)).max()
}

/// Sessions of packages that were paid for and not had yet: there is one a cycle, as long as the
/// person comes.
fn sessions_left(person: &Person, dump: i32) -> i64 {
    let last_day = dump.min(person.life.last_visit);
    let left = sales(person, dump).map(|sale| {
        let days = (last_day - day_of(sale.at)).max(0);
        let had = 1 + days / PROJECTS[sale.project].cycle_days;
        (sale.quantity - i64::from(had)).max(0)
    });
    left.sum()
}

fn level(spent: i64) -> &'static str {
    match spent / 100 {
        0..2_000 => "普通会员",
        2_000..8_000 => "银卡",
        8_000..25_000 => "金卡",
        _ => "黑金",
    }
}

/// What the well-to-do leave on their card.
fn stored_value(spent: i64, budget: u8) -> i64 {
    let share = [0, 0, 5, 10][usize::from(budget)];
    spent * share / 100 / 10_000 * 10_000
}

fn note(person: &Person, evidence: &mut Evidence) {
    let mut seen = vec![Seen::intact(IdType::CrmId, &person.ids.crm_id)];
    seen.extend(Seen::in_slots(&person.ids, &[Slot::CrmPhone]));
    evidence.note(seen);
}
