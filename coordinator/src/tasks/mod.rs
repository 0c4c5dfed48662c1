//! Background loops of a coordinator; the leader's act, the others' wait.

mod checkpoint;
mod clean;
mod floor;
mod landing;
mod letters;
mod live;
mod members;
mod orphans;
mod own_place;
mod placement;
mod report;
mod reresolve;
mod room;
mod schedule;
mod shared_values;
mod sql;
mod undo;
mod watchdog;

pub(crate) use self::checkpoint::make_checkpoints;
pub(crate) use self::clean::clean_up;
pub(crate) use self::floor::advance_floor;
pub(crate) use self::landing::land_merges;
pub(crate) use self::letters::expire_letters;
pub(crate) use self::live::run_live_tags;
pub(crate) use self::members::keep_members;
pub(crate) use self::orphans::close_orphans;
pub(crate) use self::own_place::watch_own_place;
pub(crate) use self::placement::place_shards;
pub(crate) use self::report::report_metrics;
pub(crate) use self::reresolve::reresolve_people;
pub(crate) use self::room::watch_room;
pub(crate) use self::schedule::run_due_tags;
pub(crate) use self::shared_values::split_shared;
pub(crate) use self::sql::report_sql;
pub(crate) use self::undo::settle_undone;
pub(crate) use self::watchdog::end_with_consensus;
