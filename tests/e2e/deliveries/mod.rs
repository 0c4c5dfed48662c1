//! Deliveries and campaigns, from the command line to the test doubles of channels.

mod accidents;
mod authors;
mod campaigns;
mod changing_rows;
mod consent;
mod consent_columns;
mod coupons;
mod erasure;
mod event_goals;
mod events;
mod faults;
mod journeys;
mod launch;
mod outcome_rows;
mod related_orders;
pub(crate) mod replies;
mod sends;
pub(crate) mod shop;
mod simulated_shop;
mod suppression;
mod syncs;
mod tag_health;
mod tokens;
