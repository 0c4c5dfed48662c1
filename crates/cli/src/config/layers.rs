//! Adds the settings from the configuration file and the environment to a server's command line.
//!
//! clap then parses and validates the result as if everything had been given as flags.

use std::{collections::BTreeMap, ffi::OsString, fs, path::PathBuf};

use clap::{ArgMatches, Command, error::ErrorKind, parser::ValueSource};
use tagma_core::segment::nearest;

use super::{
    file,
    setting::{CONFIG_KEY, ROLES, Setting},
};

/// The values of one setting, and where they were given.
struct Given {
    origin: String,
    values: Vec<OsString>,
}

/// Returns `arguments` plus a flag for each setting that is given only in the environment or the
/// file. Other commands than servers are returned unchanged. `variable` reads the environment.
///
/// # Errors
/// The file cannot be read or has an unknown key, or a value is invalid.
pub(crate) fn with_settings(
    command: &Command,
    arguments: &[OsString],
    variable: impl Fn(&str) -> Option<OsString>,
) -> Result<Vec<OsString>, clap::Error> {
    let mut arguments = arguments.to_vec();
    let may_be_server = ROLES.iter().any(|role| arguments.iter().any(|a| a == role));
    if !may_be_server {
        return Ok(arguments);
    }
    // Required flags may still be missing. The final parse reports all errors of the command line.
    let lenient = command.clone().ignore_errors(true);
    let matches = lenient.try_get_matches_from(&arguments).unwrap_or_default();
    let server = matches.subcommand();
    let server = server.filter(|(name, _)| ROLES.contains(name));
    let server = server.and_then(|(name, flags)| Some((command.find_subcommand(name)?, flags)));
    let Some((role, flags)) = server else {
        return Ok(arguments);
    };
    let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
    let added = added_flags(command, role, flags, &variable)
        .map_err(|message| clap::Error::raw(ErrorKind::InvalidValue, message + "\n"))?;
    let end = arguments.iter().position(|argument| argument == "--");
    let end = end.unwrap_or(arguments.len());
    arguments.splice(end..end, added);
    Ok(arguments)
}

fn added_flags(
    command: &Command,
    role: &Command,
    flags: &ArgMatches,
    variable: &dyn Fn(&str) -> Option<OsString>,
) -> Result<Vec<OsString>, String> {
    let path = flags.get_one::<PathBuf>(CONFIG_KEY).cloned();
    let mut given = match path.or_else(|| variable("TAGMA_CONFIG").map(PathBuf::from)) {
        Some(path) => read_file(command, role, &path)?,
        None => BTreeMap::new(),
    };
    let mut added = Vec::new();
    for setting in Setting::all(role) {
        if flags.value_source(setting.arg.get_id().as_str()) == Some(ValueSource::CommandLine) {
            continue;
        }
        let origin = setting.variable();
        let from_environment = variable(&origin).map(|value| Given {
            origin,
            values: vec![value],
        });
        if let Some(Given { origin, values }) = from_environment.or(given.remove(setting.key)) {
            let arguments = setting.arguments(&values);
            added.extend(arguments.map_err(|message| format!("{origin}: {message}"))?);
        }
    }
    Ok(added)
}

fn read_file(
    command: &Command,
    role: &Command,
    path: &std::path::Path,
) -> Result<BTreeMap<String, Given>, String> {
    let name = path.display();
    let text = fs::read_to_string(path)
        .map_err(|error| format!("cannot read the configuration file `{name}`: {error}"))?;
    let entries = file::parse(&text);
    let entries = entries.map_err(|error| format!("{name}:{}: {}", error.line, error.message))?;
    let mut given = BTreeMap::new();
    for entry in entries {
        let origin = format!("{name}:{}", entry.line);
        if !file_keys(role).any(|key| key == entry.key) {
            let message = unknown_key(command, role, &entry.key);
            return Err(format!("{origin}: {message}"));
        }
        if !entry.values.is_empty() {
            let values = entry.values.into_iter().map(OsString::from).collect();
            given.insert(entry.key, Given { origin, values });
        }
    }
    Ok(given)
}

fn file_keys(role: &Command) -> impl Iterator<Item = &str> {
    let keys = Setting::all(role).map(|setting| setting.key);
    keys.filter(|key| *key != CONFIG_KEY)
}

fn unknown_key(command: &Command, role: &Command, key: &str) -> String {
    let name = role.get_name();
    let mut roles = ROLES
        .iter()
        .filter_map(|name| command.find_subcommand(name));
    if let Some(other) = roles.rfind(|other| file_keys(other).any(|known| known == key)) {
        let other = other.get_name();
        return format!("`{key}` is a setting of `tagma {other}`, but not of `tagma {name}`");
    }
    match nearest(key, file_keys(role)) {
        Some(nearest) => format!("unknown key `{key}`; did you mean `{nearest}`?"),
        None => format!("unknown key `{key}`: the keys are the flags of `tagma {name} --help`"),
    }
}
