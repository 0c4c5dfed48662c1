//! An attribute that implements `async_trait` traits with less compile time.

mod boxed_methods;

use proc_macro::TokenStream;
use syn::{ItemImpl, parse_macro_input};

/// Replaces `#[async_trait]` on an `impl` without generics whose methods take `&self`.
///
/// `#[async_trait]` gives every method `where` clauses with lifetimes. Under those, rustc cannot
/// cache that a type is `Send`, and proves it again for each method: minutes for a gRPC server.
/// This attribute moves each body to an inherent method without `where` clauses.
#[proc_macro_attribute]
pub fn async_impl(_arguments: TokenStream, item: TokenStream) -> TokenStream {
    boxed_methods::expand(parse_macro_input!(item as ItemImpl))
}
