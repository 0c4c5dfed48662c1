//! What the five sources say about one person.

use std::collections::BTreeSet;

use super::time::day_of;
use super::values::Word;

/// A row's own number: thirteen letters and the source's.
pub(super) type RowId = [u8; 14];

/// One person.
#[derive(Debug, Default)]
pub(in crate::demo::clinic) struct Person {
    pub(super) member: Member,
    pub(super) contact: Contact,
    pub(super) visits: Vec<Visit>,
    pub(super) online: Vec<Online>,
    pub(super) appointments: Vec<Appointment>,
}

/// The latest value that is one, of several dumps.
#[derive(Debug, Clone, Copy)]
pub(super) struct Latest<T> {
    at: i64,
    pub(super) value: Option<T>,
}

impl<T> Default for Latest<T> {
    fn default() -> Self {
        Self {
            at: i64::MIN,
            value: None,
        }
    }
}

impl<T> Latest<T> {
    /// Dumps come in the order in which they are loaded: of equal times the later one counts.
    pub(super) fn offer(&mut self, at: i64, value: Option<T>) {
        if value.is_some() && at >= self.at {
            *self = Self { at, value };
        }
    }
}

/// `crm_members`.
#[derive(Debug, Default)]
pub(super) struct Member {
    pub(super) gender: Latest<Word>,
    /// A day.
    pub(super) birthday: Latest<i64>,
    pub(super) city: Latest<Word>,
    /// A day.
    pub(super) registered: Latest<i64>,
    /// A day.
    pub(super) purchased: Latest<i64>,
    pub(super) level: Latest<Word>,
    pub(super) consultant: Latest<Word>,
    pub(super) channel: Latest<Word>,
    pub(super) skin: Latest<Word>,
    /// 1/100 yuan.
    pub(super) stored_value: Latest<i64>,
    pub(super) sessions_left: Latest<i64>,
    pub(super) consents: Latest<bool>,
    /// Works for the chain, too: the member number ends in 00.
    pub(super) is_staff: bool,
}

/// `wecom_contacts`: one dump.
#[derive(Debug, Default)]
pub(super) struct Contact {
    pub(super) gender: Option<Word>,
    pub(super) consultant: Option<Word>,
    pub(super) store: Option<Word>,
    pub(super) tags: Option<String>,
    pub(super) is_friend: Option<bool>,
    pub(super) messages: Option<i64>,
    /// Local seconds.
    pub(super) chatted: Option<i64>,
    pub(super) added: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum VisitKind {
    Treatment,
    Consult,
    Refund,
}

/// A row of `visits`; money in 1/100 yuan.
#[derive(Debug)]
pub(super) struct Visit {
    pub(super) id: RowId,
    pub(super) at: i64,
    pub(super) kind: VisitKind,
    pub(super) store: Word,
    pub(super) project: Word,
    pub(super) category: Word,
    pub(super) list_price: i64,
    pub(super) paid: i64,
    pub(super) coupon: i64,
    pub(super) is_of_campaign: bool,
    pub(super) rating: Option<i64>,
}

/// A row of `miniapp_events`.
#[derive(Debug)]
pub(super) struct Online {
    pub(super) id: RowId,
    pub(super) at: i64,
    pub(super) event: Word,
    pub(super) project: Option<Word>,
    pub(super) channel: Option<Word>,
    pub(super) campaign: Option<Word>,
}

/// The newest version of an appointment.
#[derive(Debug)]
pub(super) struct Appointment {
    pub(super) id: RowId,
    pub(super) updated: i64,
    pub(super) created: i64,
    pub(super) at: i64,
    pub(super) status: Word,
    pub(super) store: Word,
    pub(super) way: Word,
}

impl Person {
    /// What was bought in the shops.
    pub(super) fn treatments(&self) -> impl Iterator<Item = &Visit> + Clone {
        let visits = self.visits.iter();
        visits.filter(|visit| visit.kind == VisitKind::Treatment)
    }

    /// The days on which the person came: of treatments and completed appointments.
    pub(super) fn came(&self) -> BTreeSet<i64> {
        let completed = self.appointments.iter().filter(|a| a.status == "已完成");
        let treated = self.treatments().map(|visit| visit.at);
        let seconds = treated.chain(completed.map(|a| a.at));
        seconds.map(day_of).collect()
    }

    /// Takes a version of an appointment; of equal ones the later counts.
    pub(super) fn book(&mut self, version: Appointment) {
        let known = self.appointments.iter_mut().find(|a| a.id == version.id);
        match known {
            None => self.appointments.push(version),
            Some(known) if version.updated >= known.updated => *known = version,
            Some(_) => {}
        }
    }
}
