//! Flags that several commands share, and how their values are read.

mod bucket;
mod credentials;
mod csv;
mod duration;
mod instant;
mod overwrite;
mod person;
mod read_at;
mod size;
mod text;

pub(crate) use self::bucket::{BucketArgs, StorePlace, parse_store};
pub(crate) use self::credentials::CredentialArgs;
pub(crate) use self::csv::CsvArgs;
pub(crate) use self::duration::{
    parse_backup_age, parse_duration, parse_duration_or_zero, parse_span,
};
pub(crate) use self::instant::{InstantArg, parse_time};
pub(crate) use self::overwrite::OverwriteArgs;
pub(crate) use self::person::{parse_person, resolve_person};
pub(crate) use self::read_at::{
    ReadAtArgs, await_refresh, micros, parse_zone, read_of, read_of_all,
};
pub(crate) use self::size::parse_size;
pub(crate) use self::text::{Mark, parse_encoding, parse_mark};
