//! The rows and events that follow from a difference between the table and the service.
//!
//! `added` and `removed` are about a person: their first pair with a staff member, and their last.
//! The other pairs are `staff_added` and `staff_removed`.

use tagma_channels::contact_source::{ContactNotice, ContactRecord};

/// A row of the table of events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContactEvent {
    /// Equal for every observation of one person's event, so that it is stored once.
    pub key: String,
    /// The value of the column `action`, such as `added`.
    pub name: &'static str,
    /// Microseconds since 1970.
    pub time: i64,
    /// Its person, staff member and code.
    pub contact: ContactRecord,
}

impl ContactEvent {
    /// The action that a callback reports, if any.
    pub(crate) fn of_notice(notice: &ContactNotice) -> Option<Self> {
        let name = notice.action?;
        Some(Self {
            key: format!("{name}/{}/{}/{}", notice.staff, notice.time, notice.code),
            name,
            time: notice.time,
            contact: ContactRecord {
                id: notice.id.clone(),
                staff: notice.staff.clone(),
                channel_code: notice.code.clone(),
                ..ContactRecord::default()
            },
        })
    }
}

/// One write. Repeating it adds no row.
#[derive(Debug, Default)]
pub struct Changes {
    /// New events.
    pub events: Vec<ContactEvent>,
    /// New and changed contacts.
    pub written: Vec<ContactRecord>,
    /// Contacts to delete.
    pub deleted: Vec<ContactRecord>,
}

impl Changes {
    fn event(&mut self, name: &'static str, time: i64, contact: ContactRecord) {
        // A pair has one event, even if two observations disagree on whether it is the first.
        let change = name.trim_start_matches("staff_");
        self.events.push(ContactEvent {
            key: format!("{change}/{}/{}", contact.staff, contact.added_at),
            name,
            time,
            contact,
        });
    }

    /// Writes those of one person's `current` contacts that differ from the `stored` ones. Arrivals
    /// before `since`, the start of the first import, are not events.
    pub(crate) fn put(&mut self, current: &[ContactRecord], stored: &[ContactRecord], since: i64) {
        let first = current
            .iter()
            .min_by_key(|one| (one.added_at, one.staff.clone()));
        for contact in current {
            let old = stored.iter().find(|old| old.staff == contact.staff);
            if old == Some(contact) {
                continue;
            }
            let old_time = old.map(|old| old.added_at);
            if is_arrival(contact, old_time, since) {
                let is_new_person = first == Some(contact)
                    && !contact.is_shared()
                    && stored.iter().all(|old| old.staff == contact.staff);
                self.arrive(contact, old_time, is_new_person);
            }
            self.written.push(contact.clone());
        }
    }

    fn arrive(&mut self, contact: &ContactRecord, old_time: Option<i64>, is_new_person: bool) {
        if contact.is_transferred() {
            self.event("transferred", contact.added_at, contact.clone());
            return;
        }
        let [removed, added] = if is_new_person {
            ["removed", "added"]
        } else {
            ["staff_removed", "staff_added"]
        };
        if let Some(added_at) = old_time {
            let earlier = ContactRecord {
                added_at,
                channel_code: String::new(),
                ..contact.clone()
            };
            self.event(removed, contact.added_at - 1, earlier);
        }
        self.event(added, contact.added_at, contact.clone());
    }

    /// Deletes those of one person's `stored` contacts that are not among the `current` ones.
    /// `keeps_others`: the person has further rows, which stay although the service omits them.
    pub(crate) fn remove(
        &mut self,
        mut stored: Vec<ContactRecord>,
        current: &[ContactRecord],
        keeps_others: bool,
        since: i64,
        now: i64,
    ) {
        stored.retain(|old| current.iter().all(|one| one.staff != old.staff));
        stored.sort_by(|a, b| (b.added_at, &b.staff).cmp(&(a.added_at, &a.staff)));
        while let Some(old) = stored.pop() {
            let is_last = stored.is_empty() && current.is_empty() && !keeps_others;
            match current
                .iter()
                .find(|one| one.is_transferred() && one.added_at >= old.added_at)
            {
                None if is_last => self.event("removed", now, old.clone()),
                None => self.event("staff_removed", now, old.clone()),
                // The successor has kept the original time, so its arrival was not an event.
                Some(new) if new.added_at < since && new.added_at == old.added_at => {
                    self.event("transferred", now, new.clone());
                }
                Some(_) => {}
            }
            self.deleted.push(old);
        }
    }
}

/// Whether a contact whose stored row, if any, was added at `old_time` is an event.
pub(crate) fn is_arrival(contact: &ContactRecord, old_time: Option<i64>, since: i64) -> bool {
    old_time != Some(contact.added_at) && contact.added_at >= since
}
