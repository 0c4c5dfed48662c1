//! Certificate authorities and the certificates that they issue, as PEM files.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, date_time_ymd,
};
use tagma_proto::channel::GrpcChannel;
use tagma_transport::{ClientTls, Dialer, ServerTls, TlsFiles};

const LOOPBACK: [&str; 2] = ["localhost", "127.0.0.1"];

/// A certificate authority that writes its files into one directory.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    path: PathBuf,
}

/// A certificate that allows serverAuth and clientAuth, and its key.
#[derive(Debug, Clone)]
pub struct Identity {
    /// The certificate file.
    pub cert: PathBuf,
    /// The key file.
    pub key: PathBuf,
}

impl Authority {
    /// Creates a CA and writes its certificate to `NAME.crt` in `directory`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn new(directory: &Path, name: &str) -> Result<Self> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        let path = directory.join(format!("{name}.crt"));
        fs::write(&path, issuer.pem())?;
        Ok(Self { issuer, path })
    }

    /// The CA's certificate file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Issues a certificate for `localhost` and 127.0.0.1, and writes or replaces `NAME.crt` and
    /// `NAME.key`.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn issue(&self, name: &str) -> Result<Identity> {
        self.issue_for(name, &LOOPBACK)
    }

    /// As [`Authority::issue`], for other hosts.
    ///
    /// # Errors
    /// A host is invalid, or a file cannot be written.
    pub fn issue_for(&self, name: &str, hosts: &[&str]) -> Result<Identity> {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        self.sign(name, CertificateParams::new(hosts)?)
    }

    /// As [`Authority::issue`], but the certificate expired in 2001.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn issue_expired(&self, name: &str) -> Result<Identity> {
        let mut params = CertificateParams::new(LOOPBACK.map(str::to_owned))?;
        params.not_after = date_time_ymd(2001, 1, 1);
        self.sign(name, params)
    }

    /// A channel that trusts this CA and has no client certificate. Needs a Tokio runtime.
    ///
    /// # Errors
    /// The URL is invalid.
    pub fn channel(&self, url: &str) -> Result<GrpcChannel> {
        let dialer = Dialer::Client(ClientTls::with_ca(&self.path)?);
        Ok(dialer.connector().connect(url)?)
    }

    fn sign(&self, name: &str, mut params: CertificateParams) -> Result<Identity> {
        params.distinguished_name.push(DnType::CommonName, name);
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate()?;
        let identity = Identity {
            cert: self.path.with_file_name(format!("{name}.crt")),
            key: self.path.with_file_name(format!("{name}.key")),
        };
        fs::write(&identity.cert, params.signed_by(&key, &self.issuer)?.pem())?;
        fs::write(&identity.key, key.serialize_pem())?;
        Ok(identity)
    }
}

impl Identity {
    /// The flags that make a server use this certificate on its client port.
    pub fn client_port_flags(&self) -> Vec<String> {
        [flag("--tls-cert", &self.cert), flag("--tls-key", &self.key)].concat()
    }

    /// The flags that make a node use this certificate, and trust `ca`, for mutual TLS.
    pub fn internal_flags(&self, ca: &Authority) -> Vec<String> {
        let cert = flag("--internal-tls-cert", &self.cert);
        let key = flag("--internal-tls-key", &self.key);
        [cert, key, flag("--internal-tls-ca", ca.path())].concat()
    }

    /// A channel that presents this certificate and trusts `ca`. Needs a Tokio runtime.
    ///
    /// # Errors
    /// The URL is invalid, or `ca` did not issue this certificate.
    pub fn channel(&self, ca: &Authority, url: &str) -> Result<GrpcChannel> {
        let files = TlsFiles {
            cert: self.cert.clone(),
            key: self.key.clone(),
            ca: Some(ca.path.clone()),
        };
        let dialer = Dialer::SecureNode(ServerTls::load("test", files)?);
        Ok(dialer.connector().connect(url)?)
    }
}

fn flag(name: &str, path: &Path) -> [String; 2] {
    [name.to_owned(), path.to_string_lossy().into_owned()]
}
