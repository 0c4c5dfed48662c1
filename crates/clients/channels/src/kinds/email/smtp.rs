//! SMTP sessions, and what the reply at each step says about a message.

use std::{collections::HashMap, time::Duration};

use lettre::{
    Address,
    transport::smtp::{
        Error,
        authentication::{Credentials, Mechanism},
        client::{AsyncSmtpConnection, Certificate, TlsParameters},
        commands::{Data, Mail, Rcpt, Rset},
        extension::ClientId,
    },
};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::smtp_reply::SmtpReply;
use crate::{ChannelError, Status, http, oauth::OAuth, settings::Settings, signature::sha256_hex};

/// An idle connection is reused for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// An address that the server defers for this long, and this often, no longer holds up a send.
/// Greylisting ends sooner.
const DEFERRAL_TIMEOUT: Duration = Duration::from_secs(15 * 60);
const DEFERRALS_MIN: u32 = 3;
/// How long the deferrals of an address are remembered.
const DEFERRAL_MEMORY: Duration = Duration::from_secs(6 * 3_600);

enum Security {
    None,
    StartTls(TlsParameters),
    Tls(TlsParameters),
}

enum SignIn {
    None,
    Password(Credentials),
    /// XOAUTH2, with the user name.
    Token(String, OAuth),
}

/// A client of one mail server.
pub(super) struct SmtpClient {
    host: String,
    port: u16,
    security: Security,
    name: ClientId,
    sign_in: SignIn,
    timeout: Duration,
    idle: Mutex<Vec<(AsyncSmtpConnection, Instant)>>,
    /// The time of the first deferral and their number, by the hash of the address.
    deferrals: Mutex<HashMap<String, (Instant, u32)>>,
}

impl SmtpClient {
    /// Greets with `domain`, unless the settings have an `ehlo_name`.
    pub(super) fn new(settings: &Settings<'_>, domain: &str) -> Result<Self, ChannelError> {
        let invalid = |message: &str| ChannelError::Invalid(message.into());
        let host = settings.text("host")?;
        let (security, default_port) = match settings.optional("security").as_deref() {
            Some("none") => (Security::None, 25),
            Some("tls") => (Security::Tls(tls(settings, &host)?), 465),
            _ => (Security::StartTls(tls(settings, &host)?), 587),
        };
        let port = u16::try_from(settings.integer("port").unwrap_or(default_port))
            .map_err(|_| invalid("`port` must be at most 65535"))?;
        settings.environment.check_host(&host, port)?;
        let sign_in = match (
            settings.optional("username"),
            settings.optional_secret("password")?,
            OAuth::standard(settings)?,
        ) {
            (None, None, None) => SignIn::None,
            (Some(name), Some(password), None) => {
                SignIn::Password(Credentials::new(name, password.expose().to_owned()))
            }
            (Some(name), None, Some(oauth)) => SignIn::Token(name, oauth),
            _ => {
                return Err(invalid(
                    "to sign in, set `username` and either `password` or the OAuth settings",
                ));
            }
        };
        if matches!(security, Security::None) && !matches!(sign_in, SignIn::None) {
            return Err(invalid(
                "a password or token needs encryption: set `security` to starttls or tls",
            ));
        }
        let name = settings.optional("ehlo_name");
        let is_host = |b: u8| b.is_ascii_alphanumeric() || b"-.:[]".contains(&b);
        if name.as_ref().is_some_and(|name| !name.bytes().all(is_host)) {
            return Err(invalid("`ehlo_name` must be a host name or [IP ADDRESS]"));
        }
        Ok(Self {
            host,
            port,
            security,
            name: ClientId::Domain(name.unwrap_or_else(|| domain.to_owned())),
            sign_in,
            timeout: http::timeout(settings)?,
            idle: Mutex::default(),
            deferrals: Mutex::default(),
        })
    }

    /// Connects and signs in.
    pub(super) async fn test(&self) -> Result<(), ChannelError> {
        let session = async {
            let _ = self.connect().await?.quit().await;
            Ok(())
        };
        timeout(self.timeout, session)
            .await
            .unwrap_or_else(|_| Err(timed_out()))
    }

    /// Sends one message. Only a missing reply to its data is an unknown outcome.
    pub(super) async fn send(
        &self,
        from: &Address,
        to: &Address,
        message: &[u8],
    ) -> Result<Status, ChannelError> {
        let envelope = async {
            let mut connection = self.connection().await?;
            let sender = Mail::new(Some(from.clone()), Vec::new());
            connection
                .command(sender)
                .await
                .map_err(|error| not_sent(&error, "the sender"))?;
            let error = match connection.command(Rcpt::new(to.clone(), Vec::new())).await {
                Ok(_) => connection.command(Data).await.err(),
                Err(error) => Some(error),
            };
            let rejection = error
                .map(|error| reply_of(&error).ok_or_else(|| not_sent(&error, "the recipient")));
            Ok::<_, ChannelError>((connection, rejection.transpose()?))
        };
        let (mut connection, mut rejection) = timeout(self.timeout, Box::pin(envelope))
            .await
            .map_err(|_| timed_out())??;
        let mut subject = "the recipient";
        if rejection.is_none() {
            let unknown =
                || ChannelError::Unknown("the mail server did not confirm the message".into());
            let reply = timeout(self.timeout, connection.message(message)).await;
            if let Err(error) = reply.map_err(|_| unknown())? {
                (subject, rejection) = ("the message", Some(reply_of(&error).ok_or_else(unknown)?));
            }
        }
        let key = sha256_hex(to.to_string().as_bytes());
        let status = match rejection {
            Some(reply) => self.classify(&reply, subject, &key)?,
            None => Status::Accepted,
        };
        self.deferrals.lock().remove(&key);
        self.idle.lock().push((connection, Instant::now()));
        Ok(status)
    }

    /// Separates the problems of one mailbox from those of the sender, which servers report at the
    /// same steps. `key` stands for the address.
    fn classify(
        &self,
        reply: &SmtpReply,
        subject: &str,
        key: &str,
    ) -> Result<Status, ChannelError> {
        let failed = |reason: &str| Ok(Status::Failed(reason.to_owned()));
        let verb = if reply.is_permanent() {
            "rejected"
        } else {
            "deferred"
        };
        let problem = format!("the mail server {verb} {subject} with code {reply}");
        let concerns_account = matches!(reply.code, 421 | 454 | 530) || reply.concerns_sender();
        match reply.status.as_str() {
            _ if concerns_account && reply.is_permanent() => Err(ChannelError::Fatal(
                format!("{problem}: check the channel's sender and credentials").into(),
            )),
            _ if concerns_account => Err(ChannelError::retry(problem)),
            _ if reply.is_hard_bounce() => Ok(Status::HardBounce),
            "5.2.1" => failed("bad_address"),
            "4.1.1" | "4.1.2" | "4.2.1" | "4.2.2" => failed("deferred"),
            "5.2.2" if subject == "the recipient" => failed("deferred"),
            // A policy (5.7) can apply to one address, or be an unverified sender or a quota.
            _ if reply.is_permanent() => Err(ChannelError::Rejected(problem)),
            _ if self.is_deferred_too_long(key) => {
                Err(ChannelError::rejected("deferred", &problem))
            }
            _ => Err(ChannelError::retry(problem)),
        }
    }

    /// Counts a deferral.
    fn is_deferred_too_long(&self, key: &str) -> bool {
        let mut deferrals = self.deferrals.lock();
        deferrals.retain(|_, (since, _)| since.elapsed() < DEFERRAL_MEMORY);
        let (since, count) = deferrals
            .entry(key.to_owned())
            .or_insert((Instant::now(), 0));
        *count += 1;
        *count >= DEFERRALS_MIN && since.elapsed() >= DEFERRAL_TIMEOUT
    }

    /// An idle connection that still works, or a new one.
    async fn connection(&self) -> Result<AsyncSmtpConnection, ChannelError> {
        let idle = {
            let mut idle = self.idle.lock();
            idle.retain(|(_, since)| since.elapsed() < IDLE_TIMEOUT);
            idle.pop()
        };
        if let Some((mut connection, _)) = idle
            && connection.command(Rset).await.is_ok()
        {
            return Ok(connection);
        }
        self.connect().await
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, ChannelError> {
        let mut connection = self.greet().await?;
        match &self.sign_in {
            SignIn::None => {}
            SignIn::Password(credentials) => {
                let signed_in = connection
                    .auth(&[Mechanism::Plain, Mechanism::Login], credentials)
                    .await;
                signed_in.map_err(|error| not_sent(&error, "the user name or password"))?;
            }
            SignIn::Token(name, oauth) => {
                // A token can be revoked or expire early, so a new one is tried once.
                if let Err(error) = present_token(&mut connection, name, oauth).await? {
                    if !matches!(error, ChannelError::Fatal(_)) {
                        return Err(error);
                    }
                    connection = self.greet().await?;
                    present_token(&mut connection, name, oauth).await??;
                }
            }
        }
        Ok(connection)
    }

    async fn greet(&self) -> Result<AsyncSmtpConnection, ChannelError> {
        let implicit_tls = match &self.security {
            Security::Tls(parameters) => Some(parameters.clone()),
            _ => None,
        };
        let server = (self.host.trim_matches(['[', ']']), self.port);
        let connecting =
            AsyncSmtpConnection::connect_tokio1(server, None, &self.name, implicit_tls, None);
        let failed = |error: Error| not_sent(&error, "the connection");
        let mut connection = Box::pin(connecting).await.map_err(failed)?;
        if let Security::StartTls(parameters) = &self.security {
            Box::pin(connection.starttls(parameters.clone(), &self.name))
                .await
                .map_err(failed)?;
        }
        Ok(connection)
    }
}

/// The outer error is that of the token's issuer, and the inner one that of the mail server.
async fn present_token(
    connection: &mut AsyncSmtpConnection,
    name: &str,
    oauth: &OAuth,
) -> Result<Result<(), ChannelError>, ChannelError> {
    let token = oauth.access_token().await?;
    let credentials = Credentials::new(name.to_owned(), token.expose().to_owned());
    let Err(error) = connection.auth(&[Mechanism::Xoauth2], &credentials).await else {
        return Ok(Ok(()));
    };
    // Gmail rejects a token with a challenge, which is a client error here.
    if !error.is_permanent() && !error.is_client() {
        return Ok(Err(not_sent(&error, "the OAuth token")));
    }
    oauth.invalidate(&token).await;
    Ok(Err(ChannelError::Fatal(
        "the mail server did not accept the OAuth token: check `username`, `scope` and that the \
         server allows XOAUTH2"
            .into(),
    )))
}

fn tls(settings: &Settings<'_>, host: &str) -> Result<TlsParameters, ChannelError> {
    let invalid =
        |error: Error| ChannelError::Invalid(format!("cannot set up TLS: {error}").into());
    let mut builder = TlsParameters::builder(host.trim_matches(['[', ']']).to_owned());
    if let Some(pem) = settings.optional_secret("ca_certificate")? {
        let certificate = Certificate::from_pem(pem.expose().as_bytes()).map_err(invalid)?;
        builder = builder.add_root_certificate(certificate);
    }
    builder.build().map_err(invalid)
}

fn timed_out() -> ChannelError {
    ChannelError::retry("the mail server did not respond in time")
}

/// Classifies an error before which nothing was sent. A reply's text can quote an address, so only
/// its code is reported.
fn not_sent(error: &Error, subject: &str) -> ChannelError {
    match error.status() {
        Some(code) if error.is_transient() => ChannelError::retry(format!(
            "the mail server deferred {subject} with code {code}"
        )),
        Some(code) => ChannelError::Fatal(
            format!(
                "the mail server rejected {subject} with code {code}: check the channel's settings"
            )
            .into(),
        ),
        None if error.is_client() || error.is_tls() => ChannelError::Fatal(
            format!("{}: check the channel's settings", http::cause(error)).into(),
        ),
        None if error.is_response() => ChannelError::retry("the mail server's reply is not valid"),
        None => ChannelError::retry(format!(
            "cannot reach the mail server: {}",
            http::cause(error)
        )),
    }
}

/// The server's reply, unless the error has another cause.
fn reply_of(error: &Error) -> Option<SmtpReply> {
    let code = error.status()?.to_string().parse().ok()?;
    Some(SmtpReply::new(code, &http::cause(error)))
}
