//! Proposes what tables say besides the purchase: service given, visits, bookings, holdings and
//! facts about members.

mod activity;
mod content;
mod propose;
mod tags;
pub(super) mod words;

pub(super) use self::activity::activity_class;
pub(crate) use self::content::{Content, Headers};
pub use self::propose::{
    ConceptDefinition, ConceptProposal, ConceptRequest, Proposals, may_have_concepts,
    missing_concepts, propose_concepts,
};
