//! TLS, mutual TLS, request ids, traces and error details.

mod client_port;
mod collector;
mod grpcurl;
mod secure_cluster;
