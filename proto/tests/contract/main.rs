//! The protos as a contract: how they look, that what was released is still there, and that the
//! page about them is right.

// The build script has this crate in its root too, from protox.
extern crate prost_reflect;

mod api_page;
mod breaking;
#[path = "../../build/rules.rs"]
mod build_rules;
mod descriptors;
mod lint;
mod names;
mod released;
#[path = "../../../tests/fixtures/compatibility/removals.rs"]
mod removals;
mod rules;
mod surface;
