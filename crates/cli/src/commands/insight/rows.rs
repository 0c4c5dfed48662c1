//! Conditions on the rows of a table, as flags give them.

use tagma_client::Failure;
use tagma_core::{
    schema::Name,
    segment::{Expr, Rows, Scalar, parse},
};

/// Reads the name of a table.
///
/// # Errors
/// A sentence about what is wrong.
pub(super) fn parse_table(text: &str) -> Result<Name, String> {
    Name::new(text).map_err(|error| error.to_string())
}

/// The rows of a table for which a text is TRUE; of an empty one all.
///
/// # Errors
/// [`Failure`] with what is wrong, and with `what` it is that is wrong.
pub(super) fn rows_where(what: &str, table: &Name, text: &str) -> Result<Rows, Failure> {
    if text.trim().is_empty() {
        return Ok(Rows {
            table: table.clone(),
            join: None,
            filter: None,
        });
    }
    // The line's end closes a comment.
    let question = format!("EXISTS (SELECT 1 FROM \"{table}\" WHERE {text}\n)");
    match parse(&question) {
        Ok(Expr::Leaf(Scalar::Exists(rows))) if rows.join.is_none() => Ok(*rows),
        Ok(_) => Err(Failure::invalid(format!(
            "{what}: `{text}` is not a row condition"
        ))),
        Err(error) => {
            let near = match error.near.is_empty() || error.near == ")" {
                true => "at the end".to_owned(),
                false => format!("at `{}`", error.near),
            };
            let hint = error
                .hint
                .map(|hint| format!("; {hint}"))
                .unwrap_or_default();
            let problem = error.problem;
            Err(Failure::invalid(format!(
                "{what}: {problem} ({near}){hint}"
            )))
        }
    }
}

/// One condition, which must be there.
///
/// # Errors
/// As [`rows_where`].
pub(super) fn condition(what: &str, table: &Name, text: &str) -> Result<Scalar, Failure> {
    let filter = rows_where(what, table, text)?.filter;
    filter.ok_or_else(|| Failure::Usage(format!("{what} is empty: expected a row condition")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_whole_and_told_by_what_they_are() {
        let events = Name::new("events").expect("a name");
        let read =
            |text: &str| condition("step 2", &events, text).map_err(|error| error.to_string());
        assert_eq!(
            read("event = 'a' -- so").map(|one| one.to_string()),
            Ok("event = 'a'".to_owned())
        );
        for (text, told) in [
            ("", "step 2 is empty"),
            ("a = 1) OR EXISTS (SELECT 1 FROM t", "not a row condition"),
            ("event == 'a'", "step 2: expected `)`, found `==`"),
            ("event =", "at the end"),
        ] {
            let refused = read(text).expect_err(text);
            assert!(refused.contains(told), "{refused}");
        }
    }
}
