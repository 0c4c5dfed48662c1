//! Server startup and monitoring: configuration, health checks, metrics and shutdown.

mod health;
mod node;
mod startup;
