//! Verifies the server's certificate.
//!
//! The commands in PostgreSQL's manual create certificates that libpq accepts and WebPKI does not.
//! These are accepted only through `sslrootcert`, never through the system's authorities:
//!
//! - a certificate that is itself in the file, even if it is marked as a CA;
//! - a version 1 certificate that a CA in the file has signed directly;
//! - a host name in the common name, if there are no subject alternative names.

use rustls::{
    CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{self, WebPkiSupportedAlgorithms, ring},
    pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime},
    server::ParsedCertificate,
};
use x509_cert::{
    Certificate, TbsCertificate, Version,
    der::{Any, Decode, Encode, oid::db::rfc4519::CN},
    ext::pkix::{BasicConstraints, NameConstraints, SubjectAltName},
    spki::AlgorithmIdentifierOwned,
};

use crate::read::database::trust::{Verification, system_roots};

#[derive(Debug)]
pub(super) struct Verifier {
    verification: Verification,
    /// The content of `sslrootcert`.
    own_roots: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Trusts the system's authorities if `own_roots` is empty.
    pub(super) fn new(verification: Verification, own_roots: Vec<CertificateDer<'static>>) -> Self {
        #[expect(deprecated, reason = "object_store requires ring")]
        let algorithms = ring::default_provider().signature_verification_algorithms;
        Self {
            verification,
            own_roots,
            algorithms,
        }
    }

    fn check_issuer(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        if self.own_roots.iter().any(|root| root[..] == der[..]) {
            return check_dates(parse(der)?.tbs_certificate(), now);
        }
        if let Some(leaf) = version_1(der) {
            let mut roots = self.own_roots.iter().filter_map(|root| parse(root).ok());
            if !roots.any(|root| self.has_issued(root.tbs_certificate(), &leaf, now)) {
                return Err(CertificateError::UnknownIssuer.into());
            }
            return check_dates(leaf.tbs_certificate(), now);
        }
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(if self.own_roots.is_empty() {
            system_roots()
        } else {
            self.own_roots.clone()
        });
        let (leaf, algorithms) = (ParsedCertificate::try_from(der)?, self.algorithms.all);
        verify_server_cert_signed_by_trust_anchor(&leaf, &roots, intermediates, now, algorithms)
    }

    fn has_issued(&self, root: &TbsCertificate, leaf: &Certificate, now: UnixTime) -> bool {
        let (Ok(signed), Some(signature)) =
            (leaf.tbs_certificate().to_der(), leaf.signature().as_bytes())
        else {
            return false;
        };
        matches!(root.get_extension::<BasicConstraints>(), Ok(Some((_, basic))) if basic.ca)
            && matches!(root.get_extension::<NameConstraints>(), Ok(None))
            && root.subject() == leaf.tbs_certificate().issuer()
            && check_dates(root, now).is_ok()
            && self.algorithms.all.iter().any(|algorithm| {
                is_algorithm(leaf.signature_algorithm(), &algorithm.signature_alg_id())
                    && has_signed(root, *algorithm, &signed, signature)
            })
    }

    fn check_name(&self, der: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), Error> {
        let legacy = parse(der).ok().map(|leaf| leaf.tbs_certificate().clone());
        let legacy =
            legacy.filter(|leaf| matches!(leaf.get_extension::<SubjectAltName>(), Ok(None)));
        let Some(leaf) = legacy.filter(|_| !self.own_roots.is_empty()) else {
            return verify_server_name(&ParsedCertificate::try_from(der)?, host);
        };
        let mut attributes = leaf.subject().iter();
        let name = attributes.find(|attribute| attribute.oid == CN);
        let name = name.map(|name| String::from_utf8_lossy(name.value.value()).into_owned());
        if name.as_ref().is_some_and(|name| matches_host(name, host)) {
            return Ok(());
        }
        let (expected, presented) = (host.to_owned(), Vec::from_iter(name));
        Err(CertificateError::NotValidForNameContext {
            expected,
            presented,
        }
        .into())
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.verification != Verification::Nothing {
            self.check_issuer(der, intermediates, now)?;
        }
        if self.verification == Verification::IssuerAndName {
            self.check_name(der, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(leaf) = version_1(der) else {
            return crypto::verify_tls12_signature(message, der, signed, &self.algorithms);
        };
        let schemes = self.algorithms.mapping.iter();
        let schemes = schemes.filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| algorithms.iter());
        if algorithms
            .any(|own| has_signed(leaf.tbs_certificate(), *own, message, signed.signature()))
        {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(leaf) = version_1(der) else {
            return crypto::verify_tls13_signature(message, der, signed, &self.algorithms);
        };
        let key = leaf.tbs_certificate().subject_public_key_info().to_der();
        let key = key.map_err(|_| CertificateError::BadEncoding)?;
        crypto::verify_tls13_signature_with_raw_key(message, &key.into(), signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse(der: &[u8]) -> Result<Certificate, Error> {
    Certificate::from_der(der).map_err(|_| CertificateError::BadEncoding.into())
}

fn version_1(der: &[u8]) -> Option<Certificate> {
    let parsed = parse(der).ok()?;
    let content = &parsed.tbs_certificate();
    (content.version() == Version::V1 && content.extensions().is_none()).then_some(parsed)
}

fn check_dates(certificate: &TbsCertificate, now: UnixTime) -> Result<(), Error> {
    let validity = certificate.validity();
    if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
        return Err(CertificateError::NotValidYet.into());
    }
    if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
        return Err(CertificateError::Expired.into());
    }
    Ok(())
}

/// `encoded` is the content of an algorithm identifier, without its DER header.
fn is_algorithm(identifier: &AlgorithmIdentifierOwned, encoded: &[u8]) -> bool {
    Any::encode_from(identifier).is_ok_and(|own| own.value() == encoded)
}

fn has_signed(
    signer: &TbsCertificate,
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = signer.subject_public_key_info();
    let bytes = key.subject_public_key.raw_bytes();
    is_algorithm(&key.algorithm, &algorithm.public_key_alg_id())
        && algorithm
            .verify_signature(bytes, message, signature)
            .is_ok()
}

/// A leading `*` stands for one label of a DNS name.
fn matches_host(pattern: &str, host: &ServerName<'_>) -> bool {
    let name = host.to_str();
    match (pattern.strip_prefix("*."), name.split_once('.'), host) {
        (Some(domain), Some((_, own)), ServerName::DnsName(_)) => domain.eq_ignore_ascii_case(own),
        _ => pattern.eq_ignore_ascii_case(&name),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::pki_types::pem::PemObject;

    use super::*;

    #[test]
    fn a_wildcard_is_one_label_of_a_dns_name() {
        for (pattern, host, expected) in [
            ("DB.test", "db.test", true),
            ("*.a.test", "db.a.test", true),
            ("*.a.test", "a.test", false),
            ("*.a.test", "x.db.a.test", false),
            ("*.0.0.1", "127.0.0.1", false),
        ] {
            let name = ServerName::try_from(host).expect("a host");
            assert_eq!(matches_host(pattern, &name), expected, "{pattern} {host}");
        }
    }

    #[test]
    fn a_directly_trusted_certificate_is_valid_only_between_its_dates() {
        let der = CertificateDer::from_pem_slice(include_bytes!("../fixtures/server.crt"));
        let der = der.expect("a certificate");
        let verifier = Verifier::new(Verification::Issuer, vec![der.clone()]);
        let at = |time| verifier.check_issuer(&der, &[], UnixTime::since_unix_epoch(time));
        let validity = *parse(&der).expect("valid").tbs_certificate().validity();
        assert_eq!(at(validity.not_after.to_unix_duration()), Ok(()));
        assert_eq!(
            at(Duration::ZERO),
            Err(CertificateError::NotValidYet.into())
        );
        assert_eq!(at(Duration::MAX), Err(CertificateError::Expired.into()));
    }
}
