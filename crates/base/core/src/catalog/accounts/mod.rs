//! Users and tokens: the part of the catalog that authentication reads.
//!
//! Only hashes are stored. The proposer chooses salts, token IDs and expiry times, so applying a
//! change is deterministic. Times are microseconds since the Unix epoch.

mod apply;
mod change;
mod oidc;
mod state;

pub use self::change::{AccountChange, GrantChange, UserUpdate};
pub use self::oidc::{OidcAccess, OidcChange, OidcUser, OidcUsers};
pub use self::state::{Accounts, SecretHash, Token, TokenKind, User, check_account_name};

#[cfg(test)]
mod tests;
