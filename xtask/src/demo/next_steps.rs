//! The last lines of a demo: how to query the running server, or how to get one.

use std::path::Path;

/// Lines that show how to connect to the server at `endpoint`, followed by `commands` to try.
pub(super) fn serving(program: &Path, endpoint: &str, commands: &[&str]) -> Vec<String> {
    let mut lines = vec![
        "Tagma is running until you press Ctrl-C. Try this in another terminal:".to_owned(),
        format!("  export TAGMA_ENDPOINT={endpoint}"),
        format!("  alias tagma={}", program.display()),
    ];
    lines.extend(commands.iter().map(|command| format!("  {command}")));
    lines
}

/// Lines for a demo that has exited: the `command` that keeps the server running, and the `page`
/// to read next.
pub(super) fn stopped(command: &str, page: &str) -> Vec<String> {
    vec![
        "Tagma has stopped. To keep it running for your own queries, run this in a terminal:"
            .to_owned(),
        format!("  {command}"),
        format!("Read next: {page} shows how to run each step yourself."),
    ]
}
