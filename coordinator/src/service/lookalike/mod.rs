//! The host of `tagma-lookalike`, which has the use cases.

mod host;

pub(crate) use self::host::LookalikeHost;
