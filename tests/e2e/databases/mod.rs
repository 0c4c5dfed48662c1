//! Loads from real PostgreSQL, PgBouncer and MariaDB servers.

mod cursors;
mod loader;
mod mariadb;
mod mysql;
mod pooler;
mod postgres;
mod postgres_tls;
mod programs;
mod server;

pub(crate) use self::mariadb::MariaDb;
pub(crate) use self::server::Postgres;
