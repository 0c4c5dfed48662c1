//! The host of `tagma-partner`, which has the use cases.

mod host;

pub(crate) use self::host::PartnerHost;
