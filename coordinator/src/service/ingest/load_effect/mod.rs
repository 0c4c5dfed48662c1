//! Figures before and after a load: measured for finished loads, estimated for unsent rows.
//! Also the checks that block a load whose rows would make figures wrong.

mod budget;
mod estimate;
mod figures;
mod people;
mod row_check;
mod rows;
mod sales;
mod statuses;
mod stored_matches;

pub(in crate::service) use self::budget::QueryBudget;
pub(super) use self::figures::load_effect;
pub(crate) use self::figures::{EffectSubject, LoadFigure};
pub(super) use self::row_check::latest_point;
pub(crate) use self::row_check::{RowSample, check_rows};
pub(in crate::service) use self::statuses::distinct_strings;
