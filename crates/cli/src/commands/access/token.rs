//! `tagma token …`.

use std::time::Duration;

use clap::Subcommand;
use serde_json::json;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::access::v1::{
    CreateTokenRequest, ListTokensRequest, RevokeTokenRequest, Token,
};

use super::grant::{GrantArgs, GrantOutput};
use crate::{
    args::parse_duration,
    console::Console,
    output::{Grid, Instant, json_output},
};

/// Manage API tokens
#[derive(Debug, Subcommand)]
pub(crate) enum TokenVerb {
    Create(CreateArgs),
    /// List your tokens, or all tokens if you have manage_access
    List {
        /// Only the tokens of this user
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        /// Include login sessions, and tokens that expired or were revoked recently
        #[arg(long)]
        all: bool,
    },
    /// Revoke a token; every coordinator rejects it within 5 seconds
    Revoke {
        /// Token ID, as `tagma token list` shows it
        id: String,
    },
}

/// Create a token and print it; it cannot be shown again
///
///     tagma token create laptop --expires-in 30d
///     tagma token create crm --role service --permit reveal
///     tagma token create shop --role collector
///
/// Without --role, the token is personal and has your current permissions. With --role, it is
/// standalone and belongs to no user, which requires manage_access. A collector token is a write
/// key for apps: it can only send events, into the tables NAME_events and NAME_users.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct CreateArgs {
    /// Token name: up to 64 letters, digits and ._@-
    name: String,
    #[command(flatten)]
    grant: GrantArgs,
    /// Lifetime, such as 12h or 365d; at most 3650d [default: 90d; for a collector, 3650d]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    expires_in: Option<Duration>,
    /// Let this write key merge two accounts, as `alias` does; never put such a key in an app or
    /// a web page
    #[arg(long, requires = "role")]
    trusted: bool,
}

json_output! {
    /// A token in JSON output.
    pub(super) struct TokenOutput from token: Token {
        pub(super) id: String,
        name: String,
        pub(super) kind: String,
        user: Option<String>,
        grant: Option<GrantOutput>,
        trusted: bool,
        state: String,
        pub(super) expires: Instant = whole_seconds(token.expires_unix_us),
        created_by: String,
        created: Instant = whole_seconds(token.created_unix_us),
    }
}

/// A time without its fraction of a second.
pub(super) fn whole_seconds(unix_us: i64) -> Instant {
    Instant::new(unix_us - unix_us.rem_euclid(1_000_000))
}

pub(super) async fn run(
    verb: &TokenVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        TokenVerb::Create(args) => create(args, connection, console).await,
        TokenVerb::List { user, all } => {
            let request = ListTokensRequest {
                user: user.clone().unwrap_or_default(),
                all: *all,
            };
            list(connection.list_tokens(request).await?.tokens, console)
        }
        TokenVerb::Revoke { id } => {
            let request = RevokeTokenRequest { id: id.clone() };
            let revoked = connection.revoke_token(request).await?.token;
            let token = TokenOutput::from(revoked.unwrap_or_default());
            console.json(&token)?;
            console.note(&format!(
                "revoked token {} ({}); `tagma token list --all` shows whether tokens that were \
                 created with it are revoked too",
                token.id, token.name
            ));
            Ok(())
        }
    }
}

async fn create(
    args: &CreateArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    if args.grant.role.is_none() && args.grant.has_adjustments() {
        let rule = "--permit, --deny, --clearance and --scope require --role: a personal token \
                    always has its user's permissions";
        return Err(Failure::Usage(rule.to_owned()));
    }
    let request = CreateTokenRequest {
        name: args.name.clone(),
        grant: args.grant.grant(),
        // Zero would mean the default.
        lifetime_seconds: args.expires_in.map_or(0, |time| time.as_secs().max(1)),
        trusted: args.trusted,
    };
    let response = connection.create_token(request).await?;
    console.warn(response.warnings);
    let token = TokenOutput::from(response.token.unwrap_or_default());
    if console.json(&json!({"secret": response.secret, "token": token}))? {
        return Ok(());
    }
    console.line(&response.secret)?;
    console.note(&format!(
        "created {} token {} ({}), valid until {}; store it now, it cannot be shown again",
        token.kind, token.id, token.name, token.expires.0
    ));
    Ok(())
}

fn list(tokens: Vec<Token>, console: &mut Console) -> Result<(), Failure> {
    let tokens = Vec::from_iter(tokens.into_iter().map(TokenOutput::from));
    if console.json(&json!({"tokens": tokens}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["id", "name", "kind", "user", "role", "state", "expires"]);
    for token in tokens {
        let role = token.grant.map(|grant| grant.summary()).unwrap_or_default();
        let trust = if token.trusted { ", trusted" } else { "" };
        grid.row([
            token.id,
            token.name,
            token.kind,
            token.user.unwrap_or_default(),
            format!("{role}{trust}"),
            token.state,
            token.expires.0,
        ]);
    }
    console.grid(&grid)
}
