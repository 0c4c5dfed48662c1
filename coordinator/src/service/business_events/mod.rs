//! Lists, proposes and previews business events. The rules are in `tagma_mapping::events`.

mod listing;
mod load_review;
mod proposals;

pub(crate) use self::listing::{Conversion, DescribedEvent, DescribedMetric, conversions, list};
pub(crate) use self::load_review::review_load;
pub(crate) use self::proposals::{
    EventChoice, EventEdits, EventPreview, PreviewedConcept, missing_concepts, preview, propose,
    propose_event,
};
