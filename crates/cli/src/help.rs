//! `tagma --help`: the commands in groups, and examples.

use clap::Command;

const GROUPS: [(&str, &str); 11] = [
    ("First-day", "up import apply tag count members profile sql"),
    ("Setup", "init demo completion"),
    (
        "Data",
        "load stream connector table dead-letter identity export",
    ),
    (
        "Definition",
        "validate plan get delete change policy event lineage",
    ),
    (
        "Audience",
        "contains explain segment list lookalike people lookup",
    ),
    (
        "Analysis",
        "distribution tgi compare events funnel retention affinity paths transitions trend \
         partner mcp",
    ),
    (
        "Messaging",
        "deliver delivery campaign channel consent coupon message slot task",
    ),
    ("Privacy", "privacy max-age trash"),
    ("Access", "login logout whoami user token audit"),
    ("Cluster", "coordinator worker cluster backup bench"),
    ("Other", ""),
];

const EXAMPLES: &str = "Examples:
  tagma up
  tagma import exports/
  tagma apply -f definitions/ && tagma tag run
  tagma count \"recency > 90 AND segment('loyal')\"
  tagma members \"segment('loyal')\" --out loyal.csv
  tagma sql \"SELECT count(*) FROM purchase\" --output csv

`tagma COMMAND --help` describes a command. `tagma up --demo` serves sample data.";

const TEMPLATE: &str = "{about-with-newline}
{usage-heading} {usage}

{before-help}Options:
{options}{after-help}";

/// Replaces the flat list of commands. One that no group names is in the last.
pub(crate) fn grouped(root: Command) -> Command {
    let mut sections = GROUPS.map(|(title, _)| vec![format!("{title} commands:")]);
    for command in root.get_subcommands().filter(|one| !one.is_hide_set()) {
        let name = command.get_name();
        let group = GROUPS
            .iter()
            .position(|(_, names)| names.split(' ').any(|own| own == name));
        let about = command
            .get_about()
            .map(ToString::to_string)
            .unwrap_or_default();
        sections[group.unwrap_or(GROUPS.len() - 1)].push(format!("  {name:<13} {about}"));
    }
    let sections = sections.iter().filter(|lines| lines.len() > 1);
    let text = Vec::from_iter(sections.map(|lines| lines.join("\n"))).join("\n\n");
    root.help_template(TEMPLATE)
        .before_help(text)
        .after_help(EXAMPLES)
}
