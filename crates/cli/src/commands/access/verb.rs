//! The top-level commands for access.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{audit, login, token, user};
use crate::console::Console;

#[derive(Debug, Subcommand)]
pub(crate) enum AccessVerb {
    Login(login::LoginArgs),
    /// End the saved login, and delete its token from this machine
    Logout,
    /// Show the current user or token, with its permissions
    Whoami,
    #[command(subcommand)]
    User(user::UserVerb),
    #[command(subcommand)]
    Token(token::TokenVerb),
    #[command(subcommand)]
    Audit(audit::AuditVerb),
}

/// Runs the command.
pub(crate) async fn run(
    verb: &AccessVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        AccessVerb::Login(args) => login::login(args, connection, console).await,
        AccessVerb::Logout => login::logout(connection, console).await,
        AccessVerb::Whoami => login::whoami(connection, console).await,
        AccessVerb::User(verb) => user::run(verb, connection, console).await,
        AccessVerb::Token(verb) => token::run(verb, connection, console).await,
        AccessVerb::Audit(verb) => audit::run(verb, connection, console).await,
    }
}
