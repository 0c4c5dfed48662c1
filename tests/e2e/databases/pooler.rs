//! Loads through PgBouncer in transaction mode, where all clients share one server session.

use anyhow::{Result, ensure};
use tagma_tests::harness::{Server, free_address};

use super::{Postgres, loader::Loader, programs::Installation};

#[test]
fn loads_neither_meet_nor_leave_prepared_statements() -> Result<()> {
    let (Some(postgres), Some(mut pooler)) = (Postgres::start()?, Installation::find("pgbouncer")?)
    else {
        println!("skipped: needs PostgreSQL and PgBouncer, or apt-get to fetch them");
        return Ok(());
    };
    let address = free_address()?;
    let settings = format!(
        "[databases]\npostgres = host=127.0.0.1 port={}\n\
         [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {}\nunix_socket_dir =\n\
         auth_type = scram-sha-256\nauth_file = users\n\
         pool_mode = transaction\ndefault_pool_size = 1",
        postgres.address().port(),
        address.port()
    );
    pooler.run(
        r#"echo "$1" >pool.ini; echo '"shop" "secret"' >users"#,
        &[&settings],
    )?;
    pooler.start("pgbouncer pool.ini")?;
    let url = format!("postgres://shop:secret@{address}/postgres");
    pooler.wait(&|| postgres.run_at(&url, "SELECT 1"))?;
    // The driver prepares more statements to look up an enum.
    postgres.run("CREATE TYPE tier AS ENUM ('gold')")?;
    postgres.run_at(&url, "PREPARE s0 AS SELECT 1; PREPARE other AS SELECT 1")?;
    let server = Server::start()?;
    let loader = Loader::new(server.client(), pooler.directory());
    let load = |n: u32| loader.load(&url, &format!("SELECT 'p{n}' AS phone, 'gold'::tier"), &[]);
    for n in 0..20 {
        load(n)?;
    }
    let left = postgres.run_at(
        &url,
        "SELECT name FROM pg_prepared_statements WHERE name !~ '^PG'",
    )?;
    ensure!(left == "other\n", "{left}");
    ensure!(loader.load(&url, "SELECT 1 / 0 AS phone", &[]).is_err());
    load(20)?;
    ensure!(server.client().count("TRUE")? == 21);
    Ok(())
}
