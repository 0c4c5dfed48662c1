//! The coordinators of a connection: their channels, and which one gets the next call.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tagma_core::ErrorKind;
use tagma_proto::{
    RemoteError,
    channel::{GrpcChannel, boxed},
};
use tagma_transport::Dialer;
use tonic::transport::{Endpoint, Uri};

use super::transport_errors::plain_error;
use crate::{Failure, with_scheme};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const KEEP_ALIVE: Duration = Duration::from_secs(10);
const STREAM_WINDOW_BYTES: u32 = 4 * 1024 * 1024;
const CONNECTION_WINDOW_BYTES: u32 = 16 * 1024 * 1024;

const HTTPS: &str = "https://";

pub(super) struct Endpoints {
    /// The URLs that the user gave; at least one.
    listed: Vec<String>,
    /// `None`: the one endpoint is in this process, and no other is dialled.
    dialer: Option<Dialer>,
    state: Mutex<State>,
}

#[derive(Clone)]
struct State {
    channels: BTreeMap<String, GrpcChannel>,
    current: String,
}

impl Endpoints {
    /// Parses comma-separated URLs. One without a scheme is `https://` if `prefers_tls`.
    pub(super) fn parse(text: &str, prefers_tls: bool, dialer: Dialer) -> Result<Self, Failure> {
        let given = text.split(',').map(str::trim).filter(|url| !url.is_empty());
        let urls = given.map(|url| {
            if prefers_tls && !url.contains("://") {
                return with_scheme(&format!("{HTTPS}{url}"));
            }
            with_scheme(url)
        });
        let listed: Vec<String> = urls.collect();
        let Some(current) = listed.first().cloned() else {
            return Err(Failure::Usage("--endpoint is empty".to_owned()));
        };
        for url in &listed {
            endpoint_of(url).map_err(|error| Failure::Usage(error.message))?;
        }
        let channels = BTreeMap::new();
        Ok(Self {
            listed,
            dialer: Some(dialer),
            state: Mutex::new(State { channels, current }),
        })
    }

    pub(super) fn in_process(channel: GrpcChannel) -> Self {
        let current = "this coordinator".to_owned();
        let channels = BTreeMap::from([(current.clone(), channel)]);
        Self {
            listed: vec![current.clone()],
            dialer: None,
            state: Mutex::new(State { channels, current }),
        }
    }

    pub(super) fn listed(&self) -> &[String] {
        &self.listed
    }

    /// The first listed URL that uses neither TLS nor the loopback interface.
    pub(super) fn unencrypted(&self) -> Option<&str> {
        let mut listed = self.listed.iter().map(String::as_str);
        listed.find(|url| !url.starts_with(HTTPS) && !is_loopback(url))
    }

    /// The URL and channel for the next call.
    pub(super) fn current(&self) -> Result<(String, GrpcChannel), RemoteError> {
        let mut state = self.state();
        let url = state.current.clone();
        if let Some(channel) = state.channels.get(&url) {
            return Ok((url, channel.clone()));
        }
        let dialer = self.dialer.as_ref();
        let dialer = dialer.expect("an endpoint in this process has its channel");
        let channel = boxed(dialer.channel(endpoint_of(&url)?));
        state.channels.insert(url.clone(), channel.clone());
        Ok((url, channel))
    }

    /// Turns to the listed URL after `failed`, or to the first one if `failed` is not listed.
    pub(super) fn turn_to_next(&self, failed: &str) {
        let position = self.listed.iter().position(|url| url == failed);
        let next = position.map_or(0, |position| (position + 1) % self.listed.len());
        self.state().current = self.listed[next].clone();
    }

    /// Turns to the leader that the coordinator at `from` has named. An unlisted leader without TLS
    /// is skipped if a token, or a call that was encrypted so far, would be sent to it.
    pub(super) fn follow(&self, from: &str, leader: &str, has_token: bool) {
        let leader = with_scheme(leader);
        let needs_tls = has_token || from.starts_with(HTTPS);
        let is_exposed = needs_tls && !leader.starts_with(HTTPS) && !self.listed.contains(&leader);
        if is_exposed || self.dialer.is_none() {
            return self.turn_to_next(from);
        }
        self.state().current = leader;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clone for Endpoints {
    fn clone(&self) -> Self {
        Self {
            listed: self.listed.clone(),
            dialer: self.dialer.clone(),
            state: Mutex::new(self.state().clone()),
        }
    }
}

fn is_loopback(url: &str) -> bool {
    let uri = url.parse::<Uri>().unwrap_or_default();
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

fn endpoint_of(url: &str) -> Result<Endpoint, RemoteError> {
    let wrong = |why: &str| {
        let advice = "use http://HOST:PORT or https://HOST:PORT";
        let message = format!("`{url}` is not a valid endpoint: {why}; {advice}");
        plain_error(ErrorKind::Invalid, message)
    };
    if !url.starts_with("http://") && !url.starts_with(HTTPS) {
        return Err(wrong("only http and https are supported"));
    }
    let endpoint = Endpoint::from_shared(url.to_owned()).map_err(|e| wrong(&e.to_string()))?;
    if endpoint.uri().host().is_none_or(str::is_empty) {
        return Err(wrong("the host is missing"));
    }
    Ok(endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(KEEP_ALIVE)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
}
