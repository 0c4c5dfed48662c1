//! Clients of the PostgreSQL port: `tokio-postgres`, and one that sends any bytes.

use std::{
    io::{ErrorKind, Read, Write},
    net::{SocketAddr, TcpStream},
};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, from_str};
use tagma_tests::harness::PATIENCE;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage, SimpleQueryRow};

/// Connects without TLS.
pub(crate) async fn connect(address: SocketAddr, user: &str, password: &str) -> Result<Client> {
    let socket = tokio::net::TcpStream::connect(address).await?;
    socket.set_nodelay(true)?;
    connect_over(socket, user, password).await
}

pub(super) async fn connect_over(
    socket: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    user: &str,
    password: &str,
) -> Result<Client> {
    let mut config = Config::new();
    config.user(user).password(password).dbname("tagma");
    let (client, connection) = config.connect_raw(socket, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

/// The SQLSTATE of a failure.
pub(crate) fn sqlstate<T>(outcome: Result<T, impl Into<anyhow::Error>>) -> Result<String> {
    let error = outcome.err().context("it did not fail")?.into();
    let code = error.downcast_ref().and_then(tokio_postgres::Error::code);
    Ok(code
        .with_context(|| format!("{error:#}"))?
        .code()
        .to_owned())
}

/// The rows of a simple query.
pub(crate) async fn rows(client: &Client, sql: &str) -> Result<Vec<SimpleQueryRow>> {
    let messages = client.simple_query(sql).await?.into_iter();
    let rows = messages.filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(row),
        _ => None,
    });
    Ok(rows.collect())
}

/// Checks that `rows`, which were read in UTC, are those of a result of `tagma sql`.
pub(crate) fn check_same_rows(rows: &[SimpleQueryRow], result: &Value) -> Result<()> {
    let expected = result["rows"].as_array().context("no rows")?;
    ensure!(rows.len() == expected.len(), "{} rows", rows.len());
    for (row, expected) in rows.iter().zip(expected) {
        let expected = expected.as_object().context("not a row")?;
        ensure!(row.len() == expected.len(), "{row:?} is not {expected:?}");
        for (name, value) in expected {
            let text = row.try_get(name.as_str())?;
            let is_same = match (value, text) {
                (Value::Null, None) => true,
                (Value::Bool(value), Some(text)) => text == if *value { "t" } else { "f" },
                (Value::Number(value), Some(text)) => value.as_f64() == Some(from_str(text)?),
                (Value::String(value), Some(text)) => match text.strip_suffix("+00") {
                    Some(instant) => *value == format!("{}Z", instant.replace(' ', "T")),
                    None => value == text,
                },
                _ => false,
            };
            ensure!(is_same, "{name}: {text:?} is not {value}");
        }
    }
    Ok(())
}

/// A message: its type, its length and the parts of its body.
pub(super) fn message(kind: u8, parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&[kind], &(body.len() as u32 + 4).to_be_bytes()[..], &body].concat()
}

pub(super) fn query(sql: &str) -> Vec<u8> {
    message(b'Q', &[sql.as_bytes(), b"\0"])
}

/// A startup packet of protocol 3.`minor`.
pub(super) fn startup(minor: u8, parameters: &str) -> Vec<u8> {
    message(0, &[&[0, 3, 0, minor], parameters.as_bytes(), b"\0"]).split_off(1)
}

pub(super) struct RawClient(pub(super) TcpStream);

impl RawClient {
    pub(super) fn connect(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        Ok(Self(stream))
    }

    /// A session on a server without authentication.
    pub(super) fn start(address: SocketAddr) -> Result<Self> {
        let mut client = Self::connect(address)?;
        let greeting = client.exchange(&startup(0, "user\0ann\0"))?;
        ensure!(greeting.ends_with("Z(I)"), "{greeting}");
        Ok(client)
    }

    /// Sends `bytes`, and summarizes the messages up to `ReadyForQuery` or the connection's end.
    pub(super) fn exchange(&mut self, bytes: &[u8]) -> Result<String> {
        self.0.write_all(bytes)?;
        let mut words = Vec::new();
        loop {
            let mut header = [0; 5];
            match self.0.read_exact(&mut header) {
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
                    return Ok(words.join(" ") + " closed");
                }
                outcome => outcome?,
            }
            let [kind, length @ ..] = header;
            let mut body = vec![0; u32::from_be_bytes(length) as usize - 4];
            self.0.read_exact(&mut body)?;
            words.push(summary(kind, &body));
            if kind == b'Z' {
                return Ok(words.join(" "));
            }
        }
    }
}

/// The type of a message, with the SQLSTATE, the values of a row, a tag, a setting or a status.
fn summary(kind: u8, body: &[u8]) -> String {
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    let mut strings = body.split(|byte| *byte == 0);
    let detail = match kind {
        b'E' | b'N' => strings.find_map(|field| field.strip_prefix(b"C")).map(text),
        b'C' | b'Z' => strings.next().map(text),
        b'S' => Some(Vec::from_iter(strings.take(2).map(text)).join("=")),
        b'D' => {
            let (mut rest, mut values) = (&body[2..], Vec::new());
            while let Some((length, tail)) = rest.split_first_chunk() {
                let length = usize::try_from(i32::from_be_bytes(*length)).ok();
                values.push(length.map_or("NULL".to_owned(), |length| text(&tail[..length])));
                rest = &tail[length.unwrap_or(0)..];
            }
            Some(values.join("|"))
        }
        _ => None,
    };
    let detail = detail.map(|detail| format!("({detail})"));
    format!("{}{}", char::from(kind), detail.unwrap_or_default())
}
