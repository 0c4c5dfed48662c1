//! The five sources, row by row, to their people.

use std::path::Path;

use anyhow::{Context, Result, bail};

use super::lines::{each_line, files};
use super::person::{Appointment, Contact, Online, RowId, Visit, VisitKind};
use super::time::{day, second};
use super::world::World;

/// Texts stand together, and before them what tells the row.
const MEMBER_COLUMNS: [&str; 14] = [
    "crm_id",
    "updated_at",
    "gender",
    "city",
    "level",
    "consultant",
    "source_channel",
    "skin_type",
    "birthday",
    "register_date",
    "last_purchase_date",
    "stored_value",
    "sessions_left",
    "marketing_consent",
];

impl World {
    pub(super) fn read_sources(&mut self, folder: &Path) -> Result<()> {
        for path in files(&folder.join("crm_members"))? {
            self.read_members(&path)?;
        }
        for path in files(&folder.join("wecom_contacts"))? {
            self.read_contacts(&path)?;
        }
        for path in files(&folder.join("visits"))? {
            self.read_visits(&path)?;
        }
        for path in files(&folder.join("appointments"))? {
            self.read_appointments(&path)?;
        }
        for path in files(&folder.join("miniapp_events"))? {
            self.read_online(&path)?;
        }
        Ok(())
    }

    fn read_members(&mut self, path: &Path) -> Result<()> {
        each_line(path, MEMBER_COLUMNS, |cells| {
            let [
                crm_id,
                updated,
                words @ ..,
                birthday,
                registered,
                purchased,
                stored,
                left,
                consents,
            ] = cells;
            let words: [&str; 6] = words;
            let at = second(updated)?;
            let words = words.map(|text| self.some_word(text));
            let Some(person) = self.person("crm_members", crm_id)? else {
                return Ok(());
            };
            let member = &mut person.member;
            let texts = [
                &mut member.gender,
                &mut member.city,
                &mut member.level,
                &mut member.consultant,
                &mut member.channel,
                &mut member.skin,
            ];
            for (latest, word) in texts.into_iter().zip(words) {
                latest.offer(at, word);
            }
            member.birthday.offer(at, some(birthday, day)?);
            member.registered.offer(at, some(registered, day)?);
            member.purchased.offer(at, some(purchased, day)?);
            member.stored_value.offer(at, some(stored, cents)?);
            member.sessions_left.offer(at, some(left, integer)?);
            let consents = (!consents.is_empty()).then_some(consents == "是");
            member.consents.offer(at, consents);
            member.is_staff |= crm_id.ends_with("00");
            Ok(())
        })
    }

    fn read_contacts(&mut self, path: &Path) -> Result<()> {
        let columns = [
            "external_userid",
            "gender",
            "consultant",
            "store_id",
            "tags",
            "status",
            "messages_30d",
            "last_chat_at",
            "added_at",
        ];
        each_line(path, columns, |cells| {
            let [
                userid,
                gender,
                consultant,
                store,
                tags,
                status,
                messages,
                chatted,
                added,
            ] = cells;
            let [gender, consultant, store] =
                [gender, consultant, store].map(|text| self.some_word(text));
            let Some(person) = self.person("wecom_contacts", userid)? else {
                return Ok(());
            };
            person.contact = Contact {
                gender,
                consultant,
                store,
                tags: (!tags.is_empty()).then(|| tags.to_owned()),
                is_friend: (!status.is_empty()).then_some(status == "正常"),
                messages: some(messages, integer)?,
                chatted: some(chatted, second)?,
                added: some(added, second)?,
            };
            Ok(())
        })
    }

    fn read_visits(&mut self, path: &Path) -> Result<()> {
        let columns = [
            "visit_id",
            "crm_id",
            "phone",
            "visited_at",
            "event",
            "store_id",
            "project",
            "category",
            "list_price",
            "amount",
            "coupon_amount",
            "campaign",
            "satisfaction",
        ];
        each_line(path, columns, |cells| {
            let [
                id,
                crm_id,
                phone,
                at,
                event,
                words @ ..,
                list,
                paid,
                coupon,
                campaign,
                rating,
            ] = cells;
            let words: [&str; 3] = words;
            self.rows_of_nobody += u64::from(is_of_nobody(crm_id, phone));
            let [store, project, category] = words.map(|text| self.word(text));
            let Some(person) = self.person("visits", id)? else {
                return Ok(());
            };
            person.visits.push(Visit {
                id: row_id(id)?,
                at: second(at)?,
                kind: match event {
                    "treatment" => VisitKind::Treatment,
                    "consult" => VisitKind::Consult,
                    "refund" => VisitKind::Refund,
                    other => bail!("unknown visit event `{other}`"),
                },
                store,
                project,
                category,
                list_price: some(list, cents)?.unwrap_or_default(),
                paid: some(paid, cents)?.unwrap_or_default(),
                coupon: some(coupon, cents)?.unwrap_or_default(),
                is_of_campaign: !campaign.is_empty(),
                rating: some(rating, integer)?,
            });
            Ok(())
        })
    }

    fn read_appointments(&mut self, path: &Path) -> Result<()> {
        let columns = [
            "appointment_id",
            "crm_id",
            "phone",
            "updated_at",
            "created_at",
            "appointment_time",
            "status",
            "store_id",
            "booked_through",
        ];
        each_line(path, columns, |cells| {
            let [id, crm_id, phone, updated, created, at, words @ ..] = cells;
            let words: [&str; 3] = words;
            self.rows_of_nobody += u64::from(is_of_nobody(crm_id, phone));
            let [status, store, way] = words.map(|text| self.word(text));
            let Some(person) = self.person("appointments", id)? else {
                return Ok(());
            };
            person.book(Appointment {
                id: row_id(id)?,
                updated: second(updated)?,
                created: second(created)?,
                at: second(at)?,
                status,
                store,
                way,
            });
            Ok(())
        })
    }

    fn read_online(&mut self, path: &Path) -> Result<()> {
        let columns = [
            "event_id",
            "openid",
            "event_time",
            "event",
            "project",
            "channel",
            "campaign",
        ];
        each_line(path, columns, |cells| {
            let [id, openid, at, event, project, channel, campaign] = cells;
            let event = self.word(event);
            let [project, channel, campaign] =
                [project, channel, campaign].map(|text| self.some_word(text));
            let Some(person) = self.person("miniapp_events", openid)? else {
                return Ok(());
            };
            person.online.push(Online {
                id: row_id(id)?,
                at: second(at)?,
                event,
                project,
                channel,
                campaign,
            });
            Ok(())
        })
    }
}

/// A row that is known by nothing but a phone with stars in it, if by that.
fn is_of_nobody(crm_id: &str, phone: &str) -> bool {
    crm_id.is_empty() && (phone.is_empty() || phone.contains('*'))
}

fn some<T>(text: &str, read: impl Fn(&str) -> Result<T>) -> Result<Option<T>> {
    let value = (!text.is_empty()).then(|| read(text));
    value.transpose()
}

fn integer(text: &str) -> Result<i64> {
    text.parse()
        .with_context(|| format!("`{text}` is not an integer"))
}

/// Yuan with two places as 1/100 yuan.
fn cents(text: &str) -> Result<i64> {
    integer(&text.replace('.', ""))
}

fn row_id(text: &str) -> Result<RowId> {
    let bytes = text.as_bytes().try_into();
    bytes.with_context(|| format!("`{text}` is not a valid row ID"))
}
