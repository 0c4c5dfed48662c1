//! Durable structures made of the host's records and objects.

mod key_log;
pub(crate) mod outbox;
mod writer;

pub(crate) use self::key_log::{AddressHash, KeyLog, KeyMap, MapLog};
pub(crate) use self::writer::RecordWriter;
