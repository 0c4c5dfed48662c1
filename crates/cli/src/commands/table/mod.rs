//! Tables.

pub(crate) mod convert;
pub(crate) mod delete;
pub(crate) mod list;
mod load_response;
pub(crate) mod rename;
mod response;
pub(crate) mod settle;
mod sheet;
pub(crate) mod show;
pub(crate) mod widen;

use clap::Subcommand;

/// List, inspect, rename, convert and delete tables
#[derive(Debug, Subcommand)]
pub(crate) enum TableVerb {
    List(list::ListArgs),
    Show(show::ShowArgs),
    Rename(rename::RenameArgs),
    Convert(convert::ConvertArgs),
    Widen(widen::WidenArgs),
    Settle(settle::SettleArgs),
    Delete(delete::DeleteArgs),
}

#[cfg(test)]
mod tests;
