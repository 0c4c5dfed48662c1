//! Connectors: sources that a server keeps reading, as a `connector:` document describes them.
//!
//! A connector is an ordinary client of the ingestion API. Its position is committed with its rows,
//! so a [`ConnectorJob`] can be dropped at any time and started again on any node.

mod bucket;
mod contacts;
mod database;
mod document;
mod environment;
mod host;
mod inbound;
mod job;
mod kafka;
mod kind;
mod monitor;
mod reset;
mod source;
mod webhook;

pub use self::database::sample_database;
pub use self::document::ConnectorDocument;
pub use self::environment::ConnectorEnvironment;
pub use self::host::{ConnectorHost, ContactRun, IdentifierMatch};
pub use self::inbound::{
    InboundRequest, Inbox, MappingProposal, RecentRequest, RecentRequests, RequestOutcome,
};
pub use self::job::ConnectorJob;
pub use self::kind::{ConnectorKind, KINDS, SettingInfo, SettingType, Trigger};
pub use self::monitor::{ConnectorMonitor, ConnectorState, ConnectorStatus, RunRequest, Totals};
pub use self::reset::ResetRequest;
