//! Tree → text: the text that `parse` turns into the same tree.
//!
//! Printing is recursive, so the depth must be within the limits (`Expr::check`). Comparing and
//! dropping a tree have the same requirement.

mod layout;
mod literal;
mod name;
mod rows;
mod scalar;
mod set;
mod text;
mod timeline;

pub use self::text::{print, print_scalar};
