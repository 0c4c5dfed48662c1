//! The pool of connections to a cluster's brokers.

use std::time::Duration;

use parking_lot::Mutex;
use tokio_rustls::TlsConnector;

use crate::{
    KafkaConfig,
    config::Address,
    connection::Connection,
    error::{Error, Result, within},
    requests::Request,
    tls,
};

/// Timeout of connecting, including TLS and SASL.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);

pub(crate) struct Brokers {
    pub(crate) bootstrap: Vec<Address>,
    config: KafkaConfig,
    tls: Option<TlsConnector>,
    idle: Mutex<Vec<(Address, Connection)>>,
}

impl Brokers {
    pub(crate) fn new(config: KafkaConfig) -> Result<Self> {
        let parsed: Option<Vec<_>> = config.brokers.iter().map(|b| Address::parse(b)).collect();
        let bootstrap = parsed.filter(|all| !all.is_empty()).ok_or_else(|| {
            Error::Permanent("the brokers must be HOST:PORT, separated by commas".to_owned())
        })?;
        if let Some(hosts) = &config.host_check {
            bootstrap
                .iter()
                .try_for_each(|address| hosts.check(address))?;
        }
        Ok(Self {
            bootstrap,
            tls: config.tls.as_ref().map(tls::connector).transpose()?,
            config,
            idle: Mutex::default(),
        })
    }

    /// Sends a request on a connection that no other call is using: a broker responds in order, so
    /// a fetch that waits for messages would delay the others.
    pub(crate) async fn call<R: Request>(
        &self,
        address: &Address,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response> {
        let mut connection = match self.take_idle(address) {
            Some(connection) => connection,
            None => Box::pin(self.connect(address)).await?,
        };
        let response = within(timeout, connection.call(request)).await;
        let mut idle = self.idle.lock();
        if response.is_ok() {
            idle.push((address.clone(), connection));
        } else {
            idle.retain(|(other, _)| other != address);
        }
        response.map_err(|error| error.at(address))
    }

    fn take_idle(&self, address: &Address) -> Option<Connection> {
        let mut idle = self.idle.lock();
        idle.retain(|(_, connection)| connection.is_reusable());
        let position = idle.iter().rposition(|(other, _)| other == address)?;
        Some(idle.remove(position).1)
    }

    async fn connect(&self, address: &Address) -> Result<Connection> {
        if let Some(hosts) = &self.config.host_check {
            hosts.check(address)?;
        }
        let opening = Connection::open(address, self.tls.as_ref(), self.config.sasl.as_ref());
        within(CONNECT_TIMEOUT, opening)
            .await
            .map_err(|error| error.at(address))
    }
}
