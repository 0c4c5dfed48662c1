//! Faults that a server injects, by script or at random.

use std::collections::VecDeque;

use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::Response;

/// What happens to one call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// The call has no effect, and gets no response.
    TimeoutBefore,
    /// The call takes effect, but gets no response.
    TimeoutAfter,
    /// The call has no effect, and its connection breaks immediately.
    DisconnectBefore,
    /// The call takes effect, and its connection breaks immediately.
    DisconnectAfter,
    /// The call has no effect, and gets the service's rate limit response.
    RateLimit,
    /// All access tokens expire just before the call.
    ExpireTokens,
    /// The call has no effect, and gets this response.
    Respond(Response),
}

/// The probability of each fault for one call. Their sum is at most 1.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct FaultRates {
    /// Of [`Fault::TimeoutBefore`].
    pub timeout_before: f64,
    /// Of [`Fault::TimeoutAfter`].
    pub timeout_after: f64,
    /// Of [`Fault::DisconnectBefore`].
    pub disconnect_before: f64,
    /// Of [`Fault::DisconnectAfter`].
    pub disconnect_after: f64,
    /// Of [`Fault::RateLimit`].
    pub rate_limit: f64,
    /// Of [`Fault::ExpireTokens`].
    pub expire_tokens: f64,
}

/// Decides the fault of each call. Scripted faults come first.
#[derive(Default)]
pub(crate) struct FaultPlan {
    /// Faults, each with the end of the path that it waits for.
    pub(crate) scripted: VecDeque<(String, Fault)>,
    random: Option<(StdRng, FaultRates)>,
}

impl FaultPlan {
    pub(crate) fn randomize(&mut self, seed: u64, rates: FaultRates) {
        self.random = Some((StdRng::seed_from_u64(seed), rates));
    }

    pub(crate) fn next(&mut self, path: &str) -> Option<Fault> {
        if let Some(index) = self
            .scripted
            .iter()
            .position(|(end, _)| path.ends_with(end))
        {
            return self.scripted.remove(index).map(|(_, fault)| fault);
        }
        let (random, rates) = self.random.as_mut()?;
        let mut draw: f64 = random.random();
        let faults = [
            (rates.timeout_before, Fault::TimeoutBefore),
            (rates.timeout_after, Fault::TimeoutAfter),
            (rates.disconnect_before, Fault::DisconnectBefore),
            (rates.disconnect_after, Fault::DisconnectAfter),
            (rates.rate_limit, Fault::RateLimit),
            (rates.expire_tokens, Fault::ExpireTokens),
        ];
        faults.into_iter().find_map(|(rate, fault)| {
            draw -= rate;
            (draw < 0.0).then_some(fault)
        })
    }
}
