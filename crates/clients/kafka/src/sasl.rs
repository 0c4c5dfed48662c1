//! SASL authentication of a new connection.

use std::{fmt::Display, time::Duration};

use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use rsasl::prelude::{Mechname, SASLClient, SASLConfig, Session};

use crate::{
    KafkaSasl,
    connection::Connection,
    error::{Error, Result, check},
};

/// Authenticates, and returns the session's lifetime if the broker limits it.
pub(crate) async fn authenticate(
    connection: &mut Connection,
    credentials: &KafkaSasl,
) -> Result<Option<Duration>> {
    let mechanism = credentials.mechanism.name();
    let request = SaslHandshakeRequest::default().with_mechanism(mechanism.into());
    let response = connection.call(&request).await?;
    if response.error_code != 0 {
        let offered: Vec<&str> = response.mechanisms.iter().map(|m| m.as_str()).collect();
        return Err(Error::Permanent(format!(
            "the SASL mechanism {mechanism} is not enabled on this port, which offers [{}]",
            offered.join(", ")
        )));
    }
    let mut session = start(credentials)?;
    let mut challenge: Option<Bytes> = None;
    let mut lifetime_ms = 0;
    loop {
        let mut output: Vec<u8> = Vec::new();
        let state = session
            .step(challenge.as_deref(), &mut output)
            .map_err(failed)?;
        if state.has_sent_message() {
            let request = SaslAuthenticateRequest::default().with_auth_bytes(output.into());
            let response = connection.call(&request).await?;
            match check(response.error_code) {
                Err(Error::Permanent(code)) => {
                    return Err(failed(response.error_message.as_deref().unwrap_or(&code)));
                }
                other => other?,
            }
            lifetime_ms = u64::try_from(response.session_lifetime_ms).unwrap_or(0);
            challenge = Some(response.auth_bytes);
        }
        if state.is_finished() {
            return Ok((lifetime_ms > 0).then(|| Duration::from_millis(lifetime_ms)));
        }
    }
}

fn start(credentials: &KafkaSasl) -> Result<Session> {
    let (username, password) = (credentials.username.clone(), credentials.password.clone());
    let config = SASLConfig::with_credentials(None, username, password).map_err(failed)?;
    let mechanism = Mechname::parse(credentials.mechanism.name().as_bytes()).map_err(failed)?;
    SASLClient::new(config)
        .start_suggested_iter([mechanism])
        .map_err(failed)
}

fn failed(cause: impl Display) -> Error {
    Error::Permanent(format!(
        "SASL authentication failed ({cause}): check the username and password"
    ))
}
