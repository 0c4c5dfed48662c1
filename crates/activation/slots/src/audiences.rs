//! The people who get each offer, as segment expressions. They follow the rules of `decision.rs`.

use tagma_core::{segment::print, sql_text::quoted};
use tagma_delivery::{ControlGroup, bucket_expr};

use crate::Slot;

const NO_ONE: &str = "FALSE";

/// Who gets what in a slot, regardless of refusals of personalization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlotAudiences {
    /// In the order of the document.
    pub offers: Vec<OfferAudiences>,
    /// The people who would get an offer, but are in the hold-out or the control group.
    pub held_out: String,
    /// All people who get the default.
    pub default: String,
}

/// The audiences of one offer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OfferAudiences {
    /// Whether its period includes the time.
    pub is_active: bool,
    /// The people in its audience who are below its cap.
    pub eligible: String,
    /// Those of them who get it.
    pub people: String,
    /// Those of them who are eligible for a higher priority.
    pub lost: String,
}

/// The union, in parentheses.
fn any(sets: impl IntoIterator<Item = String>) -> String {
    let sets = Vec::from_iter(sets.into_iter().filter(|set| set != NO_ONE));
    if sets.is_empty() {
        return NO_ONE.to_owned();
    }
    format!("({})", sets.join(" OR "))
}

/// `set` is a conjunction, and `other` has no operator outside parentheses.
fn except(set: String, other: &str) -> String {
    if set == NO_ONE || other == NO_ONE {
        return set;
    }
    format!("{set} AND NOT {other}")
}

impl Slot {
    /// The audiences at the time `now`.
    pub fn audiences(&self, control: Option<&ControlGroup>, now: i64) -> SlotAudiences {
        let eligible = Vec::from_iter((0..self.offers.len()).map(|one| self.eligible(one, now)));
        let thousandths = self.document.holdout_thousandths();
        let holdout = (thousandths > 0).then(|| bucket_expr(self.holdout_seed, 0..thousandths));
        let held = any(holdout.into_iter().chain(control.map(ControlGroup::expr)));
        let mut offers = Vec::new();
        // The people whose content cannot be rendered.
        let mut failing = Vec::new();
        for (position, offer) in self.offers.iter().enumerate() {
            let others = self.offers.iter().zip(&eligible);
            let higher = others.filter(|(other, _)| other.priority < offer.priority);
            let higher = any(higher.map(|(_, set)| set.clone()));
            let own = &eligible[position];
            let drawn = except(self.drawn(position, &eligible), &higher);
            let required = offer.templates.required_tags().into_iter();
            let lacking = any(required.map(|tag| format!("{} IS NULL", quoted(tag))));
            if lacking != NO_ONE {
                failing.push(format!("{drawn} AND {lacking}"));
            }
            offers.push(OfferAudiences {
                is_active: offer.period.contains(&now),
                eligible: own.clone(),
                people: except(except(drawn, &lacking), &held),
                lost: format!("{own} AND {higher}"),
            });
        }
        let offered = except(any(eligible), &any(failing));
        SlotAudiences {
            offers,
            held_out: format!("{offered} AND {held}"),
            default: format!("NOT ({})", except(offered, &held)),
        }
    }

    fn eligible(&self, position: usize, now: i64) -> String {
        let offer = &self.offers[position];
        if !offer.period.contains(&now) {
            return NO_ONE.to_owned();
        }
        let audience = print(&self.conditions[offer.audience]);
        match offer.capped {
            Some(at) => format!("(({audience}) AND NOT ({}))", print(&self.conditions[at])),
            None => format!("({audience})"),
        }
    }

    /// The eligible people who draw an offer among those of its priority.
    fn drawn(&self, offer: usize, eligible: &[String]) -> String {
        let own = &eligible[offer];
        let priority = self.offers[offer].priority;
        let peers = (0..eligible.len()).filter(|&one| self.offers[one].priority == priority);
        let peers = Vec::from_iter(peers.filter(|&one| eligible[one] != NO_ONE));
        if own == NO_ONE || peers.len() == 1 {
            return own.clone();
        }
        let (same, others): (Vec<usize>, Vec<usize>) =
            peers.into_iter().partition(|&one| eligible[one] == *own);
        let cases = self.cases(offer, &same, &others, eligible);
        format!("{own} AND {cases}")
    }

    /// Those who draw `offer` if the offers `known` compete, with each subset of `open`.
    fn cases(&self, offer: usize, known: &[usize], open: &[usize], eligible: &[String]) -> String {
        let Some((&next, rest)) = open.split_first() else {
            if known.len() == 1 {
                return "TRUE".to_owned();
            }
            return bucket_expr(self.draw_seed, self.parts_of(offer, known));
        };
        let with = self.cases(offer, &[known, &[next]].concat(), rest, eligible);
        let without = self.cases(offer, known, rest, eligible);
        let set = &eligible[next];
        format!("({set} AND {with} OR NOT {set} AND {without})")
    }
}
