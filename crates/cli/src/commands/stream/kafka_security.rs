//! The TLS and SASL flags of `tagma stream kafka`.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use tagma_client::Failure;
use tagma_load::stream::{KafkaConfig, KafkaSasl, KafkaTls, SaslMechanism};

const PASSWORD_VARIABLE: &str = "TAGMA_KAFKA_PASSWORD";

/// How connections to the brokers are secured.
#[derive(Debug, clap::Args)]
pub(super) struct KafkaSecurityArgs {
    /// Use TLS to the brokers; implied by --broker-ca and --broker-cert
    #[arg(long)]
    broker_tls: bool,
    /// PEM file with the CAs of the brokers' certificates, instead of the system's
    #[arg(long, value_name = "FILE")]
    broker_ca: Option<PathBuf>,
    /// PEM file with a client certificate for the brokers
    #[arg(long, value_name = "FILE", requires = "broker_key")]
    broker_cert: Option<PathBuf>,
    /// PEM file with the private key of --broker-cert
    #[arg(long, value_name = "FILE", requires = "broker_cert")]
    broker_key: Option<PathBuf>,
    /// SASL mechanism: plain, scram-sha-256 or scram-sha-512
    #[arg(long, value_name = "NAME", requires = "sasl_username")]
    sasl_mechanism: Option<SaslMechanism>,
    /// SASL user name
    #[arg(long, value_name = "NAME", requires = "sasl_mechanism")]
    sasl_username: Option<String>,
    /// File with the SASL password, instead of the variable TAGMA_KAFKA_PASSWORD
    #[arg(long, value_name = "FILE", requires = "sasl_mechanism")]
    sasl_password_file: Option<PathBuf>,
}

impl KafkaSecurityArgs {
    /// Reads the files that the flags name.
    pub(super) fn config(&self, brokers: Vec<String>) -> Result<KafkaConfig, Failure> {
        let tls = KafkaTls {
            ca: self.broker_ca.as_deref().map(read).transpose()?,
            certificate: self.broker_cert.as_deref().map(read).transpose()?,
            key: self.broker_key.as_deref().map(read).transpose()?,
        };
        let uses_tls = self.broker_tls || tls.ca.is_some() || tls.certificate.is_some();
        let sasl = self.sasl_mechanism.map(|mechanism| self.sasl(mechanism));
        Ok(KafkaConfig {
            brokers,
            tls: uses_tls.then_some(tls),
            sasl: sasl.transpose()?,
            host_check: None,
        })
    }

    fn sasl(&self, mechanism: SaslMechanism) -> Result<KafkaSasl, Failure> {
        let password = match &self.sasl_password_file {
            Some(path) => read(path)?.trim_end_matches(['\r', '\n']).to_owned(),
            None => env::var(PASSWORD_VARIABLE).unwrap_or_default(),
        };
        if password.is_empty() {
            return Err(Failure::Usage(format!(
                "SASL requires a password: set --sasl-password-file or {PASSWORD_VARIABLE}"
            )));
        }
        Ok(KafkaSasl {
            mechanism,
            username: self.sasl_username.clone().unwrap_or_default(),
            password,
        })
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(|error| Failure::file("cannot read", path, &error))
}
