//! The services of `tagma.delivery.v1`. The leader serves every call, because it runs the engine.

mod callbacks;
mod campaigns;
mod channels;
mod deliveries;
mod leader;
mod reports;
mod tasks;

pub(super) use self::leader::add_services;
