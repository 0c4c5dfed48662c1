//! Logins, users, tokens and the audit log.

mod audit;
mod grant;
mod login;
mod saved_tokens;
mod secret_input;
mod token;
mod user;
mod verb;

pub(crate) use self::saved_tokens::saved_token;
pub(crate) use self::verb::{AccessVerb, run};
