//! Erasure, suppression and the other rights of a person.

mod decode;
#[cfg(target_os = "linux")]
mod disk_cache;
mod faults;
mod identity;
mod marked_services;
mod marked_shop;
mod marked_webhook;
mod markers;
mod max_age;
mod oracle;
mod purposes;
mod remainders;
mod suppression;
mod tag_values;
mod trash;
mod trash_requests;
