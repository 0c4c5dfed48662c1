//! Authentication, users, tokens and the audit log.

mod accounts;
mod authenticator;
mod catch_up;
mod first_admin;
mod grants;
mod logins;
mod settings;
mod state;
mod tokens;
mod users;

pub(crate) use self::accounts::AccountService;
pub(crate) use self::authenticator::Principal;
pub(crate) use self::first_admin::create_first_admin;
pub(crate) use self::grants::GrantPatch;
pub use self::settings::AuthSettings;
pub(crate) use self::state::Access;
pub(crate) use self::tokens::{IssuedToken, TokenEntry};
pub(crate) use self::users::UserPatch;
