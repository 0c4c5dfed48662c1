//! Loads from real PostgreSQL, PgBouncer, MySQL and MariaDB servers, and real PostgreSQL clients.

mod bulk_clients;
mod changes;
mod clients;
mod cursors;
mod differential;
mod loader;
mod mariadb;
mod mysql;
mod pooler;
mod postgres;
mod postgres_tls;
mod programs;
mod random_changes;
mod server;
mod shop;
mod stock_mysql;

pub(crate) use self::mariadb::MariaDb;
pub(crate) use self::server::Postgres;
