//! The questions that an import asks on a terminal.

use std::io;

use tagma_client::Failure;
use tagma_proto::pb::catalog::v1::ProposalQuestion;
use tokio::task::spawn_blocking;

use super::command::{ImportSession, unless_stopped};
use crate::commands::event::answer_line;

async fn read_reply(session: &ImportSession<'_>) -> Result<String, Failure> {
    let reading = async {
        match spawn_blocking(|| io::stdin().lines().next()).await {
            Ok(Some(Ok(line))) => Ok(line.trim().to_lowercase()),
            _ => Err(Failure::Interrupted("the input has ended".to_owned())),
        }
    };
    unless_stopped(session.stop, reading).await
}

/// Asks for yes or no, until the reply is one of them.
pub(super) async fn confirm(
    session: &mut ImportSession<'_>,
    question: &str,
) -> Result<bool, Failure> {
    loop {
        session.console.note(&format!("{question} [y/n]"));
        match read_reply(session).await?.as_str() {
            "y" | "yes" => return Ok(true),
            "n" | "no" => return Ok(false),
            _ => {}
        }
    }
}

/// The position of the chosen option. An empty reply chooses `assumed`.
pub(super) async fn choose(
    session: &mut ImportSession<'_>,
    question: &str,
    options: &[&str],
    assumed: usize,
) -> Result<usize, Failure> {
    session.console.note(question);
    for (position, option) in options.iter().enumerate() {
        session
            .console
            .note(&format!("  {}. {option}", position + 1));
    }
    loop {
        session.console.note(&format!("Number [{}]:", assumed + 1));
        let reply = read_reply(session).await?;
        if reply.is_empty() {
            return Ok(assumed);
        }
        if let Ok(number) = reply.parse::<usize>()
            && (1..=options.len()).contains(&number)
        {
            return Ok(number - 1);
        }
    }
}

/// The key of the first open question, and the user's answer. `None`: there is nothing to ask.
pub(super) async fn ask_open_question(
    session: &mut ImportSession<'_>,
    questions: &[ProposalQuestion],
) -> Result<Option<(String, String)>, Failure> {
    let mut open = questions
        .iter()
        .filter(|one| one.open && !one.options.is_empty());
    let Some(question) = open.next().filter(|_| session.is_interactive) else {
        return Ok(None);
    };
    let options = &question.options;
    let texts = Vec::from_iter(options.iter().map(|option| option.text.as_str()));
    let assumed = options.iter().position(|one| one.value == question.answer);
    let chosen = choose(session, &question.text, &texts, assumed.unwrap_or(0)).await?;
    Ok(Some((question.key.clone(), options[chosen].value.clone())))
}

/// Rejects a proposal with a question whose answer must not be assumed.
pub(super) fn check_decided(questions: &[ProposalQuestion]) -> Result<(), Failure> {
    let mut lines = String::new();
    for question in questions.iter().filter(|one| one.required) {
        lines += &format!("\n{}", question.text);
        for option in &question.options {
            lines += &format!("\n  {}", answer_line(question, option));
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "sales depend on these questions; repeat the command with one answer to each:{lines}"
    )))
}
