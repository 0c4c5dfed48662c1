//! Audiences: saved segments, and questions about expressions.

pub(crate) mod contains;
pub(crate) mod count;
pub(crate) mod diff;
pub(crate) mod explain;
pub(crate) mod freeze;
pub(crate) mod list;
mod member_stream;
pub(crate) mod members;
pub(crate) mod of;
pub(crate) mod save;
pub(crate) mod show;
mod unfold;
pub(crate) mod watch;

use clap::Subcommand;

/// Save, inspect, compare, watch and freeze segments
#[derive(Debug, Subcommand)]
pub(crate) enum SegmentVerb {
    List(list::ListArgs),
    Show(show::ShowArgs),
    Save(Box<save::SaveArgs>),
    Of(of::OfArgs),
    Freeze(freeze::FreezeArgs),
    Diff(Box<diff::DiffArgs>),
    Watch(watch::WatchArgs),
}
