//! `tagma segment watch`.

use serde::Serialize;
use tagma_client::{Connection, Failure, Messages, Pauses};
use tagma_core::{
    ErrorKind,
    time::{TimestampText, parse_timestamp},
};
use tagma_proto::{
    RemoteError,
    pb::segment::v1::{Moment, WatchRequest, WatchResponse},
};
use tokio::time::sleep;

use crate::{console::Console, output::Instant};

/// Print the people who enter and leave a standing segment, until Ctrl-C
///
///     tagma segment watch win_back
///     tagma segment watch win_back --output json --since 4711 --since-as-of 2026-07-01T00:00:00Z
///
/// Prints one line per person: + or -, then the OneID. Initially, all current members are reported
/// as entering. In JSON, each line is one evaluation; pass its `index` and `as_of` as --since and
/// --since-as-of to resume without duplicates. Segments are evaluated one second after a change,
/// and every minute. If no coordinator is reachable, the command reports this and keeps retrying.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct WatchArgs {
    /// Name of a saved segment with `standing: true`
    name: String,
    /// Resume after this log index: the `index` of the last evaluation that you processed
    #[arg(long, value_name = "INDEX", requires = "since_as_of")]
    since: Option<u64>,
    /// The `as_of` of that evaluation: as printed, or in microseconds since the Unix epoch
    #[arg(long, value_name = "T", requires = "since", value_parser = parse_moment)]
    since_as_of: Option<i64>,
    /// Exit once this log index has been evaluated
    #[arg(long, value_name = "INDEX")]
    until: Option<u64>,
}

/// UTC microseconds of an instant with an offset, or as such.
fn parse_moment(text: &str) -> Result<i64, String> {
    if let Ok(micros) = text.parse() {
        return Ok(micros);
    }
    match parse_timestamp(text) {
        Ok(TimestampText::Instant(micros)) => Ok(micros),
        Ok(TimestampText::Local(_)) => {
            Err("the timestamp must have a UTC offset, as in 2026-01-31T08:00:00Z".to_owned())
        }
        Err(error) => Err(error.to_string()),
    }
}

/// What has changed by a moment.
#[derive(Debug, Default, Serialize)]
struct Answer {
    entered: Vec<i64>,
    left: Vec<i64>,
    index: u64,
    as_of: String,
    as_of_unix_us: i64,
}

pub(crate) async fn run(
    args: &WatchArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut request = WatchRequest {
        segment: args.name.clone(),
        since: args.since.map(|log_index| Moment {
            log_index,
            as_of_unix_us: args.since_as_of.unwrap_or_default(),
        }),
    };
    let mut pauses = Pauses::default();
    loop {
        let since = request.since;
        let broken = match follow(args.until, &mut request, connection, console).await {
            Err(Failure::Remote(error)) if passes(&error) => error,
            other => return other,
        };
        if request.since != since {
            pauses = Pauses::default();
        }
        let message = format!("{}; retrying until Ctrl-C", broken.message);
        console.failed(&Failure::local(broken.kind, message));
        sleep(pauses.next(None)).await;
    }
}

/// Whether it may go on in a while.
fn passes(error: &RemoteError) -> bool {
    matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Timeout)
}

/// Tells moment after moment, up to that of an index; `request` asks for those after them.
async fn follow(
    until: Option<u64>,
    request: &mut WatchRequest,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut stream = connection.watch(request.clone()).await?;
    loop {
        let answer = next(&mut stream).await?;
        request.since = Some(Moment {
            log_index: answer.index,
            as_of_unix_us: answer.as_of_unix_us,
        });
        tell(&answer, console)?;
        if until.is_some_and(|until| answer.index >= until) {
            return Ok(());
        }
    }
}

/// The next whole moment; what came of one whose stream breaks is void.
async fn next(stream: &mut Messages<WatchResponse>) -> Result<Answer, RemoteError> {
    let mut answer = Answer::default();
    loop {
        let message = stream.next().await?;
        let WatchResponse {
            moment,
            entered,
            left,
            complete,
        } = message.ok_or_else(ended)?;
        answer.entered.extend(entered);
        answer.left.extend(left);
        if complete {
            let moment = moment.unwrap_or_default();
            answer.index = moment.log_index;
            answer.as_of = Instant::new(moment.as_of_unix_us).0;
            answer.as_of_unix_us = moment.as_of_unix_us;
            return Ok(answer);
        }
    }
}

/// The coordinator stops.
fn ended() -> RemoteError {
    RemoteError::new(ErrorKind::Unavailable, "the change stream ended".to_owned())
}

fn tell(answer: &Answer, console: &mut Console) -> Result<(), Failure> {
    if console.json(answer)? {
        return Ok(());
    }
    let signs = [("+", &answer.entered), ("-", &answer.left)];
    for (sign, people) in signs {
        for person in people {
            console.line(&format!("{sign} {person}"))?;
        }
    }
    let (entered, left) = (answer.entered.len(), answer.left.len());
    console.note(&format!(
        "{entered} entered, {left} left at index {} as of {}",
        answer.index, answer.as_of
    ));
    Ok(())
}

#[cfg(test)]
mod tests {
    use tagma_fake_cluster::Server;

    use super::*;
    use crate::runner_tests::RunTagma;

    fn moment(index: u64, entered: &[i64]) -> WatchResponse {
        WatchResponse {
            moment: Some(Moment {
                log_index: index,
                as_of_unix_us: 0,
            }),
            entered: entered.to_vec(),
            left: Vec::new(),
            complete: true,
        }
    }

    #[test]
    fn a_moment_is_taken_as_it_was_told() {
        assert_eq!(parse_moment("899251200000000"), Ok(899_251_200_000_000));
        assert_eq!(
            parse_moment("1998-07-01T00:00:00Z"),
            Ok(899_251_200_000_000)
        );
        for bad in ["1998-07-01 00:00", "soon", ""] {
            assert!(parse_moment(bad).is_err(), "{bad}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_feed_that_breaks_is_gone_on_with_and_says_so() {
        let server = Server::start().await;
        let half = WatchResponse {
            complete: false,
            ..moment(8, &[5])
        };
        *server.fake.changes.lock().expect("not poisoned") = vec![
            vec![moment(7, &[1, 2]), half],
            Vec::new(),
            vec![moment(8, &[5, 6])],
        ];
        let watch = ["segment", "watch", "loyal", "--until", "8"];
        let (code, data, rest) = server.tagma(&watch).await;
        assert_eq!((code, data.as_str()), (0, "+ 1\n+ 2\n+ 5\n+ 6\n"));
        assert!(rest.contains("retrying until Ctrl-C"), "{rest}");
        let requests = server.fake.watch_requests.lock().expect("not poisoned");
        let since = requests.iter().map(|request| request.since);
        let since: Vec<u64> = since
            .map(|since| since.map_or(0, |m| m.log_index))
            .collect();
        assert_eq!(since, [0, 7, 7]);
    }
}
