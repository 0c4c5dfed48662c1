//! When `--delete` and `--replace` continue earlier loads, and when they start new ones.
//!
//! A load is identified by its content and its mapping, but the same dump or the same deletions
//! must take effect again once the table has changed. So the loads of one command, an *attempt*,
//! have a suffix after their mapping digest, in hex digits:
//!
//! | Digits | Content |
//! | --- | --- |
//! | 1 | `d` for deletions, `e` for the entire contents |
//! | 15 | A digest of the contents and mappings of all files, in order |
//! | 16 | The table's highest load number when the attempt began |
//! | 16 | The number of rows that streams had written to the table by then |

use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, time::print_timestamp};
use tagma_proto::pb::{
    catalog::v1::{ListTablesRequest, Table},
    ingest::v1::Load,
};

use crate::{LoadMode, LoadOptions, table_loads};

const DIGEST_DIGITS: usize = 64;
const DELETE_MARK: char = 'd';
const REPLACE_MARK: char = 'e';

/// The suffix of a load's mapping; empty for a load that only adds rows.
pub(super) fn suffix(load: &Load) -> &str {
    load.mapping.get(DIGEST_DIGITS..).unwrap_or_default()
}

/// Whether every row of a load is a deletion.
pub fn is_deletion(load: &Load) -> bool {
    suffix(load).starts_with(DELETE_MARK)
}

/// The suffix for the loads of `files`, each given by its content and mapping digests.
///
/// # Errors
/// As for every call; Conflict for a dump that is older than the last write to its table.
pub(super) async fn choose_suffix(
    connection: &Connection,
    options: &LoadOptions,
    files: &[String],
) -> Result<String, Failure> {
    let mark = match options.mode {
        LoadMode::Add => return Ok(String::new()),
        LoadMode::Delete => DELETE_MARK,
        LoadMode::Replace { .. } => REPLACE_MARK,
    };
    let name = options.table.as_str();
    let listed = table_loads(connection, &options.table).await?;
    let tables = connection.list_tables(ListTablesRequest { for_writing: true });
    let table = tables.await?.tables.into_iter().find(|t| t.name == name);
    let digest = blake3::hash(files.concat().as_bytes()).to_hex();
    let command = format!("{mark}{}", &digest[..15]);
    let table = table.unwrap_or_default();
    let chosen = suffix_among(&command, &table, &listed.loads);
    let has_versions =
        !table.version.is_empty() || (table.kind == "attributes" && !table.time.is_empty());
    if let Some(taken_us) = options.taken_at_us
        && !has_versions
        && table.rows > 0
        && !is_last_writer(&chosen, &table, &listed.loads)
    {
        check_newer(name, taken_us, listed.last_write_unix_us)?;
    }
    Ok(chosen)
}

/// Whether the attempt with the suffix `chosen` has rows, and no stream has written since it began.
fn is_last_writer(chosen: &str, table: &Table, loads: &[Load]) -> bool {
    let mut own = loads.iter().filter(|load| suffix(load) == chosen);
    own.any(|load| load.rows > 0) && chosen.ends_with(&streamed_rows(table, loads))
}

fn check_newer(table: &str, taken_us: i64, last_write_us: Option<i64>) -> Result<(), Failure> {
    let message = match last_write_us {
        Some(written_us) if written_us <= taken_us => return Ok(()),
        Some(written_us) => format!(
            "nothing was loaded: the dump of {} could revert what was written to table `{table}` \
             until {}. Load a newer dump, give the table a version with `tagma table convert`, \
             or omit --taken-at to accept that",
            print_timestamp(taken_us),
            print_timestamp(written_us)
        ),
        None => format!(
            "nothing was loaded: the cluster has not recorded when table `{table}` was last \
             written, which it does from feature level 7. Load this dump without --taken-at"
        ),
    };
    Err(Failure::local(ErrorKind::Conflict, message))
}

/// The number of rows that streams have written, as it appears in a suffix.
fn streamed_rows(table: &Table, loads: &[Load]) -> String {
    let live = loads.iter().filter(|load| load.undone_log_index == 0);
    let loaded: u64 = live.map(|load| load.rows).sum();
    format!("{:016x}", table.rows.wrapping_sub(loaded))
}

/// Continues the last attempt of `command` if nothing has superseded it.
fn suffix_among(command: &str, table: &Table, loads: &[Load]) -> String {
    let live = || loads.iter().filter(|load| load.undone_log_index == 0);
    let streamed = streamed_rows(table, loads);
    let highest = loads.iter().map(|load| load.producer).max().unwrap_or(0);
    let fresh = format!("{command}{highest:016x}{streamed}");
    let attempts = live().filter(|load| suffix(load).starts_with(command));
    let Some(last) = attempts.max_by_key(|load| load.producer).map(suffix) else {
        return fresh;
    };
    let (own, others): (Vec<&Load>, Vec<&Load>) = live().partition(|load| suffix(load) == last);
    let indexes = own.iter().map(|load| load.first_log_index);
    let begin = indexes.filter(|index| *index > 0).min().unwrap_or(u64::MAX);
    let is_overtaken = others.iter().any(|load| load.last_log_index > begin);
    let replaced = table.replacement.as_ref().map_or(&[][..], |r| &r.loads);
    let is_done = own
        .iter()
        .all(|load| load.finished && (is_deletion(load) || replaced.contains(&load.producer)));
    // A stream that is always writing must not keep an attempt from being completed.
    if is_overtaken || is_done && !last.ends_with(&streamed) {
        fresh
    } else {
        last.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::catalog::v1::TableReplacement;

    use super::*;

    const MONDAY: &str = "e111111111111111";
    const TUESDAY: &str = "e222222222222222";
    const DELETIONS: &str = "d333333333333333";

    #[derive(Default)]
    struct Cluster {
        table: Table,
        loads: Vec<Load>,
    }

    impl Cluster {
        /// Runs a command with one file, and returns the number of its load.
        fn load(&mut self, command: &str) -> u64 {
            let chosen = suffix_among(command, &self.table, &self.loads);
            let is_known = |load: &&Load| suffix(load) == chosen && load.undone_log_index == 0;
            if let Some(known) = self.loads.iter().find(is_known) {
                return known.producer;
            }
            let producer = self.loads.len() as u64 + 1;
            self.table.rows += 10;
            self.loads.push(Load {
                producer,
                mapping: "0".repeat(DIGEST_DIGITS) + &chosen,
                finished: true,
                first_log_index: producer,
                last_log_index: producer,
                rows: 10,
                ..Load::default()
            });
            producer
        }

        fn replace(&mut self, command: &str) -> u64 {
            let load = self.load(command);
            self.table.replacement = Some(TableReplacement {
                log_index: load,
                loads: vec![load],
            });
            load
        }
    }

    #[test]
    fn a_dump_is_loaded_again_only_after_the_table_has_changed() {
        let mut cluster = Cluster::default();
        let days = [MONDAY, MONDAY, TUESDAY, MONDAY, MONDAY];
        assert_eq!(days.map(|day| cluster.replace(day)), [1, 1, 2, 3, 3]);
        cluster.table.rows += 1;
        assert_eq!(cluster.replace(MONDAY), 4, "a stream has written");
        assert_eq!([DELETIONS; 2].map(|file| cluster.load(file)), [5, 5]);
        cluster.table.rows += 1;
        assert_eq!(cluster.load(DELETIONS), 6);
    }

    #[test]
    fn a_held_or_interrupted_attempt_continues_beside_a_stream_but_not_after_a_load() {
        let mut cluster = Cluster::default();
        assert_eq!(cluster.load(MONDAY), 1);
        cluster.table.rows += 1;
        assert_eq!(cluster.load(MONDAY), 1);
        cluster.loads[0].finished = false;
        assert_eq!(cluster.load(MONDAY), 1);
        assert_eq!(cluster.replace(TUESDAY), 2);
        assert_eq!(cluster.load(MONDAY), 3);
    }
}
