//! Trace spans for the work on one shard.

use fastrace::Span;
use tagma_core::ShardId;

/// Starts a child of the current call's span. It does nothing if the call is not traced.
pub(crate) fn shard_span(name: &'static str, shard: ShardId) -> Span {
    Span::enter_with_local_parent(name).with_property(|| ("tagma.shard", shard.get().to_string()))
}
