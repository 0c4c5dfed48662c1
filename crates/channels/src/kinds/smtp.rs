//! SMTP sessions, and what the reply at each step says about a message.

use std::time::Duration;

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

use crate::{ChannelError, Status, http, settings::Settings};

/// An idle connection is reused for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

enum Security {
    None,
    StartTls(TlsParameters),
    Tls(TlsParameters),
}

/// A client of one mail server.
pub(super) struct SmtpClient {
    host: String,
    port: u16,
    security: Security,
    credentials: Option<Credentials>,
    timeout: Duration,
    idle: Mutex<Vec<(AsyncSmtpConnection, Instant)>>,
}

impl SmtpClient {
    pub(super) fn new(settings: &Settings<'_>) -> Result<Self, ChannelError> {
        let invalid = |message: &str| ChannelError::Invalid(message.to_owned());
        let host = settings.text("host")?;
        let (security, default_port) = match settings.optional("security").as_deref() {
            Some("none") => (Security::None, 25),
            Some("tls") => (Security::Tls(tls(settings, &host)?), 465),
            _ => (Security::StartTls(tls(settings, &host)?), 587),
        };
        let port = u16::try_from(settings.integer("port").unwrap_or(default_port))
            .map_err(|_| invalid("`port` must be at most 65535"))?;
        settings.environment.check_host(&host, port)?;
        let credentials = match (
            settings.optional("username"),
            settings.optional_secret("password")?,
        ) {
            (None, None) => None,
            (Some(_), Some(_)) if matches!(security, Security::None) => {
                return Err(invalid(
                    "a password needs encryption: set `security` to starttls or tls",
                ));
            }
            (Some(name), Some(password)) => {
                Some(Credentials::new(name, password.expose().to_owned()))
            }
            _ => return Err(invalid("set both `username` and `password`, or neither")),
        };
        let timeout = http::timeout(settings)?;
        Ok(Self {
            host,
            port,
            security,
            credentials,
            timeout,
            idle: Mutex::default(),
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
        to: Address,
        message: &[u8],
    ) -> Result<Status, ChannelError> {
        let envelope = async {
            let mut connection = self.connection().await?;
            let sender = Mail::new(Some(from.clone()), Vec::new());
            connection
                .command(sender)
                .await
                .map_err(|error| not_sent(&error, "the sender"))?;
            if let Err(error) = connection.command(Rcpt::new(to, Vec::new())).await {
                return Ok((connection, Some(rejected_recipient(&error)?)));
            }
            connection
                .command(Data)
                .await
                .map_err(|error| not_sent(&error, "the message"))?;
            Ok::<_, ChannelError>((connection, None))
        };
        let (mut connection, rejection) = timeout(self.timeout, Box::pin(envelope))
            .await
            .map_err(|_| timed_out())??;
        let status = match rejection {
            Some(status) => status,
            None => match timeout(self.timeout, connection.message(message)).await {
                Ok(Ok(_)) => Status::Accepted,
                Ok(Err(error)) if error.is_permanent() => Status::Failed("rejected".to_owned()),
                Ok(Err(error)) if error.is_transient() => {
                    return Err(not_sent(&error, "the message"));
                }
                _ => {
                    let reason = "the mail server did not confirm the message";
                    return Err(ChannelError::Unknown(reason.to_owned()));
                }
            },
        };
        self.idle.lock().push((connection, Instant::now()));
        Ok(status)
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
        let name = ClientId::default();
        let implicit_tls = match &self.security {
            Security::Tls(parameters) => Some(parameters.clone()),
            _ => None,
        };
        let server = (self.host.trim_matches(['[', ']']), self.port);
        let connecting =
            AsyncSmtpConnection::connect_tokio1(server, None, &name, implicit_tls, None);
        let failed = |error: Error| not_sent(&error, "the connection");
        let mut connection = Box::pin(connecting).await.map_err(failed)?;
        if let Security::StartTls(parameters) = &self.security {
            Box::pin(connection.starttls(parameters.clone(), &name))
                .await
                .map_err(failed)?;
        }
        if let Some(credentials) = &self.credentials {
            let signed_in = connection
                .auth(&[Mechanism::Plain, Mechanism::Login], credentials)
                .await;
            signed_in.map_err(|error| not_sent(&error, "the user name or password"))?;
        }
        Ok(connection)
    }
}

fn tls(settings: &Settings<'_>, host: &str) -> Result<TlsParameters, ChannelError> {
    let invalid = |error: Error| ChannelError::Invalid(format!("cannot set up TLS: {error}"));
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
        Some(code) => ChannelError::Fatal(format!(
            "the mail server rejected {subject} with code {code}: check the channel's settings"
        )),
        None if error.is_client() || error.is_tls() => ChannelError::Fatal(format!(
            "{}: check the channel's settings",
            http::cause(error)
        )),
        None if error.is_response() => ChannelError::retry("the mail server's reply is not valid"),
        None => ChannelError::retry(format!(
            "cannot reach the mail server: {}",
            http::cause(error)
        )),
    }
}

/// Separates problems of one mailbox from those of the sender, which servers also report here.
fn rejected_recipient(error: &Error) -> Result<Status, ChannelError> {
    let code = error.status().map(|code| code.to_string());
    // The enhanced status code of RFC 3463: X.1 is the address, X.2 the mailbox, X.7 a policy.
    let text = http::cause(error);
    let reason = match (code.as_deref(), text.get(..4)) {
        (Some(_), Some("4.1." | "4.2.")) => "deferred",
        (Some("530"), _) | (_, Some("5.7.")) => return Err(not_sent(error, "relaying")),
        _ if error.is_permanent() => "bad_address",
        _ => return Err(not_sent(error, "the recipient")),
    };
    Ok(Status::Failed(reason.to_owned()))
}
