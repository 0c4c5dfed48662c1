//! The current binary has every command, flag, positional argument and default of every release,
//! except for the listed removals.
//!
//! Owns reading these from `--help`, without the help texts, and the format of the golden file.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::binary;

use super::fixture::{COMMAND_LINE, Fixture};
use super::removals::{removals, unlisted};

/// Commands and arguments (`tagma up`, `tagma up --shards`, `tagma count #1`), each with the
/// properties that a caller can rely on (`optional`, `takes a value`, `default 16`).
pub(super) type CommandLine = BTreeMap<String, BTreeSet<String>>;

#[test]
fn released_commands_flags_and_defaults_still_exist() -> Result<()> {
    let current = read_command_line()?;
    for fixture in Fixture::all()? {
        let released = parse_table(&fixture.read(COMMAND_LINE)?);
        let name = fixture.directory.display();
        ensure!(released.len() > 1, "{name}: {COMMAND_LINE} is empty");
        let removed = unlisted("command", losses(&released, &current), &removals());
        ensure!(removed.is_empty(), "{name}:\n{}", removed.join("\n"));
    }
    Ok(())
}

/// Walks the help of the binary and of all its subcommands.
pub(super) fn read_command_line() -> Result<CommandLine> {
    let mut found = CommandLine::new();
    let mut pending = vec!["tagma".to_owned()];
    while let Some(command) = pending.pop() {
        let mut help = Command::new(binary()?);
        help.args(command.split(' ').skip(1)).arg("--help");
        let output = help.env_remove("TAGMA_FAILPOINTS").output();
        let output = output.context("cannot run the binary")?;
        ensure!(output.status.success(), "`{command} --help` failed");
        let help = String::from_utf8(output.stdout)?;
        pending.extend(subcommands(&help).map(|name| format!("{command} {name}")));
        found.extend(parse_arguments(&command, &help));
        found.insert(command, BTreeSet::new());
    }
    Ok(found)
}

/// One line per command or argument: its name, then its properties, separated by tabs.
pub(super) fn format_table(command_line: &CommandLine) -> String {
    let lines = command_line.iter().map(|(name, properties)| {
        let fields = std::iter::once(name).chain(properties);
        fields.cloned().collect::<Vec<_>>().join("\t") + "\n"
    });
    lines.collect()
}

fn parse_table(text: &str) -> CommandLine {
    let rows = text.lines().filter_map(|line| {
        let mut fields = line.split('\t').map(str::to_owned);
        Some((fields.next()?, fields.collect()))
    });
    rows.collect()
}

/// What `released` has and `current` lacks.
fn losses(released: &CommandLine, current: &CommandLine) -> Vec<String> {
    let mut found = Vec::new();
    for (name, properties) in released {
        let Some(now) = current.get(name) else {
            found.push(format!("`{name}` is missing"));
            continue;
        };
        let lost = properties.difference(now);
        found.extend(lost.map(|property| format!("`{name}` lost `{property}`")));
    }
    found
}

fn subcommands(help: &str) -> impl Iterator<Item = &str> {
    let has_commands = |section: &&str| {
        section
            .lines()
            .next()
            .is_some_and(|title| title == "Commands:" || title.ends_with(" commands:"))
    };
    let section = help.split("\n\n").filter(has_commands).flat_map(str::lines);
    let names = section.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !["", "help"].contains(name))
}

/// Reads clap's long help: an argument on a line of its own, its description indented below it.
fn parse_arguments(command: &str, help: &str) -> CommandLine {
    let mut lines = help.lines().skip_while(|line| !line.starts_with("Usage:"));
    let usage = lines.next().unwrap_or_default();
    let (mut found, mut name, mut positionals) = (CommandLine::new(), String::new(), 0);
    for line in lines {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        if indent >= 10 {
            if let Some(properties) = found.get_mut(&name) {
                properties.extend(described_properties(text));
            }
        } else if indent > 0 && text.starts_with('-') {
            let (flag, properties) = parse_flag(text, usage);
            name = format!("{command} {flag}");
            found.insert(name.clone(), properties);
        } else if indent > 0 && text.starts_with(['<', '[']) {
            positionals += 1;
            name = format!("{command} #{positionals}");
            let properties = [
                ("optional", text.starts_with('[')),
                ("list", text.ends_with("...")),
            ];
            found.insert(name.clone(), those_that_hold(&properties));
        }
    }
    found
}

/// Parses `-f, --file <PATH>...`. The usage line names the flags that are required.
fn parse_flag<'a>(text: &'a str, usage: &str) -> (&'a str, BTreeSet<String>) {
    let short_and_long = text.split_once(", --");
    let long = &text[short_and_long.map_or(0, |(short, _)| short.len() + 2)..];
    let flag = long.split([' ', '[', '.']).next().unwrap_or(long);
    let value = &long[flag.len()..];
    let mut properties = those_that_hold(&[
        ("optional", !usage.split(' ').any(|word| word == flag)),
        ("takes no value", !value.contains('<')),
        ("takes a value", value.starts_with(" <")),
        ("may take a value", value.trim_start().starts_with('[')),
        ("list", value.ends_with("...")),
    ]);
    properties.extend(short_and_long.map(|(short, _)| format!("short {short}")));
    (flag, properties)
}

fn those_that_hold(properties: &[(&str, bool)]) -> BTreeSet<String> {
    let holding = properties.iter().filter(|(_, holds)| *holds);
    holding.map(|(name, _)| (*name).to_owned()).collect()
}

/// Reads the lines that clap generates. A `[default: …]` within a sentence is help text.
fn described_properties(text: &str) -> Vec<String> {
    let bracketed = |label: &str| text.strip_prefix(label)?.strip_suffix(']');
    if let Some(default) = bracketed("[default: ") {
        vec![format!("default {default}")]
    } else if let Some((variable, _)) = bracketed("[env: ").and_then(|env| env.split_once('=')) {
        vec![format!("env {variable}")]
    } else if let Some(values) = bracketed("[possible values: ") {
        let values = values.split(", ");
        values.map(|value| format!("accepts {value}")).collect()
    } else if let Some(value) = text.strip_prefix("- ") {
        let value = value.split_once(':').map_or(value, |(value, _)| value);
        vec![format!("accepts {value}")]
    } else {
        Vec::new()
    }
}

#[test]
fn removed_flags_and_changed_defaults_are_detected() {
    let help = "Usage: tagma up [OPTIONS] [NAME]

Arguments:
  [NAME]
          Some words

Options:
  -s, --shards <N>
          Some words [default: in words]

          [env: SHARDS=]
          [default: 16]

      --log <FORMAT>
          Possible values:
          - text: Some words
          - json
";
    let released = parse_table(&format_table(&parse_arguments("up", help)));
    let after = |old, new| losses(&released, &parse_arguments("up", &help.replace(old, new)));
    assert!(after("words", "other words").is_empty());
    assert!(after("Options:", "Options:\n      --new\n").is_empty());
    assert_eq!(after("--shards", "--parts"), ["`up --shards` is missing"]);
    assert_eq!(after("16", "8"), ["`up --shards` lost `default 16`"]);
    assert_eq!(after("-s, ", "    "), ["`up --shards` lost `short -s`"]);
    assert_eq!(after("SHARDS", "N"), ["`up --shards` lost `env SHARDS`"]);
    assert_eq!(after(" <N>", ""), ["`up --shards` lost `takes a value`"]);
    assert_eq!(after("- json", ""), ["`up --log` lost `accepts json`"]);
    assert_eq!(after("[NAME]", "<NAME>"), ["`up #1` lost `optional`"]);
}
