//! Authorization: permissions, sensitivity, masking and row scopes.

mod changes;
mod deliveries;
mod documents;
mod files;
mod matrix;
mod reads;
mod row_scope;
mod rpcs;
mod store;
