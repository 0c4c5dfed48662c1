//! Figures before and after a load: measured for finished loads, estimated for unsent rows.

mod budget;
mod estimate;
mod figures;
mod people;
mod rows;
mod sales;

pub(super) use self::figures::load_effect;
pub(crate) use self::figures::{EffectSubject, LoadFigure};
