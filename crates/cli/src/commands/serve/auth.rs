//! The flags that turn on authentication and the audit log.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use clap::builder::NonEmptyStringValueParser;
use tagma_client::Failure;
use tagma_coordinator::{
    AuthSettings, OidcRule, OidcSettings, ProxyNetwork, ScopeTemplate, Settings,
};
use tagma_core::access::Role;
use tagma_web::{OidcClient, OidcClientSettings};

use crate::args::parse_duration;

const SESSION_DAYS_MAX: u64 = 30;

/// Flags of `up` and `coordinator`.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Authentication")]
pub(super) struct AuthArgs {
    /// Require a token with every request, enforce permissions, and write the audit log
    #[arg(long)]
    auth: bool,
    /// File with the password of the first user, admin [default: generate one and print it once]
    #[arg(long, value_name = "FILE")]
    admin_password_file: Option<PathBuf>,
    /// File with a secret of at least 32 characters that is accepted as an admin's token
    ///
    /// The file is read again when it changes.
    #[arg(long, value_name = "FILE")]
    admin_token_file: Option<PathBuf>,
    /// How long a login is valid, at most 30d
    #[arg(long, value_name = "TIME", default_value = "12h", value_parser = parse_lifetime)]
    session_lifetime: Duration,
    /// Maximum number of people that a user or token without `export` may see per day
    #[arg(long, value_name = "N", default_value = "5000")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=100_000))]
    daily_people: u64,
    /// Maximum number of partner results that a user or token without `reveal` may get per day
    #[arg(long, value_name = "N", default_value = "100")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=100_000))]
    daily_partner_results: u64,
    /// Addresses or networks of the reverse proxies whose X-Forwarded-For header names the client
    ///
    /// Login throttling and the audit log then use the header's rightmost address that is not one
    /// of these. The header is ignored from any other peer.
    #[arg(long, value_name = "CIDR,…", value_delimiter = ',')]
    trusted_proxies: Vec<ProxyNetwork>,
    /// URL of the OpenID Connect provider whose tokens are accepted, as in their `iss` claim
    #[arg(long, value_name = "URL")]
    oidc_issuer: Option<String>,
    /// Value that the `aud` claim of an OIDC token must contain
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    oidc_audience: Option<String>,
    /// Role for a value of the role claim, such as growth=marketer; the first match applies
    #[arg(long, value_name = "VALUE=ROLE,…", value_delimiter = ',', value_parser = parse_role)]
    oidc_role: Vec<(String, Role)>,
    /// Row scope for a value of --oidc-role, such as "shops=store IN ({stores})"; repeatable
    ///
    /// {CLAIM} stands for the values of that claim as strings, and {CLAIM|int} as integers. A user
    /// without the claim is rejected.
    #[arg(long, value_name = "VALUE=EXPR")]
    oidc_row_scope: Vec<String>,
    /// How long an OIDC user's deliveries and campaigns keep running after the last sign-in
    #[arg(long, value_name = "TIME", default_value = "14d", value_parser = parse_duration)]
    oidc_grant_lifetime: Duration,
    /// Claim with the caller's groups or roles; dots select a nested claim
    #[arg(long, value_name = "CLAIM", default_value = "groups")]
    oidc_role_claim: String,
    /// Claim that names the caller in the audit log
    #[arg(long, value_name = "CLAIM", default_value = "sub")]
    oidc_username_claim: String,
    /// Client ID with which the web console signs users in at --oidc-issuer
    ///
    /// Register the redirect URL /auth/oidc/callback below the console's address. The ID tokens
    /// must be valid for --oidc-audience, which is usually the same value.
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    oidc_client_id: Option<String>,
    /// File with the secret of --oidc-client-id [default: a public client, without a secret]
    #[arg(long, value_name = "FILE")]
    oidc_client_secret_file: Option<PathBuf>,
    /// Scopes that the web console requests in addition to openid
    ///
    /// If the provider lists them, offline_access and the scope that is named like
    /// --oidc-role-claim are requested too.
    #[arg(
        long,
        value_name = "SCOPE,…",
        value_delimiter = ',',
        default_value = "profile,email"
    )]
    oidc_scopes: Vec<String>,
    /// Request only --oidc-scopes, and do not send prompt=consent with offline_access
    #[arg(long)]
    oidc_exact_scopes: bool,
    /// Scopes that AI assistants request for /mcp [default: openid and --oidc-scopes]
    #[arg(long, value_name = "SCOPE,…", value_delimiter = ',')]
    oidc_mcp_scopes: Vec<String>,
}

impl AuthArgs {
    /// Whether `--auth` is set.
    pub(super) fn is_enabled(&self) -> bool {
        self.auth
    }

    /// The value of `--admin-token-file`.
    pub(super) fn admin_token_file(&self) -> Option<&std::path::Path> {
        self.admin_token_file.as_deref()
    }

    /// Sets the coordinator's authentication.
    ///
    /// # Errors
    /// A usage error for an incomplete combination of flags.
    pub(super) fn set(&self, settings: &mut Settings) -> Result<(), Failure> {
        settings.auth = self.settings()?;
        Ok(())
    }

    /// The client with which the web console signs users in; `None` without `--oidc-client-id`.
    ///
    /// # Errors
    /// An incomplete combination of flags, or a secret that cannot be read.
    pub(super) fn oidc_client(&self) -> Result<Option<OidcClient>, Failure> {
        let secret_file = self.oidc_client_secret_file.as_deref();
        let (provider, client_id) = match (self.oidc()?, &self.oidc_client_id) {
            (Some(provider), Some(client_id)) => (provider, client_id.clone()),
            (_, None) if secret_file.is_none() => return Ok(None),
            _ => {
                let rule = "the console's OIDC sign-in requires --oidc-issuer and --oidc-client-id";
                return Err(Failure::Usage(rule.to_owned()));
            }
        };
        let client = OidcClient::new(OidcClientSettings {
            provider,
            client_id,
            client_secret: secret_file.map(read_secret).transpose()?,
            scopes: self.oidc_scopes.clone(),
            has_exact_scopes: self.oidc_exact_scopes,
        });
        let client = client.map_err(|error| Failure::local(error.kind(), error.to_string()))?;
        Ok(Some(client))
    }

    /// Where AI assistants sign in.
    pub(super) fn token_issuer(&self) -> Option<tagma_web::TokenIssuer> {
        let mut scopes = vec!["openid".to_owned()];
        scopes.extend(
            self.oidc_scopes
                .iter()
                .filter(|scope| !["", "openid"].contains(&scope.as_str()))
                .cloned(),
        );
        if !self.oidc_mcp_scopes.is_empty() {
            scopes.clone_from(&self.oidc_mcp_scopes);
        }
        let url = self.oidc_issuer.clone()?;
        Some(tagma_web::TokenIssuer { url, scopes })
    }

    fn settings(&self) -> Result<Option<AuthSettings>, Failure> {
        let oidc = self.oidc()?;
        let has_files = self.admin_password_file.is_some() || self.admin_token_file.is_some();
        if !self.auth && (has_files || oidc.is_some()) {
            let rule = "--admin-password-file, --admin-token-file and --oidc-issuer require \
                        --auth: without it, the server accepts every request";
            return Err(Failure::Usage(rule.to_owned()));
        }
        Ok(self.auth.then(|| AuthSettings {
            admin_password_file: self.admin_password_file.clone(),
            admin_token_file: self.admin_token_file.clone(),
            session_lifetime: self.session_lifetime,
            daily_people: self.daily_people,
            daily_partner_results: self.daily_partner_results,
            oidc,
            trusted_proxies: self.trusted_proxies.clone(),
        }))
    }

    fn oidc(&self) -> Result<Option<OidcSettings>, Failure> {
        let rules = self.oidc_rules().map_err(Failure::Usage)?;
        match (
            &self.oidc_issuer,
            &self.oidc_audience,
            self.oidc_role.as_slice(),
        ) {
            (None, None, []) => Ok(None),
            (Some(issuer), Some(audience), [_, ..]) => Ok(Some(OidcSettings {
                issuer: issuer.clone(),
                audience: audience.clone(),
                username_claim: self.oidc_username_claim.clone(),
                role_claim: self.oidc_role_claim.clone(),
                rules,
                grant_lifetime: self.oidc_grant_lifetime,
            })),
            _ => {
                let rule = "--oidc-issuer, --oidc-audience and --oidc-role must be set together";
                Err(Failure::Usage(rule.to_owned()))
            }
        }
    }

    fn oidc_rules(&self) -> Result<Vec<OidcRule>, String> {
        let rules = self.oidc_role.iter().map(|(value, role)| OidcRule {
            value: value.clone(),
            role: *role,
            scope: None,
        });
        let mut rules = Vec::from_iter(rules);
        for text in &self.oidc_row_scope {
            // Values and expressions can both contain `=`, so the longest value is meant.
            let matches = rules.iter_mut().filter_map(|rule| {
                let expr = text.strip_prefix(rule.value.as_str())?.strip_prefix('=')?;
                Some((rule, expr))
            });
            let (rule, expr) = matches.min_by_key(|(_, expr)| expr.len()).ok_or_else(|| {
                format!("--oidc-row-scope `{text}` must start with a VALUE of --oidc-role and `=`")
            })?;
            let scope = ScopeTemplate::parse(expr).map_err(|error| error.to_string())?;
            if rule.scope.replace(scope).is_some() {
                let value = &rule.value;
                return Err(format!("--oidc-row-scope is given twice for `{value}`"));
            }
        }
        Ok(rules)
    }
}

fn read_secret(path: &Path) -> Result<String, Failure> {
    let problem = match std::fs::read_to_string(path) {
        Ok(text) if !text.trim().is_empty() => return Ok(text.trim().to_owned()),
        Ok(_) => "the file is empty".to_owned(),
        Err(error) => error.to_string(),
    };
    let path = path.display();
    Err(Failure::invalid(format!(
        "cannot read --oidc-client-secret-file {path}: {problem}"
    )))
}

fn parse_lifetime(text: &str) -> Result<Duration, String> {
    let lifetime = parse_duration(text)?;
    if lifetime.as_secs() > SESSION_DAYS_MAX * 86_400 {
        return Err(format!(
            "a login is valid for at most {SESSION_DAYS_MAX} days"
        ));
    }
    Ok(lifetime)
}

fn parse_role(text: &str) -> Result<(String, Role), String> {
    let pair = text.rsplit_once('=').filter(|(value, _)| !value.is_empty());
    let parsed = pair.and_then(|(value, role)| Some((value.to_owned(), Role::from_name(role)?)));
    parsed.ok_or_else(|| {
        let roles = Role::ALL.map(Role::name).join(", ");
        format!("expected VALUE=ROLE, where ROLE is one of {roles}")
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        args: AuthArgs,
    }

    fn settings(flags: &str) -> Result<Option<AuthSettings>, String> {
        let words = ["tagma"].into_iter().chain(flags.split_whitespace());
        let command = Command::try_parse_from(words).map_err(|error| error.to_string())?;
        command.args.settings().map_err(|error| error.to_string())
    }

    #[test]
    fn incomplete_flags_are_rejected() {
        assert!(settings("").expect("open").is_none());
        let oidc = "--oidc-issuer https://idp.example --oidc-audience tagma";
        let roles = format!("--auth {oidc} --oidc-role cn=staff,cn=b=admin");
        let complete = settings(&format!("{roles} --oidc-row-scope cn=b=store={{store}}"));
        let provider = complete.expect("valid").and_then(|auth| auth.oidc);
        let rules = provider.expect("OIDC").rules.into_iter();
        let scope = ScopeTemplate::parse("store={store}").expect("valid");
        assert_eq!(
            Vec::from_iter(rules.map(|rule| (rule.value, rule.role, rule.scope))),
            [
                ("cn".into(), Role::Staff, None),
                ("cn=b".into(), Role::Admin, Some(scope))
            ]
        );
        let scoped = |scope: &str| format!("{roles} --oidc-row-scope {scope}");
        for (flags, expected) in [
            ("--admin-token-file token", "require --auth"),
            (&format!("{oidc} --oidc-role a=staff"), "require --auth"),
            (&format!("--auth {oidc}"), "set together"),
            ("--auth --oidc-role a=boss", "one of admin"),
            ("--auth --session-lifetime 31d", "at most 30 days"),
            ("--auth --oidc-row-scope cn=vip", "a VALUE of --oidc-role"),
            (&scoped("nc=vip"), "a VALUE of --oidc-role"),
            (&scoped("cn=store='{store}'"), "without quotes"),
            (&scoped("cn=vip --oidc-row-scope cn=vip"), "given twice"),
            (
                "--auth --trusted-proxies 10.0.0.0/8,proxy",
                "such as 10.0.0.0/8",
            ),
        ] {
            let error = settings(flags).expect_err(flags);
            assert!(error.contains(expected), "{error}");
        }
    }
}
