//! The MCP server, over the public gRPC routes.
