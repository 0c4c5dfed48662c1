//! From the command line to a command: flags that all have, the run time, the exit code.

use std::{ffi::OsString, io::Write, process::ExitCode, time::Duration};

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use tagma_client::{Connection, Failure};
use tokio::runtime::Builder;
use tokio_util::sync::CancellationToken;

use crate::{
    args::{CredentialArgs, parse_duration},
    commands::{
        access::{self, AccessVerb},
        backup::{self, BackupVerb},
        bench::{self, BenchVerb},
        cluster::{self, ClusterVerb},
        connector::{self, ConnectorVerb},
        dead_letter::{self, DeadLetterVerb},
        delivery::{self, DeliveryCommand},
        demo::{self, DemoArgs},
        document::{apply, change, delete, get, plan, policy, validate},
        event::{self, EventVerb},
        export::{self, ExportVerb},
        identity::{self, IdentityVerb},
        import::{self, ImportArgs},
        init,
        insight::{self, InsightVerb},
        list::{self, ListVerb},
        load::{self, LoadVerb, files::LoadArgs},
        max_age::{self, MaxAgeVerb},
        mcp,
        person::{lookup, profile, search},
        privacy::{self, PrivacyVerb},
        segment::{self, SegmentVerb},
        serve,
        shell::completion,
        sql,
        stream::{self, StreamVerb},
        table::{self, TableVerb},
        tag::{self, TagVerb},
        trash,
    },
    config, confirmation,
    console::{Console, Format},
    help,
};

/// Tagma resolves customer records into people, computes tags with SQL, and answers audience
/// queries exactly.
///
/// Data goes to standard output; messages go to standard error. Exit codes: 0 success, 1 failure,
/// 2 usage error.
#[derive(Debug, Parser)]
#[command(
    name = "tagma",
    version,
    max_term_width = 100,
    arg_required_else_help = true
)]
pub(crate) struct Cli {
    #[command(flatten)]
    global: GlobalArgs,
    #[command(subcommand)]
    command: Command,
    /// What a user on a terminal must confirm first.
    #[arg(skip)]
    warning: Option<String>,
}

/// The whole command line, with its help.
pub(crate) fn command_line() -> clap::Command {
    let mut root = Cli::command();
    confirmation::add_flags(&mut root, "tagma");
    help::grouped(root)
}

const DEFAULT_ENDPOINT: &str = "http://127.0.0.1:7700";

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Global options")]
struct GlobalArgs {
    /// Coordinator URLs, comma-separated and tried in order
    #[arg(
        long,
        global = true,
        env = "TAGMA_ENDPOINT",
        value_name = "URL,…",
        default_value = DEFAULT_ENDPOINT
    )]
    endpoint: String,
    /// Output format
    #[arg(long, global = true, value_enum, default_value_t)]
    output: Format,
    /// Timeout for each request, including retries: 500ms, 30s, 2m [default: 30s, tag runs: 24h]
    #[arg(long, global = true, value_name = "TIME", value_parser = parse_duration)]
    request_timeout: Option<Duration>,
    #[command(flatten)]
    credentials: CredentialArgs,
}

#[derive(Debug, Subcommand)]
enum Command {
    Up(Box<serve::up::UpArgs>),
    Coordinator(Box<serve::coordinator::CoordinatorArgs>),
    Worker(Box<serve::worker::WorkerArgs>),
    Init(init::InitArgs),
    Import(Box<ImportArgs>),
    Load(Box<LoadArgs>),
    #[command(subcommand)]
    Stream(StreamVerb),
    #[command(subcommand)]
    Connector(ConnectorVerb),
    Validate(validate::ValidateArgs),
    Plan(plan::PlanArgs),
    Apply(apply::ApplyArgs),
    Get(get::GetArgs),
    Delete(delete::DeleteArgs),
    #[command(subcommand)]
    Change(change::ChangeVerb),
    #[command(subcommand)]
    Policy(policy::PolicyVerb),
    #[command(subcommand)]
    Event(EventVerb),
    #[command(subcommand)]
    Tag(TagVerb),
    Lineage(crate::commands::lineage::LineageArgs),
    Count(segment::count::CountArgs),
    Members(segment::members::MembersArgs),
    Contains(segment::contains::ContainsArgs),
    Explain(segment::explain::ExplainArgs),
    #[command(subcommand)]
    Segment(SegmentVerb),
    #[command(subcommand)]
    List(ListVerb),
    People(search::SearchArgs),
    Profile(profile::ProfileArgs),
    Lookup(lookup::LookupArgs),
    Sql(sql::SqlArgs),
    #[command(subcommand, alias = "scheduled-export")]
    Export(ExportVerb),
    Mcp(mcp::McpArgs),
    #[command(flatten)]
    Insight(InsightVerb),
    #[command(flatten)]
    Delivery(DeliveryCommand),
    #[command(subcommand)]
    Identity(IdentityVerb),
    #[command(subcommand)]
    Privacy(PrivacyVerb),
    #[command(subcommand, alias = "data-retention")]
    MaxAge(MaxAgeVerb),
    #[command(subcommand)]
    Trash(trash::TrashVerb),
    #[command(subcommand)]
    DeadLetter(DeadLetterVerb),
    #[command(subcommand)]
    Table(TableVerb),
    #[command(flatten)]
    Access(AccessVerb),
    #[command(subcommand)]
    Cluster(ClusterVerb),
    #[command(subcommand)]
    Backup(BackupVerb),
    Demo(DemoArgs),
    #[command(subcommand)]
    Bench(BenchVerb),
    Completion(completion::CompletionArgs),
    /// Print the table of server settings for docs/reference/configuration.md
    #[command(hide = true)]
    ConfigReference,
}

impl Command {
    fn is_server(&self) -> bool {
        matches!(self, Self::Up(_) | Self::Coordinator(_) | Self::Worker(_))
    }

    fn stops_in_order(&self) -> bool {
        let is_load = matches!(self, Self::Load(args) if args.verb.is_none());
        is_load || matches!(self, Self::Import(_)) || self.is_stream()
    }

    fn is_stream(&self) -> bool {
        matches!(self, Self::Stream(StreamVerb::Kafka(_)))
    }
}

/// Stack of each thread: planning of SQL is recursive.
const THREAD_STACK_BYTES: usize = 16 * 1024 * 1024;

/// How long an idle thread for blocking work stays. Until it exits, it keeps an allocator page for
/// each size that it has used, which adds up to tens of MiB. Idle threads are woken in turn, so
/// with Tokio's default of 10 s, a few tasks per second keep all threads of the largest burst.
const BLOCKING_THREAD_KEEP_ALIVE: Duration = Duration::from_millis(50);

/// Runs a command line on the standard streams; the first argument is the program's name.
/// `--version` reports `commit`.
pub fn run(arguments: impl IntoIterator<Item = OsString>, commit: &str) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let version: &'static str = format!("{} ({commit})", env!("CARGO_PKG_VERSION")).leak();
    let cli = match parse(command_line().version(version), &arguments) {
        Ok(cli) => cli,
        Err(error) => return misunderstood(&arguments, &error),
    };
    let mut console = Console::standard(cli.global.output);
    let Err(failure) = on_runtime(&cli, &mut console) else {
        return ExitCode::SUCCESS;
    };
    console.failed(&failure);
    ExitCode::from(failure.exit_code())
}

/// Runs a command line on any two streams; answers the exit code.
///
/// Needs a runtime of several threads; leaves Ctrl-C to the caller.
pub async fn run_on(
    arguments: impl IntoIterator<Item = OsString>,
    data: Box<dyn Write + Send>,
    rest: Box<dyn Write + Send>,
) -> u8 {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let (format, parsed) = match parse(command_line(), &arguments) {
        Ok(cli) => (cli.global.output, Ok(cli)),
        Err(error) => (format_of(&arguments), Err(usage(&error))),
    };
    let mut console = Console::to(data, rest, format);
    let done = match parsed {
        Ok(cli) => Box::pin(execute(&cli, &mut console, &CancellationToken::new())).await,
        Err(failure) => Err(failure),
    };
    let Err(failure) = done else {
        return 0;
    };
    console.failed(&failure);
    failure.exit_code()
}

/// Parses the command line, and for a server also its configuration file and environment.
fn parse(mut command: clap::Command, arguments: &[OsString]) -> Result<Cli, clap::Error> {
    let arguments = config::with_settings(&command, arguments, |name| std::env::var_os(name))?;
    let matches = command.try_get_matches_from_mut(arguments)?;
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
    cli.warning = confirmation::warning(&matches);
    Ok(cli)
}

fn on_runtime(cli: &Cli, console: &mut Console) -> Result<(), Failure> {
    let runtime = Builder::new_multi_thread()
        .enable_all()
        .thread_stack_size(THREAD_STACK_BYTES)
        .thread_keep_alive(BLOCKING_THREAD_KEEP_ALIVE)
        .build();
    let runtime =
        runtime.map_err(|error| Failure::internal("cannot start the async runtime", error))?;
    let done = match cli.command.is_server() {
        // A server takes Ctrl-C itself, to stop in order.
        true => {
            let never = CancellationToken::new();
            runtime.block_on(Box::pin(execute(cli, console, &never)))
        }
        false => runtime.block_on(until_interrupted(cli, console)),
    };
    // A file that is still being read must not hold the process up. The other threads are joined,
    // because detaching one while it exits can crash in glibc (bug 19951).
    runtime.shutdown_timeout(std::time::Duration::from_millis(250));
    done
}

/// Commands that can stop in order are asked to, and take their time until a second Ctrl-C.
async fn until_interrupted(cli: &Cli, console: &mut Console) -> Result<(), Failure> {
    // Before Ctrl-C is handled, so that it does not report work that has not started.
    if let Some(warning) = &cli.warning
        && confirmation::is_interactive(console)
    {
        console.note(warning);
        confirmation::ask(console).await?;
    }
    let stop = CancellationToken::new();
    let interrupted = || Failure::Interrupted(last_words(&cli.command));
    let mut running = Box::pin(execute(cli, console, &stop));
    tokio::select! {
        done = &mut running => return done,
        () = asked_to_stop(&cli.command) => {}
    }
    if !cli.command.stops_in_order() {
        return Err(interrupted());
    }
    stop.cancel();
    // A closed standard error leaves nobody to tell.
    let _told = writeln!(
        std::io::stderr(),
        "stopping after in-flight rows are written; press Ctrl-C again to stop immediately"
    );
    tokio::select! {
        done = &mut running => done,
        () = asked_to_stop(&cli.command) => Err(interrupted()),
    }
}

/// Ctrl-C; and SIGTERM where a command runs for as long as a service does.
async fn asked_to_stop(command: &Command) {
    if command.is_stream() && serve::signals::asked_to_stop().await.is_ok() {
        return;
    }
    // Without signals, nobody can ask.
    let _asked = tokio::signal::ctrl_c().await;
}

fn last_words(command: &Command) -> String {
    let words = match command {
        Command::Import(_) => "interrupted: run the same command again to complete the import",
        Command::Load(args) if args.verb.is_none() => {
            "interrupted: run the same command again to resume the load"
        }
        Command::Load(args) if matches!(args.verb, Some(LoadVerb::Undo(_))) => {
            "interrupted: the undo continues in the cluster; run the same command again to wait \
             for it"
        }
        Command::Identity(IdentityVerb::Reresolve(_)) => {
            "interrupted: re-resolution continues in the cluster; run the same command again to \
             wait for it"
        }
        Command::Backup(BackupVerb::Create(_) | BackupVerb::Restore(_)) => {
            "interrupted: run the same command again to resume; objects already copied are skipped"
        }
        Command::Privacy(PrivacyVerb::Erase(_) | PrivacyVerb::Purge(_)) => {
            "interrupted: a started erasure or purge continues in the cluster; see `tagma privacy \
             list`"
        }
        Command::Export(ExportVerb::Run(_)) => {
            "interrupted: the work continues in the cluster; see `tagma export list`"
        }
        Command::Tag(TagVerb::Run(_)) => {
            "interrupted: the run continues in the cluster; see `tagma tag runs`, or stop it with \
             `tagma tag cancel`"
        }
        Command::Cluster(ClusterVerb::Drain(_)) => {
            "interrupted: the drain continues in the cluster; run the same command again to wait \
             for it"
        }
        Command::Cluster(
            ClusterVerb::AddCoordinator(_)
            | ClusterVerb::RemoveCoordinator(_)
            | ClusterVerb::ReplaceCoordinator(_)
            | ClusterVerb::Scale(_),
        ) => {
            "interrupted: the membership change continues in the cluster; see `tagma cluster \
             status`"
        }
        Command::Delivery(DeliveryCommand::Deliver(_) | DeliveryCommand::Delivery(_)) => {
            "interrupted: a started delivery continues in the cluster; see `tagma delivery list`"
        }
        _ => "interrupted",
    };
    words.to_owned()
}

/// The connection of a command. One that calls no coordinator ignores endpoint and credentials.
fn connect(cli: &Cli, console: &mut Console) -> Result<Connection, Failure> {
    let (endpoint, timeout) = (&cli.global.endpoint, cli.global.request_timeout);
    let is_local = match &cli.command {
        Command::Init(args) => args.is_local(),
        Command::Demo(args) => args.is_local(),
        Command::Cluster(verb) => matches!(verb, ClusterVerb::Recover(_)),
        Command::Backup(verb) => matches!(verb, BackupVerb::Restore(_)),
        other => matches!(other, Command::Validate(_) | Command::Completion(_)),
    };
    if is_local || cli.command.is_server() {
        return Connection::new(DEFAULT_ENDPOINT, timeout);
    }
    let saved_token = crate::commands::access::saved_token;
    let credentials = &cli.global.credentials;
    let connection = credentials.connect(endpoint, timeout, saved_token, console)?;
    console.use_zone_of(&connection);
    Ok(connection)
}

/// Runs a parsed command on any console; `stop` asks it to end in order.
async fn execute(
    cli: &Cli,
    console: &mut Console,
    stop: &CancellationToken,
) -> Result<(), Failure> {
    let line = connect(cli, console)?;
    match &cli.command {
        Command::Sql(args) => sql::run(args, &line, console).await,
        Command::Mcp(args) => mcp::run(args, line).await,
        Command::Up(args) => serve::up::run(args, console).await,
        Command::Coordinator(args) => serve::coordinator::run(args, console).await,
        Command::Worker(args) => serve::worker::run(args, console).await,
        Command::Import(args) => Box::pin(import::run(args, &line, console, stop)).await,
        Command::Load(args) => match &args.verb {
            Some(LoadVerb::List(args)) => load::list::run(args, &line, console).await,
            Some(LoadVerb::Undo(args)) => load::undo::run(args, &line, console).await,
            None => load::files::run(args, &line, console, stop).await,
        },
        Command::Stream(verb) => match verb {
            StreamVerb::Kafka(args) => stream::kafka::run(args, line, console, stop).await,
            StreamVerb::List(_) => stream::list::run(&line, console).await,
        },
        Command::Validate(args) => validate::run(args, console).await,
        Command::Connector(verb) => connector::run(verb, &line, console).await,
        Command::Export(verb) => export::run(verb, &line, console).await,
        Command::Plan(args) => plan::run(args, &line, console).await,
        Command::Apply(args) => apply::run(args, &line, console).await,
        Command::Get(args) => get::run(args, &line, console).await,
        Command::Delete(args) => delete::run(args, &line, console).await,
        Command::Change(verb) => change::run(verb, &line, console).await,
        Command::Policy(verb) => policy::run(verb, &line, console).await,
        Command::Event(verb) => event::run(verb, &line, console).await,
        Command::Lineage(args) => crate::commands::lineage::run(args, &line, console).await,
        Command::Tag(verb) => match verb {
            TagVerb::List(args) => tag::list::run(args, &line, console).await,
            TagVerb::Show(args) => tag::show::run(args, &line, console).await,
            TagVerb::Health(args) => tag::health::run(args, &line, console).await,
            TagVerb::Run(args) => tag::run::run(args, &line, console).await,
            TagVerb::Runs(_) => tag::runs::run(&line, console).await,
            TagVerb::Cancel(args) => tag::cancel::run(args, &line, console).await,
            TagVerb::History(args) => tag::history::run(args, &line, console).await,
            TagVerb::Rollback(args) => tag::rollback::run(args, &line, console).await,
            TagVerb::Delete(args) => tag::delete::run(args, &line, console).await,
            TagVerb::Manual(verb) => tag::manual::run(verb, &line, console).await,
            TagVerb::Model(verb) => tag::model::run(verb, &line, console).await,
        },
        Command::Count(args) => segment::count::run(args, &line, console).await,
        Command::Members(args) => segment::members::run(args, &line, console).await,
        Command::Contains(args) => segment::contains::run(args, &line, console).await,
        Command::Explain(args) => segment::explain::run(args, &line, console).await,
        Command::Segment(verb) => of_segment(verb, &line, console).await,
        Command::List(verb) => list::run(verb, &line, console).await,
        Command::People(args) => search::run(args, &line, console).await,
        Command::Profile(args) => profile::run(args, &line, console).await,
        Command::Lookup(args) => lookup::run(args, &line, console).await,
        Command::Insight(verb) => insight::run(verb, &line, console).await,
        Command::Delivery(command) => delivery::run(command, &line, console).await,
        Command::Identity(verb) => identity::run(verb, &line, console).await,
        Command::Privacy(verb) => privacy::run(verb, &line, console).await,
        Command::MaxAge(verb) => max_age::run(verb, &line, console).await,
        Command::Trash(verb) => trash::run(verb, &line, console).await,
        Command::DeadLetter(verb) => run_dead_letter(verb, &line, console).await,
        Command::Table(verb) => run_table(verb, &line, console).await,
        Command::Access(verb) => access::run(verb, &line, console).await,
        Command::Cluster(verb) => cluster::run(verb, &line, console).await,
        Command::Backup(verb) => backup::run(verb, &line, console).await,
        Command::Init(args) => init::run(args, &line, console).await,
        Command::Demo(args) => demo::run(args, &line, console).await,
        Command::Bench(verb) => bench::run(verb, &line, console).await,
        Command::Completion(args) => completion::run(args, console),
        Command::ConfigReference => config::reference::run(&Cli::command(), console),
    }
}

async fn run_table(
    verb: &TableVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        TableVerb::List(_) => table::list::run(connection, console).await,
        TableVerb::Show(args) => table::show::run(args, connection, console).await,
        TableVerb::Rename(args) => table::rename::run(args, connection, console).await,
        TableVerb::Convert(args) => table::convert::run(args, connection, console).await,
        TableVerb::Widen(args) => table::widen::run(args, connection, console).await,
        TableVerb::Settle(args) => table::settle::run(args, connection, console).await,
        TableVerb::Delete(args) => table::delete::run(args, connection, console).await,
    }
}

async fn run_dead_letter(
    verb: &DeadLetterVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        DeadLetterVerb::List(args) => dead_letter::list::run(args, connection, console).await,
        DeadLetterVerb::Replay(args) => dead_letter::replay::run(args, connection, console).await,
        DeadLetterVerb::Export(args) => dead_letter::export::run(args, connection, console).await,
    }
}

async fn of_segment(
    verb: &SegmentVerb,
    line: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        SegmentVerb::List(args) => segment::list::run(args, line, console).await,
        SegmentVerb::Show(args) => segment::show::run(args, line, console).await,
        SegmentVerb::Save(args) => segment::save::run(args, line, console).await,
        SegmentVerb::Of(args) => segment::of::run(args, line, console).await,
        SegmentVerb::Freeze(args) => segment::freeze::run(args, line, console).await,
        SegmentVerb::Diff(args) => segment::diff::run(args, line, console).await,
        SegmentVerb::Watch(args) => segment::watch::run(args, line, console).await,
    }
}

/// Help and version go to standard output; what cannot be parsed is exit code 2.
fn misunderstood(arguments: &[OsString], error: &clap::Error) -> ExitCode {
    if error.exit_code() == 0 || format_of(arguments) == Format::Table {
        // A closed stream leaves nobody to tell.
        let _told = error.print();
        return ExitCode::from(if error.exit_code() == 0 { 0 } else { 2 });
    }
    let failure = usage(error);
    Console::standard(Format::Json).failed(&failure);
    ExitCode::from(failure.exit_code())
}

fn usage(error: &clap::Error) -> Failure {
    let text = error.render().to_string();
    let message = text.trim();
    Failure::Usage(
        message
            .strip_prefix("error: ")
            .unwrap_or(message)
            .to_owned(),
    )
}

/// The format that a command line asks for that is wrong otherwise.
fn format_of(arguments: &[OsString]) -> Format {
    let is_flag = |pair: &[OsString]| pair[0] == "--output" && pair[1] == "json";
    if arguments.windows(2).any(is_flag) || arguments.iter().any(|a| a == "--output=json") {
        return Format::Json;
    }
    Format::Table
}

#[cfg(test)]
#[path = "app_tests.rs"]
mod tests;
