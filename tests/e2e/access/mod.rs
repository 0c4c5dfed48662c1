//! Authorization: permissions, sensitivity, masking and row scopes.

mod budgets;
mod changes;
mod contacts;
mod dashboards;
mod deliveries;
mod documents;
mod erasure;
mod files;
mod history;
mod lookups;
mod manual_tags;
mod marked;
mod matrix;
mod narrower;
mod outcomes;
mod ownership;
mod partners;
mod policy;
mod reads;
mod removals;
mod row_scope;
mod rpc_table;
mod rpcs;
mod send_approval;
mod store;
mod tag_health;
