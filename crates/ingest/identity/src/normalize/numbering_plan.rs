//! `NumberingPlan`: the national numbers of one calling code, from the `phonenumber` metadata.
//!
//! The library matches its patterns unanchored and behind one process-wide lock. They are compiled
//! here instead, once per calling code and on first use.

use std::sync::OnceLock;

use phonenumber::Metadata;
use phonenumber::metadata::{DATABASE, Descriptor};
use regex::Regex;

/// The ranges of phone numbers that the regions with one calling code have assigned.
#[derive(Debug)]
pub(super) struct NumberingPlan {
    /// The calling code, in digits.
    pub(super) code: String,
    /// The prefix of a number that is dialled inside the country.
    pub(super) trunk_prefix: Option<&'static str>,
    assigned: Regex,
    mobile: Regex,
    general: Regex,
    mobile_lengths: Vec<u16>,
}

impl NumberingPlan {
    /// The plan of a calling code, if it is in use. The first call loads the metadata.
    pub(super) fn of(code: u16) -> Option<&'static Self> {
        static PLANS: [OnceLock<Option<NumberingPlan>>; 1000] = [const { OnceLock::new() }; 1000];
        let plan = PLANS.get(usize::from(code))?;
        plan.get_or_init(|| Self::compile(code)).as_ref()
    }

    fn compile(code: u16) -> Option<Self> {
        // The main region of the code is first.
        let regions: Vec<&'static Metadata> = DATABASE.by_code(&code)?;
        let descriptors = || regions.iter().map(|region| region.descriptors());
        let kinds = descriptors().flat_map(|kinds| {
            [
                kinds.fixed_line(),
                kinds.mobile(),
                kinds.toll_free(),
                kinds.premium_rate(),
                kinds.shared_cost(),
                kinds.personal_number(),
                kinds.voip(),
                kinds.pager(),
                kinds.uan(),
                kinds.voicemail(),
            ]
        });
        let mobiles = descriptors().filter_map(|kinds| kinds.mobile());
        Some(Self {
            code: code.to_string(),
            trunk_prefix: regions.first().copied()?.national_prefix(),
            assigned: any_of(kinds.flatten()),
            mobile: any_of(mobiles.clone()),
            general: any_of(descriptors().map(|kinds| kinds.general())),
            mobile_lengths: mobiles
                .flat_map(Descriptor::possible_length)
                .copied()
                .collect(),
        })
    }

    /// Whether a national number is in a range that the metadata lists.
    pub(super) fn is_assigned(&self, national: &str) -> bool {
        self.assigned.is_match(national)
    }

    /// Whether a national number is in a mobile range that the metadata lists.
    pub(super) fn is_mobile(&self, national: &str) -> bool {
        self.mobile.is_match(national)
    }

    /// Whether a national number has the form of a mobile number. The metadata is pinned, and
    /// ranges that are assigned later must not be rejected.
    pub(super) fn is_plausible(&self, national: &str) -> bool {
        let mut lengths = self.mobile_lengths.iter();
        lengths.any(|length| usize::from(*length) == national.len())
            && self.general.is_match(national)
    }
}

fn any_of<'d>(descriptors: impl Iterator<Item = &'d Descriptor>) -> Regex {
    let patterns: Vec<&str> = descriptors
        .map(|one| one.national_number().as_str())
        .collect();
    let pattern = format!("(?x-u)^(?:{})$", patterns.join("|"));
    Regex::new(&pattern).expect("the metadata is pinned, and a test compiles all of it")
}
