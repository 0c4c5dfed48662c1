//! The rule by which a gateway's response is a success.

use serde_json::Value;

use crate::{ChannelError, http::Reply, settings::scalar};

/// What a code means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    Success,
    Retry,
    Unknown,
    Fatal,
    /// Nothing was sent, because of the person or of the account.
    Rejected,
    /// The person fails with this reason.
    Failed(&'static str),
}

/// The default goes by the HTTP status alone.
#[derive(Default)]
pub(super) struct ResponseRule {
    /// JSON pointers, of which the first that exists has the code. Empty text: the whole body.
    pointers: Vec<String>,
    /// The first match counts. A final `*` matches any suffix.
    codes: Vec<(String, Meaning)>,
}

impl ResponseRule {
    /// Each of `codes` is a list that commas separate.
    pub(super) fn new(pointers: &[&str], codes: &[(&str, Meaning)]) -> Self {
        let mut rule = Self {
            pointers: pointers.iter().map(|&one| one.to_owned()).collect(),
            codes: Vec::new(),
        };
        for &(list, meaning) in codes {
            let codes = list.split(',').map(str::trim).filter(|one| !one.is_empty());
            rule.codes
                .extend(codes.map(|code| (code.to_owned(), meaning)));
        }
        rule
    }

    fn code(&self, reply: &Reply) -> Option<String> {
        let json: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        self.pointers
            .iter()
            .find_map(|pointer| match pointer.as_str() {
                "" => Some(String::from_utf8_lossy(&reply.body).trim().to_owned()),
                pointer => scalar(json.pointer(pointer)?),
            })
    }

    /// The reason for which the person has failed, or `None` after a success.
    pub(super) fn check(&self, reply: &Reply) -> Result<Option<&'static str>, ChannelError> {
        let code = self.code(reply).unwrap_or_default();
        let listed = self
            .codes
            .iter()
            .find(|(own, _)| match own.strip_suffix('*') {
                Some(prefix) => !code.is_empty() && code.starts_with(prefix),
                None => *own == code,
            });
        let mut problem = format!("the service responded with HTTP {}", reply.status);
        if is_printable(&code) {
            problem = format!("{problem} and the code {code}");
        }
        match listed.map(|one| one.1) {
            Some(Meaning::Success) => return reply.check_status().map(|()| None),
            Some(Meaning::Failed(reason)) => return Ok(Some(reason)),
            Some(Meaning::Retry) => return Err(ChannelError::retry(problem)),
            Some(Meaning::Unknown) => return Err(ChannelError::Unknown(problem.into())),
            Some(Meaning::Fatal) => return Err(ChannelError::Fatal(problem.into())),
            Some(Meaning::Rejected) if reply.status.is_success() => {
                return Err(ChannelError::Rejected(problem));
            }
            Some(Meaning::Rejected) | None => {}
        }
        if matches!(reply.status.as_u16(), 400 | 404 | 409 | 413 | 422) {
            return Err(ChannelError::Rejected(problem));
        }
        reply.check_status()?;
        if self.codes.iter().any(|one| one.1 == Meaning::Success) {
            // A rejected message is tried again, which would repeat it if the rule is mistaken.
            let problem = format!("{problem}, which the channel's rule for success does not list");
            return Err(ChannelError::Unknown(problem.into()));
        }
        Ok(None)
    }
}

/// Errors are stored, so they quote nothing that could be an address.
fn is_printable(code: &str) -> bool {
    (1..=80).contains(&code.len())
        && code.bytes().filter(u8::is_ascii_digit).count() <= 6
        && code
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}
