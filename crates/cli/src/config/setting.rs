//! A server flag viewed as a setting: its key, its environment variable and its values.

use std::ffi::OsString;

use clap::{Arg, Command};

/// The subcommands that run a server.
pub(super) const ROLES: [&str; 3] = ["up", "coordinator", "worker"];

/// The key of the flag that names the configuration file.
pub(super) const CONFIG_KEY: &str = "config";

/// One flag of a server.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setting<'a> {
    /// The flag's long name without dashes in front, which is its key in the file.
    pub(super) key: &'a str,
    pub(super) arg: &'a Arg,
}

impl<'a> Setting<'a> {
    /// The settings of a role. Global flags are for clients and are not included.
    pub(super) fn all(role: &'a Command) -> impl Iterator<Item = Self> {
        let own = role.get_arguments().filter(|arg| !arg.is_global_set());
        own.filter_map(|arg| arg.get_long().map(|key| Self { key, arg }))
    }

    /// The name of its environment variable.
    pub(super) fn variable(&self) -> String {
        format!("TAGMA_{}", self.key.to_uppercase().replace('-', "_"))
    }

    /// Whether it is a flag without a value.
    pub(super) fn is_switch(&self) -> bool {
        !self.arg.get_action().takes_values()
    }

    /// The placeholder for its value in the help, such as `SIZE`.
    pub(super) fn value_name(&self) -> &str {
        let names = self.arg.get_value_names().unwrap_or_default();
        names.first().map_or("VALUE", |name| name.as_str())
    }

    /// Checks the values, and converts them to command-line arguments.
    ///
    /// # Errors
    /// What is wrong with them.
    pub(super) fn arguments(&self, values: &[OsString]) -> Result<Vec<OsString>, String> {
        let is_repeatable = matches!(self.arg.get_action(), clap::ArgAction::Append);
        match values {
            [value] if self.is_switch() => self.switch(value),
            [value] => Ok(vec![self.argument(value)?]),
            _ if is_repeatable => values.iter().map(|value| self.argument(value)).collect(),
            // The flag's own parser splits the list, as for `--peers`.
            _ if self.value_name().ends_with(",…") => Ok(vec![
                self.argument(&values.join(std::ffi::OsStr::new(",")))?,
            ]),
            _ => Err(format!("`{}` takes one value, not a list", self.key)),
        }
    }

    fn switch(&self, value: &OsString) -> Result<Vec<OsString>, String> {
        match value.to_string_lossy().to_lowercase().as_str() {
            "true" | "1" => Ok(vec![format!("--{}", self.key).into()]),
            "false" | "0" => Ok(Vec::new()),
            other => Err(self.invalid(other, "expected true or false")),
        }
    }

    /// Parses the value by itself first, so that an error can name where the value came from.
    fn argument(&self, value: &OsString) -> Result<OsString, String> {
        let alone = Arg::new("value")
            .value_parser(self.arg.get_value_parser().clone())
            .value_delimiter(self.arg.get_value_delimiter());
        let command = Command::new("tagma").no_binary_name(true).arg(alone);
        if let Err(error) = command.try_get_matches_from([&OsString::from("--"), value]) {
            let cause = std::error::Error::source(&error).map(ToString::to_string);
            let reason = cause.unwrap_or_else(|| format!("expected {}", self.expected()));
            return Err(self.invalid(&value.to_string_lossy(), &reason));
        }
        let mut argument = OsString::from(format!("--{}=", self.key));
        argument.push(value);
        Ok(argument)
    }

    /// The values that it accepts, or else their placeholder.
    pub(super) fn expected(&self) -> String {
        if self.is_switch() {
            return "true or false".to_owned();
        }
        let possible = self.arg.get_possible_values();
        if possible.is_empty() {
            return self.value_name().to_owned();
        }
        let names: Vec<&str> = possible.iter().map(|value| value.get_name()).collect();
        names.join(" or ")
    }

    fn invalid(&self, value: &str, reason: &str) -> String {
        format!("invalid value `{value}` for `{}`: {reason}", self.key)
    }
}
