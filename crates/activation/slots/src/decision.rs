//! Chooses the offer of one person. `audiences.rs` has the same rules as segment expressions.

use tagma_channels::RenderError;
use tagma_core::{Message, OneId, Value, schema::Name, segment::lot};
use tagma_delivery::{ControlGroup, reason};

use crate::{
    Slot,
    slot::{CompiledOffer, PARTS},
};

const OFFER: &str = "offer";
const HELD_OUT: &str = "held_out";
const ELIGIBLE: &str = "not_drawn";
const ERROR: &str = "error";

/// What is known about a person.
pub struct PersonFacts<'a> {
    /// The current OneID.
    pub oneid: OneId,
    /// Whether the person is in each of [`Slot::conditions`].
    pub holds: &'a [Result<bool, Message>],
    /// The value of a tag.
    pub value: &'a dyn Fn(&Name) -> Value,
}

/// What a slot shows to a person, and why. The API documents the codes.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision {
    /// The person whose impressions may be recorded.
    pub person: Option<OneId>,
    /// `offer`, or why the content is the default.
    pub reason: &'static str,
    /// The position of the offer that was drawn, whether it is shown or not.
    pub chosen: Option<usize>,
    /// The probability of that draw, or 0.
    pub probability: f64,
    /// The status of each offer. Empty if the offers were not examined.
    pub statuses: Vec<&'static str>,
    /// The rendered fields.
    pub content: Vec<(String, String)>,
}

impl Decision {
    /// The reason if a condition cannot be evaluated, or must not be.
    pub const AUDIENCE_ERROR: &'static str = "audience_error";

    /// The position of the offer whose content this is.
    pub fn shown(&self) -> Option<usize> {
        self.chosen.filter(|_| self.reason == OFFER)
    }

    /// The position of the offer that only the slot's hold-out keeps from the person.
    pub(crate) fn withheld(&self) -> Option<usize> {
        self.chosen.filter(|_| self.reason == HELD_OUT)
    }
}

pub(crate) fn part(seed: u32, person: OneId) -> u32 {
    ((u128::from(lot(seed, person)) * u128::from(PARTS)) >> 64) as u32
}

impl CompiledOffer {
    fn status(&self, holds: &[Result<bool, Message>], now: i64) -> &'static str {
        if !self.period.contains(&now) {
            return "outside_period";
        }
        match (&holds[self.audience], self.capped.map(|at| &holds[at])) {
            (Ok(false), _) => "not_in_audience",
            (Err(_), _) | (_, Some(Err(_))) => ERROR,
            (_, Some(Ok(true))) => "capped",
            _ => ELIGIBLE,
        }
    }
}

impl Slot {
    /// The default, for a person about whom nothing is read or recorded.
    pub fn default_for(&self, reason: &'static str) -> Decision {
        Decision {
            person: None,
            reason,
            chosen: None,
            probability: 0.0,
            statuses: Vec::new(),
            content: self.default.clone(),
        }
    }

    /// Decides for a person who does not refuse personalization.
    pub fn decide(
        &self,
        person: &PersonFacts<'_>,
        control: Option<&ControlGroup>,
        now: i64,
    ) -> Decision {
        let mut decision = self.default_for("no_offer");
        decision.person = Some(person.oneid);
        let offers = self.offers.iter();
        decision.statuses = offers.map(|one| one.status(person.holds, now)).collect();
        let Some(chosen) = self.draw(person.oneid, &mut decision) else {
            return decision;
        };
        let is_held_out =
            part(self.holdout_seed, person.oneid) < self.document.holdout_thousandths();
        // Held-out people render too: the comparison needs those who would have seen the offer.
        decision.reason = match self.offers[chosen].templates.render(person.value) {
            Err(RenderError::MissingValue { .. }) => reason::MISSING_VALUE,
            Err(_) => reason::TEMPLATE_ERROR,
            Ok(_) if control.is_some_and(|one| one.contains(person.oneid)) => reason::CONTROL_GROUP,
            Ok(_) if is_held_out => HELD_OUT,
            Ok(content) => {
                decision.content = content;
                OFFER
            }
        };
        decision
    }

    /// Draws among the eligible offers of the highest priority, and completes the statuses.
    fn draw(&self, person: OneId, decision: &mut Decision) -> Option<usize> {
        let statuses = &mut decision.statuses;
        let open = (0..statuses.len()).filter(|&one| matches!(statuses[one], ELIGIBLE | ERROR));
        let open = Vec::from_iter(open);
        let highest = open.iter().map(|&one| self.offers[one].priority).min()?;
        let mut competing = Vec::new();
        for one in open {
            if self.offers[one].priority == highest {
                competing.push(one);
            } else if statuses[one] == ELIGIBLE {
                statuses[one] = "outranked";
            }
        }
        if competing.iter().any(|&one| statuses[one] == ERROR) {
            decision.reason = Decision::AUDIENCE_ERROR;
            return None;
        }
        let drawn = part(self.draw_seed, person);
        let mut shares = competing
            .iter()
            .map(|&one| (one, self.parts_of(one, &competing)));
        let (chosen, parts) = shares.find(|(_, parts)| parts.contains(&drawn))?;
        statuses[chosen] = "chosen";
        decision.chosen = Some(chosen);
        decision.probability = f64::from(parts.end - parts.start) / f64::from(PARTS);
        Some(chosen)
    }
}
