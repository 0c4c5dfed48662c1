//! Authorization: permissions, sensitivity, masking and row scopes.

mod changes;
mod deliveries;
mod documents;
mod files;
mod history;
mod manual_tags;
mod matrix;
mod partners;
mod policy;
mod reads;
mod row_scope;
mod rpcs;
mod store;
mod tag_health;
