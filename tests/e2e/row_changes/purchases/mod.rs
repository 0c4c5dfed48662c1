//! Random exports of order lines, read through a purchase event and compared with an oracle.

mod history;
mod queries;
mod random;
mod related;
mod repartition;
mod sales;
