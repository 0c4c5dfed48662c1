//! TLS, mutual TLS, request ids, traces and the forms of error details.

mod client_port;
mod collector;
mod grpcurl;
mod secure_cluster;
