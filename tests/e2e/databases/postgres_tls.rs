//! libpq's TLS settings, with the kinds of certificate that PostgreSQL's manual creates. `psql`
//! must agree on every case that sets `sslmode`.

use anyhow::{Result, ensure};
use tagma_tests::harness::Server;

use super::{
    Postgres,
    loader::{Loader, ONE_ROW},
};

/// An RSA certificate that is marked as a CA and has only a common name.
const SELF_SIGNED: &str = "
    openssl req -new -x509 -nodes -text -keyout root.key -out root.crt -subj /CN=localhost
    cp root.crt data/server.crt; cp root.key data/server.key; authority other localhost";

/// Before OpenSSL 3.2, the server's certificate is of version 1.
const SIGNED: &str = "authority root ca; authority other ca; issue data/server localhost";

const SIGNED_WITH_NAMES: &str = "authority root ca; authority other ca
    echo subjectAltName=DNS:localhost >names; issue data/server db '-extfile names'";

const ACCESS: &str = "issue client holder
    printf '%s\n' 'local all shop scram-sha-256' 'hostssl all shop all scram-sha-256' \
        'hostssl all holder all cert' 'hostnossl all plain all trust' >data/pg_hba.conf";

const UNTRUSTED: &str = "invalid peer certificate";

/// URL parameters for a connection to 127.0.0.1, and the expected error.
const CASES: &[(&str, &str)] = &[
    ("", "sslrootcert=FILE"),
    ("sslrootcert=system&host=localhost", UNTRUSTED),
    ("sslrootcert=root.crt", "only valid for"),
    ("sslrootcert=root.crt&host=localhost", ""),
    ("sslmode=disable", "no pg_hba.conf entry"),
    ("sslmode=allow", ""),
    ("sslmode=prefer", ""),
    ("sslmode=prefer&user=plain", ""),
    ("sslmode=require&user=plain", "no pg_hba.conf entry"),
    ("sslmode=require&channel_binding=require", ""),
    ("sslmode=require&ssl_max_protocol_version=TLSv1.2", ""),
    ("sslmode=require&sslrootcert=other.crt", UNTRUSTED),
    ("sslmode=verify-ca&sslrootcert=root.crt", ""),
    ("sslmode=verify-ca&sslrootcert=other.crt", UNTRUSTED),
    ("sslmode=verify-full&sslrootcert=root.crt", "only valid for"),
    (
        "sslmode=verify-full&sslrootcert=root.crt&host=localhost",
        "",
    ),
    ("sslmode=require&user=holder", "client certificate"),
    (
        "sslmode=require&user=holder&sslcert=client.crt&sslkey=client.key",
        "",
    ),
    ("sslmode=require&target_session_attrs=prefer-standby", ""),
    ("sslmode=require&target_session_attrs=standby", "no host"),
];

#[test]
fn settings_mean_what_they_mean_to_psql() -> Result<()> {
    let server = Server::start()?;
    for certificates in [SELF_SIGNED, SIGNED, SIGNED_WITH_NAMES] {
        let setup = format!("{certificates}\n{ACCESS}");
        let postgres = or_skip!(
            Postgres::start_with(&setup, "-l -c ssl_ca_file=../root.crt")?,
            Postgres::NEEDS
        );
        postgres.run("CREATE USER holder; CREATE USER plain")?;
        let loader = Loader::new(server.client(), postgres.installation.directory());
        let url = postgres.url();
        loader.check_settings(&url, CASES)?;
        for (parameters, error) in CASES.iter().filter(|case| case.0.contains("sslmode")) {
            let psql = postgres.run_at(&format!("{url}?{parameters}"), "SELECT 1");
            ensure!(psql.is_ok() == error.is_empty(), "{parameters}: {psql:?}");
        }
        check_environment(&postgres, &loader)?;
    }
    Ok(())
}

fn check_environment(postgres: &Postgres, loader: &Loader<'_>) -> Result<()> {
    let files = "umask 077; echo '*:*:postgres:shop:secret' >.pgpass; mkdir .postgresql
        cp root.crt .postgresql; cp client.crt .postgresql/postgresql.crt";
    postgres.installation.run(files, &[])?;
    let url = format!("postgres://:{}", postgres.address().port());
    let home = loader.home.display();
    // The second case skips a socket that does not exist.
    let sockets = format!("{home}/missing,{home}");
    for (host, user) in [("localhost", "holder"), (sockets.as_str(), "shop")] {
        let variables = [
            ("PGHOST", host),
            ("PGUSER", user),
            ("PGDATABASE", "postgres"),
            ("PGSSLMODE", "verify-full"),
            ("PGSSLKEY", "client.key"),
            ("PGTZ", "Asia/Shanghai"),
        ];
        let query = format!("{ONE_ROW} WHERE current_setting('timezone') = 'Asia/Shanghai'");
        let loaded = loader.load(&url, &query, &variables)?;
        ensure!(loaded["already_loaded"] == true, "{loaded}");
    }
    Ok(())
}
