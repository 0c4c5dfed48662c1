//! A compiled slot: its parsed conditions, periods, templates and draws.

use std::ops::Range;

use tagma_core::{
    ErrorKind,
    catalog::Catalog,
    schema::Name,
    segment::{Expr, ExpressionInput},
    sql_text::quoted,
    time::{
        MICROS_PER_SECOND, TimeError, TimestampText, Zone, local_midnight, local_to_utc,
        parse_date, parse_timestamp, zone,
    },
};
use tagma_delivery::visibility::slot_source;

use crate::{
    Error, Offer, Result, SlotDocument,
    content::{Fields, Templates},
    host::{SHOWN, WITHHELD},
};

/// Draws divide people into this many parts.
pub(crate) const PARTS: u32 = 1_000;

/// A slot that is ready to decide.
pub struct Slot {
    /// Its document.
    pub document: SlotDocument,
    pub(crate) offers: Vec<CompiledOffer>,
    pub(crate) default: Fields,
    /// Each offer's audience, followed by the people who have reached its cap if it has one.
    pub(crate) conditions: Vec<Expr>,
    /// The seeds depend only on the slot's name, so that an edit moves no person needlessly.
    pub(crate) holdout_seed: u32,
    pub(crate) draw_seed: u32,
}

pub(crate) struct CompiledOffer {
    pub(crate) priority: u32,
    pub(crate) period: Range<i64>,
    /// Positions in [`Slot::conditions`].
    pub(crate) audience: usize,
    pub(crate) capped: Option<usize>,
    pub(crate) templates: Templates,
}

impl Slot {
    /// Compiles a document with a catalog's time zone, tags and outcomes table.
    ///
    /// # Errors
    /// Invalid, but not for a document that [`SlotDocument::from_json`] has returned.
    pub fn new(document: SlotDocument, catalog: &Catalog) -> Result<Self> {
        let zone = zone(catalog.zone_at(catalog.applied)).unwrap_or(Zone::UTC);
        let mut offers = Vec::new();
        let mut conditions = Vec::new();
        for (position, offer) in document.offers.iter().enumerate() {
            let audience = conditions.len();
            conditions.push(offer.audience_expr()?);
            let capped = capped_expr(&document.name, offer, catalog).transpose()?;
            offers.push(CompiledOffer {
                priority: document.priority(position),
                period: period(offer, zone)?,
                audience,
                capped: capped.is_some().then_some(audience + 1),
                templates: Templates::new(&offer.content, catalog, zone)?,
            });
            conditions.extend(capped);
        }
        let default = Templates::new(&document.default, catalog, zone)?;
        let default = default.render(&|_| tagma_core::Value::Null);
        let holdout_seed = holdout_seed(&document.name);
        Ok(Self {
            document,
            offers,
            default: default.unwrap_or_default(),
            conditions,
            holdout_seed,
            draw_seed: holdout_seed + 1,
        })
    }

    /// The sets whose memberships [`Self::decide`] needs.
    pub fn conditions(&self) -> &[Expr] {
        &self.conditions
    }

    /// The tags whose values [`Self::decide`] needs, with repeats.
    pub fn tags(&self) -> impl Iterator<Item = &Name> {
        self.offers.iter().flat_map(|offer| offer.templates.tags())
    }

    /// The parts of the draw that go to `offer` if the offers in `eligible` compete.
    pub(crate) fn parts_of(&self, offer: usize, eligible: &[usize]) -> Range<u32> {
        let weight_before = |end: usize| -> u32 {
            let earlier = eligible.iter().filter(|&&one| one < end);
            earlier.map(|&one| self.document.offers[one].weight).sum()
        };
        let total = weight_before(usize::MAX);
        weight_before(offer) * PARTS / total..weight_before(offer + 1) * PARTS / total
    }
}

/// The seed of a slot's hold-out draw.
pub(crate) fn holdout_seed(slot: &Name) -> u32 {
    let hash = blake3::hash(slot.as_str().as_bytes());
    let [a, b, c, ..] = *hash.as_bytes();
    u32::from_le_bytes([a, b, c, 0])
}

/// Withheld impressions count too, so that held-out people move on as the others do. Without an
/// outcomes table there are no impressions.
fn capped_expr(slot: &Name, offer: &Offer, catalog: &Catalog) -> Option<Result<Expr>> {
    let cap = offer.cap?;
    let table = quoted(catalog.outcomes_table.as_ref()?);
    let recent = cap.within.map_or_else(String::new, |span| {
        let seconds = span.micros() / MICROS_PER_SECOND;
        format!(" AND ts > now() - INTERVAL '{seconds} seconds'")
    });
    let text = format!(
        "(SELECT count(*) FROM {table} WHERE campaign = '{}' AND variant = '{}' AND event IN \
         ('{SHOWN}', '{WITHHELD}'){recent}) >= {}",
        slot_source(slot.as_str()),
        offer.name,
        cap.impressions
    );
    Some(ExpressionInput::Text(text).read())
}

/// The times at which an offer is active.
pub(crate) fn period(offer: &Offer, zone: Zone) -> Result<Range<i64>> {
    let time = |text: &str, added_days: i32, absent: i64| -> Result<i64, TimeError> {
        if text.is_empty() {
            return Ok(absent);
        }
        if let Ok(day) = parse_date(text) {
            return local_midnight(day + added_days, zone);
        }
        match parse_timestamp(text)? {
            TimestampText::Instant(time) => Ok(time),
            TimestampText::Local(time) => local_to_utc(time, zone),
        }
    };
    let invalid = |error: TimeError| Error::wrap(ErrorKind::Invalid, &error);
    let from = time(&offer.from, 0, i64::MIN).map_err(invalid)?;
    Ok(from..time(&offer.until, 1, i64::MAX).map_err(invalid)?)
}
