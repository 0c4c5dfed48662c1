//! Partial failures, disasters and upgrades of three coordinators and three workers on MinIO.

mod clouds;
mod copies;
mod damage;
mod idle;
mod keyed_orders;
mod lost_disks;
mod orders;
mod proxy;
mod s3;
mod sick_nodes;
mod site;
mod upgrade;
mod versioning;
