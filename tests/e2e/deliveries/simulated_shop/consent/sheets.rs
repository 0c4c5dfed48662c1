//! The shop's two member sheets, and the spellings that its systems use.

use rand::{RngExt, rngs::StdRng};
use tagma_core::time::print_timestamp;

use super::judge::{CUSTOMERS, phone_of};
use crate::deliveries::shop::phone;

pub(super) const DOCUMENTS: &str = "
table: preferences
kind: attributes
time: changed
timezone: UTC
identifiers: {member_no: member_no}
columns: {changed: timestamp, marketing: text, week: int}
---
table: signups
kind: attributes
identifiers: {member_no: member_no}
columns: {marketing: text, week: int}
";

/// Each customer's present answers.
#[derive(Clone)]
pub(super) struct Sheets {
    /// Whether the customer agrees, and since when.
    pub(super) dated: Vec<(bool, i64)>,
    pub(super) undated: Vec<bool>,
}

fn spell_answer(agrees: bool, random: &mut StdRng) -> &'static str {
    let spellings = if agrees {
        ["yes", "Yes", "YES", "Y"]
    } else {
        ["no", "No", "N", "不同意"]
    };
    spellings[random.random_range(0..spellings.len())]
}

/// A customer's phone number, as one of the shop's systems writes it.
pub(super) fn spell_phone(customer: usize, random: &mut StdRng) -> String {
    let number = phone(phone_of(customer));
    match random.random_range(0..3) {
        0 => format!("+86 {number}"),
        1 => format!("{}-{}-{}", &number[..3], &number[3..7], &number[7..]),
        _ => number,
    }
}

impl Sheets {
    /// The name and the whole content of each table. `week` makes it a new file.
    pub(super) fn export(&self, week: usize, random: &mut StdRng) -> [(&'static str, String); 2] {
        let mut dated = vec!["member_no,changed,marketing,week\n".to_owned()];
        let mut undated = vec!["member_no,marketing,week\n".to_owned()];
        for customer in 0..CUSTOMERS {
            let (agrees, changed) = self.dated[customer];
            let changed = print_timestamp(changed);
            let answer = spell_answer(agrees, random);
            dated.push(format!("M{customer},{changed},{answer},{week}\n"));
            let answer = spell_answer(self.undated[customer], random);
            undated.push(format!("M{customer},{answer},{week}\n"));
        }
        [
            ("preferences", dated.concat()),
            ("signups", undated.concat()),
        ]
    }
}
