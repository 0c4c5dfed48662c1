//! Channels, and the consent of their addresses.

mod consent;
mod consent_columns;
mod consent_show;
mod inbox;
mod list;
mod replies;
mod verb;

pub(crate) use self::consent::{ConsentVerb, read_column, run as run_consent};
pub(crate) use self::verb::{ChannelVerb, run};
