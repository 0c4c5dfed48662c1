//! Partial failures, disasters and upgrades of three coordinators and three workers on MinIO.

mod clouds;
mod damage;
mod idle;
mod lost_disks;
mod orders;
mod proxy;
mod s3;
mod sick_nodes;
mod site;
mod upgrade;
mod versioning;
