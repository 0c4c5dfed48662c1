//! The read-only PostgreSQL protocol, over the public gRPC routes.
