//! The oracle: applies the loads that are not undone to empty tables, in order.

use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Table {
    /// Orders, keyed by their number.
    Web,
    /// Their lines, without a key. Only `number` and `amount` are set.
    Items,
    /// Lines without a key, of several stores.
    Till,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Complete,
    /// All rows of some days, or all lines of some orders.
    Range,
    Append,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Row {
    pub(super) number: u32,
    /// `None` for a guest.
    pub(super) member: Option<u32>,
    pub(super) day: u32,
    pub(super) store: u32,
    pub(super) amount: u32,
}

/// The files of one command.
pub(super) struct Export {
    pub(super) table: Table,
    pub(super) mode: Mode,
    pub(super) parts: Vec<Part>,
}

pub(super) struct Part {
    pub(super) load: String,
    pub(super) rows: Vec<Row>,
    pub(super) is_undone: bool,
}

/// The rows of each table.
#[derive(Default)]
pub(super) struct State([Vec<Row>; 3]);

impl Table {
    pub(super) const ALL: [Self; 3] = [Self::Web, Self::Items, Self::Till];

    pub(super) fn name(self) -> &'static str {
        ["web", "items", "till"][self as usize]
    }

    /// Whether `file` has all rows of the part of the table that `row` is in.
    fn covers(self, file: &[Row], row: &Row) -> bool {
        if self == Self::Items {
            return file.iter().any(|own| own.number == row.number);
        }
        let scope = || {
            file.iter()
                .filter(|own| self == Self::Web || own.store == row.store)
        };
        scope().any(|own| own.day <= row.day) && scope().any(|own| own.day >= row.day)
    }

    fn upsert(self, stored: &mut Vec<Row>, file: &[Row]) {
        for row in file {
            let is_same = |other: &Row| {
                if self == Self::Web {
                    other.number == row.number
                } else {
                    other == row
                }
            };
            if let Some(position) = stored.iter().position(is_same) {
                stored.swap_remove(position);
            }
        }
        stored.extend(file);
    }
}

impl State {
    /// Orders of the web shop before `first_day` have expired.
    pub(super) fn replay(exports: &[Export], first_day: u32) -> Self {
        let mut state = Self::default();
        for Export { table, mode, parts } in exports {
            let stored = &mut state.0[*table as usize];
            // An export without one of its files only adds rows.
            let is_whole = parts.iter().all(|part| !part.is_undone);
            stored.retain(|row| match mode {
                Mode::Complete => !is_whole,
                Mode::Range => {
                    !(is_whole && parts.iter().any(|part| table.covers(&part.rows, row)))
                }
                Mode::Append => true,
            });
            for part in parts.iter().filter(|part| !part.is_undone) {
                table.upsert(stored, &part.rows);
            }
        }
        let [web, items, _] = &mut state.0;
        web.retain(|order| order.day >= first_day);
        items.retain(|line| web.iter().any(|order| order.number == line.number));
        state
    }

    pub(super) fn has_order(&self, number: u32) -> bool {
        self.0[Table::Web as usize]
            .iter()
            .any(|order| order.number == number)
    }

    /// A number for each row, ascending.
    pub(super) fn rows(&self, table: Table) -> Vec<u32> {
        let rows = self.0[table as usize].iter();
        let mut numbers = Vec::from_iter(rows.map(|row| row.number * 1000 + row.amount));
        numbers.sort_unstable();
        numbers
    }

    /// The rows of both sources that count. An order with the same number, day and amount in both
    /// counts in the web shop, unless only the till knows its customer.
    fn counted(&self) -> Vec<Row> {
        let [web, _, till] = &self.0;
        let mut counted = Vec::new();
        let mut lines = till.clone();
        for order in web {
            let twin = Vec::from_iter(till.iter().filter(|line| line.number == order.number));
            let is_shared = twin.iter().map(|line| line.day).min() == Some(order.day)
                && twin.iter().map(|line| line.amount).sum::<u32>() == order.amount;
            if is_shared && order.member.is_none() && twin.iter().any(|line| line.member.is_some())
            {
                continue;
            }
            lines.retain(|line| !is_shared || line.number != order.number);
            counted.push(*order);
        }
        counted.extend(lines);
        counted
    }

    pub(super) fn sales(&self) -> u32 {
        self.counted().iter().map(|row| row.amount).sum()
    }

    /// Ascending.
    pub(super) fn sales_of_people(&self) -> Vec<u32> {
        let mut sums: BTreeMap<u32, u32> = BTreeMap::new();
        for row in self.counted() {
            if let Some(member) = row.member {
                *sums.entry(member).or_default() += row.amount;
            }
        }
        let mut sums = Vec::from_iter(sums.into_values());
        sums.sort_unstable();
        sums
    }
}
