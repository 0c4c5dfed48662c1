//! The commands that cannot be undone, and the question that a terminal asks before them.

use std::io::{self, IsTerminal};

use clap::{Arg, ArgAction, ArgMatches, Command};
use tagma_client::Failure;

use crate::console::Console;

/// The ID of `--yes`. A command that has its own asks its own question.
const SKIP: &str = "skip_confirmation";

/// What is lost, by the end of a command's path. The first match applies.
const LOSSES: [(&str, &str); 18] = [
    ("table delete", "deletes the table with all of its rows"),
    (
        "trash purge",
        "removes a deleted table or expired rows for good",
    ),
    ("tag delete", "deletes the tag with its values"),
    ("delete", "deletes what it names"),
    ("tagma apply", "deletes what the documents do not define"),
    ("load undo", "removes the rows of the load"),
    ("backup prune", "deletes backups"),
    (
        "token revoke",
        "revokes the token and those that were created with it",
    ),
    ("campaign end", "ends the campaign for everyone in it"),
    ("campaign discard", "discards the held entries"),
    ("delivery cancel", "cancels the unsent messages"),
    (
        "privacy unblock",
        "lets the rows of an erased person in again",
    ),
    ("identity re-resolve", "merges and splits people"),
    ("cluster skip", "gives up the rows of a journal entry"),
    (
        "cluster finalize",
        "ends the option to go back to the earlier version",
    ),
    ("cluster repair", "gives up the data of corrupt objects"),
    ("cluster remove", "removes the worker"),
    ("cluster remove-coordinator", "removes the coordinator"),
];

fn loss(path: &str) -> Option<&'static str> {
    LOSSES
        .iter()
        .find(|(end, _)| path.ends_with(end))
        .map(|(_, loss)| *loss)
}

/// Adds `--yes` to the irreversible commands at or below `path`.
pub(crate) fn add_flags(command: &mut Command, path: &str) {
    for inner in command.get_subcommands_mut() {
        let path = format!("{path} {}", inner.get_name());
        add_flags(inner, &path);
    }
    if loss(path).is_some()
        && command
            .get_arguments()
            .all(|flag| flag.get_long() != Some("yes"))
    {
        let flag = Arg::new(SKIP)
            .long("yes")
            .action(ArgAction::SetTrue)
            .help("Do not ask for confirmation; only a terminal asks");
        *command = std::mem::take(command).arg(flag);
    }
}

/// The warning that must be confirmed before this command line runs, if any.
pub(crate) fn warning(mut matches: &ArgMatches) -> Option<String> {
    let mut path = "tagma".to_owned();
    while let Some((name, inner)) = matches.subcommand() {
        path = format!("{path} {name}");
        matches = inner;
    }
    let flag = |id: &str| matches.try_get_one::<bool>(id).ok().flatten().copied();
    let is_harmless = flag("settled") == Some(true)
        || flag("prune") == Some(false)
        || flag("dry_run") == Some(true)
        || (path.ends_with("cluster repair") && !matches.contains_id("accept_loss"));
    let loss = loss(&path).filter(|_| flag(SKIP) == Some(false) && !is_harmless)?;
    Some(format!("`{path}` {loss}. This cannot be undone."))
}

/// Whether a user is there to reply. Scripts are never asked.
pub(crate) fn is_interactive(console: &Console) -> bool {
    console.shows_progress() && console.is_terminal() && io::stdin().is_terminal()
}

/// Asks whether to continue.
///
/// # Errors
/// The user declines.
pub(crate) async fn ask(console: &mut Console) -> Result<(), Failure> {
    console.note("Continue? [y/N]");
    match tokio::task::spawn_blocking(|| io::stdin().lines().next()).await {
        Ok(Some(Ok(line))) if ["y", "yes"].contains(&line.trim().to_lowercase().as_str()) => Ok(()),
        _ => Err(Failure::Interrupted("nothing was done".to_owned())),
    }
}
