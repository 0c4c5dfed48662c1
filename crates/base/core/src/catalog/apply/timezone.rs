//! The cluster's time zone, which can change only while no stored row depends on it.

use super::super::{
    outcome::{Outcome, Refusal},
    state::Catalog,
};
use crate::{error::ErrorKind, id::LogIndex, message, schema::Name};

impl Catalog {
    /// The cluster's time zone at `index`.
    pub fn zone_at(&self, index: LogIndex) -> &str {
        let replaced = self.earlier_zones.iter().find(|(end, _)| index < **end);
        let current = self.cluster.as_ref().map(|cluster| &cluster.zone);
        let zone = replaced.map(|(_, zone)| zone).or(current);
        zone.map_or("UTC", String::as_str)
    }

    /// Whether the time zone can be changed: there is no table, apart from an empty table of
    /// delivery outcomes.
    pub fn can_change_zone(&self) -> bool {
        let is_built_in = |name: &Name| self.outcomes_table.as_ref() == Some(name);
        let mut tables = self.table_names_at(self.applied).into_iter();
        tables.all(|name| is_built_in(name) && self.rows_of(name).rows == 0)
    }

    pub(super) fn set_timezone(&mut self, index: LogIndex, zone: &str) -> Outcome {
        let current = self.zone_at(index).to_owned();
        if !self.can_change_zone() {
            // Accept the current zone, because a retry may arrive after a table was created.
            if current == zone {
                return Outcome::Done;
            }
            let message = message!(
                "timezone_fixed",
                "the time zone {current} cannot be changed, because tables exist and their times \
                 were read in it: delete all tables first",
                current
            );
            return Outcome::Refused(Refusal::new(ErrorKind::Conflict, message));
        }
        if let Some(cluster) = &mut self.cluster {
            zone.clone_into(&mut cluster.zone);
        }
        self.earlier_zones.insert(index, current);
        Outcome::Done
    }
}
