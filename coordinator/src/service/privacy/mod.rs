//! Erasure and the export of one person. The logic is in `tagma_privacy`.

mod deletion_requests;
mod export;
mod hide;
mod host;
mod lookup;
mod mentions;
mod storage;
mod trash;

pub(crate) use self::deletion_requests::{deletion_requests, dismiss_deletion_request};
pub(crate) use self::export::export_person;
pub(crate) use self::host::set_request_id;
