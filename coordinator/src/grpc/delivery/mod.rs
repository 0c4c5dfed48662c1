//! The services of `tagma.delivery.v1`. The leader serves their calls, because it runs the delivery
//! engine. Only some tracked links are resolved on any coordinator.

mod approvals;
mod callbacks;
mod campaign_progress;
mod campaign_test;
mod campaigns;
mod channels;
mod coupons;
mod deliveries;
mod launch;
mod leader;
mod links;
mod messages;
mod policy;
mod replies;
mod reports;
mod tasks;

pub(super) use self::leader::add_services;
