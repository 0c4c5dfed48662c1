//! What the next requests meet, in the order in which a test wants it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::Method;

/// Something that goes wrong with one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// None.
    Nothing,
    /// It is carried out, and answered by 500.
    DoneButError,
    /// It is carried out, and the connection is cut instead of an answer.
    DoneButCut,
    /// It is carried out, and never answered.
    DoneButSilent,
    /// It is not carried out, and never answered.
    Silent,
    /// It is not carried out, and the connection is cut.
    Cut,
    /// 500, not carried out.
    Error,
    /// 503 `SlowDown`, not carried out.
    SlowDown,
    /// 403 `AccessDenied`, not carried out.
    Denied,
    /// 400 `PublicEndpointForbidden`, as OSS responds to new accounts; not carried out.
    PublicEndpoint,
    /// A truncated listing of the key `folder/a/a&1`, with a marker and no token, as OBS returns.
    FirstPage,
    /// 409 `ConditionalRequestConflict`, not carried out: somebody else is at the key.
    Conflict,
    /// The answer's body is cut after so many bytes, and the connection with it.
    Torn(usize),
    /// The body stops after so many bytes, and the connection stays open.
    Stalls(usize),
    /// The answer's body has only so many bytes, and says so.
    Short(usize),
    /// A put replaces what is there, whatever it asks for.
    Overwrites,
}

/// By what a service is told not to overwrite.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// `If-None-Match: *`, answered by 412.
    S3,
    /// `x-oss-forbid-overwrite: true`, answered by 409; `If-None-Match` by 501.
    Oss,
    /// The same with `x-cos-forbid-overwrite`.
    Cos,
    /// The same with `x-amz-forbid-overwrite`.
    Obs,
    /// Google's XML API: `x-goog-if-generation-match: 0`, and a bearer token that is not checked.
    Gcs,
}

impl Dialect {
    /// The header, where it is an addition to S3's protocol.
    pub(super) fn header(self) -> Option<&'static str> {
        match self {
            Self::S3 | Self::Gcs => None,
            Self::Oss => Some("x-oss-forbid-overwrite"),
            Self::Cos => Some("x-cos-forbid-overwrite"),
            Self::Obs => Some("x-amz-forbid-overwrite"),
        }
    }
}

/// A request that arrived.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Seen {
    /// `PUT`, `GET`, …
    pub(crate) method: Method,
    /// `/bucket/key`.
    pub(crate) path: String,
    /// The values of its signed headers for server-side encryption, separated by spaces.
    pub(crate) encryption: String,
}

/// Script and record of one server; clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Faults {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    script: VecDeque<(Method, Fault)>,
    always: Vec<(Method, Fault)>,
    seen: Vec<Seen>,
}

impl Faults {
    /// The next requests with `method` meet `faults`, one each.
    pub(crate) fn next(&self, method: &Method, faults: impl IntoIterator<Item = Fault>) {
        let faults = faults.into_iter().map(|fault| (method.clone(), fault));
        self.lock().script.extend(faults);
    }

    /// All requests with `method` that no other rule is for meet `fault` from now on.
    pub(crate) fn always(&self, method: &Method, fault: Fault) {
        self.lock().always.push((method.clone(), fault));
    }

    /// Ends all faults, and forgets what was seen.
    pub(crate) fn reset(&self) {
        *self.lock() = State::default();
    }

    /// How many requests with `method` have arrived since the last reset.
    pub(crate) fn count(&self, method: &Method) -> usize {
        let seen = &self.lock().seen;
        seen.iter().filter(|seen| seen.method == method).count()
    }

    /// The requests since the last reset.
    pub(crate) fn seen(&self) -> Vec<Seen> {
        self.lock().seen.clone()
    }

    /// Notes a request: what it meets.
    pub(super) fn meet(&self, seen: Seen) -> Fault {
        let mut state = self.lock();
        let is_for = |(method, _): &(Method, Fault)| *method == seen.method;
        let next = state.script.iter().position(is_for);
        let scripted = next.and_then(|at| state.script.remove(at));
        let found = scripted.or_else(|| state.always.iter().find(|rule| is_for(rule)).cloned());
        state.seen.push(seen);
        found.map_or(Fault::Nothing, |(_, fault)| fault)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
